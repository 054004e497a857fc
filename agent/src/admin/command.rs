//! Command-line parsing for `quorate admin`.

use std::path::PathBuf;
use std::time::Duration;

use clap::error::ErrorKind;
use clap::{Parser, Subcommand, ValueEnum};
use http::Method;
use json_types::requests::{
    ChangeRequest, ChooseRequest, CompactRequest, Empty, RecoverRequest, RemoveRequest,
    ResetRequest, TakeRequest, UsageQuery,
};
use json_types::restore::RestoreRequest;
use serde::Serialize;
use serde_json::Value;

use super::limit_command::LimitCommand;
use super::routes::SNAPSHOT_TIME_MAX;
use crate::config::{ConfigError, usage_error};

/// One request to a running member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command {
    /// The path of the admin socket.
    pub socket: PathBuf,
    /// Timeout for the whole exchange with the admin socket.
    pub timeout: Duration,
    /// The HTTP method.
    pub method: Method,
    /// The request path, including any query.
    pub path: String,
    /// The JSON body; `None` for GET and DELETE.
    pub body: Option<Value>,
    /// The file for the snapshot that the response carries.
    pub file: Option<PathBuf>,
}

/// The result of parsing the command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Parsed {
    /// Print this help text and exit.
    Help(String),
    /// Send this request.
    Command(Command),
}

#[derive(Parser)]
#[command(
    name = "quorate admin",
    bin_name = "quorate admin",
    about = "Inspect and operate a running member through its local admin socket.",
    after_help = AFTER_HELP,
    disable_version_flag = true,
    disable_help_subcommand = true,
    term_width = 100
)]
struct CommandLine {
    /// The member's --admin-socket. Default: ETCD_ADMIN_SOCKET, else admin-socket in /etc/quorate/quorate.yaml.
    #[arg(long, global = true, value_name = "path")]
    socket: Option<PathBuf>,
    /// Seconds to wait for the response, except to snapshot and restore. The operation may continue after the timeout.
    #[arg(
        long,
        global = true,
        value_name = "seconds",
        default_value_t = 30,
        value_parser = clap::value_parser!(u64).range(1..=3600)
    )]
    timeout_s: u64,
    #[command(subcommand)]
    verb: AdminCommand,
}

#[derive(Subcommand)]
enum AdminCommand {
    /// Print the member's state, the member list, the leader and alarms.
    Status,
    /// Save a snapshot of this member's data to a file. Needs neither a quorum nor a password.
    Snapshot {
        /// The file to write. It appears only once it is complete.
        file: PathBuf,
    },
    /// Transfer leadership and remove this member from the cluster. The process keeps running, idle.
    Leave,
    /// Remove another member, if the cluster keeps its quorum without it.
    Remove {
        /// Member ID (16 hex digits) or name, as shown by status.
        member: String,
        /// The reason to record for the removal.
        #[arg(long, value_enum, ignore_case = true, default_value_t = Reason::Operator)]
        reason: Reason,
    },
    /// Compact the history before a revision.
    Compact {
        /// The oldest revision to keep. Default: the current revision.
        #[arg(long, value_parser = clap::value_parser!(i64).range(1..))]
        revision: Option<i64>,
        /// Wait until the compacted rows are deleted from this member's database.
        #[arg(long)]
        physical: bool,
    },
    /// Flush the database and report its size.
    Defragment,
    /// Report the space that keys take, by prefix. Needs neither a quorum nor a password.
    Usage {
        /// Count only the keys with this prefix.
        prefix: Option<String>,
        /// Levels of prefixes to report, by default 2.
        #[arg(long, value_name = "levels")]
        depth: Option<u32>,
        /// How many of the largest prefixes to report, by default 20.
        #[arg(long, value_name = "count")]
        limit: Option<u32>,
        /// Report the keys of the v2 API.
        #[arg(long)]
        v2: bool,
    },
    /// List, set or remove limits on prefixes, users and addresses. Needs no credentials.
    #[command(subcommand, disable_help_subcommand = true)]
    Limit(LimitCommand),
    /// Clear all alarms.
    Disarm,
    /// Set a new random password for a user and print it. Use this if the root password is lost.
    ResetPassword {
        /// The user's name, such as root.
        user: String,
        /// Reset the password of a v2 API user.
        #[arg(long)]
        v2: bool,
    },
    /// List the v3 users and roles, or change them. Needs no credentials.
    Auth {
        /// A JSON file with the list of changes to apply; see docs/reference/admin.md.
        #[arg(long, value_name = "file", value_parser = read_changes)]
        changes: Option<Value>,
    },
    /// Confirm that this member no longer runs at its old address, so that it can take part in raft from the new one.
    ConfirmMove,
    /// Choose which of two diverged clusters goes on. The members of the other one archive their data and join it.
    Choose {
        /// The ID of the cluster to keep, from the message in the status.
        #[arg(long, value_name = "cluster")]
        keep: String,
    },
    /// List the keys that this member or its archive has changed, and that the other of two diverged clusters lacks.
    LostKeys,
    /// Recover from quorum loss: compare the survivors and print a plan, or carry out a confirmed plan.
    Recover {
        /// The plan's confirmation token. Makes this member the only member of a new cluster.
        #[arg(long, value_name = "token")]
        confirm: Option<String>,
        /// How far to raise the revision, by default 1000000000; 0 keeps revisions and history.
        #[arg(long, value_name = "count", requires = "confirm")]
        bump_revision: Option<i64>,
    },
    /// Replace the cluster's data with a snapshot: verify the file and print a plan, or carry out a confirmed plan.
    Restore {
        /// The snapshot, which may be etcd's. The member's user must be able to read it.
        #[arg(value_parser = |path: &str| std::path::absolute(path))]
        file: PathBuf,
        /// The plan's confirmation token. Stops all members, and discards the writes after the snapshot.
        #[arg(long, value_name = "token")]
        confirm: Option<String>,
        /// Accept a file without a checksum, such as a copy of a database.
        #[arg(long)]
        skip_hash_check: bool,
        /// The least number of revisions to skip; 0 keeps the snapshot's revision and history.
        #[arg(long, value_name = "count")]
        bump_revision: Option<i64>,
    },
    /// Take or release a cluster-wide lock, for example to restart one member at a time.
    // The charm of release 0.6 calls `turn`, and can run this release through `bin-source`.
    #[command(subcommand, alias = "turn", disable_help_subcommand = true)]
    Lock(Lock),
}

