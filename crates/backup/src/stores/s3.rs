//! The S3 client, configured by the same environment variables as AWS's own tools.

use std::time::Duration;

use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::{Certificate, ClientOptions, RetryConfig};

/// Few retries: `backup run` falls back to its spool, and an interactive user wants a prompt error.
const RETRIES_MAX: usize = 3;
/// The read timeout, long enough to upload one part. A download as a whole has no limit.
const SILENCE_MAX: Duration = Duration::from_secs(120);

/// The CA bundles of distributions have about 200 KiB.
const CA_BUNDLE_BYTES_MAX: u64 = 16 << 20;

/// Builds the client without connecting. The instance metadata service is used only if `may_ask_instance`.
pub fn open(bucket: &str, may_ask_instance: bool) -> Result<AmazonS3, String> {
    if !may_ask_instance {
        require_keys(|name| variable(name).is_some())?;
    }
    tls::install_provider();
    let mut builder = AmazonS3Builder::new().with_client_options(options()?);
    // Unlike `from_env`, treat empty variables as unset.
    for name in std::env::vars_os().filter_map(|(name, _)| name.into_string().ok()) {
        let key = name.to_lowercase().parse::<AmazonS3ConfigKey>();
        if let (true, Ok(key), Some(value)) = (name.starts_with("AWS_"), key, variable(&name)) {
            builder = builder.with_config(key, value);
        }
    }
    let style = variable("AWS_VIRTUAL_HOSTED_STYLE_REQUEST");
    let is_virtual = match style.map(|text| text.to_lowercase()).as_deref() {
        None | Some("0" | "f" | "false") => false,
        Some("1" | "t" | "true") => true,
        Some(_) => return Err("AWS_VIRTUAL_HOSTED_STYLE_REQUEST must be true or false".into()),
    };
    if let Some(url) = variable("AWS_ENDPOINT_URL") {
        builder = builder.with_endpoint(endpoint(&url, is_virtual.then_some(bucket))?);
    }
    builder
        .with_virtual_hosted_style_request(is_virtual)
        .with_bucket_name(bucket)
        // Objects are deleted one by one, and not every S3-compatible server supports bulk deletion.
        .with_disable_bulk_delete(true)
        .with_retry(RetryConfig { max_retries: RETRIES_MAX, ..RetryConfig::default() })
        .build()
        .map_err(|error| error.to_string())
}

fn require_keys(is_set: impl Fn(&str) -> bool) -> Result<(), String> {
    match ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"].iter().find(|name| !is_set(name)) {
        Some(name) => Err(format!("{name} is not set; set it, or pass --instance-credentials")),
        None => Ok(()),
    }
}

fn options() -> Result<ClientOptions, String> {
    let options = ClientOptions::new().with_allow_http(true);
    let options = options.with_timeout_disabled().with_read_timeout(SILENCE_MAX);
    let Some(path) = variable("AWS_CA_BUNDLE") else {
        // Plain HTTP must work on a machine without any CA certificates.
        let is_plain = variable("AWS_ENDPOINT_URL").is_some_and(|url| url.starts_with("http:"));
        tls::check_system_ca_file().map_err(|error| error.to_string())?;
        return Ok(options.with_no_system_certificates(is_plain));
    };
    let text = bounded::read_text(&path, CA_BUNDLE_BYTES_MAX);
    let text = text.map_err(|error| format!("AWS_CA_BUNDLE {path}: {error}"))?;
    let found = Certificate::from_pem_bundle(text.trim_start_matches('\u{feff}').as_bytes());
    let found = found.ok().filter(|found| !found.is_empty());
    let found = found.ok_or_else(|| format!("AWS_CA_BUNDLE {path} contains no PEM certificate"))?;
    Ok(found.into_iter().fold(options, ClientOptions::with_root_certificate))
}

/// Builds the endpoint URL. For virtual-hosted style, AWS's tools prepend the bucket to the host themselves, whereas
/// `object_store` expects it in the URL.
fn endpoint(url: &str, host_bucket: Option<&str>) -> Result<String, String> {
    let is_url = url.parse::<http::Uri>().is_ok() && reqwest::Url::parse(url).is_ok();
    let parts = url.trim_end_matches('/').split_once("://").filter(|_| is_url);
    let Some((scheme @ ("http" | "https"), host)) = parts else {
        return Err(format!("AWS_ENDPOINT_URL is {url:?}; expected https://host[:port]"));
    };
    let label = host_bucket.map(|bucket| format!("{bucket}.")).filter(|it| !host.starts_with(it));
    let endpoint = format!("{scheme}://{}{host}", label.unwrap_or_default());
    let named = reqwest::Url::parse(&endpoint).map(|_| endpoint);
    named.map_err(|_| "AWS_VIRTUAL_HOSTED_STYLE_REQUEST needs an endpoint with a host name".into())
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_names_the_missing_credential_variable() {
        for missing in ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"] {
            assert!(require_keys(|name| name != missing).unwrap_err().starts_with(missing));
        }
        assert_eq!(require_keys(|_| true), Ok(()));
    }

    #[test]
    fn bucket_is_prepended_to_the_host_once() {
        for url in ["https://s3.test/", "https://b.s3.test"] {
            assert_eq!(endpoint(url, Some("b")).unwrap(), "https://b.s3.test");
        }
        assert_eq!(endpoint("http://s3.test:9000", None).unwrap(), "http://s3.test:9000");
        assert!(endpoint("s3.test", None).is_err());
        assert!(endpoint("http://127.0.0.1:9000", Some("b")).is_err());
    }
}
