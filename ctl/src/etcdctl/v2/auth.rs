//! `user`, `role` and `auth`.

use clap::{Args, Subcommand};
use client::percent::encoded;
use http::Method;
use serde_json::{Value, json};

use super::cli::Global;
use super::{Error, Words, keys, say};
use crate::process::password;
use crate::process::program::usage;
use crate::session::v2::{Connection, Request};

const NO_USER: &str = "Please provide a username";
const NO_ROLE: &str = "Please provide a role name";
const NEW_PASSWORD: &str = "New password: ";

/// The subcommands of `auth`.
#[derive(Subcommand, Debug)]
pub enum Auth {
    /// Enable authentication; the user root must exist
    Enable(Words),
    /// Disable authentication
    Disable(Words),
}

/// The subcommands of `user`.
#[derive(Subcommand, Debug)]
pub enum User {
    /// Add a user; prompts for a missing password
    #[command(override_usage = usage("user add <user>[:<password>]"))]
    Add(Words),
    /// Print the roles of a user
    #[command(override_usage = usage("user get <user>"))]
    Get(Words),
    /// List the users
    List(Words),
    /// Remove a user
    #[command(override_usage = usage("user remove <user>"))]
    Remove(Words),
    /// Grant roles to a user
    #[command(override_usage = usage("user grant <user> --roles <roles>"))]
    Grant(Roles),
    /// Revoke roles of a user
    #[command(override_usage = usage("user revoke <user> --roles <roles>"))]
    Revoke(Roles),
    /// Change the password of a user
    #[command(override_usage = usage("user passwd <user>"))]
    Passwd(Words),
}

/// The subcommands of `role`.
#[derive(Subcommand, Debug)]
pub enum Role {
    /// Add a role
    #[command(override_usage = usage("role add <role>"))]
    Add(Words),
    /// Print the permissions of a role
    #[command(override_usage = usage("role get <role>"))]
    Get(Words),
    /// List the roles
    List(Words),
    /// Remove a role
    #[command(override_usage = usage("role remove <role>"))]
    Remove(Words),
    /// Grant a role access to a path
    #[command(override_usage = usage("role grant <role> --path <path> --read|--write|--rw"))]
    Grant(Permission),
    /// Revoke a role's access to a path
    #[command(override_usage = usage("role revoke <role> --path <path> --read|--write|--rw"))]
    Revoke(Permission),
}

/// A user and some roles.
#[derive(Args, Debug)]
pub struct Roles {
    #[command(flatten)]
    words: Words,
    /// Role names, separated by commas; may be repeated
    #[arg(long, value_delimiter = ',')]
    roles: Vec<String>,
}

/// A role and a permission.
#[derive(Args, Debug)]
pub struct Permission {
    #[command(flatten)]
    words: Words,
    /// A key, or a prefix that ends with *
    #[arg(long)]
    path: Option<String>,
    /// Read access
    #[arg(long)]
    read: bool,
    /// Write access
    #[arg(long)]
    write: bool,
    /// Read and write access
    #[arg(long, visible_alias = "rw")]
    readwrite: bool,
}

impl Auth {
    /// Runs the subcommand.
    pub async fn run(self, global: &Global) -> Result<(), Error> {
        let (words, method, state) = match self {
            Self::Enable(words) => (words, Method::PUT, "Enabled"),
            Self::Disable(words) => (words, Method::DELETE, "Disabled"),
        };
        words.none()?;
        send(global, &Request::new(method, "/v2/auth/enable".to_owned())).await?;
        say(format!("Authentication {state}"))
    }
}

impl User {
    /// Runs the subcommand.
    pub async fn run(self, global: &Global) -> Result<(), Error> {
        match self {
            Self::Add(words) => {
                let [login] = words.exactly(NO_USER)?;
                let mut connection = global.connect().await?;
                let login = password::login(&login, None, NEW_PASSWORD)?;
                let (name, password) = login.ok_or_else(|| Error::plain(NO_USER))?;
                let request = update("user", &name, "password", json!(password))?;
                connection.send(&request).await.map_err(Error::plain)?;
                say(format!("User {name} created"))
            }
            Self::Get(words) => {
                let [name] = words.exactly(NO_USER)?;
                let user = send(global, &request(Method::GET, "user", &name)?).await?;
                let roles = names(&user["roles"], "role");
                // etcdctl prints an extra space for each role.
                say(format!("User: {name}\nRoles: {}{}", " ".repeat(roles.len()), roles.join(" ")))
            }
            Self::List(words) => list(global, &words, "user").await,
            Self::Remove(words) => {
                let [name] = words.exactly(NO_USER)?;
                send(global, &request(Method::DELETE, "user", &name)?).await?;
                say(format!("User {name} removed"))
            }
            Self::Grant(roles) => roles.change(global, "grant").await,
            Self::Revoke(roles) => roles.change(global, "revoke").await,
            Self::Passwd(words) => {
                let [name] = words.exactly(NO_USER)?;
                let mut connection = existing(global, "user", &name).await?;
                let request =
                    update("user", &name, "password", json!(password::ask(NEW_PASSWORD)?))?;
                connection.send(&request).await.map_err(Error::plain)?;
                say("Password updated")
            }
        }
    }
}

