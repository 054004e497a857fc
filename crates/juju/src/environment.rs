//! The environment variables that Juju sets for a hook or action.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use std::str::FromStr;

use crate::hook::Hook;
use crate::names::{ParseError, RelationId, SecretId, UnitName};
use crate::version::Version;

/// The context of a hook or action, from Juju's environment variables.
///
/// Juju starts from an empty environment, so `HOME`, `USER` and similar variables may be unset. This type needs none of
/// them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Environment {
    /// The charm's directory, `JUJU_CHARM_DIR`; also the working directory of a hook.
    pub charm_dir: PathBuf,
    /// The unit that runs the hook.
    pub unit: UnitName,
    /// The unit's model.
    pub model: Model,
    /// The machine's availability zone, if the cloud has zones.
    pub zone: Option<String>,

    /// Version of the Juju agent.
    pub juju_version: Version,
    /// The hook, or the action.
    pub hook: Hook,
    /// The relation context; always set for [`Hook::Relation`].
    pub relation: Option<RelationContext>,

    /// The secret context; always set for [`Hook::Secret`].
    pub secret: Option<SecretContext>,
    /// The action's name, if this is an action.
    pub action: Option<String>,
    /// Proxies for downloads.
    pub proxies: Proxies,
}

/// The identity of a Juju model.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Model {
    /// The model's name, unique only per owner.
    pub name: String,
    /// The model's globally unique ID.
    pub uuid: String,
}

/// The relation that triggered a relation hook.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RelationContext {
    /// The relation.
    pub id: RelationId,

    /// The remote unit. `None` in `-created` and `-broken` hooks, and in a `-changed` hook for the remote application's
    /// databag.
    pub remote_unit: Option<UnitName>,
    /// In a `-departed` hook, the unit that is leaving: the remote unit or this one.
    pub departing_unit: Option<UnitName>,
}

/// The secret that triggered a secret hook.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretContext {
    /// The secret.
    pub id: SecretId,

    /// The affected revision, in `secret-expired` and `secret-remove`.
    pub revision: Option<u64>,
}

/// Proxies that the model sets for charms, or else its legacy proxies (`HTTP_PROXY` and so on).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Proxies {
    /// For http addresses, `JUJU_CHARM_HTTP_PROXY`.
    pub http: Option<String>,
    /// For https addresses, `JUJU_CHARM_HTTPS_PROXY`.
    pub https: Option<String>,
    /// Hosts to reach directly, comma separated, `JUJU_CHARM_NO_PROXY`.
    pub no_proxy: Option<String>,
}

/// The environment variables are not those of a Juju hook.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EnvironmentError {
    /// A variable that Juju always sets is missing or empty.
    #[error(
        "{variable} is not set: this program must be run by a Juju agent, version 2.9 or later"
    )]
    Missing {
        /// Name of the variable.
        variable: &'static str,
    },
    /// A variable is not UTF-8.
    #[error(
        "{variable} is not UTF-8: this program must be run by a Juju agent, version 2.9 or later"
    )]
    NotUtf8 {
        /// Name of the variable.
        variable: &'static str,
    },
    /// A variable's value is not in the format that Juju uses.
    #[error("{variable}: {source}")]
    Malformed {
        /// Name of the variable.
        variable: &'static str,
        /// The expected format.
        source: ParseError,
    },
}

impl Environment {
    /// Parses the given variables. If a name is repeated, the last value wins.
    ///
    /// # Errors
    ///
    /// When a variable that Juju always sets is missing, empty or malformed.
    pub fn from_vars<N, V>(vars: impl IntoIterator<Item = (N, V)>) -> Result<Self, EnvironmentError>
    where
        N: Into<OsString>,
        V: Into<OsString>,
    {
        let vars = vars.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
        Variables(vars).environment()
    }
}

/// The variables, by name.
struct Variables(BTreeMap<OsString, OsString>);

impl Variables {
    fn environment(&self) -> Result<Environment, EnvironmentError> {
        let hook = self.hook()?;
        Ok(Environment {
            charm_dir: self.charm_dir()?,
            unit: self.required("JUJU_UNIT_NAME")?,
            model: Model {
                name: self.required_text("JUJU_MODEL_NAME")?.to_owned(),
                uuid: self.required_text("JUJU_MODEL_UUID")?.to_owned(),
            },
            zone: self.owned("JUJU_AVAILABILITY_ZONE")?,

            juju_version: self.required("JUJU_VERSION")?,
            relation: self.relation(matches!(hook, Hook::Relation { .. }))?,

            secret: self.secret(matches!(hook, Hook::Secret(_)))?,
            action: self.owned("JUJU_ACTION_NAME")?,
            proxies: self.proxies()?,
            hook,
        })
    }

