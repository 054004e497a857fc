//! etcd's wire types: the protobuf messages, and the error codes and texts that clients match on.
//!
//! This crate has no logic of its own and must never depend on another crate of the project. The store and the agent
//! both use its messages. `cargo xtask proto` regenerates `generated` from the crate's .proto files.

mod error;
pub mod limits;
pub mod schema;
pub mod v2_backup;
mod version;

pub use error::{Error, grpc_code};
pub use version::{ETCD_CLUSTER_VERSION, ETCD_VERSION, Version, version_page};

/// Records and events of the multi-version store (etcd's package `mvccpb`).
#[allow(missing_docs, clippy::all, rustdoc::all)]
pub mod mvccpb {
    include!("generated/mvccpb.rs");
}

/// Requests and responses of etcd's v3 API (package `etcdserverpb`).
#[allow(missing_docs, clippy::all, rustdoc::all)]
pub mod etcdserverpb {
    include!("generated/etcdserverpb.rs");
}

/// Users, roles and permissions (etcd's package `authpb`).
#[allow(missing_docs, clippy::all, rustdoc::all)]
pub mod authpb {
    include!("generated/authpb.rs");
}

/// Messages of etcd's lock service (package `v3lockpb`).
#[allow(missing_docs, clippy::all, rustdoc::all)]
pub mod v3lockpb {
    include!("generated/v3lockpb.rs");
}

/// Messages of etcd's election service (package `v3electionpb`).
#[allow(missing_docs, clippy::all, rustdoc::all)]
pub mod v3electionpb {
    include!("generated/v3electionpb.rs");
}

/// Messages of gRPC's health checking protocol (package `grpc.health.v1`).
#[allow(missing_docs, clippy::all, rustdoc::all)]
pub mod health {
    include!("generated/grpc.health.v1.rs");
}
