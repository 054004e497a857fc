//! The workstation's directory: `cluster.yaml`, the certificates in `tls`, and the state.

use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::file::{self, ClusterFile, Host};
use super::settings::parse_variables;
use super::ssh::file_checksum;
use super::state::{self, State};
use crate::commands::tls::files::{self, PRIVATE, PUBLIC};
use crate::commands::tls::host_files::{self, HostFiles, Variables};
use crate::commands::tls::member::Member;
use crate::commands::tls::pki::{Pki, ROOT};
use crate::model::failure::Failure;

/// The file with the backup store's credentials, in the certificate directory.
pub const CREDENTIALS_FILE: &str = "backup.env";

/// The longest answer to a question.
const ANSWER_BYTES_MAX: u64 = 1024;

/// A cluster's files on the workstation. Holds the directory's lock.
pub struct Deployment {
    pub directory: PathBuf,
    pub file: ClusterFile,
    /// `cluster.yaml` has not been written yet.
    pub is_new: bool,
    pub credentials: Variables,
    pub state: State,
    /// The package's path and SHA-256.
    pub package: Option<(PathBuf, String)>,
    pub options: Options,
    _lock: File,
}

/// What the command line allows.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// How long one member may take to serve.
    pub wait: Duration,
    pub is_confirmed: bool,
    pub discards_host_edits: bool,
}

impl Deployment {
    /// Reads the directory. Without `cluster.yaml`, `new` is its content.
    ///
    /// # Errors
    /// When a file is invalid, there is no `cluster.yaml` and no `new`, or another command runs there.
    pub fn open(
        directory: &Path,
        new: Option<ClusterFile>,
        options: Options,
    ) -> Result<Self, Failure> {
        let (lock, tls) = (state::lock(directory)?, directory.join("tls"));
        let (file, is_new) = match (files::read_if_present(&directory.join(file::NAME))?, new) {
            (Some(text), _) => (ClusterFile::parse(&text)?, false),
            (None, Some(new)) => (new, true),
            (None, None) => {
                return Err(Failure::Arguments(format!(
                    "{} has no {}; give the hosts to quoratectl cluster up, or the directory with --dir",
                    directory.display(),
                    file::NAME
                )));
            }
        };
        let path = tls.join(CREDENTIALS_FILE);
        let credentials = parse_variables(&files::read_if_present(&path)?.unwrap_or_default());
        let credentials = credentials.map_err(|line| {
            Failure::Input(format!("{}: line {line} is not NAME=VALUE", path.display()))
        })?;
        let (directory, state) = (directory.to_owned(), State::read(&tls)?);
        Ok(Self {
            directory,
            file,
            is_new,
            credentials,
            state,
            package: None,
            options,
            _lock: lock,
        })
    }

    /// Reads the package that the file names.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn read_package(&mut self) -> Result<(), Failure> {
        let Some(path) = self.file.package.as_ref().map(|path| self.directory.join(path)) else {
            return Ok(());
        };
        let remedy = |error| Failure::Input(format!("{error}; correct package in {}", file::NAME));
        self.package = Some((path.clone(), file_checksum(&path).map_err(remedy)?));
        Ok(())
    }

    /// The certificate directory.
    pub fn tls(&self) -> PathBuf {
        self.directory.join("tls")
    }

    /// The CAs; `None` before the first run.
    ///
    /// # Errors
    /// When they are damaged, or missing although a cluster exists.
    pub fn existing_pki(&self) -> Result<Option<Pki>, Failure> {
        let has_none = self.state == State::default() && !self.tls().join("ca.pem").exists();
        if has_none { Ok(None) } else { self.pki().map(Some) }
    }

    /// The CAs, once [`Self::write_files`] has run.
    ///
    /// # Errors
    /// When they cannot be read, or there is no peer CA.
    pub fn pki(&self) -> Result<Pki, Failure> {
        let pki = Pki::open(&self.tls())?;
        pki.peers()?;
        Ok(pki)
    }

    /// Writes what is missing or outdated on the workstation, and records the hosts before they get certificates.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn write_files(&mut self) -> Result<(), Failure> {
        Pki::open_or_make(&self.tls(), false)?;
        if self.is_new {
            if !self.credentials.is_empty() {
                let text = host_files::environment_file(&self.credentials);
                files::replace(&self.tls().join(CREDENTIALS_FILE), &text, PRIVATE)?;
            }
            files::replace(&self.directory.join(file::NAME), &self.file.text(), PUBLIC)?;
            self.is_new = false;
        }
        self.write_root()?;
        self.state.hosts = self.known_hosts();
        self.save()
    }

    /// Issues root's certificate if it is missing or due, and writes `root.env`.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn write_root(&self) -> Result<(), Failure> {
        let (pki, days) = (self.pki()?, self.file.certificate_days);
        let root = match pki.clients().is_current(ROOT, &[], days) {
            true => pki.clients().files(ROOT)?,
            false => pki.issue_client(ROOT, days)?,
        };
        host_files::write_root_environment(
            &self.tls().join("root.env"),
            &self.file.members(),
            &root,
        )
    }

    /// Writes the state.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn save(&self) -> Result<(), Failure> {
        self.state.write(&self.tls())
    }

    /// Whether the file has a host at this address.
    pub fn wants(&self, member: &Member) -> bool {
        self.file.hosts.iter().any(|host| host.member.has_address_of(member))
    }

    /// The hosts of the file, then the earlier hosts that have not been removed yet.
    pub fn known_hosts(&self) -> Vec<Host> {
        let earlier = self.state.hosts.iter().filter(|host| !self.wants(&host.member));
        self.file.hosts.iter().chain(earlier).cloned().collect()
    }

    /// The files that a member rereads while it runs. Its certificates must have been issued.
    ///
    /// # Errors
    /// When a file cannot be read.
    pub fn reloadable_files(&self, pki: &Pki, member: &Member) -> Result<HostFiles, Failure> {
        let mut all = Vec::from_iter(self.known_hosts().into_iter().map(|host| host.member));
        all.sort_by(|one, other| one.address.cmp(&other.address));
        let mut files = pki.host_files(member)?;
        files.insert("seeds", host_files::seeds(member, &all));
        files.insert("tls/revoked", pki.revocations()?);
        Ok(files)
    }

    /// Asks the operator, unless `--yes` was given.
    ///
    /// # Errors
    /// Without a yes.
    pub fn confirm(&self, risks: &[String]) -> Result<(), Failure> {
        for risk in risks {
            say(&format!("Warning: {risk}"));
        }
        if risks.is_empty() || self.options.is_confirmed {
            return Ok(());
        }
        let refusal = |why: &str| Err(Failure::Other(format!("not confirmed: {why}")));
        if !io::stdin().is_terminal() {
            return refusal("stdin is not a terminal; confirm with --yes");
        }
        write!(io::stderr(), "Continue? Type yes: ")?;
        let answer = bounded::read_line(io::stdin().lock(), ANSWER_BYTES_MAX)?;
        match &answer.trim_ascii().to_ascii_lowercase()[..] {
            b"yes" | b"y" => Ok(()),
            _ => refusal("the answer was not yes"),
        }
    }
}

/// Prints progress at once. A closed output must not stop a change halfway.
pub fn say(text: &str) {
    let _ = crate::output::print(&format!("{text}\n"));
}
