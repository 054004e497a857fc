//! The Google Cloud Storage client.

use object_store::ClientOptions;
use object_store::gcp::{
    GoogleCloudStorage, GoogleCloudStorageBuilder, GoogleConfigKey as Setting,
};

use super::http::Connector;
use super::{Access, OpenError, endpoint, no_retries, settings};

/// Settings of which each authenticates without the machine's service account.
const CREDENTIALS: [Setting; 4] = [
    Setting::ApplicationCredentials,
    Setting::ServiceAccount,
    Setting::ServiceAccountKey,
    Setting::BearerToken,
];

/// Builds the client without connecting.
pub fn open(bucket: &str, access: Access) -> Result<GoogleCloudStorage, OpenError> {
    let options = ClientOptions::new().with_allow_http(true);
    let mut builder = GoogleCloudStorageBuilder::new().with_client_options(options);
    for (key, value) in settings("GOOGLE_") {
        let value = match key {
            Setting::BaseUrl => endpoint("GOOGLE_BASE_URL", &value)?,
            _ => value,
        };
        builder = builder.with_config(key, value);
    }
    let has_credentials = CREDENTIALS.iter().any(|key| builder.get_config_value(key).is_some());
    if !access.may_ask_instance && !has_credentials {
        return Err(OpenError::Unset("GOOGLE_APPLICATION_CREDENTIALS"));
    }
    builder
        .with_bucket_name(bucket)
        // Objects are deleted one by one, and bulk deletion needs the JSON API besides the XML API.
        .with_disable_bulk_delete(true)
        .with_retry(no_retries())
        .with_http_connector(Connector::new(access, None))
        .build()
        .map_err(OpenError::from)
}
