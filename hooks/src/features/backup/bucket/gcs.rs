//! Interface `gcs`, as the gcs-integrator charm provides it.

use serde_json::Value;

use super::settings::{Bucket, Settings, SettingsFile};
use crate::features::backup::{BackupError, SettingError};

/// The request names no bucket, which would replace the bucket of the provider's configuration.
pub(super) const REQUEST: [(&str, &str); 2] =
    [("version", "1"), ("requested-secrets", r#"["secret-key"]"#)];

pub(super) fn parse(settings: &Settings) -> Result<Bucket, BackupError> {
    let bucket = settings.bucket("gs", &settings.need("bucket")?, &[])?;
    let text = settings.need("secret-key")?;
    // Checked here, because a parser's message could quote the key.
    if !serde_json::from_str::<Value>(&text).is_ok_and(|key| key["private_key"].is_string()) {
        return Err(settings.refused(SettingError::GcsKey));
    }
    let file = SettingsFile { variable: "GOOGLE_SERVICE_ACCOUNT", text };
    Ok(Bucket { file: Some(file), ..bucket })
}
