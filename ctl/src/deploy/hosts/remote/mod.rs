//! Typed operations on one host. Each can be repeated.
//!
//! They run on the workstation, and use only the system's programs and the released interfaces of ours. A helper from
//! the package would be missing exactly where it is needed: on an empty host, on the previous release, and where a full
//! disk or apt prevents an installation. Steps that must not be separated go into one request.

pub mod admin;
pub mod backups;
mod command;
mod connection;
mod data;
pub mod etcd;
pub mod facts;
mod files;
mod network;
pub mod package;
mod pool;
pub mod services;
#[cfg(test)]
mod tests;

use std::fmt::Display;
use std::rc::Rc;
use std::time::Duration;

use serde::de::DeserializeOwned;

use super::file::Host;
use crate::model::failure::{Failure, printable};
use command::{Command, Output};
use connection::Connection;
pub use connection::host_of_alias;
pub use pool::Pool;

/// The settings and certificates.
pub const ETC: &str = "/etc/quorate";
/// The member's data directory.
pub const DATA: &str = "/var/lib/quorate";

/// The disk space that an operation leaves to the member.
pub const SPARE_BYTES: u64 = 128 << 20;

/// A host on which this run is logged in as root.
#[derive(Clone)]
pub struct Remote {
    pub host: Host,
    connection: Rc<Connection>,
}

impl Remote {
    /// Runs the commands up to the first failure, even if the workstation disappears meanwhile.
    async fn run_all(&self, commands: &[Command]) -> Result<Vec<Output>, Failure> {
        let Some(time_max) = commands.iter().map(|command| command.time_max).max() else {
            return Ok(Vec::new());
        };
        let outputs = self.request(&command::request(commands), &[], time_max).await?;
        for (command, output) in commands.iter().zip(&outputs) {
            if !command.may_fail && !output.is_success() {
                return Err(self.failure(output.cause()));
            }
        }
        if outputs.len() != commands.len() {
            return Err(self.failure("the response is incomplete"));
        }
        Ok(outputs)
    }

    /// Runs all commands, whether they succeed or not.
    async fn query<const N: usize>(&self, commands: [Command; N]) -> Result<[Output; N], Failure> {
        let outputs = self.run_all(&commands.map(Command::optional)).await?;
        Ok(outputs.try_into().expect("run_all has counted the outputs"))
    }

    /// Runs a command that must succeed, and returns its standard output.
    async fn run(&self, command: Command) -> Result<String, Failure> {
        let [output] = self.query([command]).await?;
        self.stdout_of(output)
    }

    /// As [`Self::run`], with binary input.
    async fn run_with_bytes(&self, command: &Command, bytes: &[u8]) -> Result<String, Failure> {
        let request = format!("report receive {} {}", bytes.len(), command.quoted());
        self.stdout_of(self.request_one(&request, bytes, command.time_max).await?)
    }

    async fn request_one(
        &self,
        request: &str,
        payload: &[u8],
        time_max: Duration,
    ) -> Result<Output, Failure> {
        let mut outputs = self.request(request, payload, time_max).await?;
        outputs.pop().ok_or_else(|| self.failure("the response is empty"))
    }

    async fn request(
        &self,
        request: &str,
        payload: &[u8],
        time_max: Duration,
    ) -> Result<Vec<Output>, Failure> {
        let outcome = Box::pin(self.connection.request(request, payload, time_max)).await;
        outcome.map_err(|error| unreachable(&self.host, &error))
    }

    fn stdout_of(&self, output: Output) -> Result<String, Failure> {
        if output.is_success() { Ok(output.stdout) } else { Err(self.failure(output.cause())) }
    }

    /// Parses JSON. A bare number is JSON too.
    fn parse<T: DeserializeOwned>(&self, what: &str, text: &str) -> Result<T, Failure> {
        serde_json::from_str(text)
            .map_err(|error| self.failure(format!("cannot parse {what}: {error}")))
    }

    /// An error that names this host.
    pub fn failure(&self, cause: impl Display) -> Failure {
        Failure::OnHost { host: self.host.to_string(), cause: cause.to_string() }
    }
}

fn unreachable(host: &Host, error: &std::io::Error) -> Failure {
    Failure::Connection(printable(&format!("{host}: {error}")))
}
