//! What an integrator charm publishes, and the backup location that follows from it.

use std::collections::BTreeMap;

use juju::SecretView;

use crate::features::backup::{BackupError, SettingError};
use crate::machine::secrets::foreign_secret;
use crate::machine::unit::Unit;
use crate::model::settings::Variables;

pub(super) type Databag = BTreeMap<String, String>;

/// A backup location and its connection settings.
pub(crate) struct Bucket {
    /// `s3://bucket/prefix`, or the same with `az` or `gs`.
    pub(crate) url: String,
    /// Keys, endpoint and region, as quoratectl's variables.
    pub(crate) variables: Variables,
    pub(crate) file: Option<SettingsFile>,
}

/// A setting that quoratectl reads from the file whose path is in `variable`.
pub(crate) struct SettingsFile {
    pub(crate) variable: &'static str,
    pub(crate) text: String,
}

/// The provider's databag together with its secret.
pub(super) struct Settings {
    endpoint: &'static str,
    values: Databag,
}

impl Settings {
    /// Adds the newest content of the secret that the databag refers to, if any.
    pub(super) fn read(
        unit: &Unit,
        endpoint: &'static str,
        mut values: Databag,
    ) -> Result<Self, BackupError> {
        if let Some(uri) = values.get("secret-extra") {
            let secret = foreign_secret(unit, uri, SecretView::Peek)
                .ok_or(BackupError::UnreadableSecret { endpoint })?;
            values.extend(secret.iter().map(|(key, value)| (key.to_owned(), value.to_owned())));
        }
        Ok(Self { endpoint, values })
    }

    /// A value that came from a file may have a byte order mark and a line end.
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        let text = bounded::text::without_bom(self.values.get(key)?).trim();
        (!text.is_empty()).then_some(text)
    }

    pub(super) fn need(&self, key: &'static str) -> Result<String, BackupError> {
        let missing = BackupError::Incomplete { key, endpoint: self.endpoint };
        self.get(key).map(str::to_owned).ok_or(missing)
    }

    pub(super) fn refused(&self, error: SettingError) -> BackupError {
        BackupError::InvalidSetting { endpoint: self.endpoint, error }
    }

    /// The location below `path` in the bucket `name`. Variables without a value are left out.
    pub(super) fn bucket(
        &self,
        scheme: &str,
        name: &str,
        variables: &[(&str, Option<String>)],
    ) -> Result<Bucket, BackupError> {
        let variables: Variables = variables
            .iter()
            .filter_map(|(name, value)| Some(((*name).to_owned(), value.clone()?)))
            .collect();
        let prefix = self.get("path").unwrap_or_default().trim_matches('/');
        let url = format!("{scheme}://{}/{prefix}", name.trim_matches('/'));
        if variables.values().chain([&url]).any(|text| text.contains(char::is_control)) {
            return Err(self.refused(SettingError::ControlCharacter));
        }
        Ok(Bucket { url: url.trim_end_matches('/').to_owned(), variables, file: None })
    }

    #[cfg(test)]
    pub(super) fn of(values: &[(&str, &str)]) -> Self {
        let values = values.iter().map(|(key, text)| (key.to_string(), text.to_string()));
        Self { endpoint: "test", values: values.collect() }
    }
}
