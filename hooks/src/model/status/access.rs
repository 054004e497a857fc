//! Status texts about authentication and related applications.

use std::fmt;

use super::foreign::cause_in;
use crate::model::agent::unit_text;
use crate::model::options::values::shown;

/// A problem, a warning or the progress of authentication.
#[derive(Debug, Clone, Copy)]
pub(crate) enum AccessText<'a> {
    Changing(AuthChange),
    AwaitingMembers(AuthChange, &'a [&'a str]),
    DisablingAwaitsQuorum,
    UpdateAwaitsQuorum,
    UpdateFailed {
        error: &'a str,
    },
    AllKeysNotGranted {
        error: &'a str,
    },
    InvalidSystemUsers {
        error: &'a str,
    },
    RelationNeedsAuth,
    /// `reason` is also published to the application.
    RequestRefused {
        app: &'a str,
        reason: &'a str,
    },
    RequestWithoutCertificate {
        app: &'a str,
    },
    NameTaken {
        app: &'a str,
        owner: &'a str,
        name: &'a str,
    },
    ClientNeedsTls {
        app: &'a str,
    },
    AwaitingClientCertificate {
        app: &'a str,
    },
    V2GuestAccess,
    UserAddedByHand {
        name: &'a str,
    },
    SharedCa {
        app: &'a str,
    },
}

/// A transition of the whole application.
#[derive(Debug, Clone, Copy)]
pub(crate) enum AuthChange {
    Enabling,
    Disabling,
}

impl fmt::Display for AuthChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Enabling => "enabling authentication",
            Self::Disabling => "disabling authentication",
        })
    }
}

impl fmt::Display for AccessText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Changing(change) => write!(f, "{change}"),
            Self::AwaitingMembers(change, members) => {
                let units: Vec<_> = members.iter().map(|name| unit_text(name, "")).collect();
                write!(f, "{change}, waiting for {}", units.join(", "))
            }
            Self::DisablingAwaitsQuorum => {
                f.write_str("disabling authentication: waiting for quorum")
            }
            Self::UpdateAwaitsQuorum => f.write_str("cannot update users: waiting for quorum"),
            Self::UpdateFailed { error } => {
                write!(f, "cannot update users: {}; run action health", cause_in(error))
            }
            Self::AllKeysNotGranted { error } => {
                write!(f, "cannot grant all keys yet: {}; run action health", cause_in(error))
            }
            Self::InvalidSystemUsers { error } => write!(f, "option system-users: {error}"),
            Self::RelationNeedsAuth => {
                f.write_str("relation etcd-client needs authentication: set option auth")
            }
            Self::RequestRefused { app, reason } => {
                write!(f, "etcd-client of {app}: {reason}")
            }
            Self::RequestWithoutCertificate { app } => {
                write!(f, "etcd-client: application {app} sent no certificate: set its mtls-cert")
            }
            Self::NameTaken { app, owner, name } => write!(
                f,
                "application {app} gets no user, because {owner} took the name {}: remove that etcd-client relation",
                shown(name)
            ),
            Self::ClientNeedsTls { app } => write!(
                f,
                "application {app} can authenticate only by certificate: set option tls or relate certificates"
            ),
            Self::AwaitingClientCertificate { app } => {
                write!(f, "authentication waits until application {app} uses its certificate")
            }
            Self::V2GuestAccess => f.write_str(
                "v2 keys are open without credentials: revoke the permissions of v2 role guest",
            ),
            Self::UserAddedByHand { name } => write!(
                f,
                "user {name} was added by hand and keeps its roles: delete it to give it role root"
            ),
            Self::SharedCa { app } => write!(
                f,
                "application {app} shares the client port's CA: make sure that it gets no other names signed"
            ),
        }
    }
}
