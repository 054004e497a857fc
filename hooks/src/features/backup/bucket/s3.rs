//! Interface `s3`, as the s3-integrator charm provides it. Track 1 (version 0) puts the keys into the databag, track 2
//! (version 1) into a secret.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::settings::{Bucket, Settings, SettingsFile};
use crate::features::backup::{BackupError, SettingError};

/// Entries that request the keys in a secret. A version 0 provider ignores them.
const VERSION_1: [(&str, &str); 2] =
    [("version", "1"), ("requested-secrets", r#"["access-key","secret-key"]"#)];

/// A bucket in the provider's own configuration takes precedence over `bucket`.
pub(super) fn request(bucket: &str, has_secrets: bool) -> Vec<(&str, &str)> {
    let mut request = vec![("bucket", bucket)];
    if has_secrets {
        request.extend(VERSION_1);
    }
    request
}

pub(super) fn parse(settings: &Settings) -> Result<Bucket, BackupError> {
    let get = |key: &str| settings.get(key);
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
        ("AWS_ACCESS_KEY_ID", Some(settings.need("access-key")?)),
        ("AWS_SECRET_ACCESS_KEY", Some(settings.need("secret-key")?)),
        (
            "AWS_ENDPOINT_URL",
            get("endpoint").map(|url| with_scheme(url.trim_end_matches('/'))).map(regional),
        ),
        ("AWS_REGION", get("region").map(str::to_owned)),
        ("AWS_VIRTUAL_HOSTED_STYLE_REQUEST", get("s3-uri-style").map(is_virtual)),
    ];
    let mut bucket = settings.bucket("s3", &settings.need("bucket")?, &variables)?;
    let text = authorities(get("tls-ca-chain").unwrap_or("[]"))
        .ok_or_else(|| settings.refused(SettingError::S3CaChain))?;
    if !text.is_empty() {
        bucket.file = Some(SettingsFile { variable: "AWS_CA_BUNDLE", text });
    }
    Ok(bucket)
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
        parse(&Settings::of(&[&least[..], more].concat())).map_err(|error| error.to_string())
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
        assert_eq!(bucket.file.unwrap().text, format!("{pem}\n{pem}\n"));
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
        let bag = bag.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let keys = r#"{"access-key":"a","secret-key":"s"}"#;
        let read = |code| {
            let unit = crate::tests::fixture::scripted(move |_| (code, keys.into()));
            Settings::read(&unit, "s3-credentials", bag.clone().into())
        };
        assert!(read(1).err().unwrap().to_string().contains("cannot read the secret"));
        assert_eq!(parse(&read(0).unwrap()).unwrap().variables["AWS_SECRET_ACCESS_KEY"], "s");
    }
}
