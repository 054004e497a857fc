//! Reads the requirers' databags, whose content is not trusted.

use std::collections::{BTreeMap, BTreeSet};

use juju::{Bag, RelationId, SecretView};
use serde::Deserialize;
use sha2::{Digest, Sha256};

use super::fernet;
use super::secrets::encryption_key;
use crate::machine::relations::unless_gone;
use crate::machine::secrets::foreign_secret;
use crate::machine::unit::Unit;
use crate::model::auth::SharedSecrets;
use crate::model::credentials::RedactedString;
use crate::model::error::Error;

/// Maximum number of requests in one relation.
const REQUESTS_MAX: usize = 16;

/// Longest request ID or salt, in bytes. The library uses 16.
const ID_BYTES_MAX: usize = 64;

/// The application at the other end of a relation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Requirer {
    pub(crate) relation: RelationId,
    pub(crate) app: String,
    pub(crate) is_v1: bool,
    /// True for a requirer in another model, and its Fernet key once that exists.
    pub(crate) is_remote: bool,
    pub(crate) key: Option<RedactedString>,
    pub(crate) requests: Vec<Request>,
    /// Why the databag is invalid. There are no requests then.
    pub(crate) error: Option<DatabagError>,
}

/// A request for one user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Request {
    /// Empty in version 0, like `salt`.
    pub(crate) id: String,
    pub(crate) salt: String,
    pub(crate) prefix: String,
    pub(crate) certificate: Certificate,
}

/// The certificate of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Certificate {
    /// It may come later.
    Absent,
    Unreadable(UnreadableCertificate),
    Pem(String),
}

/// Why a requirer's list of requests is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum DatabagError {
    #[error("key requests is not a JSON list of requests: correct it")]
    NotAList,
    #[error("there are {count} requests: use at most {REQUESTS_MAX}")]
    TooManyRequests { count: usize },
    #[error(
        "each request needs its own request-id: use at most {ID_BYTES_MAX} bytes, also in salt"
    )]
    InvalidIdOrSalt,
}

/// Why a request's certificate cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UnreadableCertificate {
    #[error("cannot decrypt mtls-cert: use the key in encryption-secret")]
    Undecryptable,
    #[error("cannot read the secret in secret-mtls: grant it to the relation")]
    SecretNotGranted,
}

/// Why a request is not granted. The requirer reads `reason`, so it names no other application.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Refusal {
    pub(crate) relation: RelationId,
    pub(crate) app: String,
    pub(crate) reason: String,
}

/// A request as the requirer wrote it.
#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct RawRequest {
    request_id: Option<String>,
    salt: String,
    resource: String,
    secret_mtls: Option<String>,
    mtls_cert: Option<String>,
}

impl Requirer {
    pub(crate) fn refusal(&self, reason: String) -> Refusal {
        Refusal { relation: self.relation.clone(), app: self.app.clone(), reason }
    }
}

/// Reads all relations, the oldest first.
///
/// # Errors
///
/// When a hook tool fails for a reason that the requirer does not control.
pub(crate) fn requirers(
    unit: &Unit,
    relations: &[RelationId],
    secrets: &SharedSecrets,
) -> Result<Vec<Requirer>, Error> {
    let tools = &unit.tools;
    let mut relations = relations.to_vec();
    relations.sort_by_key(RelationId::number);
    let mut requirers = Vec::new();
    for relation in relations {
        let Some(app) = unless_gone(tools.relation_app(&relation))?.flatten() else { continue };
        let Some(bag) = unless_gone(tools.relation_get(&relation, &Bag::App(app.clone())))? else {
            continue;
        };
        let model = match tools.relation_model(&relation) {
            Err(error) if error.is_not_supported() => None,
            model => unless_gone(model)?,
        };
        let is_remote = model.is_some_and(|uuid| uuid != unit.environment.model.uuid);
        let key = if is_remote { encryption_key(tools, secrets, &relation)? } else { None };
        let is_v1 = bag.get("version").is_some_and(|version| version == "v1");
        let parsed = if is_v1 { version_1(&bag) } else { Ok(version_0(&bag)) };
        let error = parsed.as_ref().err().cloned();
        let requests = parsed.unwrap_or_default().into_iter().map(|raw| Request {
            certificate: certificate(unit, &raw, key.as_ref().map(|key| key.0.as_str())),
            id: raw.request_id.unwrap_or_default(),
            salt: raw.salt,
            prefix: raw.resource,
        });
        requirers.push(Requirer {
            requests: requests.collect(),
            relation,
            app,
            is_v1,
            is_remote,
            key,
            error,
        });
    }
    Ok(requirers)
}

