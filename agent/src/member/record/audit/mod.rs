//! The audit log: one JSON line for each write, administrative change and refused request (docs/reference/audit.md).
//!
//! The member that serves a request writes its line, so the members' logs together describe the cluster. A line is built
//! from keys and names only; no value, password or token reaches this module's output. Logging never waits.
//!
//! - [`event`]: what a line says, apart from caller and result
//! - [`requested`], [`applied`]: the event of a v3 request, from its message and from what its commands did
//! - [`cluster`]: changes that no client requested
//! - [`filter`]: which events are logged
//! - [`line`]: the encoding

mod cluster;
mod filter;
mod line;
mod requested;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use thiserror::Error;
use tokio::runtime::Handle;
use tokio::sync::watch;
use transport::rpc::method::Method;

use self::filter::Filter;
use crate::config::{AuditConfig, Config, LogOutput};
use crate::logging::BatchedLog;
use crate::member::model::audit_event::{AuditClass, AuditEvent};
use crate::member::model::identity::ClientIdentity;
use crate::member::model::result::RequestResult;
use crate::member::model::write_trail::WriteTrail;

/// More keys of revoked leases than this are encoded on a blocking thread.
const INLINE_KEYS_MAX: usize = 1024;

/// How long [`AuditLog::flush`] waits for blocking threads.
const ENCODING_WAIT_MAX: Duration = Duration::from_secs(1);

/// The audit log cannot be opened.
#[derive(Debug, Error)]
#[error("--audit-log: cannot open {output}: {error}; choose an output that this user can write to")]
pub struct AuditOpenError {
    output: String,
    error: io::Error,
}

/// The audit log of one member.
#[derive(Clone)]
pub struct AuditLog {
    member: Arc<str>,
    filter: Arc<Filter>,
    /// Bounds the decoding of a transaction that the member has rejected.
    txn_ops_max: usize,
    output: Arc<BatchedLog>,
    /// Each blocking thread holds a receiver while it encodes lines.
    encoders: watch::Sender<()>,
}

/// What is known of a request that has not finished.
pub struct PendingEvent {
    /// Filled in by the handlers of requests without a v3 message.
    pub event: AuditEvent,
    /// The message of a v3 call. It is decoded only if a line needs it.
    pub message: Option<(Method, Bytes)>,
    trail: Option<Arc<WriteTrail>>,
}

impl PendingEvent {
    /// An event of which only the class is known.
    pub fn new(class: AuditClass) -> Self {
        Self { event: AuditEvent { class, ..AuditEvent::default() }, message: None, trail: None }
    }

    /// Where the request's applied commands are noted; `None` if the request writes no keys or leases.
    pub fn trail(&mut self) -> Option<Arc<WriteTrail>> {
        (self.event.class == AuditClass::Write).then(|| self.trail.get_or_insert_default().clone())
    }
}

impl AuditLog {
    /// Opens the configured output; `None` if the audit log is off.
    ///
    /// # Errors
    /// When the output cannot be opened.
    pub fn open(config: &Config) -> Result<Option<Self>, AuditOpenError> {
        let Some(audit) = &config.audit else { return Ok(None) };
        let member = config.name.clone();
        let output = BatchedLog::open(&audit.output, audit.rotation, move |dropped| {
            line::dropped(&member, dropped)
        });
        Ok(Some(Self {
            member: config.name.as_str().into(),
            filter: Arc::new(Filter::of(audit)),
            txn_ops_max: config.limits.txn_ops_max,
            output: Arc::new(output.map_err(|error| AuditOpenError::new(audit, error))?),
            encoders: watch::Sender::new(()),
        }))
    }

    /// Checks that [`Self::open`] would succeed, and changes no file.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn check(config: &Config) -> Result<(), AuditOpenError> {
        let Some(audit) = &config.audit else { return Ok(()) };
        BatchedLog::check(&audit.output).map_err(|error| AuditOpenError::new(audit, error))
    }

    /// Logs a finished request: what its commands did, or else what it asked for.
    pub fn finish(
        &self,
        client: &ClientIdentity,
        operation: &'static str,
        pending: PendingEvent,
        result: RequestResult<'_>,
    ) {
        let PendingEvent { mut event, message, trail } = pending;
        if !result.is_refused() && !self.filter.includes(event.class, client) {
            return;
        }
        let applied = trail.and_then(|trail| trail.take(result.is_outcome_unknown()));
        match (applied, message) {
            // A failed request without applied keys may still have had a command in flight.
            (Some(applied), _) if result.is_ok() || applied.concerns_keys() => event = applied,
            (_, Some((method, message))) => {
                requested::describe(&mut event, method, message, self.txn_ops_max)
            }
            (_, None) => {}
        }
        if result.is_ok() {
            self.write_applied(client, operation, [event]);
        } else {
            self.write(client, operation, event, result);
        }
    }

    /// Logs successful events. A lease can have any number of keys, so large revocations go to a blocking thread.
    fn write_applied<Events>(
        &self,
        client: &ClientIdentity,
        operation: &'static str,
        events: Events,
    ) where
        Events: AsRef<[AuditEvent]> + IntoIterator<Item = AuditEvent> + Send + 'static,
    {
        let keys: usize = events.as_ref().iter().map(AuditEvent::revoked_key_count).sum();
        let write = move |log: &Self, client: &ClientIdentity| {
            for event in events {
                log.write(client, operation, event, RequestResult::OK);
            }
        };
        if keys <= INLINE_KEYS_MAX || Handle::try_current().is_err() {
            write(self, client);
            return;
        }
        let (log, client, encoder) = (self.clone(), client.detached(), self.encoders.subscribe());
        host::task::spawn_blocking(move || {
            write(&log, &client);
            drop(encoder);
        });
    }

    /// Logs an event, unless the filters exclude it. A refusal is always logged.
    pub fn write(
        &self,
        client: &ClientIdentity,
        operation: &str,
        mut event: AuditEvent,
        result: RequestResult<'_>,
    ) {
        event.expand_revoked_keys();
        if result.is_refused() || self.filter.narrow(&mut event, client) {
            line::encode(&self.member, client, operation, &event, result, |line| {
                self.output.push(line)
            });
        }
    }

    /// Lines that were dropped so far, because the output was too slow or failed.
    pub fn dropped_total(&self) -> u64 {
        self.output.dropped_total()
    }

    /// Waits until the lines so far are written, for two seconds at most.
    pub async fn flush(&self) {
        let _ = tokio::time::timeout(ENCODING_WAIT_MAX, self.encoders.closed()).await;
        self.output.flush().await;
    }
}

impl AuditOpenError {
    fn new(config: &AuditConfig, error: io::Error) -> Self {
        let output = match &config.output {
            LogOutput::File(path) => path.display().to_string(),
            LogOutput::Journal => "the systemd journal".to_owned(),
            LogOutput::Stderr => "stderr".to_owned(),
            LogOutput::Stdout => "stdout".to_owned(),
        };
        Self { output, error }
    }
}
