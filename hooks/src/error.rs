//! Why a hook fails: an unexpected error or an unsafe removal, never a bad option.

/// An unexpected failure. Juju shows the unit in error and retries the hook.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The process was not started by Juju.
    #[error(transparent)]
    Environment(#[from] juju::EnvironmentError),
    /// A hook tool failed.
    #[error(transparent)]
    Tool(#[from] juju::Error),
    /// A file could not be read or written.
    #[error(transparent)]
    File(#[from] crate::files::FileError),
    /// A program could not be run.
    #[error(transparent)]
    Command(#[from] crate::command::CommandError),
    /// A request to the agent failed.
    #[error(transparent)]
    Agent(#[from] crate::agent::AgentError),
    /// Certificates could not be generated or parsed.
    #[error(transparent)]
    Certificates(#[from] tls::Error),
    /// A release could not be installed.
    #[error(transparent)]
    Release(#[from] release::ReleaseError),
    /// Stopping the member would cost the quorum. Only a failed hook can delay a unit's removal.
    #[error("{0}")]
    CannotLeave(String),
    /// Juju is too old.
    #[error(
        "this charm needs leader election: Juju 2.9 or later (the tool is-leader is missing here)"
    )]
    NoLeaderElection,
}
