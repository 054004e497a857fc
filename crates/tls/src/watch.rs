//! Detects changes to one server's or client's files and reloads them.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::{Error, ExpiryStage, Reloaded, Side};

/// A server or client, and the last observed state of its files.
#[derive(Debug)]
pub(crate) struct Watched {
    side: Side,
    files: Vec<PathBuf>,
    stamps: Vec<Option<FileStamp>>,
    /// Forces one more reload at the poll after a change: two writes within one tick of the file system's clock have
    /// the same timestamp, and the second may have followed the read.
    is_settling: bool,
    problem: Option<Error>,
    /// The most severe expiry warning logged for the loaded certificates. Tracked separately for the leaf and the CAs,
    /// because a bundle may keep an expired CA for a long time.
    warned_leaf: ExpiryStage,
    warned_ca: ExpiryStage,
}

/// File metadata that changes when a file is written or replaced. The ctime catches permission changes and copies that
/// preserve the mtime.
#[derive(Debug, PartialEq, Eq)]
struct FileStamp {
    device: u64,
    inode: u64,
    bytes: u64,
    written: (i64, i64),
    changed: (i64, i64),
}

/// A certificate that has reached a more severe expiry stage.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ExpiryWarning {
    /// Which certificate expires, as the log names it.
    pub(crate) whose: &'static str,
    pub(crate) standing: ExpiryStage,
    /// Expiry time, in seconds since the Unix epoch.
    pub(crate) end: i64,
}

/// The result of one poll.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum PollResult {
    /// No change, or an error that was already reported.
    Nothing,
    /// New contents were loaded.
    Changed,
    /// The previous error is resolved, and the files again hold the loaded contents.
    Usable,
    /// A new error; the loaded certificates stay in use.
    Problem(Error),
}

impl Watched {
    pub(crate) fn new(side: Side) -> Self {
        let files = side.watched();
        let stamps = stamps(&files);
        Self {
            side,
            files,
            stamps,
            is_settling: true,
            problem: None,
            warned_leaf: ExpiryStage::Fine,
            warned_ca: ExpiryStage::Fine,
        }
    }

    /// Reads the files again when they changed, when the last reading failed, or when `is_ordered`.
    pub(crate) fn look(&mut self, is_ordered: bool) -> PollResult {
        // Stat before reading, so that a change during the read is detected at the next poll.
        let stamps = stamps(&self.files);
        let is_changed = stamps != self.stamps;
        let is_due = is_ordered || is_changed || self.is_settling || self.problem.is_some();
        self.is_settling = is_changed;
        self.stamps = stamps;
        if !is_due {
            return PollResult::Nothing;
        }
        match self.side.reload() {
            Ok(Reloaded::Changed) => {
                self.problem = None;
                (self.warned_leaf, self.warned_ca) = (ExpiryStage::Fine, ExpiryStage::Fine);
                PollResult::Changed
            }
            Ok(Reloaded::Unchanged) => {
                self.problem.take().map_or(PollResult::Nothing, |_| PollResult::Usable)
            }
            Err(why) if self.problem.as_ref() == Some(&why) => PollResult::Nothing,
            Err(why) => PollResult::Problem(self.problem.insert(why).clone()),
        }
    }

    /// Returns the certificates whose expiry stage is more severe than at the last warning.
    pub(crate) fn expiry_warnings(&mut self, now: i64) -> Vec<ExpiryWarning> {
        let expiry = self.side.expiry();
        let leaf = worse(&mut self.warned_leaf, expiry.leaf, now, "certificate");
        let ca = worse(&mut self.warned_ca, expiry.ca, now, "trusted authority");
        leaf.into_iter().chain(ca).collect()
    }

    /// For a server, logs the number of suppressed rejection warnings.
    pub(crate) fn log_suppressed(&self) {
        if let Side::Server(server) = &self.side {
            server.refusals().log_suppressed();
        }
    }

    pub(crate) fn problem(&self) -> Option<&Error> {
        self.problem.as_ref()
    }

    /// The files, for a log line.
    pub(crate) fn shown(&self) -> String {
        let names: Vec<_> = self.files.iter().map(|file| file.display().to_string()).collect();
        names.join(", ")
    }
}

fn worse(
    warned: &mut ExpiryStage,
    end: Option<i64>,
    now: i64,
    whose: &'static str,
) -> Option<ExpiryWarning> {
    let end = end?;
    let standing = ExpiryStage::at(end, now);
    if standing <= *warned {
        return None;
    }
    *warned = standing;
    Some(ExpiryWarning { whose, standing, end })
}

/// One stamp per file; `None` where `stat` fails.
fn stamps(files: &[PathBuf]) -> Vec<Option<FileStamp>> {
    files.iter().map(|file| FileStamp::of(file)).collect()
}

impl FileStamp {
    /// Follows symlinks: Kubernetes and others update files by replacing a symlink to their directory.
    fn of(path: &Path) -> Option<Self> {
        let found = fs::metadata(path).ok()?;
        Some(Self {
            device: found.dev(),
            inode: found.ino(),
            bytes: found.size(),
            written: (found.mtime(), found.mtime_nsec()),
            changed: (found.ctime(), found.ctime_nsec()),
        })
    }
}

impl Side {
    fn reload(&self) -> Result<Reloaded, Error> {
        match self {
            Self::Server(server) => server.reload(),
            Self::Client(client) => client.reload(),
        }
    }

    fn expiry(&self) -> crate::Expiry {
        match self {
            Self::Server(server) => server.expiry(),
            Self::Client(client) => client.expiry(),
        }
    }

