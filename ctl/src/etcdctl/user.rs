//! `user`

use api::authpb::UserAddOptions;
use api::etcdserverpb::{
    AuthUserAddRequest, AuthUserDeleteRequest, AuthUserGetRequest, AuthUserGrantRoleRequest,
    AuthUserListRequest, AuthUserRevokeRoleRequest, AuthenticateRequest,
};
use clap::{ArgAction, Args, Subcommand};
use client::CallError;
use client::password_change::{NO_PASSWORD_USER, PasswordChangeRequest};
use prost::Message;

use super::role;
use crate::flags::{NoArgs, switch, wrong};
use crate::model::failure::Failure;
use crate::output::{BARE, MESSAGE};
use crate::process::password;
use crate::process::program::usage;
use crate::session::Session;
use crate::session::context::Context;

/// The subcommands of `user`.
#[derive(Subcommand, Debug)]
pub enum User {
    /// Add a user
    #[command(override_usage = usage("user add [flags] <name>[:<password>]"))]
    Add(Add),
    /// Delete a user
    #[command(override_usage = usage("user delete <name>"))]
    Delete(Words),
    /// Print the roles of a user
    #[command(override_usage = usage("user get [flags] <name>"))]
    Get(Get),
    /// List all users
    List(NoArgs),
    /// Change the password of a user
    #[command(override_usage = usage("user passwd [flags] <name>"))]
    Passwd(Passwd),
    /// Grant a role to a user
    #[command(override_usage = usage("user grant-role <user> <role>"))]
    GrantRole(Words),
    /// Revoke a role from a user
    #[command(override_usage = usage("user revoke-role <user> <role>"))]
    RevokeRole(Words),
}

/// User and role name arguments.
#[derive(Args, Debug)]
pub struct Words {
    #[arg(hide = true)]
    words: Vec<String>,
}

/// The arguments of `user add`.
#[derive(Args, Debug)]
pub struct Add {
    #[command(flatten)]
    names: Words,
    /// Prompt for the password; if false, read it as one line from stdin
    #[arg(long, action = ArgAction::Set, default_value = "true", value_name = "BOOL")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(value_parser = switch)]
    interactive: bool,
    /// Password of the new user; if set, the name may contain a colon
    #[arg(long, default_value = "", value_name = "PASSWORD")]
    new_user_password: String,
    /// Create a user without a password, who can authenticate only by client certificate
    #[arg(long)]
    no_password: bool,
}

/// The arguments of `user get`.
#[derive(Args, Debug)]
pub struct Get {
    #[command(flatten)]
    names: Words,
    /// Also print the permissions of the user's roles
    #[arg(long)]
    detail: bool,
}

/// The arguments of `user passwd`.
#[derive(Args, Debug)]
pub struct Passwd {
    #[command(flatten)]
    names: Words,
    /// Prompt for the password; if false, read it as one line from stdin
    #[arg(long, action = ArgAction::Set, default_value = "true", value_name = "BOOL")]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(value_parser = switch)]
    interactive: bool,
}

impl Words {
    fn take<const COUNT: usize>(self, need: &str) -> Result<[String; COUNT], Failure> {
        self.words.try_into().map_err(|_| wrong(need))
    }
}

impl User {
    /// Runs the selected `user` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Add(command) => command.run(context).await,
            Self::Get(command) => command.run(context).await,
            Self::Passwd(command) => command.run(context).await,
            Self::List(nothing) => {
                nothing.checked("user list command requires no arguments")?;
                list(context).await
            }
            Self::Delete(names) => {
                let [name] =
                    names.take("user delete command requires user name as its argument")?;
                let text = format!("User {name} deleted");
                role::change(context, &AuthUserDeleteRequest { name }, &text).await
            }
            Self::GrantRole(names) => {
                let need = "user grant command requires user name and role name as its argument";
                let [user, role] = names.take(need)?;
                let text = format!("Role {role} is granted to user {user}");
                role::change(context, &AuthUserGrantRoleRequest { user, role }, &text).await
            }
            Self::RevokeRole(names) => {
                let need = "user revoke-role requires user name and role name as its argument";
                let [name, role] = names.take(need)?;
                let text = format!("Role {role} is revoked from user {name}");
                role::change(context, &AuthUserRevokeRoleRequest { name, role }, &text).await
            }
        }
    }
}

