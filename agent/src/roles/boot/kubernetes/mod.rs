//! What a pod can learn from the API server of its Kubernetes cluster.

mod api;
mod error;
mod pods;
mod rollout;
mod stateful_set;
mod workload;

pub use self::api::{Api, Resource};
pub use self::error::{ApiError, WorkloadError};
pub use self::pods::Pod;
pub use self::workload::{Observed, Owner, Workload};
