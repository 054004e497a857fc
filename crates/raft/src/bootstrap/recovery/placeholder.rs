//! Recovery without a survivor: builds a placeholder directory that can be recovered like a survivor's.

use storage::{Backend, BackendOptions, BootRecord, DataDir, LogOptions, LogRecord};

use super::rebuild::{only_member, wait};
use crate::bootstrap::config::Config;
use crate::bootstrap::start::StartError;
use crate::log::to_position;
use crate::model::codec::encode_payload;
use crate::model::ids::joining_member_id;
use crate::model::types::Peer;
use crate::state_machine::restored::restored_position;

/// Turns the empty directory into that of the only member of `parent`, with the restored database or an empty one.
/// A boot record prevents it from ever running as that member. The other members will connect to `peer_urls`.
///
/// # Errors
/// When it cannot be written.
pub(crate) fn placeholder(
    config: &Config,
    directory: DataDir,
    peer_urls: Vec<String>,
    parent: u64,
    is_restored: bool,
) -> Result<(), StartError> {
    let member = joining_member_id(&peer_urls, parent);
    directory.set_boot_record(BootRecord::Reseed, Some(&member.to_string()))?;
    directory.create_identity(parent, member)?;
    match is_restored {
        true => directory.adopt_scratch()?,
        false => Backend::open(BackendOptions::new(directory.database_directory()))?.close(),
    }
    let options = LogOptions::new(directory.log_directory());
    let (log, _) = directory.open_log(config.disk.log_dir.as_deref(), options)?;
    let (peer, last) = (Peer { peer_urls, ..Peer::default() }, restored_position());
    let (entry, log_id) = only_member(member.0, peer, last.term + 1, last);
    let (kind, payload) = encode_payload(&entry.payload);
    wait(|done| {
        log.append(vec![LogRecord { position: to_position(log_id), kind, payload }], done)
    })?;
    log.close();
    Ok(())
}

/// Whether the directory is a placeholder from [`placeholder`] whose recovery did not complete.
///
/// # Errors
/// When that cannot be read.
pub(crate) fn is_placeholder(directory: &DataDir) -> Result<bool, StartError> {
    let Some(identity) = directory.identity() else { return Ok(false) };
    Ok(directory.boot_record(BootRecord::Reseed)? == Some(identity.member_id.to_string()))
}
