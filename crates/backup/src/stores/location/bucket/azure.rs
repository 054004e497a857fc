//! The Azure Blob Storage client.

use object_store::ClientOptions;
use object_store::azure::{AzureConfigKey as Setting, MicrosoftAzure, MicrosoftAzureBuilder};

use super::http::Connector;
use super::{Access, OpenError, endpoint, no_retries, settings, variable};

/// The names that the `az` program uses, where they differ from the client's.
const AZ_VARIABLES: [(&str, Setting); 2] =
    [("AZURE_STORAGE_ACCOUNT", Setting::AccountName), ("AZURE_STORAGE_KEY", Setting::AccessKey)];

/// Sets of settings that authenticate without the machine's managed identity.
const CREDENTIALS: [&[Setting]; 5] = [
    &[Setting::AccessKey],
    &[Setting::SasKey],
    &[Setting::Token],
    &[Setting::ClientId, Setting::AuthorityId, Setting::ClientSecret],
    &[Setting::ClientId, Setting::AuthorityId, Setting::FederatedTokenFile],
];

/// Builds the client without connecting.
pub fn open(container: &str, access: Access) -> Result<MicrosoftAzure, OpenError> {
    let mut builder = MicrosoftAzureBuilder::new()
        .with_client_options(ClientOptions::new().with_allow_http(true));
    let aliases = AZ_VARIABLES.iter().filter_map(|(name, key)| Some((*key, variable(name)?)));
    for (key, value) in aliases.chain(settings("AZURE_")) {
        let value = match key {
            Setting::Endpoint => endpoint("AZURE_STORAGE_ENDPOINT", &value)?,
            _ => value,
        };
        builder = builder.with_config(key, value);
    }
    let is_set = |key: &Setting| builder.get_config_value(key).is_some();
    if !is_set(&Setting::AccountName) {
        return Err(OpenError::NoAzureAccount);
    } else if !access.may_ask_instance && !CREDENTIALS.iter().any(|keys| keys.iter().all(is_set)) {
        return Err(OpenError::Unset("AZURE_STORAGE_KEY"));
    }
    builder
        .with_container_name(container)
        .with_retry(no_retries())
        .with_http_connector(Connector::new(access, None))
        .build()
        .map_err(OpenError::from)
}
