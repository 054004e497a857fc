//! Buckets, directories and temporary files: named bytes, without knowledge of chains or manifests.

pub(crate) mod bucket;
pub(crate) mod directory;
pub(crate) mod disk;
pub(crate) mod scratch;
