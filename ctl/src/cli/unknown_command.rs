//! The errors for commands that do not exist here.

use std::ffi::OsString;

use clap::Error;
use clap::error::{ContextKind, ContextValue};

use crate::cli::tool::complete;
use crate::process::program;

/// The flags that identify the commands of etcd's tools that are missing here, and the error for each.
const UNSUPPORTED: [(&[&str], &str); 2] = [
    (
        &["--backup-dir"],
        "backup --backup-dir of etcdutl 3.5 is not supported, and nothing was saved (use snapshot save)",
    ),
    (
        &["--no-ttl", "--transformer"],
        "migrate of etcdctl 3.4, which converts v2 keys to v3, is not supported (Quorate serves the v2 API)",
    ),
];

/// The error for a command line that does not parse because its command is missing here.
pub fn unsupported(words: &[OsString]) -> Option<String> {
    let has = |flag: &&str| words.iter().any(|word| word.to_string_lossy().starts_with(*flag));
    let found = UNSUPPORTED.into_iter().find(|(flags, _)| flags.iter().any(has));
    found.map(|(_, text)| text.to_owned())
}

/// The error for an unknown command word, with a similar command or the way to the v2 commands.
pub fn unknown(error: &Error) -> String {
    let name = error.get(ContextKind::InvalidSubcommand).map(ToString::to_string);
    let name = &name.unwrap_or_default();
    let program = program::name();
    let similar = match error.get(ContextKind::SuggestedSubcommand) {
        Some(ContextValue::Strings(names)) => names.first(),
        _ => None,
    };
    let remedy = match similar {
        _ if program != program::ETCDUTL
            && is_first_command(name)
            && crate::etcdctl::v2::has_command(name) =>
        {
            "it is a v2 API command: set ETCDCTL_API=2".to_owned()
        }
        Some(similar) => format!("did you mean {similar}?"),
        None => format!("see {program} --help"),
    };
    format!("unknown command {name:?} for {program:?} ({remedy})")
}

/// Whether no v3 command is typed before the word, as `lease` is in `lease ls`.
fn is_first_command(name: &str) -> bool {
    let tool = complete();
    !std::env::args_os()
        .take_while(|word| word != name)
        .any(|word| tool.find_subcommand(word).is_some())
}
