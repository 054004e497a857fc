//! Reads and writes bbolt files, the format of etcd's database and of the backups that etcd's tools expect.
//!
//! The Snapshot RPC and the import use this crate. It handles buckets, keys and values, and knows nothing about what
//! etcd stores in them. It must never write a file that fails bbolt's checks, and never trust a file it reads: lengths
//! and page numbers are checked against the file size, and key order and tree depth bound the work. Files are never
//! modified in place: they are either written once, sequentially, or read. docs/design/formats/bolt.md specifies the format,
//! and docs/design/decisions/0013-own-bolt-file.md explains why we have our own implementation.
//!
//! - [`Writer`], [`BucketWriter`]: write a file from sorted pairs, page by page.
//! - [`Sequential`]: lets a writer send a file to a stream, given its [`Outline`].
//! - [`Reader`], [`Bucket`]: iterate over a bucket in key order, with a small read-ahead and one page per tree level in memory.
//! - [`Reader::check`]: verifies that each page is either in use or free, exactly once.

mod format;
mod reader;
mod writer;

// Stops a build for another system before this crate is compiled.
use linux as _;

pub use format::{DEPTH_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX};
pub use reader::{Bucket, Cipher, Names, PageCensus, ReadError, Reader};
pub use writer::{BUCKETS_MAX, BucketWriter, Finished, Outline, Sequential, WriteError, Writer};
