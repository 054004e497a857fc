//! `tls`

pub mod ca_directory;
mod cluster;
pub mod files;
pub mod host_certificates;
pub mod host_files;
pub mod ignored_keys;
pub mod ledger;
pub mod member;
pub mod own_ca;
pub mod pki;

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::flags::{NoArgs, wrong};
use crate::model::failure::Failure;
use crate::model::quote::quoted;
use crate::process::program::usage;
use crate::session::context::Context;
use ca_directory::CaDirectory;
use pki::Pki;

/// The SANs added to every member certificate, if the CA permits them.
const LOOPBACK_SANS: [&str; 2] = ["localhost", "127.0.0.1"];

/// The subcommands of `tls`.
#[derive(Subcommand, Debug)]
pub enum Tls {
    /// Issue a cluster's certificates and write each host's /etc/quorate, with self-healing and backups
    #[command(override_usage = usage("tls cluster [flags] [<name>=]<host>..."))]
    Cluster(New),
    /// Issue a member's certificates and print the settings to start it with
    #[command(override_usage = usage("tls member [flags] <name> <host>..."))]
    Member(NewMember),
    /// Issue a client certificate and print the environment variables to use it
    #[command(override_usage = usage("tls client [flags] <name>"))]
    Client(New),
    /// Renew certificates with a third of their validity or 30 days left; running members reload them automatically
    Renew(Renew),
    /// Revoke all certificates of a member or client, and update the CRLs
    Revoke(Revoke),
    /// List the certificates and their expiry
    List(List),
}

/// The location of the certificate directory.
#[derive(Args, Debug)]
struct DirFlag {
    /// Certificate directory
    #[arg(long, default_value = "tls", value_name = "DIRECTORY")]
    dir: PathBuf,
}

/// A new certificate.
#[derive(Args, Debug)]
pub struct New {
    #[arg(hide = true)]
    words: Vec<String>,
    /// Validity period of the certificate
    #[arg(long, default_value = "365", value_name = "DAYS")]
    days: u32,
    #[command(flatten)]
    place: DirFlag,
}

/// A new member's certificates.
#[derive(Args, Debug)]
pub struct NewMember {
    #[command(flatten)]
    new: New,
    /// Add a peer CA to a directory that has only one CA; running members must be told to trust it
    #[arg(long)]
    separate_peer_ca: bool,
}

/// The flags of `tls renew`.
#[derive(Args, Debug)]
pub struct Renew {
    #[command(flatten)]
    nothing: NoArgs,
    /// Renew all certificates, regardless of expiry
    #[arg(long)]
    all: bool,
    /// Validity period of the renewed certificates
    #[arg(long, default_value = "365", value_name = "DAYS")]
    days: u32,
    #[command(flatten)]
    place: DirFlag,
}

/// The arguments of `tls revoke`.
#[derive(Args, Debug)]
pub struct Revoke {
    /// Name of the member or client
    name: String,
    #[command(flatten)]
    place: DirFlag,
}

/// The flags of `tls list`.
#[derive(Args, Debug)]
pub struct List {
    #[command(flatten)]
    nothing: NoArgs,
    #[command(flatten)]
    place: DirFlag,
}

