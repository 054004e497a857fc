//! The defaults of options `tls` and `client-cert-auth`, which depend on the application's past.
//!
//! config.yaml gives them none, because Juju would apply it to a running application at a refresh. Both are on in a new
//! application. An application that an earlier charm deployed keeps its scheme, and under option `auth` its clients that
//! have only a password. The Juju leader records each option once it is on, so that resetting it never opens a port.

use juju::Config;
use serde_json::{Map, Value, json};

use super::app_databag::AppDatabag;
use crate::model::databag::Entries;
use crate::model::facts::{Facts, PeerRelation};
use crate::model::options::values::boolean;
use crate::model::phase::Phase;
use crate::model::stored_state::StoredState;

const TLS: &str = "tls";
const CLIENT_CERT_AUTH: &str = "client-cert-auth";

/// Keys in the application databag: `true` if the option is on while it is unset.
const TLS_KEY: &str = "default-tls";
const CLIENT_CERT_AUTH_KEY: &str = "default-client-cert-auth";

/// `config` with the defaults in place of the two options, where they are unset.
pub(crate) fn resolve(
    config: &Config,
    peer: Option<&PeerRelation>,
    stored: &StoredState,
) -> Config {
    let mut values: Map<String, Value> =
        config.names().map(|name| (name.to_owned(), json!(config.get(name)))).collect();
    for (option, _, default) in defaults(config, peer, stored) {
        if config.get(option).is_none() {
            values.insert(option.to_owned(), default.into());
        }
    }
    Config::from_config(values)
}

/// The Juju leader's record. In a new application it is published together with the cluster token.
pub(crate) fn entries(facts: &Facts) -> Entries {
    let mut entries = Entries::new();
    for (option, key, default) in defaults(&facts.config, facts.peer.as_ref(), &facts.stored) {
        if default || boolean(&facts.config, option, false) == Ok(true) {
            entries.insert(key, true.to_string());
        }
    }
    entries
}

/// Each option's name, its key in the application databag, and its default.
fn defaults(
    config: &Config,
    peer: Option<&PeerRelation>,
    stored: &StoredState,
) -> [(&'static str, &'static str, bool); 2] {
    let is_published = |key| peer.is_some_and(|peer| peer.app(key).is_some());
    // A unit whose member has run may have lost the peer relation or its databag.
    let is_new = !is_published("token") && stored.options.as_ref().is_none_or(|last| last.is_tls);
    let has_tls = peer.is_some_and(|peer| AppDatabag::read(&peer.app).phase == Phase::Tls);
    let has_auth = boolean(config, "auth", false) == Ok(true);
    [
        (TLS, TLS_KEY, is_new || has_tls || is_published(TLS_KEY)),
        (
            CLIENT_CERT_AUTH,
            CLIENT_CERT_AUTH_KEY,
            is_new || !has_auth || is_published(CLIENT_CERT_AUTH_KEY),
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::fixture::member;

    /// Runs a hook of the Juju leader with these options, and returns the values of `tls` and `client-cert-auth`.
    fn hook(facts: &mut Facts, options: &str) -> [bool; 2] {
        let config = Config::from_config(serde_json::from_str(options).unwrap());
        facts.config = resolve(&config, facts.peer.as_ref(), &facts.stored);
        let record = entries(facts).into_iter().chain([("token", "T".to_owned())]);
        facts.peer.as_mut().unwrap().app.extend(record.map(|(key, text)| (key.to_owned(), text)));
        [TLS, CLIENT_CERT_AUTH].map(|option| boolean(&facts.config, option, false).unwrap())
    }

    #[test]
    fn new_application_is_closed_whenever_the_options_are_unset() {
        let mut facts = member(0, &[]);
        facts.peer.as_mut().unwrap().app.clear();
        assert_eq!(
            hook(&mut facts, r#"{"tls":false,"client-cert-auth":false,"auth":true}"#),
            [false; 2]
        );
        assert_eq!(hook(&mut facts, r#"{"auth":true}"#), [true; 2]);
    }

    #[test]
    fn refreshed_application_keeps_its_scheme_and_a_reset_opens_nothing() {
        let mut facts = member(0, &[]);
        assert_eq!(hook(&mut facts, "{}"), [false, true]);
        assert_eq!(hook(&mut facts, r#"{"tls":true}"#), [true; 2]);
        assert_eq!(hook(&mut facts, "{}"), [true; 2]);
        assert_eq!(hook(&mut facts, r#"{"client-cert-auth":false}"#), [true, false]);
    }

    #[test]
    fn refreshed_application_with_auth_keeps_its_password_clients() {
        let mut facts = member(0, &[]);
        for _ in 0..2 {
            assert_eq!(hook(&mut facts, r#"{"tls":true,"auth":true}"#), [true, false]);
        }
        assert_eq!(hook(&mut facts, r#"{"tls":true}"#), [true; 2]);
    }
}
