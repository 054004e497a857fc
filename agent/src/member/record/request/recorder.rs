//! The places in which a member records its requests.

use std::sync::Arc;

use crate::config::Config;
use crate::member::record::audit::{AuditLog, AuditOpenError};
use crate::member::record::traffic::{OpenWatches, Traffic};

/// Where finished requests are recorded. It does not refer to the member, so a request that stops the member can hold it.
#[derive(Default)]
pub struct RequestRecorder {
    /// The recent load by client and by prefix.
    pub traffic: Traffic,
    /// The open watches and their clients.
    pub watches: Arc<OpenWatches>,
    /// `None` while the audit log is off.
    pub audit: Option<AuditLog>,
}

impl RequestRecorder {
    /// Creates the recorder, and opens the audit log if one is configured.
    ///
    /// # Errors
    /// When the audit log cannot be opened.
    pub fn open(config: &Config) -> Result<Arc<Self>, AuditOpenError> {
        let audit = AuditLog::open(config)?;
        Ok(Arc::new(Self { audit, ..Self::default() }))
    }

    /// Waits until the audit lines so far are written, for two seconds at most.
    pub async fn flush(&self) {
        if let Some(audit) = &self.audit {
            audit.flush().await;
        }
    }
}
