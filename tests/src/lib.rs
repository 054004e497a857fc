//! The harness shared by the end-to-end suites: member processes on loopback, an independent client, transcript
//! comparison and a linearizability check.
//!
//! The harness does not link Quorate. A member is a binary started with etcd's flags, so the same suite runs against
//! Quorate ("ours") and against etcd (the "reference"). The suites are the modules in `tests/tests`;
//! `tests/README.md` lists them.
//!
//! Environment: `QUORATE_TEST_BINARY` (the member under test), `QUORATE_TEST_REFERENCE` (colon-separated paths of real
//! etcd servers; default: `etcd` on the PATH), `QUORATE_TEST_ETCDCTL` (default: `etcdctl` on the PATH),
//! `QUORATE_EXTENDED=1` (long tests too), `QUORATE_FAULT_SECONDS` (length of each crash loop).

mod certificates;
mod client;
mod cluster;
mod diff;
mod history;
mod loop_disk;
mod markdown;
mod member;
mod noise;
mod normalise;
pub mod pb;
mod ports;
mod process;
mod recipes;
mod script;
mod secured;
mod selection;
mod server;
mod session;
mod suite;
mod tmpfs;
pub mod v2;
mod wait;
mod web;

// Stops a build for another system before this crate is compiled.
use linux as _;

pub use certificates::Certificates;
pub use client::{CALL_TIMEOUT, Client, Duplex, MESSAGE_TIMEOUT, RpcResult};
pub use cluster::{Cluster, ClusterConfig, STABLE_ELECTION_TIMEOUT};
pub use diff::readable_diff;
pub use history::{History, Operation, Outcome, Violation};
pub use loop_disk::{Hang, LoopDisk, cannot_hang};
pub use markdown::PrintedCommands;
pub use member::{Member, MemberFlags};
pub use noise::noise;
pub use normalise::Normaliser;
pub use ports::Port;
pub use process::{Process, lacks_strace};
pub use recipes::Recipes;
pub use script::{Script, ScriptError, Step};
pub use server::{Kind, Server, Version, etcdctl, provided};
pub use session::{Transport, run as run_script};
pub use suite::{AddCases, Suite, case_name, extended, run_suites};
pub use tmpfs::{Tmpfs, cannot_mount};
pub use wait::{eventually, eventually_blocking, eventually_every, eventually_within};
pub use web::{Page, WebRequest, fetch};
