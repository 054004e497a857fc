//! Relation `s3-credentials`: interface `s3`, as the s3-integrator charm provides it. Both sides use their application
//! databag, and the provider responds only once a bucket is requested. Track 1 (version 0) puts the keys into the
//! databag, track 2 (version 1) into a secret.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use juju::{Bag, Changes, RelationId, Scope, SecretView};

use super::BackupError;
use crate::machine::relations::{listed, unless_gone};
use crate::machine::secrets::foreign_secret;
use crate::machine::unit::Unit;
use crate::model::settings::Variables;

const ENDPOINT: &str = "s3-credentials";

/// Entries that request the keys in a secret. A version 0 provider ignores them.
const VERSION_1: [(&str, &str); 2] =
    [("version", "1"), ("requested-secrets", r#"["access-key","secret-key"]"#)];

type Databag = BTreeMap<String, String>;

/// An S3 location and its connection settings.
pub(super) struct Bucket {
    /// `s3://bucket/prefix`.
    pub(super) url: String,
    /// Keys, endpoint and region, as `AWS_*`.
    pub(super) variables: Variables,
    /// CA certificates of the endpoint, PEM.
    pub(super) authorities: Option<String>,
}

/// Requests a bucket; Juju leader only. A bucket in the provider's own configuration takes precedence.
pub(super) fn request_bucket(unit: &Unit) -> Result<(), juju::Error> {
    let (tools, app) = (&unit.tools, unit.environment.unit.app());
    let Some((id, _)) = relation(unit)? else { return Ok(()) };
    if !tools.is_leader()? {
        return Ok(());
    }
    let own = unless_gone(tools.relation_get(&id, &Bag::App(app.to_owned())))?;
    if own.is_none_or(|own| own.contains_key("bucket")) {
        return Ok(());
    }
    let mut request = Changes::from([("bucket".to_owned(), Some(format!("{app}-backups")))]);
    if unit.has_secrets() {
        request.extend(VERSION_1.map(|(key, value)| (key.to_owned(), Some(value.to_owned()))));
    }
    tools.relation_set(&id, Scope::App, &request)
}

/// Reads the provider's settings; `None` without the relation.
pub(super) fn read(unit: &Unit) -> Result<Option<Bucket>, BackupError> {
    let Some((_, bag)) = relation(unit)? else { return Ok(None) };
    parse(&with_secret(unit, bag)?).map(Some)
}

/// Merges the newest content of the secret that the databag refers to, if any, into the databag.
fn with_secret(unit: &Unit, mut bag: Databag) -> Result<Databag, String> {
    let Some(uri) = bag.get("secret-extra") else { return Ok(bag) };
    let secret = foreign_secret(unit, uri, SecretView::Peek).ok_or_else(|| {
        format!("relation {ENDPOINT}: cannot read the secret with the keys: check the related application")
    })?;
    bag.extend(secret.iter().map(|(key, value)| (key.to_owned(), value.to_owned())));
    Ok(bag)
}

/// The relation and the provider's databag. A relation that was removed by force does not count.
fn relation(unit: &Unit) -> Result<Option<(RelationId, Databag)>, juju::Error> {
    let tools = &unit.tools;
    for id in listed(unit, ENDPOINT)? {
        let bag = tools.relation_app(&id).and_then(|provider| match provider {
            Some(app) => tools.relation_get(&id, &Bag::App(app)),
            None => Ok(Databag::new()),
        });
        // Juju also refuses both calls, with other errors, while the provider is being removed.
        if !bag.as_ref().is_err_and(juju::Error::is_relation_gone) {
            return Ok(Some((id, unit.tolerate(bag).unwrap_or_default())));
        }
    }
    Ok(None)
}

fn parse(bag: &Databag) -> Result<Bucket, BackupError> {
    let get = |key: &str| bag.get(key).map(|text| text.trim()).filter(|text| !text.is_empty());
    let need = |key| get(key).map(str::to_owned).ok_or(BackupError::Incomplete(key));
    let refused = |what| format!("relation {ENDPOINT}: {what}: correct the related application");
    let with_scheme = |endpoint: &str| {
        if endpoint.contains("://") { endpoint.to_owned() } else { format!("https://{endpoint}") }
    };
    // Amazon's global endpoint accepts only requests that are signed for us-east-1.
    let regional = |endpoint: String| match (endpoint.split_once("://"), get("region")) {
        (Some((scheme, "s3.amazonaws.com")), Some(region)) if region != "us-east-1" => {
            format!("{scheme}://s3.{region}.amazonaws.com")
        }
        _ => endpoint,
    };
    let is_virtual = |style| ["host", "virtual"].contains(&style).to_string();
    let variables = [
        ("AWS_ACCESS_KEY_ID", Some(need("access-key")?)),
        ("AWS_SECRET_ACCESS_KEY", Some(need("secret-key")?)),
        (
            "AWS_ENDPOINT_URL",
            get("endpoint").map(|url| with_scheme(url.trim_end_matches('/'))).map(regional),
        ),
        ("AWS_REGION", get("region").map(str::to_owned)),
        ("AWS_VIRTUAL_HOSTED_STYLE_REQUEST", get("s3-uri-style").map(is_virtual)),
    ];
    let variables: Variables =
        variables.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
    let prefix = get("path").unwrap_or_default().trim_matches('/');
    let url = format!("s3://{}/{prefix}", need("bucket")?.trim_matches('/'));
    if variables.values().chain([&url]).any(|text| text.contains(char::is_control)) {
        return Err(refused("a value has more than one line").into());
    }
    let authorities = authorities(get("tls-ca-chain").unwrap_or("[]"))
        .ok_or_else(|| refused("tls-ca-chain is not a list of certificates"))?;
    let authorities = Some(authorities).filter(|pem| !pem.is_empty());
    Ok(Bucket { url: url.trim_end_matches('/').to_owned(), variables, authorities })
}

/// Parses a JSON list of PEM certificates, each plain or base64-encoded.
fn authorities(chain: &str) -> Option<String> {
    let pem = |entry: String| {
        let decoded =
            STANDARD.decode(entry.trim()).ok().and_then(|pem| String::from_utf8(pem).ok());
        let pem = decoded.unwrap_or(entry);
        pem.contains("-----BEGIN CERTIFICATE-----").then(|| format!("{}\n", pem.trim()))
    };
    serde_json::from_str::<Vec<String>>(chain).ok()?.into_iter().map(pem).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(more: &[(&str, &str)]) -> Result<Bucket, String> {
        let least = [("access-key", "a"), ("secret-key", "s"), ("bucket", "b")];
        let bag = least.iter().chain(more).map(|(key, text)| (key.to_string(), text.to_string()));
        parse(&bag.collect()).map_err(|error| error.to_string())
    }

    #[test]
    fn provider_databag_yields_url_variables_and_ca_certificates() {
        assert_eq!(parsed(&[]).unwrap().url, "s3://b");
        let pem = "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----";
        let chain = serde_json::json!([pem, STANDARD.encode(pem)]).to_string();
        let told = [
            ("path", "/x/y/"),
            ("endpoint", "s3.example/"),
            ("s3-uri-style", "path"),
            ("tls-ca-chain", &chain),
        ];
        let bucket = parsed(&told).unwrap();
        assert_eq!(bucket.url, "s3://b/x/y");
        assert_eq!(bucket.variables["AWS_ENDPOINT_URL"], "https://s3.example");
        assert_eq!(bucket.variables["AWS_VIRTUAL_HOSTED_STYLE_REQUEST"], "false");
        assert_eq!(bucket.authorities, Some(format!("{pem}\n{pem}\n")));
    }

    #[test]
    fn missing_or_malformed_key_is_named() {
        for (told, expected) in [
            (("secret-key", ""), "waiting for secret-key"),
            (("region", "a\nX=1"), "more than one line"),
            (("tls-ca-chain", "[\"x\"]"), "tls-ca-chain"),
        ] {
            assert!(parsed(&[told]).err().unwrap().contains(expected), "{told:?}");
        }
    }

    #[test]
    fn amazons_global_endpoint_becomes_that_of_the_region() {
        let endpoint = |endpoint| {
            let bucket = parsed(&[("endpoint", endpoint), ("region", "eu-west-1")]).unwrap();
            bucket.variables["AWS_ENDPOINT_URL"].clone()
        };
        assert_eq!(endpoint("https://s3.amazonaws.com/"), "https://s3.eu-west-1.amazonaws.com");
        assert_eq!(endpoint("https://s3.example"), "https://s3.example");
    }

    #[test]
    fn the_keys_of_version_1_come_from_a_secret() {
        let bag = [("bucket", "b"), ("secret-extra", "secret:cs0f2ovmp25c77tq1nk0")];
        let bag: Databag = bag.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let keys = r#"{"access-key":"a","secret-key":"s"}"#;
        let read = |code| {
            with_secret(&crate::tests::fixture::scripted(move |_| (code, keys.into())), bag.clone())
        };
        assert!(read(1).unwrap_err().contains("cannot read the secret"));
        assert_eq!(parse(&read(0).unwrap()).unwrap().variables["AWS_SECRET_ACCESS_KEY"], "s");
    }
}
