//! `migrate --data-dir --target-version`, as in etcdutl: sets the storage version of a stopped etcd member.
//!
//! The schemas of 3.5 to 3.7 differ only in that field. To allow a downgrade, etcdutl reads the WAL; this checks the
//! cluster version instead, which determines what can enter the WAL.

use std::fs::File;
use std::path::Path;

use api::Version;
use rustix::fs::{FlockOperation, flock};

use super::failed;
use super::rewrite::{Edit, at, rewrite};
use crate::flags::wrong;
use crate::model::failure::Failure;

const FIELD: &str = "storageVersion";

/// Sets the storage version and returns the message to print.
pub fn set(data_dir: &Path, version: &str, is_forced: bool) -> Result<String, Failure> {
    let oldest = Version::parse("3.5").expect("a version");
    let wanted = Version::parse(version).filter(|it| it.short() == version);
    let wanted = wanted.ok_or_else(|| {
        wrong(format!("--target-version must be X.Y, such as 3.6, not {version:?}"))
    })?;
    let is_too_old = wanted < oldest;
    let is_too_new = wanted > Version::own();
    if is_too_old || (is_too_new && !is_forced) {
        return Err(wrong(format!(
            "--target-version must be between 3.5 and {}, not {version}",
            Version::own().short()
        )));
    }
    if data_dir.join("member/identity").exists() {
        return Err(at(
            data_dir,
            "a Quorate data directory has no storage version to set (see `downgrade`, or `migrate --from \
             --to` to move to etcd)",
        ));
    }
    let path = data_dir.join("member/snap/db");
    // Resolve symlinks, so that a link to another disk is not replaced by a file.
    let path = path.canonicalize().map_err(|error| at(&path, error))?;
    // NFS grants an exclusive lock only on a file that is open for writing.
    let lock = File::options()
        .write(true)
        .open(&path)
        .or_else(|_| File::open(&path))
        .map_err(|error| at(&path, error))?;
    flock(&lock, FlockOperation::NonBlockingLockExclusive)
        .map_err(|_| at(&path, "the database is in use (stop etcd first)"))?;
    let reader = bolt::Reader::open(&path).map_err(failed)?;
    let found = match value(&reader, "meta", FIELD)? {
        Some(text) => Version::parse(&text),
        None => value(&reader, "meta", "term")?.map(|_| oldest),
    };
    let found = found.ok_or_else(|| {
        at(&path, "cannot determine the storage version (run etcd 3.5 or later on this data directory first)")
    })?;
    if found == wanted {
        return Ok(format!("the storage version is already {version}"));
    }
    let cluster = value(&reader, "cluster", "clusterVersion")?.and_then(|it| Version::parse(&it));
    let is_downgrade = wanted < found;
    let has_cluster_downgraded = cluster.is_some_and(|cluster| cluster <= wanted);
    if is_downgrade && !has_cluster_downgraded && !is_forced {
        return Err(failed(format!(
            "the WAL may contain entries that etcd {version} does not support (run `downgrade enable \
             {version}` on the cluster first, or pass --force)"
        )));
    }
    let value = (wanted > oldest).then(|| wanted.to_string().into_bytes());
    rewrite(&path, &Edit { bucket: "meta", key: FIELD, value })?.rename(&path)?;
    Ok(format!("changed the storage version from {} to {version}", found.short()))
}

fn value(reader: &bolt::Reader, bucket: &str, key: &str) -> Result<Option<String>, Failure> {
    let pairs = reader.bucket(bucket.as_bytes()).map_err(failed)?.into_iter().flatten();
    let pairs: Vec<_> = pairs.collect::<Result<_, _>>().map_err(failed)?;
    let pair = pairs.iter().find(|(name, _)| name == key.as_bytes());
    Ok(pair.map(|(_, value)| String::from_utf8_lossy(value).into_owned()))
}