#[derive(Subcommand)]
enum Lock {
    /// Take a lock for this member, or extend a lock that it holds.
    Take {
        /// Name of the lock, such as restart.
        name: String,
        /// Seconds after which the lock expires.
        #[arg(long, default_value_t = 120)]
        ttl_s: u32,
    },
    /// Release a lock that this member holds.
    Release {
        /// Name of the lock.
        name: String,
    },
}

#[derive(Clone, Copy, ValueEnum)]
enum Reason {
    ScaleIn,
    Operator,
}

impl Reason {
    fn as_str(self) -> &'static str {
        match self {
            Self::ScaleIn => "scale-in",
            Self::Operator => "operator",
        }
    }
}

/// The clap definition, used to generate documentation.
#[cfg(test)]
pub(crate) fn definition() -> clap::Command {
    <CommandLine as clap::CommandFactory>::command()
}

const AFTER_HELP: &str = "\
Every command prints the member's response as one line of JSON. Exit status: 0 on success; 1 if the
member rejects the request (the reason is on stderr and in the JSON); 3 if the member is unreachable.

  export ETCD_ADMIN_SOCKET=/run/quorate/admin.sock
  quorate admin status
  quorate admin lock take restart --ttl-s 60 && systemctl restart quorate
  quorate admin remove 8e9e05c52164694d";

/// Parses the arguments after `admin`. `socket` is the default for `--socket`.
///
/// # Errors
/// One line that describes the invalid arguments.
pub fn parse(args: &[String], socket: Option<&str>) -> Result<Parsed, ConfigError> {
    let words = std::iter::once("quorate admin").chain(args.iter().map(String::as_str));
    let line = match CommandLine::try_parse_from(words) {
        Ok(line) => line,
        Err(error) if error.kind() == ErrorKind::DisplayHelp => {
            return Ok(Parsed::Help(error.render().to_string()));
        }
        Err(error) => return Err(usage_error(&error, "quorate admin")),
    };
    let socket = line.socket.or(socket.map(PathBuf::from)).ok_or_else(|| {
        let text = "no admin socket is configured; set --socket or ETCD_ADMIN_SOCKET";
        ConfigError::Usage(text.to_owned())
    })?;
    let timeout = match line.verb {
        AdminCommand::Snapshot { .. } | AdminCommand::Restore { .. } => 2 * SNAPSHOT_TIME_MAX,
        _ => Duration::from_secs(line.timeout_s),
    };
    let file = match &line.verb {
        AdminCommand::Snapshot { file } => Some(file.clone()),
        _ => None,
    };
    let (method, path, body) = request(line.verb);
    Ok(Parsed::Command(Command { socket, timeout, method, path, body, file }))
}

