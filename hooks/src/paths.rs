//! Where everything of one unit lies on its machine.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The variable that puts the machine's files below another directory than `/`.
pub const ROOT_VARIABLE: &str = "QUORATE_CHARM_ROOT";

/// Name of the archive with a client's certificate and key, as earlier etcd charms have it.
pub const CLIENT_ARCHIVE: &str = "etcd_credentials.tar.gz";

/// The files and folders of one unit. Several units may share a machine, so each path that is not
/// the same for all carries the unit's name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Paths {
    root: PathBuf,
    charm: PathBuf,
    unit: String,
}

impl Paths {
    /// The paths of `unit` (its member name, `etcd-0`) below `root`.
    pub fn new(root: impl Into<PathBuf>, charm: impl Into<PathBuf>, unit: &str) -> Self {
        Self { root: root.into(), charm: charm.into(), unit: unit.to_owned() }
    }

    /// The root this process was told by [`ROOT_VARIABLE`]; `/` without it.
    pub fn root_or_slash(variable: Option<OsString>) -> PathBuf {
        variable.filter(|root| !root.is_empty()).map_or_else(|| PathBuf::from("/"), PathBuf::from)
    }

    /// The paths of another unit on this machine.
    pub fn of(&self, unit: &str) -> Self {
        Self { unit: unit.to_owned(), ..self.clone() }
    }

    /// The unit's name with a hyphen: the member's name.
    pub fn unit(&self) -> &str {
        &self.unit
    }

    /// The agent that the charm carries; also the program that asks a running one.
    pub fn carried_agent(&self) -> PathBuf {
        self.charm.join("bin/quorate")
    }

    /// The charm's program: what runs now, and what fetches releases in a process of its own.
    pub fn program(&self) -> PathBuf {
        self.charm.join("bin/quorate-charm")
    }

    /// The unpacked releases and the links to the current and the previous one.
    pub fn software(&self) -> PathBuf {
        self.root.join("opt/quorate").join(&self.unit)
    }

    /// The agent that runs.
    pub fn agent(&self) -> PathBuf {
        self.software().join("current/quorate")
    }

    /// Settings of all units of this machine, a folder each.
    pub fn settings_of_all(&self) -> PathBuf {
        self.root.join("etc/quorate")
    }

    /// Settings of the unit.
    pub fn settings(&self) -> PathBuf {
        self.settings_of_all().join(&self.unit)
    }

    /// Variables whose change needs a restart.
    pub fn member_env(&self) -> PathBuf {
        self.settings().join("member.env")
    }

    /// Variables that matter to a member without data.
    pub fn bootstrap_env(&self) -> PathBuf {
        self.settings().join("bootstrap.env")
    }

    /// Peer URLs to join by, one per line.
    pub fn seeds(&self) -> PathBuf {
        self.settings().join("seeds")
    }

    /// Name of the service.
    pub fn service(&self) -> String {
        format!("quorate-{}.service", self.unit)
    }

    /// What the member reads for TLS.
    pub fn certificates(&self) -> PathBuf {
        self.settings().join("tls")
    }

    /// The member's certificate and key, in one file, so that both change at once.
    pub fn member_pem(&self) -> PathBuf {
        self.certificates().join("member.pem")
    }

    /// The authorities the member trusts.
    pub fn trust_pem(&self) -> PathBuf {
        self.certificates().join("trust.pem")
    }

    /// The service's unit file.
    pub fn unit_file(&self) -> PathBuf {
        self.root.join("etc/systemd/system").join(self.service())
    }

    /// The quoratectl that the charm carries.
    pub fn carried_quoratectl(&self) -> PathBuf {
        self.charm.join("bin/quoratectl")
    }

    /// The copy of it that makes scheduled backups.
    pub fn quoratectl(&self) -> PathBuf {
        self.software().join("quoratectl")
    }

