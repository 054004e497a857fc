//! The first `cluster.yaml`: from the command line, and from the hosts of a cluster that `tls cluster` has set up.

use std::path::{Path, PathBuf};

use clap::Args;

use super::console::say;
use super::deployment::{CREDENTIALS_FILE, Deployment, Origin};
use super::file::{self, Backups, ClusterFile, Host, is_reserved};
use super::remote::host_of_alias;
use super::settings::{self, Start};
use super::survey::{Report, Survey};
use crate::deploy::tls::host_files::{LOCAL_STORE, Variables};
use crate::flags::wrong;
use crate::model::failure::Failure;

/// Where a package is looked for: beside the file, and where `cargo xtask release` writes it.
const PACKAGE_PLACES: [&str; 2] = ["", "target/release-archive"];

/// The variables that a bucket's client reads, by the scheme of the store.
const STORE_VARIABLES: [(&str, &str); 3] = [
    (
        "s3://",
        "AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3 AWS_ENDPOINT AWS_REGION \
         AWS_DEFAULT_REGION AWS_CA_BUNDLE AWS_VIRTUAL_HOSTED_STYLE_REQUEST AWS_REQUEST_CHECKSUM_CALCULATION",
    ),
    (
        "az://",
        "AZURE_STORAGE_ACCOUNT AZURE_STORAGE_KEY AZURE_STORAGE_SAS_TOKEN AZURE_STORAGE_ENDPOINT AZURE_CLIENT_ID \
         AZURE_TENANT_ID AZURE_CLIENT_SECRET AZURE_FEDERATED_TOKEN_FILE",
    ),
    ("gs://", "GOOGLE_APPLICATION_CREDENTIALS GOOGLE_BASE_URL"),
];

/// The endings of those variables that authenticate.
const SECRET_ENDINGS: [&str; 6] =
    ["_KEY", "_KEY_ID", "_TOKEN", "_TOKEN_FILE", "_SECRET", "_CREDENTIALS"];

/// The arguments from which `cluster.yaml` is written.
#[derive(Args, Debug, Default)]
pub struct NewFile {
    /// The hosts of a new cluster.yaml, each as [NAME=][USER@]HOST
    #[arg(value_name = "host")]
    hosts: Vec<String>,
    /// Backup store of a new cluster.yaml; the credentials are taken from the environment. By default each host's disk
    #[arg(long, value_name = "store")]
    backup_to: Option<String>,
    /// Debian package of a new cluster.yaml; by default the only quorate_*.deb in --dir or its target/release-archive
    #[arg(long, value_name = "path")]
    package: Option<PathBuf>,
}

impl NewFile {
    /// The arguments of a command that takes only hosts.
    pub fn of(hosts: Vec<String>) -> Self {
        Self { hosts, ..Self::default() }
    }

    /// The file that the arguments describe; `None` without hosts.
    ///
    /// # Errors
    /// When an argument is invalid.
    pub async fn file(&self) -> Result<Option<ClusterFile>, Failure> {
        if self.hosts.is_empty() {
            return Ok(None);
        }
        let mut file = ClusterFile::of(Vec::new());
        for word in &self.hosts {
            let host = Host::parse(word)?;
            let address = host_of_alias(&host.member.address).await.unwrap_or(host.member.address);
            file.hosts.push(Host::new(&host.member.name, &address, &host.ssh)?);
        }
        file.backup.to = self.backup_to.clone().unwrap_or(file.backup.to);
        file.package = self.package.as_ref().map(std::path::absolute).transpose()?;
        file.check().map(|()| Some(file))
    }

    /// Accepts arguments beside an existing file only if they agree with it, as when a command is repeated.
    ///
    /// # Errors
    /// When they would be ignored.
    pub fn check_against(
        &self,
        given: Option<&ClusterFile>,
        deployment: &Deployment,
    ) -> Result<(), Failure> {
        let file = &deployment.file;
        let package = file
            .package
            .as_ref()
            .and_then(|path| deployment.directory.join(path).canonicalize().ok());
        let has_hosts = match given {
            None => true,
            // One host is enough to fetch the file.
            Some(given) if deployment.origin == Origin::Hosts => {
                given.hosts.iter().all(|host| deployment.wants(&host.member))
            }
            Some(given) => given.hosts == file.hosts,
        };
        let agrees = has_hosts
            && self.backup_to.as_ref().is_none_or(|store| *store == file.backup.to)
            && self.package.as_ref().is_none_or(|path| path.canonicalize().ok() == package);
        if agrees {
            Ok(())
        } else {
            Err(wrong(format!(
                "{} has other hosts, another backup store or another package; edit it and run the command without \
                 these arguments, or choose another --dir",
                deployment.directory.join(file::NAME).display()
            )))
        }
    }
}

