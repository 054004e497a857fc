//! The workstation's directory: `cluster.yaml`, the certificates in `tls`, and the state.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::checksum::file_checksum;
use super::console::{ask, failure, warn};
use super::file::{self, Backups, ClusterFile, Host};
use super::file_base;
use super::record::Record;
use super::remote::Pool;
use super::remote::package::PackageFields;
use super::settings::parse_variables;
use super::state::{self, State};
use crate::deploy::tls::ca_directory::{CaDirectory, Files, NewCa};
use crate::deploy::tls::files::{self, PRIVATE, PUBLIC};
use crate::deploy::tls::host_files::{self, LOCAL_STORE, Variables};
use crate::deploy::tls::member::Member;
use crate::deploy::tls::own_ca;
use crate::deploy::tls::pki::{Pki, ROOT};
use crate::model::failure::Failure;

/// The file with the backup store's credentials, in the certificate directory.
pub const CREDENTIALS_FILE: &str = "backup.env";

/// What to do when the directory lacks the hosts' CAs.
pub const KEYS_REMEDY: &str = "use the newest copy of tls and cluster.yaml, and repeat your own changes there. If \
                               tls is lost, quoratectl cluster rotate-ca --lost-keys HOST gives the cluster new CAs \
                               and keeps all data";

/// A cluster's files on the workstation, and the connections to its hosts. Holds the locks of both.
pub struct Deployment {
    pub directory: PathBuf,
    pub file: ClusterFile,
    /// The text of `file`, with the operator's comments.
    pub text: String,
    pub origin: Origin,
    pub credentials: Variables,
    pub state: State,
    /// The newest record on the hosts.
    pub record: Option<Record>,
    /// `None` if the file names no package, or an unknown one that cannot be read.
    pub package: Option<Package>,
    pub options: Options,
    pub pool: Pool,
    _lock: Option<File>,
}

/// Where `cluster.yaml` comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    Directory,
    Arguments,
    Hosts,
}

/// The package that the file names.
pub struct Package {
    /// Need not exist while all hosts have the package.
    pub path: PathBuf,
    pub checksum: String,
    /// Read once a host lacks the package.
    pub fields: Option<PackageFields>,
}

/// What the command line allows.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// How long one member may take to serve.
    pub wait: Duration,
    /// The run writes nothing, and takes no lock.
    pub is_read_only: bool,
    pub is_confirmed: bool,
    pub discards_host_edits: bool,
    pub takes_over_store: bool,
}