fn version_0(bag: &BTreeMap<String, String>) -> Vec<RawRequest> {
    vec![RawRequest {
        resource: bag.get("prefix").cloned().unwrap_or_default(),
        secret_mtls: bag.get("secret-mtls").cloned(),
        mtls_cert: bag.get("mtls-cert").cloned(),
        ..RawRequest::default()
    }]
}

fn version_1(bag: &BTreeMap<String, String>) -> Result<Vec<RawRequest>, DatabagError> {
    let mut requests: Vec<RawRequest> =
        serde_json::from_str(bag.get("requests").map_or("[]", String::as_str))
            .map_err(|_| DatabagError::NotAList)?;
    if requests.len() > REQUESTS_MAX {
        return Err(DatabagError::TooManyRequests { count: requests.len() });
    }
    let mut ids = BTreeSet::new();
    for request in &mut requests {
        let id = request.request_id.get_or_insert_with(|| {
            let digest = Sha256::digest(format!("{}:{}", request.resource, request.salt));
            base16ct::lower::encode_string(&digest[..8])
        });
        if !(1..=ID_BYTES_MAX).contains(&id.len())
            || request.salt.len() > ID_BYTES_MAX
            || !ids.insert(id.clone())
        {
            return Err(DatabagError::InvalidIdOrSalt);
        }
    }
    Ok(requests)
}

fn certificate(unit: &Unit, request: &RawRequest, key: Option<&str>) -> Certificate {
    if let (Some(key), Some(token)) = (key, &request.mtls_cert) {
        let unreadable = Certificate::Unreadable(UnreadableCertificate::Undecryptable);
        return fernet::decrypt(key, token).map_or(unreadable, Certificate::Pem);
    }
    let Some(uri) = &request.secret_mtls else { return Certificate::Absent };
    // Refreshing makes Juju run secret-changed for the next revision.
    match foreign_secret(unit, uri, SecretView::Refresh) {
        Some(secret) => secret
            .get("mtls-cert")
            .map_or(Certificate::Absent, |pem| Certificate::Pem(pem.to_owned())),
        None => Certificate::Unreadable(UnreadableCertificate::SecretNotGranted),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(requests: &str) -> Result<Vec<RawRequest>, DatabagError> {
        version_1(&[("requests".to_owned(), requests.to_owned())].into())
    }

    #[test]
    fn missing_request_id_is_derived_and_unknown_fields_are_ignored() {
        let requests =
            parsed(r#"[{"resource":"/a/","salt":"s","request-id":null,"entity-type":null}]"#)
                .unwrap();
        assert_eq!(requests[0].request_id.as_deref(), Some("cbbcbbbe3dfbcf0e"));
    }

    #[test]
    fn invalid_lists_of_requests_are_refused() {
        let many: Vec<_> = (0..=REQUESTS_MAX).map(|n| format!(r#"{{"resource":"{n}"}}"#)).collect();
        for (text, reason) in [
            ("{".to_owned(), "not a JSON list"),
            (r#"[{"resource":7}]"#.to_owned(), "not a JSON list"),
            (r#"[{"request-id":"a"},{"request-id":"a"}]"#.to_owned(), "its own request-id"),
            (format!(r#"[{{"salt":"{}"}}]"#, "s".repeat(65)), "at most 64 bytes"),
            (format!("[{}]", many.join(",")), "at most 16"),
        ] {
            assert!(parsed(&text).unwrap_err().to_string().contains(reason), "{text}");
        }
    }
}