impl Add {
    async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let [word] = self.names.take("user add command requires user name as its argument")?;
        if word.is_empty() {
            // The member's error for this is also the one for a missing login.
            let text = api::Error::UserEmpty.text();
            return Err(Failure::Other(format!("{text} (pass the name of the new user)")));
        }
        let (name, password) = match word.split_once(':') {
            _ if self.no_password => (word, String::new()),
            _ if !self.new_user_password.is_empty() => (word, self.new_user_password),
            Some(("", _)) => return Err(wrong("empty user name is not allowed")),
            Some((name, password)) => (name.to_owned(), non_empty(password.to_owned())?),
            None => {
                let password = read(&word, self.interactive)?;
                (word, password)
            }
        };
        let text = format!("User {name} created");
        let options = Some(UserAddOptions { no_password: self.no_password });
        let hashed_password = String::new();
        let request = AuthUserAddRequest { name, password, options, hashed_password };
        role::change(context, &request, &text).await
    }
}

impl Passwd {
    async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let [name] = self.names.take("user passwd command requires user name as its argument")?;
        let password = read(&name, self.interactive)?;
        context.printer.takes(MESSAGE)?;
        let session = context.session().await?;
        let request = PasswordChangeRequest { name, password, wants_effect: true };
        let mut answer = session.ask(&request).await?;
        let has_effect = match answer.message.has_effect.take() {
            Some(has_effect) => has_effect,
            None => !is_passwordless(&session, &request).await,
        };
        if !has_effect {
            return Err(Failure::Other(format!(
                "the password has no effect: user {} was added with --no-password, and can authenticate only by \
                 client certificate; for a login with a password, add another user and grant it the same roles",
                request.name
            )));
        }
        // The output formats show only etcd's fields.
        answer.bytes = answer.message.encode_to_vec().into();
        Ok(context.printer.done(&answer, "Password updated")?)
    }
}

/// Finds out by a login what etcd does not report. False while authentication is off.
async fn is_passwordless(session: &Session, change: &PasswordChangeRequest) -> bool {
    let login =
        AuthenticateRequest { name: change.name.clone(), password: change.password.clone() };
    let outcome = session.ask(&login).await;
    matches!(outcome, Err(CallError::Status { message, .. }) if message == NO_PASSWORD_USER)
}

fn read(user: &str, interactive: bool) -> Result<String, Failure> {
    if interactive { password::new(user) } else { non_empty(password::line()?) }
}

/// An empty password is what a script passes when it could not fetch its secret, and would admit everybody.
fn non_empty(password: String) -> Result<String, Failure> {
    if password.is_empty() {
        return Err(wrong("empty password; for a user without one, use user add --no-password"));
    }
    Ok(password)
}

impl Get {
    async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let [name] = self.names.take("user get command requires user name as its argument")?;
        context.printer.takes(BARE)?;
        let session = context.session().await?;
        let answer = session.ask(&AuthUserGetRequest { name: name.clone() }).await?;
        let roles = &answer.message.roles;
        if !self.detail {
            let roles: String = roles.iter().map(|role| format!(" {role}")).collect();
            return Ok(context.printer.done(&answer, &format!("User: {name}\nRoles:{roles}"))?);
        }
        context.printer.line(&format!("User: {name}"))?;
        for role in roles {
            context.printer.line("")?;
            role::show(&session, role, &mut context.printer).await?;
        }
        Ok(())
    }
}

async fn list(context: &mut Context) -> Result<(), Failure> {
    context.printer.takes(BARE)?;
    let answer = context.session().await?.ask(&AuthUserListRequest {}).await?;
    Ok(context.printer.answer(
        &answer,
        |out, found| role::lines(out, &found.users),
        |_, _| Ok(()),
    )?)
}
