//! `auth`

use api::Error;
use api::etcdserverpb::{
    AuthDisableRequest, AuthEnableRequest, AuthRoleAddRequest, AuthStatusRequest,
    AuthUserGrantRoleRequest,
};
use clap::Subcommand;
use client::CallError;

use super::NoArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::BARE;
use crate::session::Session;

const ROOT: &str = "root";

/// The subcommands of `auth`.
#[derive(Subcommand, Debug)]
pub enum Auth {
    /// Enable authentication; the user root must exist
    Enable(NoArgs),
    /// Disable authentication
    Disable(NoArgs),
    /// Print whether authentication is enabled
    Status(NoArgs),
}

impl Auth {
    /// Runs the selected `auth` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Enable(nothing) => {
                nothing.checked("auth enable command does not accept any arguments")?;
                enable(&context.session().await?).await?;
                Ok(context.printer.line("Authentication Enabled")?)
            }
            Self::Disable(nothing) => {
                nothing.checked("auth disable command does not accept any arguments")?;
                context.session().await?.ask(&AuthDisableRequest {}).await?;
                Ok(context.printer.line("Authentication Disabled")?)
            }
            Self::Status(nothing) => {
                nothing.checked("auth status command does not accept any arguments")?;
                status(context).await
            }
        }
    }
}

/// Enables authentication. If the `root` user lacks the `root` role, creates and grants the role first.
async fn enable(session: &Session) -> Result<(), CallError> {
    match session.ask(&AuthEnableRequest {}).await {
        Err(error) if is(&error, &Error::RootRoleNotExist) => {}
        outcome => return outcome.map(drop),
    }
    match session.ask(&AuthRoleAddRequest { name: ROOT.into() }).await {
        Err(error) if !is(&error, &Error::RoleAlreadyExist) => return Err(error),
        _ => {}
    }
    session.ask(&AuthUserGrantRoleRequest { user: ROOT.into(), role: ROOT.into() }).await?;
    session.ask(&AuthEnableRequest {}).await.map(drop)
}

fn is(error: &CallError, known: &Error) -> bool {
    matches!(error, CallError::Status { message, .. } if message == known.text())
}

async fn status(context: &mut Context) -> Result<(), Failure> {
    context.printer.takes(BARE)?;
    let answer = context.session().await?.ask(&AuthStatusRequest {}).await?;
    let (enabled, revision) = (answer.message.enabled, answer.message.auth_revision);
    let text = format!("Authentication Status: {enabled}\nAuthRevision: {revision}");
    Ok(context.printer.done(&answer, &text)?)
}
