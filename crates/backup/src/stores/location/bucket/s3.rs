//! The S3 client, configured by the same environment variables as AWS's own tools.

use object_store::ClientOptions;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey, Checksum};

use super::http::Connector;
use super::{Access, OpenError, endpoint, no_retries, settings, variable};

/// The variables that can name the endpoint, most specific first.
const ENDPOINT_VARIABLES: [&str; 3] = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"];

/// Sets of variables with which EKS and ECS give a role to a pod or task.
const ROLE_VARIABLES: [&[&str]; 3] = [
    &["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"],
    &["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"],
    &["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"],
];

/// Builds the client without connecting.
pub fn open(bucket: &str, access: Access) -> Result<AmazonS3, OpenError> {
    if !access.may_ask_instance {
        require_credentials(|name| variable(name).is_some())?;
    }
    let mut builder =
        AmazonS3Builder::new().with_client_options(ClientOptions::new().with_allow_http(true));
    // Buckets with Object Lock reject an upload without a checksum.
    let calculation = variable("AWS_REQUEST_CHECKSUM_CALCULATION");
    if !calculation.is_some_and(|it| it.eq_ignore_ascii_case("when_required")) {
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
    for (key, value) in settings("AWS_") {
        builder = builder.with_config(key, value);
    }
    let style = variable("AWS_VIRTUAL_HOSTED_STYLE_REQUEST");
    let is_virtual = match style.map(|text| text.to_lowercase()).as_deref() {
        None | Some("0" | "f" | "false") => false,
        Some("1" | "t" | "true") => true,
        Some(_) => return Err(OpenError::InvalidHostStyle),
    };
    if let Some((name, url)) = ENDPOINT_VARIABLES.iter().find_map(|it| Some((it, variable(it)?))) {
        let url = with_bucket(&endpoint(name, &url)?, is_virtual.then_some(bucket))?;
        builder = builder.with_config(AmazonS3ConfigKey::S3Endpoint, url);
    }
    builder
        .with_virtual_hosted_style_request(is_virtual)
        .with_bucket_name(bucket)
        // Objects are deleted one by one, and not every S3-compatible server supports bulk deletion.
        .with_disable_bulk_delete(true)
        .with_retry(no_retries())
        .with_http_connector(Connector::new(access, Some("AWS_CA_BUNDLE")))
        .build()
        .map_err(OpenError::from)
}

fn require_credentials(is_set: impl Fn(&str) -> bool) -> Result<(), OpenError> {
    if ROLE_VARIABLES.iter().any(|names| names.iter().all(|name| is_set(name))) {
        return Ok(());
    }
    match ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"].iter().find(|name| !is_set(name)) {
        Some(name) => Err(OpenError::Unset(name)),
        None => Ok(()),
    }
}

/// For virtual-hosted style, AWS's tools prepend the bucket to the host themselves, whereas `object_store` expects it
/// in the URL.
fn with_bucket(url: &str, host_bucket: Option<&str>) -> Result<String, OpenError> {
    let (scheme, host) = url.split_once("://").unwrap_or_default();
    let label = host_bucket.map(|bucket| format!("{bucket}.")).filter(|it| !host.starts_with(it));
    let endpoint = format!("{scheme}://{}{host}", label.unwrap_or_default());
    let named = reqwest::Url::parse(&endpoint).map(|_| endpoint);
    named.map_err(|_| OpenError::NoHostName)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_names_the_missing_credential_variable() {
        let with = |set: &[&str]| require_credentials(|name| set.contains(&name));
        let keys = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];
        assert!(matches!(with(&keys[1..]), Err(OpenError::Unset(name)) if name == keys[0]));
        assert!(matches!(with(&keys[..1]), Err(OpenError::Unset(name)) if name == keys[1]));
        assert!(with(&keys).is_ok());
        assert!(ROLE_VARIABLES.iter().all(|role| with(role).is_ok() && with(&role[1..]).is_err()));
    }

    #[test]
    fn bucket_is_prepended_to_the_host_once() {
        let built = |url, bucket| with_bucket(&endpoint("NAME", url)?, bucket);
        for url in ["https://s3.test/", "https://b.s3.test"] {
            assert_eq!(built(url, Some("b")).unwrap(), "https://b.s3.test");
        }
        assert_eq!(built("http://s3.test:9000", None).unwrap(), "http://s3.test:9000");
        assert!(built("s3.test", None).is_err());
        assert!(built("http://127.0.0.1:9000", Some("b")).is_err());
    }
}
