//! Checks whether a node could start, without starting it.

use std::path::Path;

use storage::{Backend, DataDir, DataDirError, MembershipStatus};

use crate::bootstrap::config::Config;
use crate::bootstrap::error::{StartError, StartFault};
use crate::bootstrap::initial::{check_listed, check_may_bootstrap, check_name};

/// [`DataDir::database_directory`], for a data directory that a running member has locked.
const DATABASE_DIRECTORY: &str = "member/snap";

const MIB: u64 = 1 << 20;

/// Inspects the data directory without changing it. The configuration needs no listeners.
///
/// # Errors
/// The error that [`crate::Node::start`] would return, including a data directory that is in use.
pub fn check(config: &Config) -> Result<(), StartError> {
    let inspected = DataDir::inspect(&config.data_dir, config.disk.log_dir.as_deref());
    if matches!(inspected, Err(DataDirError::InUse { .. })) {
        // An upgrade is checked while the member of the old release still runs.
        check_conversion_space(&config.data_dir.join(DATABASE_DIRECTORY))?;
    }
    let Some(directory) = inspected? else { return check_listed(config) };
    let is_self_healing = config.join.is_some();
    let Some(identity) = directory.identity() else {
        if config.join_existing || is_self_healing {
            return check_listed(config);
        }
        return check_may_bootstrap(config, &directory);
    };
    if identity.standing == MembershipStatus::Member {
        // The names that members have published are in the database, which is not read here.
        check_name(config, identity.member_id, &[])?;
        directory.check_log()?;
        Backend::check(&directory.database_directory())?;
        return check_conversion_space(&directory.database_directory());
    }
    // A self-healing member rejoins under a new ID, as does a member whose cluster was recovered.
    if is_self_healing || directory.successor_cluster()?.is_some() {
        return Ok(());
    }
    if identity.standing == MembershipStatus::Left {
        return Err(StartError::Left);
    }
    Err(StartError::Removed)
}

/// Fails if a start would have to convert the database of an earlier release, and the disk lacks the space for that.
fn check_conversion_space(directory: &Path) -> Result<(), StartError> {
    let Some(needed_bytes) = Backend::conversion_bytes(directory)? else { return Ok(()) };
    let free_bytes = host::files::free_bytes(directory);
    if free_bytes >= needed_bytes {
        return Ok(());
    }
    let reason = format!(
        "{} has {} MiB of free disk space, and the conversion needs {} MiB; free disk space, or compact and \
         defragment the database",
        directory.display(),
        free_bytes / MIB,
        needed_bytes.div_ceil(MIB)
    );
    Err(StartError::Refused { fault: StartFault::NoSpace, reason })
}