    /// Name of the service for scheduled backups.
    pub fn backup_service(&self) -> String {
        format!("quorate-{}-backup.service", self.unit)
    }

    /// Its unit file.
    pub fn backup_unit_file(&self) -> PathBuf {
        self.unit_file().with_file_name(self.backup_service())
    }

    /// Its variables, keys and certificates.
    pub fn backup_settings(&self) -> PathBuf {
        self.settings().join("backup")
    }

    /// Where its backups wait while the store is away.
    pub fn backup_spool(&self) -> PathBuf {
        self.charm_state().join("backup-spool")
    }

    /// The account the agent runs under.
    pub fn sysusers(&self) -> PathBuf {
        self.root.join("usr/lib/sysusers.d/quorate.conf")
    }

    /// The folders of the unit and who owns them.
    pub fn tmpfiles(&self) -> PathBuf {
        self.root.join(format!("usr/lib/tmpfiles.d/quorate-{}.conf", self.unit))
    }

    /// The data directory and who owns it. Not read at a boot: storage is mounted later.
    pub fn data_folders(&self) -> PathBuf {
        self.charm_state().join("data-folders.conf")
    }

    /// The accounts of the machine.
    pub fn accounts(&self) -> PathBuf {
        self.root.join("etc/passwd")
    }

    /// The data directory of a unit without storage.
    pub fn data(&self) -> PathBuf {
        self.root.join("var/lib/quorate").join(&self.unit)
    }

    /// The data directory on a storage mounted at `location`.
    pub fn data_on(location: &Path) -> PathBuf {
        location.join("quorate")
    }

    /// Name of the folder below `/run` that the service manager makes.
    pub fn runtime_directory(&self) -> String {
        format!("quorate-{}", self.unit)
    }

    /// The agent's admin socket.
    pub fn admin_socket(&self) -> PathBuf {
        self.root.join("run").join(self.runtime_directory()).join("admin.sock")
    }

    /// What the charm stores about this unit.
    pub fn charm_state(&self) -> PathBuf {
        self.root.join("var/lib/quorate-charm").join(&self.unit)
    }

    /// Keys, requests and certificates of this unit: root's own.
    pub fn credential_store(&self) -> PathBuf {
        self.charm_state().join("certificates.json")
    }

    /// Where the operator's login finds the archive with a client's certificate and key.
    pub fn client_archive(&self) -> PathBuf {
        self.operator_home().join(CLIENT_ARCHIVE)
    }

    /// Where the operator's login finds files, when it has a home on this machine.
    pub fn operator_home(&self) -> PathBuf {
        self.root.join("home/ubuntu")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_of_one_machine_share_nothing_but_the_account() {
        let one = Paths::new("/", "/charm", "etcd-1");
        let ten = Paths::new("/", "/charm", "etcd-10");
        assert_eq!(one.admin_socket(), Path::new("/run/quorate-etcd-1/admin.sock"));
        assert_eq!(one.unit_file(), Path::new("/etc/systemd/system/quorate-etcd-1.service"));
        assert_eq!(one.sysusers(), ten.sysusers());
        for (one, ten) in [
            (one.software(), ten.software()),
            (one.settings(), ten.settings()),
            (one.data(), ten.data()),
            (one.charm_state(), ten.charm_state()),
            (one.tmpfiles(), ten.tmpfiles()),
        ] {
            assert!(!ten.starts_with(&one), "{one:?} {ten:?}");
        }
    }

    #[test]
    fn another_root_holds_everything_but_the_charm() {
        let paths = Paths::new(Paths::root_or_slash(Some("/m/0".into())), "/charm", "etcd-0");
        assert_eq!(paths.member_env(), Path::new("/m/0/etc/quorate/etcd-0/member.env"));
        assert_eq!(paths.carried_agent(), Path::new("/charm/bin/quorate"));
        assert_eq!(Paths::root_or_slash(Some("".into())), Path::new("/"));
    }
}