impl Role {
    /// Runs the subcommand.
    pub async fn run(self, global: &Global) -> Result<(), Error> {
        match self {
            Self::Add(words) => {
                let [name] = words.exactly(NO_ROLE)?;
                let mut connection = global.connect().await?;
                if connection.send(&request(Method::GET, "role", &name)?).await.is_ok() {
                    return Err(Error::plain(format!("Role {name} already exists")));
                }
                let request = request(Method::PUT, "role", &name)?.json(&json!({ "role": name }));
                connection.send(&request).await.map_err(Error::plain)?;
                say(format!("Role {name} created"))
            }
            Self::Get(words) => {
                let [name] = words.exactly(NO_ROLE)?;
                let role = send(global, &request(Method::GET, "role", &name)?).await?;
                let [read, write] = ["read", "write"].map(|access| {
                    let paths = names(&role["permissions"]["kv"][access], "");
                    paths.iter().map(|path| format!("\n\t{path}")).collect::<String>()
                });
                say(format!("Role: {name}\nKV Read:{read}\nKV Write:{write}"))
            }
            Self::List(words) => list(global, &words, "role").await,
            Self::Remove(words) => {
                let [name] = words.exactly(NO_ROLE)?;
                send(global, &request(Method::DELETE, "role", &name)?).await?;
                say(format!("Role {name} removed"))
            }
            Self::Grant(permission) => permission.change(global, "grant").await,
            Self::Revoke(permission) => permission.change(global, "revoke").await,
        }
    }
}

impl Roles {
    /// `verb` is `grant` or `revoke`.
    async fn change(self, global: &Global, verb: &str) -> Result<(), Error> {
        if self.roles.is_empty() {
            return Err(Error::plain("No roles specified; please use `--roles`"));
        }
        let [name] = self.words.exactly(NO_USER)?;
        let request = update("user", &name, verb, json!(self.roles))?;
        send(global, &request).await?;
        say(format!("User {name} updated"))
    }
}

impl Permission {
    /// `verb` is `grant` or `revoke`.
    async fn change(self, global: &Global, verb: &str) -> Result<(), Error> {
        let path = self.path.filter(|path| !path.is_empty());
        let path = path.ok_or_else(|| Error::plain("No path specified; please use `--path`"))?;
        let canonical = canonical(&path);
        if canonical != path {
            return Err(Error::plain(format!(
                "Not canonical path; please use `--path={canonical}`"
            )));
        }
        let access = match (self.read, self.write, self.readwrite) {
            (true, false, false) => json!({ "read": [path] }),
            (false, true, false) => json!({ "write": [path] }),
            (false, false, true) => json!({ "read": [path], "write": [path] }),
            _ => {
                return Err(Error::plain(
                    "Please specify exactly one of --read, --write or --readwrite",
                ));
            }
        };
        let [name] = self.words.exactly(NO_ROLE)?;
        let request = update("role", &name, verb, json!({ "kv": access }))?;
        existing(global, "role", &name).await?.send(&request).await.map_err(Error::plain)?;
        say(format!("Role {name} updated"))
    }
}

/// A request for one user or role; `kind` is `user` or `role`.
fn request(method: Method, kind: &str, name: &str) -> Result<Request, Error> {
    if ["", ".", ".."].contains(&name) {
        return Err(Error::plain(format!("{name:?} is not a valid {kind} name")));
    }
    Ok(Request::new(method, format!("/v2/auth/{kind}s/{}", encoded(name.as_bytes()))))
}

/// A request that sets one field of a user or role.
fn update(kind: &str, name: &str, field: &str, value: Value) -> Result<Request, Error> {
    Ok(request(Method::PUT, kind, name)?.json(&json!({ kind: name, field: value })))
}

/// Connects and checks that the user or role exists, because an update could create it.
async fn existing(global: &Global, kind: &str, name: &str) -> Result<Connection, Error> {
    let mut connection = global.connect().await?;
    // Other errors are left to the update. etcd cannot show a user that was granted a missing role, for instance.
    match connection.send(&request(Method::GET, kind, name)?).await {
        Err(error) if error.is_missing(kind, name) => Err(Error::plain(error)),
        _ => Ok(connection),
    }
}

/// Connects and sends one request. An empty response is `null`.
async fn send(global: &Global, request: &Request) -> Result<Value, Error> {
    let reply = global.connect().await?.send(request).await.map_err(Error::plain)?;
    if reply.body.trim_ascii().is_empty() {
        Ok(Value::Null)
    } else {
        reply.json().map_err(Error::plain)
    }
}

async fn list(global: &Global, words: &Words, kind: &str) -> Result<(), Error> {
    words.none()?;
    let all = send(global, &Request::new(Method::GET, format!("/v2/auth/{kind}s"))).await?;
    names(&all[format!("{kind}s")], kind).into_iter().try_for_each(say)
}

/// The entries of a list. Depending on the server's release, each is a string or an object with it in `field`.
fn names<'a>(list: &'a Value, field: &str) -> Vec<&'a str> {
    let entries = list.as_array().into_iter().flatten();
    entries.filter_map(|entry| entry.as_str().or_else(|| entry[field].as_str())).collect()
}

/// The absolute path without `.`, `..` and doubled slashes; a final slash is kept.
fn canonical(path: &str) -> String {
    let joined = keys::segments(path.as_bytes()).join(&b'/');
    let slash = if path.ends_with('/') && !joined.is_empty() { "/" } else { "" };
    format!("/{}{slash}", String::from_utf8_lossy(&joined))
}