    fn watched(&self) -> Vec<PathBuf> {
        match self {
            Self::Server(server) => server.watched(),
            Self::Client(client) => client.watched(),
        }
    }
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;
    use crate::make::{Authority, Usage, Validity, auto};
    use crate::{ClientAuth, Policy, Server, ServerFiles};

    const NOW: i64 = 1_000_000_000;
    const DAY_S: i64 = 24 * 3600;

    /// A watched server whose certificate expires 40 days after `NOW`.
    fn watched(directory: &TempDir) -> (Watched, ServerFiles) {
        let validity = Validity::days(NOW, 40);
        let hosts = ["localhost".to_owned()];
        let pair = auto(directory.path(), &hosts, Usage::Server, validity, NOW).unwrap();
        let files = ServerFiles {
            cert: pair.cert,
            key: pair.key,
            client_ca: None,
            crl: None,
            client_auth: ClientAuth::None,
        };
        let server = Server::open(files.clone(), Policy::default()).unwrap();
        (Watched::new(Side::Server(server)), files)
    }

    #[test]
    fn error_and_its_resolution_are_each_reported_once() {
        let directory = tempfile::tempdir().unwrap();
        let (mut side, files) = watched(&directory);
        assert_eq!(side.look(true), PollResult::Nothing, "the content is what was loaded");
        assert_eq!(side.look(false), PollResult::Nothing);
        let whole = fs::read(&files.key).unwrap();
        fs::write(&files.key, &whole[..40]).unwrap();
        assert!(matches!(side.look(false), PollResult::Problem(_)));
        assert_eq!(side.look(false), PollResult::Nothing, "the same problem again");
        assert_eq!(side.look(true), PollResult::Nothing, "the same problem again");
        fs::remove_file(&files.key).unwrap();
        assert!(matches!(side.look(false), PollResult::Problem(_)), "another problem");
        assert!(side.problem().is_some());
        fs::write(&files.key, &whole).unwrap();
        assert_eq!(side.look(false), PollResult::Usable);
        assert_eq!(side.problem(), None);
        assert_eq!(side.look(false), PollResult::Nothing);
    }

    #[test]
    fn second_write_within_one_tick_is_noticed_at_the_next_poll() {
        let directory = tempfile::tempdir().unwrap();
        let (mut side, files) = watched(&directory);
        let renew = || {
            fs::remove_file(&files.cert).unwrap();
            let _ = watched(&directory);
        };
        renew();
        assert_eq!(side.look(false), PollResult::Changed);
        renew();
        // Pretend that the second write had the same timestamp as the first.
        side.stamps = stamps(&side.files);
        assert_eq!(side.look(false), PollResult::Changed);
        renew();
        side.stamps = stamps(&side.files);
        assert_eq!(side.look(false), PollResult::Nothing, "later ones differ in their times");
    }

    #[test]
    fn a_replaced_link_is_noticed() {
        let directory = tempfile::tempdir().unwrap();
        let (mut side, files) = watched(&directory);
        let other = tempfile::tempdir().unwrap();
        let (_, others) = watched(&other);
        let swap = |path: &Path, to: &Path| {
            fs::remove_file(path).unwrap();
            std::os::unix::fs::symlink(to, path).unwrap();
        };
        swap(&files.cert, &others.cert);
        assert!(matches!(side.look(false), PollResult::Problem(_)), "half of the pair");
        swap(&files.key, &others.key);
        assert_eq!(side.look(false), PollResult::Changed);
        assert_eq!(side.look(false), PollResult::Nothing);
    }

    #[test]
    fn expiry_is_reported_at_each_stage_and_again_after_a_replacement() {
        let directory = tempfile::tempdir().unwrap();
        let (mut side, files) = watched(&directory);
        let end = NOW + 40 * DAY_S;
        let leaf = |standing| vec![ExpiryWarning { whose: "certificate", standing, end }];
        assert_eq!(side.expiry_warnings(NOW), []);
        assert_eq!(side.expiry_warnings(end - 30 * DAY_S), leaf(ExpiryStage::Month));
        assert_eq!(side.expiry_warnings(end - 29 * DAY_S), []);
        assert_eq!(side.expiry_warnings(end - 7 * DAY_S), leaf(ExpiryStage::Week));
        assert_eq!(side.expiry_warnings(end + 1), leaf(ExpiryStage::Expired));
        assert_eq!(side.expiry_warnings(end + DAY_S), []);
        fs::remove_file(&files.cert).unwrap();
        let (_, _) = watched(&directory);
        assert_eq!(side.look(false), PollResult::Changed);
        assert_eq!(side.expiry_warnings(end - DAY_S), leaf(ExpiryStage::Week));
    }

    #[test]
    fn expired_ca_does_not_hide_the_leaf_expiry() {
        let directory = tempfile::tempdir().unwrap();
        let (_, files) = watched(&directory);
        let old = Authority::new("old", Validity::days(NOW, 1)).unwrap();
        let ca = directory.path().join("ca.pem");
        fs::write(&ca, old.cert_pem()).unwrap();
        let client_auth = ClientAuth::Required;
        let files = ServerFiles { client_ca: Some(ca), client_auth, ..files };
        let server = Server::open(files, Policy::default()).unwrap();
        let mut side = Watched::new(Side::Server(server));
        let whose = |expiry_warnings: Vec<ExpiryWarning>| {
            expiry_warnings.iter().map(|w| w.whose).collect::<Vec<_>>()
        };
        assert_eq!(whose(side.expiry_warnings(NOW + 2 * DAY_S)), ["trusted authority"]);
        assert_eq!(whose(side.expiry_warnings(NOW + 35 * DAY_S)), ["certificate"]);
    }
}