    /// A model sets either the `juju-http-proxy` family or the legacy `http-proxy` family, which uses the conventional
    /// variables. `JUJU_CHARM_NO_PROXY` has a default, so it does not show which family is in use.
    fn proxies(&self) -> Result<Proxies, EnvironmentError> {
        let read = |http, https, no_proxy| -> Result<Proxies, EnvironmentError> {
            Ok(Proxies {
                http: self.owned(http)?,
                https: self.owned(https)?,
                no_proxy: self.owned(no_proxy)?,
            })
        };
        let is_set = |proxies: &Proxies| proxies.http.is_some() || proxies.https.is_some();
        let current =
            read("JUJU_CHARM_HTTP_PROXY", "JUJU_CHARM_HTTPS_PROXY", "JUJU_CHARM_NO_PROXY")?;
        let legacy = read("HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY")?;
        Ok(if is_set(&legacy) && !is_set(&current) { legacy } else { current })
    }

    /// Only `JUJU_DISPATCH_PATH` distinguishes hooks from actions. The hook name is the fallback.
    fn hook(&self) -> Result<Hook, EnvironmentError> {
        const PATH: &str = "JUJU_DISPATCH_PATH";
        match self.text(PATH)? {
            Some(path) => Hook::from_dispatch_path(path).map_err(malformed(PATH)),
            None => match self.parsed("JUJU_HOOK_NAME")? {
                Some(hook) => Ok(hook),
                None => Err(EnvironmentError::Missing { variable: PATH }),
            },
        }
    }

    fn charm_dir(&self) -> Result<PathBuf, EnvironmentError> {
        self.path("JUJU_CHARM_DIR")
            .or_else(|| self.path("CHARM_DIR"))
            .ok_or(EnvironmentError::Missing { variable: "JUJU_CHARM_DIR" })
    }

    fn relation(&self, is_required: bool) -> Result<Option<RelationContext>, EnvironmentError> {
        if !is_required && self.text("JUJU_RELATION_ID")?.is_none() {
            return Ok(None);
        }

        Ok(Some(RelationContext {
            id: self.required("JUJU_RELATION_ID")?,
            remote_unit: self.remote_unit()?,
            departing_unit: self.parsed("JUJU_DEPARTING_UNIT")?,
        }))
    }

    /// Some Juju versions put the application name in this variable when the application databag changed.
    fn remote_unit(&self) -> Result<Option<UnitName>, EnvironmentError> {
        match self.text("JUJU_REMOTE_UNIT")? {
            Some(unit) if unit.contains('/') => self.parsed("JUJU_REMOTE_UNIT"),
            _ => Ok(None),
        }
    }

    fn secret(&self, is_required: bool) -> Result<Option<SecretContext>, EnvironmentError> {
        if !is_required && self.text("JUJU_SECRET_ID")?.is_none() {
            return Ok(None);
        }
        let revision = self.text("JUJU_SECRET_REVISION")?.map(|revision| {
            let error = |_| ParseError::new("a revision number", revision);
            revision.parse().map_err(error).map_err(malformed("JUJU_SECRET_REVISION"))
        });
        Ok(Some(SecretContext {
            id: self.required("JUJU_SECRET_ID")?,

            revision: revision.transpose()?,
        }))
    }

    /// Reads a path, which need not be UTF-8. An empty value is `None`.
    fn path(&self, variable: &str) -> Option<PathBuf> {
        self.0.get(&OsString::from(variable)).filter(|path| !path.is_empty()).map(PathBuf::from)
    }

    /// An empty value is `None`: Juju exports many variables as empty strings when they do not apply.
    fn text(&self, variable: &'static str) -> Result<Option<&str>, EnvironmentError> {
        match self.0.get(&OsString::from(variable)).map(|value| value.to_str()) {
            Some(None) => Err(EnvironmentError::NotUtf8 { variable }),
            Some(Some(text)) => Ok(Some(text).filter(|text| !text.is_empty())),
            None => Ok(None),
        }
    }

