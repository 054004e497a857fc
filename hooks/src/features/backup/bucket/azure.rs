//! Interface `azure_storage`, as the azure-storage-integrator charm provides it.

use super::settings::{Bucket, Settings};
use crate::features::backup::{BackupError, SettingError};

/// A request of version 0, which every provider serves. The provider needs `container` in the request, but responds
/// with the container of its own configuration.
pub(super) fn request(container: &str) -> Vec<(&str, &str)> {
    vec![("container", container), ("requested-secrets", r#"["secret-key"]"#)]
}

pub(super) fn parse(settings: &Settings) -> Result<Bucket, BackupError> {
    let container = settings.need("container")?;
    let url = |endpoint| {
        blob_service_url(endpoint, &container)
            .ok_or_else(|| settings.refused(SettingError::AzureEndpoint))
    };
    let variables = [
        ("AZURE_STORAGE_ACCOUNT", Some(settings.need("storage-account")?)),
        ("AZURE_STORAGE_KEY", Some(settings.need("secret-key")?)),
        ("AZURE_STORAGE_ENDPOINT", settings.get("endpoint").map(url).transpose()?),
    ];
    settings.bucket("az", &container, &variables)
}

/// The provider's endpoint may name the container, by default in Hadoop's notation for Data Lake Storage. The same
/// account's Blob service has the same objects. Only an explicit `http` URL goes without TLS.
fn blob_service_url(endpoint: &str, container: &str) -> Option<String> {
    let (scheme, rest) = endpoint.split_once("://").unwrap_or(("https", endpoint));
    let (scheme, rest) = match scheme.to_ascii_lowercase().as_str() {
        "http" => ("http", rest),
        "https" => ("https", rest),
        "wasb" | "wasbs" | "abfs" | "abfss" => {
            ("https", rest.split_once('@')?.1.split('/').next()?)
        }
        _ => return None,
    };
    let rest = rest.trim_end_matches('/');
    let account = rest.strip_suffix(&format!("/{container}")).unwrap_or(rest);
    Some(format!("{scheme}://{}", account.replacen(".dfs.core.", ".blob.core.", 1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_notation_of_the_endpoint_leads_to_the_blob_service() {
        let public = Some("https://a.blob.core.windows.net");
        for (endpoint, expected) in [
            ("abfss://c@a.dfs.core.windows.net/", public),
            ("WASB://c@a.blob.core.windows.net/", public),
            ("https://a.blob.core.windows.net/c/", public),
            ("a.blob.core.windows.net", public),
            ("abfs://c@a.dfs.core.chinacloudapi.cn", Some("https://a.blob.core.chinacloudapi.cn")),
            ("http://127.0.0.1:10000/a/c", Some("http://127.0.0.1:10000/a")),
            ("abfss://a", None),
            ("ftp://a", None),
        ] {
            assert_eq!(blob_service_url(endpoint, "c").as_deref(), expected, "{endpoint}");
        }
    }
}
