//! Why Kubernetes gave no usable information. Each message includes its cause, so no error has a `source`.

use std::io;
use std::path::PathBuf;

use http::StatusCode;
use tokio::task::JoinError;

use crate::config::UrlError;
use crate::roles::web_client::SendError;

/// Why the API server cannot be found, or a request to it failed.
#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    #[error("KUBERNETES_SERVICE_HOST is not set: this works only inside a pod")]
    OutsidePod,
    #[error("cannot read {}: {cause}; set automountServiceAccountToken: true", .path.display())]
    AccountFile { path: PathBuf, cause: io::Error },
    #[error("{}/token does not contain a valid token", .account.display())]
    InvalidToken { account: PathBuf },
    #[error("{0:#}")]
    CaCertificate(anyhow::Error),
    #[error("{0}")]
    CredentialsTask(JoinError),
    #[error("{url:?} is not a valid URL")]
    InvalidUrl { url: String },
    #[error("Kubernetes at {server} is unreachable ({cause})")]
    Unreachable { server: String, cause: Box<SendError> },
    #[error("Kubernetes at {server} is unreachable (timed out)")]
    TimedOut { server: String },
    #[error("Kubernetes at {server} returned an invalid response: {cause}")]
    InvalidResponse { server: String, cause: serde_json::Error },
    #[error("Kubernetes at {server} returned {status}{}", details(.status, .message.as_deref()))]
    Rejected { server: String, status: StatusCode, message: Option<String> },
}

/// Why the cluster's pods or their peer URLs are unknown.
#[derive(Debug, thiserror::Error)]
pub enum WorkloadError {
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error("--name must be the pod's name, such as {set}-0, not {name:?}")]
    NotPodName { set: String, name: String },
    #[error("Kubernetes has no StatefulSet {name} in this namespace")]
    NoStatefulSet { name: String },
    #[error("the StatefulSet must have 1 to 99 replicas")]
    ReplicasOutOfRange,
    #[error("bootstrap needs --witness, or podManagementPolicy: Parallel in the StatefulSet")]
    OrderedStartWithoutWitness,
    #[error("waiting for pod {pod} to get an IP address")]
    NoPodAddress { pod: String },
    #[error("{url} contains neither the pod's name nor its IP address: set --initial-cluster")]
    UrlWithoutPod { url: String },
    #[error("{0}")]
    InvalidPeerUrl(UrlError),
}

impl ApiError {
    /// Whether a retry may succeed: the request got no response, or the server is failing or overloaded.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Rejected { status, .. } => {
                status.is_server_error() || *status == StatusCode::TOO_MANY_REQUESTS
            }
            Self::OutsidePod | Self::InvalidResponse { .. } => false,
            Self::AccountFile { .. }
            | Self::InvalidToken { .. }
            | Self::CaCertificate(_)
            | Self::CredentialsTask(_)
            | Self::InvalidUrl { .. }
            | Self::Unreachable { .. }
            | Self::TimedOut { .. } => true,
        }
    }
}

/// The text after a rejection's status: the server's message and our remedy, where they exist.
fn details(status: &StatusCode, message: Option<&str>) -> String {
    let mut text = String::new();
    if let Some(message) = message {
        text += &format!(": {}", message.replace('\n', " "));
    }
    if *status == StatusCode::FORBIDDEN {
        text += "; allow it in the Role of the pod's service account";
    }
    text
}
