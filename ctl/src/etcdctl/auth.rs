//! `auth`

use api::Error;
use api::authpb::UserAddOptions;
use api::etcdserverpb::{
    AuthDisableRequest, AuthEnableRequest, AuthRoleAddRequest, AuthStatusRequest,
    AuthUserAddRequest, AuthUserGrantRoleRequest, AuthUserListRequest,
};
use clap::{Args, Subcommand};
use client::CallError;

use crate::flags::{Global, NoArgs, wrong};
use crate::model::failure::Failure;
use crate::output::BARE;
use crate::process::password;
use crate::session::Session;
use crate::session::context::Context;

const ROOT: &str = "root";

/// The subcommands of `auth`.
#[derive(Subcommand, Debug)]
pub enum Auth {
    /// Enable authentication; the user root must exist, or use --create-root
    Enable(Enable),
    /// Disable authentication
    Disable(NoArgs),
    /// Print whether authentication is enabled
    Status(NoArgs),
}

/// The flags of `auth enable`.
#[derive(Args, Debug)]
pub struct Enable {
    #[command(flatten)]
    nothing: NoArgs,
    /// First create the user root, and prompt for its password
    #[arg(long)]
    create_root: bool,
    /// Create root without a password; needs --cert with the common name root, and members with --client-cert-auth
    #[arg(long, requires = "create_root")]
    no_password: bool,
}

impl Auth {
    /// Runs the selected `auth` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Enable(command) => command.run(context).await,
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

impl Enable {
    async fn run(self, context: &mut Context) -> Result<(), Failure> {
        self.nothing.checked("auth enable command does not accept any arguments")?;
        let session = context.session().await?;
        if self.no_password && common_name(&context.global).as_deref() != Some(ROOT) {
            return Err(wrong(
                "--no-password would lock you out: pass --cert and --key of a PEM certificate with \
                 the common name root (see tls client)",
            ));
        }
        if self.create_root {
            create_root(&session, self.no_password).await?;
        }
        enable(&session).await?;
        context.printer.line("Authentication Enabled")?;
        if self.no_password { check_root_access(&session).await } else { Ok(()) }
    }
}

/// The common name of the certificate in `--cert`.
fn common_name(global: &Global) -> Option<String> {
    /// A certificate chain has a few KiB.
    const BYTES_MAX: u64 = 4 << 20;
    let file = bounded::read_file(global.cert.as_ref()?, BYTES_MAX).ok()?;
    let chain = tls::make::certificates_as_pem(&file).ok()?;
    tls::make::inspect(chain.first()?).ok()?.common_name
}

/// Adds the user root. An existing one is an error: any client may have set its password while access was open.
async fn create_root(session: &Session, no_password: bool) -> Result<(), Failure> {
    let password = if no_password { String::new() } else { password::new(ROOT)? };
    let options = Some(UserAddOptions { no_password });
    let request =
        AuthUserAddRequest { name: ROOT.into(), password, options, hashed_password: String::new() };
    match session.ask(&request).await {
        Err(error) if error.is(&Error::UserAlreadyExist) => Err(Failure::Other(
            "the user root already exists; to keep it, run auth enable without --create-root"
                .into(),
        )),
        outcome => Ok(outcome.map(drop)?),
    }
}

/// Checks that the member takes the certificate as the user root, which no request reveals beforehand.
async fn check_root_access(session: &Session) -> Result<(), Failure> {
    match session.ask(&AuthUserListRequest {}).await {
        Err(error) if error.is(&Error::UserEmpty) => Err(Failure::Other(
            "root cannot log in, because the member ignores client certificates; restart the \
             members with TLS and --client-cert-auth"
                .into(),
        )),
        outcome => Ok(outcome.map(drop)?),
    }
}

/// Enables authentication. If the `root` user lacks the `root` role, creates and grants the role first.
async fn enable(session: &Session) -> Result<(), CallError> {
    match session.ask(&AuthEnableRequest {}).await {
        Err(error) if error.is(&Error::RootRoleNotExist) => {}
        outcome => return outcome.map(drop),
    }
    match session.ask(&AuthRoleAddRequest { name: ROOT.into() }).await {
        Err(error) if !error.is(&Error::RoleAlreadyExist) => return Err(error),
        _ => {}
    }
    session.ask(&AuthUserGrantRoleRequest { user: ROOT.into(), role: ROOT.into() }).await?;
    session.ask(&AuthEnableRequest {}).await.map(drop)
}

async fn status(context: &mut Context) -> Result<(), Failure> {
    context.printer.takes(BARE)?;
    let answer = context.session().await?.ask(&AuthStatusRequest {}).await?;
    let (enabled, revision) = (answer.message.enabled, answer.message.auth_revision);
    let text = format!("Authentication Status: {enabled}\nAuthRevision: {revision}");
    Ok(context.printer.done(&answer, &text)?)
}
