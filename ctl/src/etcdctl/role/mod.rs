//! `role`

mod permission;

use std::io::{self, Write};

use api::authpb::Permission;
use api::etcdserverpb::{
    AuthRoleAddRequest, AuthRoleDeleteRequest, AuthRoleGetRequest, AuthRoleGrantPermissionRequest,
    AuthRoleListRequest, AuthRoleRevokePermissionRequest,
};
use clap::{Args, Subcommand};
use client::Request;

use crate::flags::{NoArgs, wrong};
use crate::model::failure::Failure;
use crate::model::quote::quoted;
use crate::output::{MESSAGE, Printer};
use crate::process::program::usage;
use crate::session::Session;
use crate::session::context::Context;

/// The subcommands of `role`.
#[derive(Subcommand, Debug)]
pub enum Role {
    /// Add a role
    #[command(override_usage = usage("role add <name>"))]
    Add(Name),
    /// Delete a role
    #[command(override_usage = usage("role delete <name>"))]
    Delete(Name),
    /// Print the permissions of a role
    #[command(override_usage = usage("role get <name>"))]
    Get(Name),
    /// List all roles
    List(NoArgs),
    /// Grant a role access to a key or range
    #[command(override_usage = usage("role grant-permission [flags] <role> read|write|readwrite <key> [end]"))]
    GrantPermission(permission::Keys),
    /// Revoke a role's access to a key or range
    #[command(override_usage = usage("role revoke-permission [flags] <role> <key> [end]"))]
    RevokePermission(permission::Keys),
}

/// A role name argument.
#[derive(Args, Debug)]
pub struct Name {
    #[arg(hide = true)]
    words: Vec<String>,
}

impl Name {
    fn take(self, command: &str) -> Result<String, Failure> {
        let [name] = <[String; 1]>::try_from(self.words).map_err(|_| {
            wrong(format!("role {command} command requires role name as its argument"))
        })?;
        Ok(name)
    }
}

impl Role {
    /// Runs the selected `role` subcommand.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Add(name) => {
                let name = name.take("add")?;
                let text = format!("Role {name} created");
                change(context, &AuthRoleAddRequest { name }, &text).await
            }
            Self::Delete(name) => {
                let role = name.take("delete")?;
                let text = format!("Role {role} deleted");
                change(context, &AuthRoleDeleteRequest { role }, &text).await
            }
            Self::Get(name) => {
                let name = name.take("get")?;
                context.printer.takes(MESSAGE)?;
                show(&context.session().await?, &name, &mut context.printer).await
            }
            Self::List(nothing) => {
                nothing.checked("role list command requires no arguments")?;
                list(context).await
            }
            Self::GrantPermission(keys) => {
                let (name, permission) = keys.granted()?;
                let text = format!("Role {name} updated");
                let perm = Some(permission);
                change(context, &AuthRoleGrantPermissionRequest { name, perm }, &text).await
            }
            Self::RevokePermission(keys) => {
                let typed = keys.typed();
                let (role, key, range_end) = keys.revoked()?;
                let text = permission::revoked_text(&role, &typed, &range_end);
                let request = AuthRoleRevokePermissionRequest { role, key, range_end };
                change(context, &request, &text).await
            }
        }
    }
}

/// Sends a user or role change, and prints `text` on success.
pub async fn change<R: Request>(
    context: &mut Context,
    request: &R,
    text: &str,
) -> Result<(), Failure> {
    context.printer.takes(MESSAGE)?;
    let answer = context.session().await?.ask(request).await?;
    Ok(context.printer.done(&answer, text)?)
}

/// Prints a role's permissions.
pub async fn show(session: &Session, role: &str, printer: &mut Printer) -> Result<(), Failure> {
    let answer = session.ask(&AuthRoleGetRequest { role: role.to_owned() }).await?;
    Ok(printer.answer(
        &answer,
        |out, found| permission::describe(out, role, &found.perm),
        |out, found| found.perm.iter().try_for_each(|permission| fields(out, permission)),
    )?)
}

fn fields(out: &mut dyn Write, permission: &Permission) -> io::Result<()> {
    // The two spaces are etcdctl's.
    writeln!(out, "\"PermType\" :  {}", permission.perm_type().as_str_name())?;
    writeln!(out, "\"Key\" : {}", quoted(&permission.key))?;
    writeln!(out, "\"RangeEnd\" : {}", quoted(&permission.range_end))
}

async fn list(context: &mut Context) -> Result<(), Failure> {
    context.printer.takes(MESSAGE)?;
    let answer = context.session().await?.ask(&AuthRoleListRequest {}).await?;
    Ok(context.printer.answer(
        &answer,
        |out, found| lines(out, &found.roles),
        |out, found| {
            let roles: String =
                found.roles.iter().map(|role| format!(" {}", quoted(role))).collect();
            writeln!(out, "\"Roles\" :{roles}")
        },
    )?)
}

/// Names, each on a line of its own.
pub fn lines(out: &mut dyn Write, names: &[String]) -> io::Result<()> {
    names.iter().try_for_each(|name| writeln!(out, "{name}"))
}
