//! `quorate archive`: archives the data of a stopped member.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Result, ensure};
use clap::Parser;
use clap::error::ErrorKind;
use storage::DataDir;

use super::Request;
use crate::config::{ConfigError, usage_error};

const PROGRAM: &str = "quorate archive";

#[derive(Parser)]
#[command(
    name = PROGRAM,
    bin_name = PROGRAM,
    about = "Archive the data of a stopped member that has left its cluster, so that it can join again.",
    disable_version_flag = true,
    term_width = 100
)]
struct CommandLine {
    /// The member's data directory. The archive is kept inside it.
    #[arg(long, value_name = "path")]
    data_dir: PathBuf,
}

/// The clap definition, used to generate documentation.
#[cfg(test)]
pub(super) fn definition() -> clap::Command {
    <CommandLine as clap::CommandFactory>::command()
}

/// Parses the arguments after `archive`.
pub(super) fn parse(args: &[String]) -> Result<Request, ConfigError> {
    let words = std::iter::once(PROGRAM).chain(args.iter().map(String::as_str));
    match CommandLine::try_parse_from(words) {
        Ok(line) => Ok(Request::Archive(line.data_dir)),
        Err(error) if error.kind() == ErrorKind::DisplayHelp => {
            Ok(Request::Print(error.render().to_string()))
        }
        Err(error) => Err(usage_error(&error, PROGRAM)),
    }
}

/// Archives the member in `data_dir` and returns the archive's path.
///
/// # Errors
/// When the directory holds no member, or the member is running. Nothing has changed then.
pub fn archive(data_dir: &Path) -> Result<PathBuf> {
    // Opening would create the directory.
    ensure!(
        data_dir.join("member").is_dir(),
        "{} holds no member: check --data-dir",
        data_dir.display()
    );
    let now_s = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs());
    Ok(DataDir::open(data_dir)?.archive(now_s)?)
}

#[cfg(test)]
mod tests {
    use store::MemberId;

    use super::*;

    #[test]
    fn only_a_stopped_member_is_archived() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("data");
        assert!(archive(&path).unwrap_err().to_string().contains("holds no member"));
        assert!(!path.exists());
        let running = DataDir::open(&path).unwrap();
        running.create_identity(7, MemberId(9)).unwrap();
        assert!(archive(&path).is_err());
        drop(running);
        let kept = archive(&path).unwrap();
        assert_eq!(DataDir::open(&path).unwrap().archives().unwrap(), [kept]);
    }
}