/// Completes a file that has not been written yet.
pub fn complete(deployment: &mut Deployment, survey: &Survey) -> Result<(), Failure> {
    if deployment.file.package.is_none() {
        deployment.file.package = only_package(&deployment.directory)?;
    }
    adopt(deployment, survey)?;
    if deployment.credentials.is_empty() {
        deployment.credentials = credentials_of_shell(&mut deployment.file.backup);
        let names = Vec::from_iter(deployment.credentials.keys().map(String::as_str)).join(", ");
        if !names.is_empty() {
            say(&format!(
                "The hosts get {names} from this shell; tls/{CREDENTIALS_FILE} keeps them."
            ));
        }
    }
    deployment.text = deployment.file.text();
    deployment.file.check()
}

/// Takes over the edits of the first host that is set up already. The checks report hosts that differ from it.
fn adopt(deployment: &mut Deployment, survey: &Survey) -> Result<(), Failure> {
    let Some(report) = survey.ours().next() else { return Ok(()) };
    let (file, member) = (&mut deployment.file, &report.host().member);
    let wanted = settings::member_settings(file, member, Start::Join);
    let Some(present) = report.facts.files.parsed_settings() else {
        return Err(report
            .remote
            .failure("/etc/quorate/quorate.yaml is not valid YAML; correct it"));
    };
    file.settings = settings::edited_settings(present, &wanted);
    file.settings.retain(|key, _| {
        key.as_str().is_some_and(|key| !is_reserved(key) && key != "restore-file")
    });
    if survey.has_authentication() == Some(false) {
        file.authentication = false;
        say(&format!(
            "Authentication is off, and stays off until you set authentication: true in {}.",
            file::NAME
        ));
    }
    let present = variables_of_host(report)?;
    let mut edits =
        settings::edited_variables(present, &settings::backup_variables(&file.backup, &[].into()));
    if let Some(store) = edits.remove("STORE")
        && file.backup.to == LOCAL_STORE
    {
        file.backup.to = store;
    }
    let flags = edits.remove("BACKUP_FLAGS").unwrap_or_default();
    file.backup.flags = flags.split_whitespace().map(str::to_owned).collect();
    deployment.credentials.extend(edits);
    Ok(())
}

fn variables_of_host(report: &Report) -> Result<Variables, Failure> {
    settings::parse_variables(&report.facts.files.backup_variables).map_err(|line| {
        report.remote.failure(format!("line {line} of /etc/quorate/backup.env is not NAME=VALUE"))
    })
}

/// The variables of a host's backup service that do not follow from `cluster.yaml`.
pub fn credentials_of_host(report: &Report) -> Result<Variables, Failure> {
    let derived = settings::backup_variables(&Backups::default(), &Variables::new());
    let mut variables = variables_of_host(report)?;
    variables.retain(|name, _| !derived.contains_key(name));
    Ok(variables)
}

/// This shell's variables for the store. A session token expires, so temporary credentials are left behind. Without a
/// key, adds the flag for instance credentials.
pub fn credentials_of_shell(backup: &mut Backups) -> Variables {
    let Some((_, names)) = STORE_VARIABLES.iter().find(|(scheme, _)| backup.to.starts_with(scheme))
    else {
        return Variables::new();
    };
    // The bucket's client takes an empty variable as unset.
    let variable = |name: &str| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
    let is_secret = |name: &str| SECRET_ENDINGS.iter().any(|end| name.ends_with(end));
    let is_temporary = backup.to.starts_with("s3://") && variable("AWS_SESSION_TOKEN").is_some();
    let names = names.split_whitespace().filter(|name| !(is_temporary && is_secret(name)));
    let credentials: Variables =
        names.filter_map(|name| Some((name.to_owned(), variable(name)?))).collect();
    let flag = "--instance-credentials".to_owned();
    if !credentials.keys().any(|name| is_secret(name)) && !backup.flags.contains(&flag) {
        say(
            "This shell has no lasting key for the bucket, so the hosts use their instance credentials.",
        );
        backup.flags.push(flag);
    }
    credentials
}

fn only_package(directory: &Path) -> Result<Option<PathBuf>, Failure> {
    let mut found = Vec::new();
    for place in PACKAGE_PLACES.map(Path::new) {
        let entries = std::fs::read_dir(directory.join(place)).into_iter().flatten().flatten();
        let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
        found.extend(
            names
                .filter(|it| it.starts_with("quorate_") && it.ends_with(".deb"))
                .map(|it| place.join(it)),
        );
    }
    match found.len() {
        0 | 1 => Ok(found.pop()),
        count => Err(wrong(format!("there are {count} packages; choose one with --package"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_get_every_documented_variable_of_a_store_but_the_session_token() {
        let page = include_str!("../../../../docs/reference/backup.md");
        let is_variable = |word: &&str| {
            ["AWS_", "AZURE_", "GOOGLE_"].iter().any(|prefix| word.starts_with(prefix))
        };
        let is_copied = |name: &&str| {
            STORE_VARIABLES.iter().any(|(_, names)| names.split(' ').any(|known| known == *name))
        };
        let documented = page.split('`').filter(is_variable);
        let left_behind = Vec::from_iter(documented.filter(|name| !is_copied(name)));
        assert_eq!(left_behind, ["AWS_SESSION_TOKEN"]);
    }
}
