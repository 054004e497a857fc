//! The flags of `migrate`, and the two clusters that they name.

use std::path::{Path, PathBuf};
use std::time::Duration;

use backup::{InitialCluster, Restore};
use clap::{Args, value_parser};

use crate::flags::{NoArgs, duration, path, wrong};
use crate::model::failure::Failure;
use crate::process::password;
use crate::process::program::usage;
use crate::session::context::Context;
use crate::session::target::{Target, files};

/// The default request timeout. Long, because some requests read the whole keyspace.
const CALL_MAX: Duration = Duration::from_secs(60);

/// The flags of `migrate`.
#[derive(Args, Debug)]
#[command(override_usage = usage("migrate --from <endpoints> --to <endpoints> [flags]"))]
pub struct Migrate {
    #[command(flatten)]
    pub(super) nothing: NoArgs,
    /// Endpoints of the source cluster, separated by commas
    #[arg(long, value_delimiter = ',', value_name = "HOST:PORT")]
    from: Vec<String>,
    /// Like --cacert, for the source only
    #[arg(long, value_name = "FILE", value_parser = path())]
    from_cacert: Option<PathBuf>,
    /// Like --cert, for the source only
    #[arg(long, value_name = "FILE", value_parser = path())]
    from_cert: Option<PathBuf>,
    /// Like --key, for the source only
    #[arg(long, value_name = "FILE", value_parser = path())]
    from_key: Option<PathBuf>,
    /// Like --user, for the source only
    #[arg(long, value_name = "NAME[:PASSWORD]", env = "ETCDCTL_FROM_USER", hide_env_values = true)]
    from_user: Option<String>,
    /// Endpoints of the target cluster, separated by commas
    #[arg(long, value_delimiter = ',', value_name = "HOST:PORT")]
    to: Vec<String>,
    /// Like --cacert, for the target only
    #[arg(long, value_name = "FILE", value_parser = path())]
    to_cacert: Option<PathBuf>,
    /// Like --cert, for the target only
    #[arg(long, value_name = "FILE", value_parser = path())]
    to_cert: Option<PathBuf>,
    /// Like --key, for the target only
    #[arg(long, value_name = "FILE", value_parser = path())]
    to_key: Option<PathBuf>,
    /// Like --user, for the target only
    #[arg(long, value_name = "NAME[:PASSWORD]", env = "ETCDCTL_TO_USER", hide_env_values = true)]
    to_user: Option<String>,
    /// Once writes to the source have stopped, copy users and roles, verify the data and complete the migration
    #[arg(long)]
    pub(super) finish: bool,
    /// With --finish: do not change the passwords of the target's users
    #[arg(long)]
    pub(super) keep_passwords: bool,
    /// File for the snapshot that is taken if the target is not running; migration-CLUSTERID.db by default
    #[arg(long, value_name = "FILE", value_parser = path())]
    pub(super) snapshot: Option<PathBuf>,
    /// Restore the snapshot into this data directory, for a Quorate member on this host
    #[arg(long, value_name = "DIRECTORY", value_parser = path())]
    pub(super) data_dir: Option<PathBuf>,
    /// Name of the restored member
    #[arg(long, value_name = "NAME", default_value = "default")]
    name: String,
    /// Peer URLs of the restored member
    #[arg(long, value_name = "URLS", default_value = "http://localhost:2380")]
    initial_advertise_peer_urls: String,
    /// All members of the target cluster, as name=url,name=url; by default only the restored member
    #[arg(long, value_name = "LIST")]
    initial_cluster: Option<String>,
    /// Initial cluster token of the target cluster
    #[arg(long, value_name = "TEXT", default_value = "etcd-cluster")]
    initial_cluster_token: String,
    /// Maximum operations per transaction that the target accepts
    #[arg(long, value_name = "COUNT", default_value = "128", value_parser = value_parser!(u32).range(16..))]
    pub(super) max_txn_ops: u32,
    /// How long to retry while a cluster is unreachable
    #[arg(long, value_name = "TIME", default_value = "24h", value_parser = duration)]
    pub(super) retry_timeout: Duration,
    /// Instead of migrating, set the storage version of the stopped etcd in --data-dir, like etcdutl migrate
    #[arg(long, value_name = "X.Y", requires = "data_dir", conflicts_with_all = ["from", "to"])]
    pub(super) target_version: Option<String>,
    /// With --target-version: proceed even if the data may be incompatible with that version
    #[arg(long)]
    pub(super) force: bool,
}

impl Migrate {
    /// The connection settings of source and target. The global flags supply whatever a side's own flags do not set.
    pub(super) async fn clusters(&self, context: &Context) -> Result<(Target, Target), Failure> {
        if [&self.from, &self.to].iter().any(|list| list.iter().all(String::is_empty)) {
            return Err(wrong(
                "migrate requires --from and --to, or --data-dir and --target-version",
            ));
        }
        self.nothing.checked("migrate takes no arguments (separate endpoints with commas)")?;
        let both = context.target().await?;
        let side = |endpoints: &[String], own: tls::ClientFiles, user: &Option<String>, prompt| {
            let mut side = both.clone();
            side.endpoints = endpoints.iter().filter(|it| !it.is_empty()).cloned().collect();
            side.secure |= own.ca.is_some() || own.cert_and_key.is_some();
            side.files.ca = own.ca.or(side.files.ca);
            side.files.cert_and_key = own.cert_and_key.or(side.files.cert_and_key);
            if let Some(user) = user {
                side.login = password::login(user, None, prompt)?;
            }
            side.call_max = context.global.command_timeout.unwrap_or(CALL_MAX);
            // No client-side size limit: only the target may reject data that the source accepted.
            side.request_bytes_max = usize::MAX;
            Ok::<_, Failure>(side)
        };
        let from = files("from-", &self.from_cert, &self.from_key, &self.from_cacert)?;
        let to = files("to-", &self.to_cert, &self.to_key, &self.to_cacert)?;
        Ok((
            side(&self.from, from, &self.from_user, "Source Password: ")?,
            side(&self.to, to, &self.to_user, "Target Password: ")?,
        ))
    }

    /// The restore that `--data-dir` asks for.
    pub(super) fn restore(&self, snapshot: &Path) -> Result<Option<Restore>, Failure> {
        let Some(data_dir) = self.data_dir.clone() else { return Ok(None) };
        let (name, urls) = (&self.name, &self.initial_advertise_peer_urls);
        let alone: Vec<_> = urls.split(',').map(|url| format!("{name}={url}")).collect();
        let members = self.initial_cluster.clone().unwrap_or_else(|| alone.join(","));
        let initial_members =
            InitialCluster::parse(name, &members, &self.initial_cluster_token, urls);
        Ok(Some(Restore {
            file: snapshot.to_owned(),
            data_dir,
            wal_dir: None,
            initial_members: initial_members.map_err(|error| wrong(error.to_string()))?,
            skip_hash_check: false,
            bump_revision: None,
        }))
    }
}
