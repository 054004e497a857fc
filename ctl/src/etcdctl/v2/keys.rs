//! The commands that read and write keys and directories.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;

use clap::{Args, Subcommand};
use client::percent::encoded;
use client::v2::Node;
use http::Method;

use super::cli::Global;
use super::node::Event;
use super::{Error, Words, say};
use crate::flags::number;
use crate::process::program::usage;
use crate::session::v2::{KEYS, Request};

/// Longest value that is read from stdin: the limit of etcd's server for a form.
const VALUE_BYTES_MAX: u64 = 10 << 20;

/// The commands for keys.
#[derive(Subcommand, Debug)]
pub enum Keys {
    /// Print the value of a key
    #[command(override_usage = usage("get [flags] <key>"))]
    Get(Read),
    /// List a directory
    #[command(override_usage = usage("ls [flags] [key]"))]
    Ls {
        #[command(flatten)]
        read: Read,
        /// List subdirectories too
        #[arg(short, long)]
        recursive: bool,
        /// Append a slash to directories
        #[arg(short = 'p')]
        slash: bool,
    },
    /// Set the value of a key; without a value, it is read from stdin
    #[command(override_usage = usage("set [flags] <key> [value]"))]
    Set {
        #[command(flatten)]
        write: Write,
        /// Only if the key has this value
        #[arg(long, value_name = "VALUE")]
        swap_with_value: Option<OsString>,
        /// Only if the key was last modified at this index
        #[arg(long, value_name = "INDEX", value_parser = number)]
        swap_with_index: Option<i64>,
    },
    /// Create a key that does not exist yet
    #[command(override_usage = usage("mk [flags] <key> [value]"))]
    Mk {
        #[command(flatten)]
        write: Write,
        /// Create a key with an increasing name in the directory <key>
        #[arg(long)]
        in_order: bool,
    },
    /// Change the value of an existing key
    #[command(override_usage = usage("update [flags] <key> [value]"))]
    Update(Write),
    /// Create a directory that does not exist yet
    #[command(override_usage = usage("mkdir [flags] <key>"))]
    Mkdir(Write),
    /// Create a directory, replacing a key of that name
    #[command(override_usage = usage("setdir [flags] <key>"))]
    Setdir(Write),
    /// Change the TTL of an existing directory
    #[command(override_usage = usage("updatedir [flags] <key>"))]
    Updatedir(Write),
    /// Remove a key or a directory
    #[command(override_usage = usage("rm [flags] <key>"))]
    Rm {
        #[command(flatten)]
        words: Words,
        /// Remove an empty directory too
        #[arg(long)]
        dir: bool,
        /// Remove a directory with all that it contains
        #[arg(short, long)]
        recursive: bool,
        /// Only if the key has this value
        #[arg(long, value_name = "VALUE")]
        with_value: Option<OsString>,
        /// Only if the key was last modified at this index
        #[arg(long, value_name = "INDEX", value_parser = number)]
        with_index: Option<i64>,
    },
    /// Remove an empty directory or a key
    #[command(override_usage = usage("rmdir <key>"))]
    Rmdir(Words),
}

/// What `get` and `ls` share.
#[derive(Args, Debug)]
pub struct Read {
    #[command(flatten)]
    words: Words,
    /// Sort by key
    #[arg(long)]
    sort: bool,
    /// Make the read linearizable
    #[arg(short, long)]
    quorum: bool,
}

/// What the commands that write share.
#[derive(Args, Debug)]
pub struct Write {
    #[command(flatten)]
    words: Words,
    /// Seconds until the key expires; 0 for never
    #[arg(long, value_name = "SECONDS", value_parser = number)]
    ttl: Option<i64>,
}

impl Keys {
    /// Sends the request and prints its result.
    pub async fn run(self, global: &Global) -> Result<(), Error> {
        let request = self.request()?;
        let reply = global.connect().await?.send(&request).await;
        let event = reply.and_then(|reply| Event::of(&reply)).map_err(Error::server)?;
        match self {
            Self::Get(_) if event.node.dir => {
                Err(Error::plain(format!("{}: is a directory", event.node.key)))
            }
            _ if global.output != "simple" => event.print(&global.output),
            Self::Ls { slash, .. } if event.node.dir => list(&event.node, slash),
            Self::Ls { .. } => say(&event.node.key),
            Self::Mkdir(_) | Self::Setdir(_) | Self::Updatedir(_) => Ok(()),
            Self::Rm { .. } | Self::Rmdir(_) if event.node.dir => Ok(()),
            _ => event.print(&global.output),
        }
    }