impl Deployment {
    /// Reads the directory. Without `cluster.yaml`, the file is `given`, or else has the hosts of the state.
    ///
    /// # Errors
    /// When a file is invalid, no host is known, or another command runs in the directory.
    pub fn open(
        directory: &Path,
        given: Option<ClusterFile>,
        options: Options,
    ) -> Result<Self, Failure> {
        let (lock, pool) = if options.is_read_only {
            (None, Pool::new(None))
        } else {
            (Some(state::lock(directory)?), Pool::new(Some(options.wait)))
        };
        let tls = directory.join("tls");
        let state = State::read(&tls)?;
        let text = files::read_if_present(&directory.join(file::NAME))?;
        let (file, origin) = match (&text, given) {
            (Some(text), _) => (ClusterFile::parse(text)?, Origin::Directory),
            (None, Some(given)) => (given, Origin::Arguments),
            (None, None) if !state.hosts.is_empty() => {
                (ClusterFile::of(state.hosts.clone()), Origin::Arguments)
            }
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
        Ok(Self {
            directory: directory.to_owned(),
            text: text.unwrap_or_else(|| file.text()),
            file,
            origin,
            credentials,
            state,
            record: None,
            package: None,
            options,
            pool,
            _lock: lock,
        })
    }

    /// Finds the checksum of the file's package, in the record if the package is not on this machine.
    pub fn read_package(&mut self) -> Result<(), Failure> {
        let (Some(name), None) = (&self.file.package, &self.package) else { return Ok(()) };
        let path = self.directory.join(name);
        let mut recorded = None;
        if let Some(record) = &self.record
            && record.applied.parsed()?.package == self.file.package
        {
            recorded.clone_from(&record.applied.package);
        }
        let checksum = match (file_checksum(&path), recorded) {
            (Ok(checksum), _) => checksum,
            (Err(_), Some(recorded)) if !path.exists() => recorded,
            (Err(error), _) => {
                let cause = files::failed("read", &path, &error);
                return Err(Failure::Input(format!("{cause}; correct package in {}", file::NAME)));
            }
        };
        self.package = Some(Package { path, checksum, fields: None });
        Ok(())
    }

    /// The certificate directory.
    pub fn tls(&self) -> PathBuf {
        self.directory.join("tls")
    }

    /// The CAs; `None` before the first run.
    pub fn existing_pki(&self) -> Result<Option<Pki>, Failure> {
        let has_none = self.state.hosts.is_empty() && !CaDirectory::exists(&self.tls());
        if has_none { Ok(None) } else { self.pki().map(Some) }
    }

    /// The CAs, which must exist.
    pub fn pki(&self) -> Result<Pki, Failure> {
        let pki =
            Pki::open(&self.tls()).map_err(|error| failure(format!("{error}; {KEYS_REMEDY}")))?;
        pki.peers()?;
        Ok(pki)
    }

    /// Reads the organisation's CA, if the file names one.
    pub fn own_ca(&self) -> Result<Option<NewCa>, Failure> {
        let Some(ca) = &self.file.ca else { return Ok(None) };
        let (cert, key) = (self.directory.join(&ca.cert), self.directory.join(&ca.key));
        if let (Ok(key), Ok(tls)) = (key.canonicalize(), self.tls().canonicalize())
            && key.starts_with(tls)
        {
            return Err(Failure::Input(format!(
                "the CA's key {} is in tls, where keys are replaced and deleted; move it elsewhere",
                key.display()
            )));
        }
        let mut names = self.file.certificate_names.clone();
        names.extend(self.file.members().into_iter().map(|member| member.address));
        own_ca::read(&cert, &key, &names).map(Some)
    }

    /// Writes what is missing or outdated on the workstation, and records the hosts before they get certificates.
    pub fn write_files(&mut self) -> Result<(), Failure> {
        if self.existing_pki()?.is_none() {
            Pki::create(&self.tls(), self.own_ca()?)?;
        }
        self.write_file()?;
        let (path, root) = (self.tls().join("root.env"), self.renew_root()?);
        host_files::write_root_environment(&path, &self.file.endpoints(), &root)?;
        self.state.hosts = self.known_hosts();
        self.state.has_certificate_names |= !self.file.certificate_names.is_empty();
        self.save()
    }

    /// Writes the credentials and `cluster.yaml`, if they are missing.
    pub fn write_file(&self) -> Result<(), Failure> {
        let (credentials, path) =
            (self.tls().join(CREDENTIALS_FILE), self.directory.join(file::NAME));
        let is_written = credentials.exists() && path.exists();
        if !self.credentials.is_empty() && !is_written {
            files::replace(
                &credentials,
                &host_files::environment_file(&self.credentials),
                PRIVATE,
            )?;
        }
        if path.exists() { Ok(()) } else { files::replace(&path, &self.text, PUBLIC) }
    }

    /// Issues root's certificate if it is missing or due.
    pub fn renew_root(&self) -> Result<Files, Failure> {
        let (pki, days) = (self.pki()?, self.file.certificate_days);
        if pki.clients().is_current(ROOT, &[], days) {
            return pki.clients().files(ROOT);
        }
        pki.issue_client(ROOT, days)
    }

    /// Writes the state on the workstation.
    pub fn save(&self) -> Result<(), Failure> {
        if self.options.is_read_only {
            return Ok(());
        }
        self.state.write(&self.tls())?;
        file_base::write(&self.directory, &self.state)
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

    /// Whether one of [`Self::known_hosts`] is at this address.
    pub fn knows(&self, member: &Member) -> bool {
        self.known_hosts().iter().any(|host| host.member.has_address_of(member))
    }

    /// Whether the file names another cluster's store, which is not written.
    pub fn has_read_only_store(&self) -> bool {
        !self.options.takes_over_store
            && self.state.read_only_store.as_ref() == Some(&self.file.backup.to)
    }

    /// Where and how the hosts take backups.
    pub fn backups(&self) -> Backups {
        let mut backups = self.file.backup.clone();
        if self.has_read_only_store() {
            backups.to = LOCAL_STORE.to_owned();
        }
        backups
    }

    /// Prints the risks, if any, and fails without the operator's consent.
    pub async fn confirm(&self, risks: &[String]) -> Result<(), Failure> {
        warn(risks);
        if risks.is_empty() || self.options.is_confirmed { Ok(()) } else { ask("yes").await }
    }
}