/// Why the file of `--changes` is unusable. clap adds the path to the message.
#[derive(Debug, thiserror::Error)]
enum ChangesFileError {
    #[error(transparent)]
    Unreadable(#[from] std::io::Error),
    #[error(transparent)]
    NotJson(#[from] serde_json::Error),
}

/// Changes come in a file because they may hold passwords, which must not be in a command line.
fn read_changes(path: &str) -> Result<Value, ChangesFileError> {
    let text = bounded::text::read(path.as_ref(), super::request::BODY_BYTES_MAX as u64)?;
    Ok(serde_json::from_str(&text)?)
}

fn request(verb: AdminCommand) -> (Method, String, Option<Value>) {
    match verb {
        AdminCommand::Status => (Method::GET, "/v1/status".to_owned(), None),
        AdminCommand::Snapshot { .. } => (Method::GET, "/v1/snapshot".to_owned(), None),
        AdminCommand::Usage { prefix, depth, limit, v2 } => {
            post("/v1/usage", UsageQuery { prefix: prefix.unwrap_or_default(), depth, limit, v2 })
        }
        AdminCommand::Limit(LimitCommand::List) => (Method::GET, "/v1/limits".to_owned(), None),
        AdminCommand::Limit(LimitCommand::Set(limit)) => post("/v1/limits", limit.into_request()),
        AdminCommand::Limit(LimitCommand::Remove(target)) => {
            post("/v1/limits/remove", target.into_request())
        }
        AdminCommand::Leave => post("/v1/leave", Empty {}),
        AdminCommand::Remove { member, reason } => {
            post("/v1/remove", RemoveRequest { member, reason: reason.as_str().to_owned() })
        }
        AdminCommand::Compact { revision, physical } => {
            post("/v1/compact", CompactRequest { revision, physical })
        }
        AdminCommand::Defragment => post("/v1/defragment", Empty {}),
        AdminCommand::Disarm => post("/v1/alarms/disarm", Empty {}),
        AdminCommand::ResetPassword { user, v2 } => {
            post("/v1/reset-password", ResetRequest { user, v2 })
        }
        AdminCommand::Auth { changes: None } => (Method::GET, "/v1/auth".to_owned(), None),
        AdminCommand::Auth { changes: Some(changes) } => {
            post("/v1/auth", ChangeRequest { changes })
        }
        AdminCommand::ConfirmMove => post("/v1/confirm-move", Empty {}),
        AdminCommand::Choose { keep } => post("/v1/choose", ChooseRequest { keep }),
        AdminCommand::LostKeys => (Method::GET, "/v1/lost-keys".to_owned(), None),
        AdminCommand::Recover { confirm: None, .. } => {
            (Method::GET, "/v1/recovery".to_owned(), None)
        }
        AdminCommand::Recover { confirm: Some(confirm), bump_revision } => {
            post("/v1/recovery", RecoverRequest { confirm, bump_revision })
        }
        AdminCommand::Restore { file, confirm, skip_hash_check, bump_revision } => {
            post("/v1/restore", RestoreRequest { file, skip_hash_check, bump_revision, confirm })
        }
        AdminCommand::Lock(Lock::Take { name, ttl_s }) => {
            post("/v1/turn", TakeRequest { name, ttl_s: ttl_s.into() })
        }
        AdminCommand::Lock(Lock::Release { name }) => {
            (Method::DELETE, format!("/v1/turn?name={name}"), None)
        }
    }
}

fn post(path: &str, body: impl Serialize) -> (Method, String, Option<Value>) {
    let body = serde_json::to_value(body).expect("a request has only text keys");
    (Method::POST, path.to_owned(), Some(body))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use serde_json::json;

    use super::*;

    fn parsed(line: &str, socket: Option<&str>) -> Result<Parsed, ConfigError> {
        let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        parse(&words, socket)
    }

    fn asked(line: &str) -> (String, String, Option<Value>) {
        match parsed(line, Some("/s")) {
            Ok(Parsed::Command(command)) => {
                (command.method.to_string(), command.path, command.body)
            }
            other => panic!("{line}: {other:?}"),
        }
    }

    #[test]
    fn clap_definition_is_valid() {
        CommandLine::command().debug_assert();
    }

    #[test]
    fn every_command_maps_to_an_http_request() {
        for (line, method, path, body) in [
            ("status", "GET", "/v1/status", None),
            ("limit list", "GET", "/v1/limits", None),
            (
                "limit set --user a --leases 0",
                "POST",
                "/v1/limits",
                Some(json!({ "kind": "user", "name": "a", "leases": 0, "report_only": false })),
            ),
            (
                "limit remove --prefix /a",
                "POST",
                "/v1/limits/remove",
                Some(json!({ "kind": "prefix", "name": "/a" })),
            ),
            ("leave", "POST", "/v1/leave", Some(json!({}))),
            (
                "remove etcd-1",
                "POST",
                "/v1/remove",
                Some(json!({ "member": "etcd-1", "reason": "operator" })),
            ),
            (
                "remove etcd-1 --reason scale-in",
                "POST",
                "/v1/remove",
                Some(json!({ "member": "etcd-1", "reason": "scale-in" })),
            ),
            ("compact", "POST", "/v1/compact", Some(json!({ "physical": false }))),
            (
                "compact --revision 7 --physical",
                "POST",
                "/v1/compact",
                Some(json!({ "revision": 7, "physical": true })),
            ),
            ("defragment", "POST", "/v1/defragment", Some(json!({}))),
            ("defragment", "POST", "/v1/defragment", Some(json!({}))),
            ("disarm", "POST", "/v1/alarms/disarm", Some(json!({}))),
            (
                "reset-password root --v2",
                "POST",
                "/v1/reset-password",
                Some(json!({ "user": "root", "v2": true })),
            ),
            (
                "lock take restart --ttl-s 5",
                "POST",
                "/v1/turn",
                Some(json!({ "name": "restart", "ttl_s": 5 })),
            ),
            (
                "usage",
                "POST",
                "/v1/usage",
                Some(json!({ "prefix": "", "depth": null, "limit": null, "v2": false })),
            ),
            ("auth", "GET", "/v1/auth", None),
            ("confirm-move", "POST", "/v1/confirm-move", Some(json!({}))),
            ("choose --keep 1f", "POST", "/v1/choose", Some(json!({ "keep": "1f" }))),
            ("lost-keys", "GET", "/v1/lost-keys", None),
            ("recover", "GET", "/v1/recovery", None),
            (
                "recover --confirm 1f --bump-revision 0",
                "POST",
                "/v1/recovery",
                Some(json!({ "confirm": "1f", "bump_revision": 0 })),
            ),
            (
                "restore /s.db --confirm 1f",
                "POST",
                "/v1/restore",
                Some(json!({ "file": "/s.db", "skip_hash_check": false, "confirm": "1f" })),
            ),
            ("lock release restart", "DELETE", "/v1/turn?name=restart", None),
            // The old name, which charms still use.
            ("turn release restart", "DELETE", "/v1/turn?name=restart", None),
        ] {
            assert_eq!(asked(line), (method.to_owned(), path.to_owned(), body), "{line}");
        }
    }

    #[test]
    fn global_flags_work_in_any_position_and_override_the_variable() {
        for line in ["--socket /a --timeout-s 5 status", "status --timeout-s=5 --socket=/a"] {
            let Ok(Parsed::Command(command)) = parsed(line, Some("/b")) else { panic!("{line}") };
            assert_eq!(command.socket, PathBuf::from("/a"));
            assert_eq!(command.timeout, Duration::from_secs(5));
        }
        let Ok(Parsed::Command(command)) = parsed("status", Some("/b")) else { panic!("no") };
        assert_eq!((command.socket, command.timeout.as_secs()), (PathBuf::from("/b"), 30));
    }

    #[test]
    fn each_mistake_gives_a_one_line_error() {
        let cases = [
            ("", "missing command; quorate admin --help lists the commands"),
            ("lock", "missing command; quorate admin --help lists the commands"),
            (
                "stats",
                "unrecognized subcommand 'stats'; did you mean status?; quorate admin --help",
            ),
            (
                "status --timeout 5",
                "unexpected argument '--timeout' found; did you mean --timeout-s?; quorate admin \
                 --help",
            ),
            (
                "remove",
                "the following required arguments were not provided: <MEMBER>; quorate admin --help",
            ),
            (
                "remove a --reason x",
                "invalid value 'x' for '--reason <REASON>' [possible values: scale-in, operator]; \
                 quorate admin --help",
            ),
            ("status --bad", "unexpected argument '--bad' found; quorate admin --help"),
        ];
        for (line, expected) in cases {
            let error = parsed(line, Some("/s")).expect_err(line);
            assert_eq!((error.to_string(), error.exit_code()), (expected.to_owned(), 2), "{line}");
        }
        let error = parsed("status", None).expect_err("no socket");
        assert!(error.to_string().contains("ETCD_ADMIN_SOCKET"), "{error}");
    }

    #[test]
    fn help_includes_usage_and_examples() {
        for line in ["--help", "-h", "lock --help", "turn --help", "remove -h"] {
            let Ok(Parsed::Help(text)) = parsed(line, None) else { panic!("{line}") };
            assert!(text.contains("Usage: quorate admin"), "{text}");
        }
        let Ok(Parsed::Help(text)) = parsed("--help", None) else { panic!("help") };
        assert!(text.contains("quorate admin lock take restart"), "{text}");
    }
}