    fn required_text(&self, variable: &'static str) -> Result<&str, EnvironmentError> {
        self.text(variable)?.ok_or(EnvironmentError::Missing { variable })
    }

    fn owned(&self, variable: &'static str) -> Result<Option<String>, EnvironmentError> {
        Ok(self.text(variable)?.map(str::to_owned))
    }

    fn parsed<T>(&self, variable: &'static str) -> Result<Option<T>, EnvironmentError>
    where
        T: FromStr<Err = ParseError>,
    {
        self.text(variable)?.map(str::parse).transpose().map_err(malformed(variable))
    }

    fn required<T>(&self, variable: &'static str) -> Result<T, EnvironmentError>
    where
        T: FromStr<Err = ParseError>,
    {
        self.parsed(variable)?.ok_or(EnvironmentError::Missing { variable })
    }
}

fn malformed(variable: &'static str) -> impl Fn(ParseError) -> EnvironmentError {
    move |source| EnvironmentError::Malformed { variable, source }
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStringExt;

    use super::*;
    use crate::hook::{RelationEvent, SecretEvent, StorageEvent};

    const ALWAYS: [(&str, &str); 10] = [
        ("JUJU_CHARM_DIR", "/var/lib/juju/agents/unit-etcd-0/charm"),
        ("JUJU_HOOK_NAME", "install"),
        ("JUJU_DISPATCH_PATH", "hooks/install"),
        ("JUJU_UNIT_NAME", "etcd/0"),
        ("JUJU_MODEL_NAME", "prod"),
        ("JUJU_MODEL_UUID", "1b9f"),
        ("JUJU_MACHINE_ID", "3/lxd/1"),
        ("JUJU_AVAILABILITY_ZONE", ""),
        ("JUJU_VERSION", "3.6.11"),
        ("JUJU_CHARM_HTTP_PROXY", ""),
    ];

    fn with(more: &[(&'static str, &'static str)]) -> Result<Environment, EnvironmentError> {
        Environment::from_vars(ALWAYS.iter().chain(more).copied())
    }

    #[test]
    fn a_plain_hook_has_no_context_and_empty_variables_are_none() {
        let environment = with(&[("JUJU_CHARM_NO_PROXY", "10.0.0.0/8,localhost")]).unwrap();
        assert_eq!(environment.hook, Hook::Install);
        assert_eq!(environment.unit.to_string(), "etcd/0");

        assert_eq!(environment.juju_version, Version::new(3, 6, 11));
        assert_eq!(environment.proxies.http, None);
        assert_eq!(environment.proxies.no_proxy.as_deref(), Some("10.0.0.0/8,localhost"));
        assert_eq!(environment.relation, None);
        assert_eq!((environment.secret, environment.action), (None, None));
    }

    #[test]
    fn a_departed_hook_has_the_departing_unit() {
        let relation = with(&[
            ("JUJU_DISPATCH_PATH", "hooks/my-cluster-relation-departed"),
            ("JUJU_RELATION", "my-cluster"),
            ("JUJU_RELATION_ID", "my-cluster:4"),
            ("JUJU_REMOTE_APP", "etcd"),
            ("JUJU_REMOTE_UNIT", "etcd/1"),
            ("JUJU_DEPARTING_UNIT", "etcd/1"),
        ]);
        let environment = relation.unwrap();
        assert_eq!(environment.hook, Hook::relation("my-cluster", RelationEvent::Departed));
        let relation = environment.relation.unwrap();
        assert_eq!(relation.id.to_string(), "my-cluster:4");
        assert_eq!(relation.remote_unit, relation.departing_unit);
    }

    #[test]
    fn application_data_changes_have_no_remote_unit() {
        for remote_unit in ["", "etcd"] {
            let environment = with(&[
                ("JUJU_DISPATCH_PATH", "hooks/cluster-relation-changed"),
                ("JUJU_RELATION_ID", "cluster:0"),
                ("JUJU_REMOTE_UNIT", remote_unit),
                ("JUJU_DEPARTING_UNIT", ""),
            ]);
            let relation = environment.unwrap().relation.unwrap();
            assert_eq!((relation.remote_unit, relation.departing_unit), (None, None));
        }
    }

    #[test]
    fn storage_secrets_and_actions_have_their_context() {
        let storage = with(&[
            ("JUJU_DISPATCH_PATH", "hooks/data-storage-detaching"),
            ("JUJU_STORAGE_ID", "data/7"),
            ("JUJU_STORAGE_LOCATION", "/srv/data/7"),
            ("JUJU_STORAGE_KIND", "filesystem"),
        ]);
        let storage = storage.unwrap();
        assert_eq!(storage.hook, Hook::storage("data", StorageEvent::Detaching));

        let secret = with(&[
            ("JUJU_DISPATCH_PATH", "hooks/secret-expired"),
            ("JUJU_SECRET_ID", "secret:9m4e"),
            ("JUJU_SECRET_REVISION", "2"),
        ]);
        let secret = secret.unwrap();
        assert_eq!(secret.hook, Hook::Secret(SecretEvent::Expired));
        assert_eq!(secret.secret.unwrap().revision, Some(2));

        let action = with(&[
            ("JUJU_HOOK_NAME", ""),
            ("JUJU_DISPATCH_PATH", "actions/health"),
            ("JUJU_ACTION_NAME", "health"),
            ("JUJU_ACTION_UUID", "12"),
        ]);
        assert_eq!(action.unwrap().action.as_deref(), Some("health"));
    }

    #[test]
    fn the_hook_name_is_used_without_a_dispatch_path() {
        let environment = with(&[("JUJU_DISPATCH_PATH", ""), ("JUJU_HOOK_NAME", "stop")]).unwrap();
        assert_eq!(environment.hook, Hook::Stop);
        let error = with(&[("JUJU_DISPATCH_PATH", ""), ("JUJU_HOOK_NAME", "")]).unwrap_err();
        assert_eq!(error, EnvironmentError::Missing { variable: "JUJU_DISPATCH_PATH" });
    }

    #[test]
    fn a_missing_variable_error_names_the_required_juju_version() {
        for variable in ["JUJU_CHARM_DIR", "JUJU_UNIT_NAME", "JUJU_MODEL_UUID", "JUJU_VERSION"] {
            let error = with(&[(variable, "")]).unwrap_err();
            assert_eq!(
                error.to_string(),
                format!(
                    "{variable} is not set: this program must be run by a Juju agent, version 2.9 or later"
                )
            );
        }
        let nothing: [(&str, &str); 0] = [];
        assert!(Environment::from_vars(nothing).is_err());
    }

    #[test]
    fn a_relation_hook_without_its_relation_is_an_error() {
        let error = with(&[("JUJU_DISPATCH_PATH", "hooks/db-relation-joined")]).unwrap_err();
        assert_eq!(error, EnvironmentError::Missing { variable: "JUJU_RELATION_ID" });
    }

    #[test]
    fn malformed_and_non_utf8_variables_are_reported() {
        let error = with(&[("JUJU_UNIT_NAME", "etcd")]).unwrap_err();
        let text = "JUJU_UNIT_NAME: `etcd` is not the name of a unit, such as `etcd/0`";
        assert_eq!(error.to_string(), text);

        let vars = ALWAYS.iter().map(|(name, value)| (OsString::from(name), OsString::from(value)));
        let bytes = OsString::from_vec(vec![0xff, 0xfe]);
        let foreign = vars.clone().chain([("JUJU_MODEL_NAME".into(), bytes.clone())]);
        let error = Environment::from_vars(foreign).unwrap_err();
        assert_eq!(error, EnvironmentError::NotUtf8 { variable: "JUJU_MODEL_NAME" });

        let unrelated = vars.chain([(bytes.clone(), bytes.clone()), ("CHARM_DIR".into(), bytes)]);
        assert!(Environment::from_vars(unrelated).is_ok());
    }

    #[test]
    fn legacy_proxies_apply_when_no_juju_proxy_is_set() {
        let legacy = [
            ("HTTPS_PROXY", "http://legacy:3128"),
            ("NO_PROXY", "10.0.0.1"),
            ("JUJU_CHARM_NO_PROXY", "localhost"),
        ];
        let proxies = with(&legacy).unwrap().proxies;
        assert_eq!(proxies.https.as_deref(), Some("http://legacy:3128"));
        assert_eq!(proxies.no_proxy.as_deref(), Some("10.0.0.1"));
        let both = with(&[legacy[0], ("JUJU_CHARM_HTTPS_PROXY", "http://new:3128")]).unwrap();
        assert_eq!(both.proxies.https.as_deref(), Some("http://new:3128"));
    }
}