impl Tls {
    /// Runs the selected `tls` subcommand. Contacts no cluster.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        let new_directory = self.new_directory();
        self.execute(context)?;
        // Only a warning: these commands have no --yes, and scripts that call them must keep working.
        if let Some(directory) = new_directory
            && let Some(warning) = ignored_keys::warning(&directory).await
        {
            crate::output::complain(&warning)?;
        }
        Ok(())
    }

    /// The directory in which the command will create the CAs, if it has none yet.
    fn new_directory(&self) -> Option<PathBuf> {
        let directory = match self {
            Self::Cluster(new) | Self::Client(new) | Self::Member(NewMember { new, .. }) => {
                &new.place.dir
            }
            Self::Renew(_) | Self::Revoke(_) | Self::List(_) => return None,
        };
        (!CaDirectory::exists(directory)).then(|| directory.clone())
    }

    fn execute(self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Cluster(new) => {
                let lines = cluster::write(&new.place.dir, &new.words, new.days)?;
                lines.iter().try_for_each(|line| Ok(context.printer.line(line)?))
            }
            Self::Member(new) => member(context, &new),
            Self::Client(new) => client(context, &new),
            Self::Renew(command) => {
                command.nothing.checked("tls renew command accepts no arguments")?;
                let pki = Pki::open(&command.place.dir)?;
                let renewed = pki.for_each_ca(|ca| ca.renew(command.days, command.all))?;
                let lines = if renewed.is_empty() {
                    vec!["no certificate expires within 30 days".to_owned()]
                } else {
                    renewed.iter().map(|name| format!("renewed {name}")).collect()
                };
                lines.iter().try_for_each(|line| Ok(context.printer.line(line)?))
            }
            Self::Revoke(command) => revoke(context, &command),
            Self::List(command) => {
                command.nothing.checked("tls list command accepts no arguments")?;
                for line in Pki::open(&command.place.dir)?.for_each_ca(CaDirectory::list)? {
                    context.printer.line(&line)?;
                }
                Ok(())
            }
        }
    }
}

fn member(context: &mut Context, command: &NewMember) -> Result<(), Failure> {
    let new = &command.new;
    let Some((name, hosts)) = new.words.split_first().filter(|(_, hosts)| !hosts.is_empty()) else {
        return Err(wrong(
            "tls member requires a name and the member's host names or IP addresses",
        ));
    };
    let hosts = with_loopback(hosts);
    let pki = Pki::open_or_make(&new.place.dir, command.separate_peer_ca)?;
    let member = pki.issue_member(name, &hosts, new.days)?;
    if member.peer.is_none() {
        crate::output::complain(&format!(
            "Warning: {} has one CA for clients and peers, so a client certificate can join the \
             cluster and read every key. List the members' names in ETCD_PEER_CERT_ALLOWED_CN, or \
             move to two CAs with --separate-peer-ca.",
            new.place.dir.display()
        ))?;
    }
    let peer = member.peer.as_ref().unwrap_or(&member.server);
    for (prefix, files) in [("ETCD_", &member.server), ("ETCD_PEER_", peer)] {
        let settings = [
            ("CERT_FILE", quoted(&files.cert)),
            ("KEY_FILE", quoted(&files.key)),
            ("TRUSTED_CA_FILE", quoted(&files.ca)),
            ("CLIENT_CERT_AUTH", quoted("true")),
        ];
        for (setting, value) in settings {
            context.printer.line(&format!("{prefix}{setting}={value}"))?;
        }
    }
    Ok(())
}

fn revoke(context: &mut Context, Revoke { name, place }: &Revoke) -> Result<(), Failure> {
    match Pki::open(&place.dir)?.revoke(name)? {
        0 => Err(Failure::Other(format!(
            "{name:?} has no valid certificate (see tls list); if another copy of the directory has issued one, run \
             cluster up first"
        ))),
        count => Ok(context.printer.line(&format!(
            "revoked the certificates of {name:?} ({count}); they work until the members have the new CRLs: run \
             cluster up, or copy crl.pem and peer/crl.pem to the hosts"
        ))?),
    }
}

/// The SANs of a member on these hosts.
fn with_loopback(hosts: &[impl AsRef<str>]) -> Vec<String> {
    hosts.iter().map(AsRef::as_ref).chain(LOOPBACK_SANS).map(str::to_owned).collect()
}

/// The SANs that a member's certificate cannot do without.
fn without_loopback(sans: &[String]) -> Vec<String> {
    sans.iter().filter(|san| !LOOPBACK_SANS.contains(&san.as_str())).cloned().collect()
}

fn client(context: &mut Context, new: &New) -> Result<(), Failure> {
    let [name] = &new.words[..] else {
        return Err(wrong(
            "tls client requires a name: the user name, if authentication is enabled",
        ));
    };
    let files = Pki::open_or_make(&new.place.dir, false)?.issue_client(name, new.days)?;
    for (setting, file) in [("CACERT", files.ca), ("CERT", files.cert), ("KEY", files.key)] {
        context.printer.line(&format!("export ETCDCTL_{setting}={}", quoted(file)))?;
    }
    Ok(())
}