    fn request(&self) -> Result<Request, Error> {
        Ok(match self {
            Self::Get(read) => read.request(read.words.key()?, false),
            Self::Ls { read, recursive, .. } => {
                read.request(read.words.key().map_or(OsStr::new("/"), |key| key), *recursive)
            }
            Self::Set { write, swap_with_value, swap_with_index } => {
                compared(write.of_value(Method::PUT)?, swap_with_value.as_deref(), *swap_with_index)
            }
            Self::Mk { write, in_order: true } => write.of_value(Method::POST)?,
            Self::Mk { write, .. } => write.of_value(Method::PUT)?.query("prevExist", "false"),
            Self::Update(write) => write.of_value(Method::PUT)?.query("prevExist", "true"),
            Self::Mkdir(write) => write.of_directory()?.query("prevExist", "false"),
            Self::Setdir(write) => write.of_directory()?,
            Self::Updatedir(write) => write.of_directory()?.query("prevExist", "true"),
            Self::Rm { words, dir, recursive, with_value, with_index } => {
                let request = request(Method::DELETE, words.key()?)
                    .query("dir", dir.to_string())
                    .query("recursive", recursive.to_string());
                compared(request, with_value.as_deref(), *with_index)
            }
            Self::Rmdir(words) => request(Method::DELETE, words.key()?).query("dir", "true"),
        })
    }
}

impl Read {
    fn request(&self, key: &OsStr, recursive: bool) -> Request {
        request(Method::GET, key)
            .query("quorum", self.quorum.to_string())
            .query("recursive", recursive.to_string())
            .query("sorted", self.sort.to_string())
    }
}

impl Write {
    fn of_value(&self, method: Method) -> Result<Request, Error> {
        let request = self.request(method)?;
        match self.words.words.get(1) {
            Some(value) => Ok(request.field("value", value.as_bytes())),
            None => Ok(request.field("value", value_on_stdin()?)),
        }
    }

    fn of_directory(&self) -> Result<Request, Error> {
        Ok(self.request(Method::PUT)?.query("dir", "true"))
    }

    fn request(&self, method: Method) -> Result<Request, Error> {
        let request = request(method, self.words.key()?);
        Ok(match self.ttl.filter(|ttl_s| *ttl_s > 0) {
            Some(ttl_s) => request.field("ttl", ttl_s.to_string()),
            None => request,
        })
    }
}

/// A request for a key. A trailing slash is kept, because the role pattern `/app/*` matches `/app/` but not `/app`.
pub fn request(method: Method, key: &OsStr) -> Request {
    let path: String =
        segments(key.as_bytes()).iter().map(|it| format!("/{}", encoded(it))).collect();
    let slash = if path.is_empty() || key.as_bytes().ends_with(b"/") { "/" } else { "" };
    Request::new(method, format!("{KEYS}{path}{slash}"))
}

/// The segments of a path after `.` and `..` are resolved; `..` never leads above the root.
pub fn segments(path: &[u8]) -> Vec<&[u8]> {
    let mut segments = Vec::new();
    for segment in path.split(|byte| *byte == b'/') {
        match segment {
            b"" | b"." => {}
            b".." => drop(segments.pop()),
            name => segments.push(name),
        }
    }
    segments
}

/// Adds the conditions of a compare-and-swap. An empty value or the index 0 is no condition.
fn compared(mut request: Request, value: Option<&OsStr>, index: Option<i64>) -> Request {
    if let Some(value) = value.filter(|value| !value.is_empty()) {
        request = request.query("prevValue", value.as_bytes());
    }
    if let Some(index) = index.filter(|index| *index != 0) {
        request = request.query("prevIndex", index.to_string());
    }
    request
}

fn value_on_stdin() -> Result<Vec<u8>, Error> {
    match bounded::read(std::io::stdin().lock(), VALUE_BYTES_MAX) {
        Ok(value) if value.is_empty() => Err(Error::arguments("value required")),
        Ok(value) => Ok(value),
        Err(error) => Err(Error::arguments(&format!("cannot read the value from stdin: {error}"))),
    }
}

/// Prints what is below a directory. The JSON decoder has limited the depth.
fn list(directory: &Node, slash: bool) -> Result<(), Error> {
    for node in directory.nodes.iter().flatten() {
        say(format!("{}{}", node.key, if node.dir && slash { "/" } else { "" }))?;
        list(node, slash)?;
    }
    Ok(())
}
