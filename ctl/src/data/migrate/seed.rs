//! The snapshot that the target begins with.

use std::path::Path;

use api::authpb::Role;
use api::etcdserverpb::StatusRequest;
use api::v2_backup::V2Query;
use backup::{BackupFile, Restore, V2Gap};
use client::MIGRATION_ROLE;
use prost::Message;

use super::limits::is_limit;
use super::rewrite::{Edit, Temporary, check_disk_space, rewrite};
use super::side::{AttemptError, ClusterClient};
use super::{blocking, failed, say};
use crate::etcdctl::snapshot::{PartialFile, fetch_with};
use crate::model::failure::Failure;

/// Saves and restores the snapshot, skipping the steps that an earlier run completed, and prints what to do next.
pub async fn prepare(
    source: &ClusterClient,
    snapshot: &Path,
    restore: Option<Restore>,
) -> Result<(), Failure> {
    if let Some(restore) = restore.as_ref().filter(|it| it.data_dir.join("member").exists()) {
        return say(&format!(
            "{} already contains a member: start the target",
            restore.data_dir.display()
        ));
    }
    let (path, shown) = (snapshot.to_owned(), snapshot.display());
    if snapshot.exists() {
        let remedy =
            |error| failed(format!("{error} (remove the file, or choose another with --snapshot)"));
        blocking(move || BackupFile::open(&path).and_then(|file| file.sum(false)).map_err(remedy))
            .await?;
        say(&format!("reusing the existing snapshot {shown}"))?;
    } else {
        let downloaded = download(source, snapshot, "source").await?;
        blocking(move || marked(downloaded)?.rename(&path)).await?;
        say(&format!("snapshot saved at {shown}"))?;
    }
    let header = BackupFile::open(snapshot).and_then(|file| file.v2_header()).map_err(failed)?;
    if V2Gap::of(header.as_ref()) == Some(V2Gap::Withheld) {
        say(&format!("{}, remove {shown} and start over", V2Gap::Withheld.warning()))?;
    }
    let Some(restore) = restore else {
        return say(&format!(
            "if you have not yet, restore {shown} for each member with `quoratectl snapshot restore \
             --bump-revision 0` (for etcd: `etcdutl snapshot restore`), then start the target"
        ));
    };
    let directory = restore.data_dir.display().to_string();
    let restored = blocking(move || restore.run().map_err(failed)).await?;
    say(&format!("restored revision {} into {directory}: start the target", restored.revision))
}

/// Downloads a snapshot of one cluster and verifies its checksum.
pub async fn download(
    side: &ClusterClient,
    beside: &Path,
    suffix: &str,
) -> Result<Temporary, AttemptError> {
    download_with(side, beside, suffix, V2Query::with_login(side.session.v2_login.as_ref())).await
}

/// As [`download`], with the given request for v2 data.
pub async fn download_with(
    side: &ClusterClient,
    beside: &Path,
    suffix: &str,
    query: V2Query,
) -> Result<Temporary, AttemptError> {
    let file = Temporary::beside(beside, suffix);
    let part = PartialFile::create(file.path())
        .map_err(|why| failed(format!("{why} (see --snapshot)")))?;
    if !query.is_v2_only {
        check_disk_space(file.path(), side.ask(&StatusRequest {}).await?.db_size.unsigned_abs())?;
    }
    fetch_with(&side.session, part, query).await.map_err(|why| {
        Failure::Interrupted(format!(
            "cannot take a snapshot of {}: {why} (rerun the same command to resume)",
            side.name
        ))
    })?;
    Ok(file)
}

/// Adds the marker role to a snapshot that has leases or limits. Leases must not expire from the moment the target
/// starts, and this process may not be running then. Limits must not refuse the first comparison.
fn marked(snapshot: Temporary) -> Result<Temporary, Failure> {
    let file = BackupFile::open(snapshot.path()).map_err(failed)?;
    let has_limits = file.roles().map_err(failed)?.iter().any(|role| is_limit(&role.name));
    if !has_limits && file.leases().map_err(failed)?.is_empty() {
        return Ok(snapshot);
    }
    let role = Role { name: MIGRATION_ROLE.into(), key_permission: Vec::new() };
    let edit = Edit { bucket: "authRoles", key: MIGRATION_ROLE, value: Some(role.encode_to_vec()) };
    let marked = rewrite(snapshot.path(), &edit)?;
    marked.append_sum()?;
    Ok(marked)
}
