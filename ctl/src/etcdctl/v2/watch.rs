//! `watch` and `exec-watch`.

use std::ffi::OsString;
use std::process::Stdio;
use std::time::Duration;

use clap::Args;
use http::Method;
use tokio::process::Command;
use tokio::task::JoinSet;

use super::cli::Global;
use super::node::Event;
use super::{Error, Words, keys, say};
use crate::flags::number;
use crate::output::complain;
use crate::process::program::usage;
use crate::session::v2::Connection;

/// Pause before a watch that the server ended without an event is made again.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Programs of `exec-watch` that run at the same time; the next event waits for one of them to exit.
const PROGRAMS_MAX: usize = 256;

/// What is watched.
#[derive(Args, Debug)]
struct Scope {
    #[command(flatten)]
    words: Words,
    /// Start with the first change after this index
    #[arg(long, value_name = "INDEX", default_value = "0", value_parser = number)]
    after_index: i64,
    /// Watch the keys below <key> too
    #[arg(short, long)]
    recursive: bool,
}

/// The flags of `watch`.
#[derive(Args, Debug)]
#[command(override_usage = usage("watch [flags] <key>"))]
pub struct Watch {
    #[command(flatten)]
    scope: Scope,
    /// Print every change until interrupted
    #[arg(short, long)]
    forever: bool,
}

/// The flags of `exec-watch`.
#[derive(Args, Debug)]
#[command(override_usage = usage("exec-watch [flags] <key> -- <command> [args...]"))]
pub struct ExecWatch {
    #[command(flatten)]
    scope: Scope,
}

/// A sequence of long polls.
struct Watcher {
    connection: Connection,
    key: OsString,
    recursive: bool,
    /// The first index that has not been seen; 0 before the store's index is known.
    next_index: u64,
}

impl Watch {
    /// Prints changes of keys; changes of directories are skipped.
    pub async fn run(self, global: &Global) -> Result<(), Error> {
        let mut watcher = self.scope.watcher(global).await?;
        loop {
            let event = watcher.next().await?;
            if event.node.dir {
                continue;
            }
            if self.scope.recursive {
                say(format!("[{}] {}", event.action, event.node.key))?;
            }
            event.print(&global.output)?;
            if !self.forever {
                return Ok(());
            }
        }
    }
}

impl ExecWatch {
    /// Starts the program for each change, without waiting for the one before. Its exit code is ignored.
    pub async fn run(self, global: &Global) -> Result<(), Error> {
        let [_key, program, arguments @ ..] = &self.scope.words.words[..] else {
            return Err(Error::arguments("key and command to exec required"));
        };
        let mut watcher = self.scope.watcher(global).await?;
        let mut running = JoinSet::new();
        loop {
            let Event { action, node, .. } = watcher.next().await?;
            if node.dir {
                complain(&format!("Ignored dir {} change", node.key))?;
                continue;
            }
            // Reap the programs that have exited; wait only if the limit is reached.
            while running.try_join_next().is_some() {}
            if running.len() == PROGRAMS_MAX {
                running.join_next().await;
            }
            let mut command = Command::new(program);
            command.args(arguments).stdin(Stdio::null()).envs([
                ("ETCD_WATCH_ACTION", action),
                ("ETCD_WATCH_MODIFIED_INDEX", node.modified_index.to_string()),
                ("ETCD_WATCH_KEY", node.key),
                ("ETCD_WATCH_VALUE", node.value),
            ]);
            let mut child = command
                .spawn()
                .map_err(|error| Error::plain(format!("exec: {program:?}: {error}")))?;
            running.spawn(async move { child.wait().await });
        }
    }
}

impl Scope {
    async fn watcher(&self, global: &Global) -> Result<Watcher, Error> {
        let key = self.words.key()?.clone();
        let after = u64::try_from(self.after_index);
        let after = after.map_err(|_| Error::arguments("--after-index must not be negative"))?;
        let next_index = if after == 0 { 0 } else { after + 1 };
        let connection = global.connect().await?;
        Ok(Watcher { connection, key, recursive: self.recursive, next_index })
    }
}

impl Watcher {
    /// Waits for the next change, however long it takes.
    async fn next(&mut self) -> Result<Event, Error> {
        loop {
            let mut request = keys::request(Method::GET, &self.key)
                .query("recursive", self.recursive.to_string())
                .query("wait", "true")
                .query("waitIndex", self.next_index.to_string());
            request.is_watch = true;
            let reply = self.connection.send(&request).await.map_err(Error::server)?;
            if !reply.body.trim_ascii().is_empty() {
                let event = Event::of(&reply).map_err(Error::server)?;
                self.next_index = event.node.modified_index.saturating_add(1);
                return Ok(event);
            }
            // A member that shuts down ends its watches. Changes made meanwhile must not be missed.
            if self.next_index == 0 && reply.index > 0 {
                self.next_index = reply.index.saturating_add(1);
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}
