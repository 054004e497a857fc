//! Checks whether a node could start, without starting it.

use storage::{Backend, DataDir, MembershipStatus};

use crate::bootstrap::config::Config;
use crate::bootstrap::start::{StartError, check_listed, check_may_bootstrap, check_name};

/// Inspects the data directory without changing it. The configuration needs no listeners.
///
/// # Errors
/// The error that [`crate::Node::start`] would return, including a data directory that is in use.
pub fn check(config: &Config) -> Result<(), StartError> {
    let directory = DataDir::inspect(&config.data_dir, config.disk.log_dir.as_deref())?;
    let Some(identity) = directory.as_ref().and_then(DataDir::identity) else {
        return match &directory {
            Some(directory) if !config.join_existing && config.join.is_none() => {
                check_may_bootstrap(config, directory)
            }
            _ => check_listed(config),
        };
    };
    match identity.standing {
        // The names that members have published are in the database, which is not read here.
        MembershipStatus::Member => {
            check_name(config, identity.member_id, &[])?;
            let directory = directory.as_ref().expect("the directory has an identity");
            directory.check_log()?;
            Ok(Backend::check(&directory.database_directory())?)
        }
        // A self-managing member rejoins under a new ID, as does a member whose cluster was recovered.
        _ if config.join.is_some() => Ok(()),
        _ if directory
            .as_ref()
            .map(DataDir::successor_cluster)
            .transpose()?
            .flatten()
            .is_some() =>
        {
            Ok(())
        }
        MembershipStatus::Removed => Err(StartError::Removed),
        MembershipStatus::Left => Err(StartError::Left),
    }
}
