//! The paths of one unit's files on its machine.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// Environment variable that replaces `/` as the root of all machine paths.
pub const ROOT_VARIABLE: &str = "QUORATE_CHARM_ROOT";

/// Name of the client credentials archive, the same as in earlier etcd charms.
pub const CLIENT_ARCHIVE: &str = "etcd_credentials.tar.gz";

/// The first lines of [`Paths::command`], by which the charm tells its own script from another program.
pub const COMMAND_HEADER: &str = "#!/bin/sh\n# Written by the Quorate charm.";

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

    /// The root given by [`ROOT_VARIABLE`], or `/`.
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

    /// The machine's root directory.
    pub fn root(&self) -> &Path {
        &self.root
    }

    /// The directory into which Juju has unpacked this unit's charm.
    pub fn charm(&self) -> &Path {
        &self.charm
    }

    /// The file in which Juju records the URL of the unpacked charm.
    pub fn charm_url(&self) -> PathBuf {
        self.charm.join(".juju-charm")
    }

    /// The file that a running hook locks. Juju deletes it with the unit.
    pub fn hook_lock(&self) -> PathBuf {
        self.charm.join(".hook-lock")
    }

    /// The agent bundled with the charm. Also used to run `quorate admin`.
    pub fn bundled_agent(&self) -> PathBuf {
        self.charm.join("bin/quorate")
    }

    /// The charm's own program, which also fetches releases and runs as the watcher.
    pub fn program(&self) -> PathBuf {
        self.charm.join("bin/quorate-charm")
    }

    /// The unpacked releases and the links to the current and the previous one.
    pub fn software(&self) -> PathBuf {
        self.root.join("opt/quorate").join(&self.unit)
    }

    /// The agent binary of the current release.
    pub fn agent(&self) -> PathBuf {
        self.software().join("current/quorate")
    }

    /// Parent directory of the settings of all units on this machine.
    pub fn settings_of_all(&self) -> PathBuf {
        self.root.join("etc/quorate")
    }

    /// Settings of the unit.
    pub fn settings(&self) -> PathBuf {
        self.settings_of_all().join(&self.unit)
    }

    /// Environment file with the settings whose change needs a restart.
    pub fn member_env(&self) -> PathBuf {
        self.settings().join("member.env")
    }

    /// Environment file with the settings that only a member without data uses.
    pub fn bootstrap_env(&self) -> PathBuf {
        self.settings().join("bootstrap.env")
    }

    /// File with the seed peer URLs for joining, one per line.
    pub fn seeds(&self) -> PathBuf {
        self.settings().join("seeds")
    }

    /// File with the password that a member proves when it joins without a certificate.
    pub fn join_password(&self) -> PathBuf {
        self.settings().join("join-password")
    }

    /// Name of the service.
    pub fn service(&self) -> String {
        format!("quorate-{}.service", self.unit)
    }

    /// Directory of the member's TLS files.
    pub fn certificates(&self) -> PathBuf {
        self.settings().join("tls")
    }

    /// The member's certificate and key, in one file, so that both change at once.
    pub fn member_pem(&self) -> PathBuf {
        self.certificates().join("member.pem")
    }

    /// The certificate and key of the client port. The member uses the file while that port has CAs of its own.
    pub fn server_pem(&self) -> PathBuf {
        self.certificates().join("server.pem")
    }

    /// The CA certificates that the member trusts.
    pub fn trust_pem(&self) -> PathBuf {
        self.certificates().join("trust.pem")
    }

    /// What the member trusts on the client port: the CAs of that port and the certificates of `etcd-client`.
    pub fn client_trust_pem(&self) -> PathBuf {
        self.certificates().join("client-trust.pem")
    }

    /// The CRL of the client port: the certificates of relations that have ended.
    pub fn client_crl(&self) -> PathBuf {
        self.certificates().join("client-crl.pem")
    }

    /// The operator's certificate and key, for [`Self::command`].
    pub fn operator_pem(&self) -> PathBuf {
        self.certificates().join("operator.pem")
    }

    /// The CA certificates of the client port, for [`Self::command`].
    pub fn operator_trust_pem(&self) -> PathBuf {
        self.certificates().join("operator-trust.pem")
    }

    /// The script that runs quoratectl as the operator. All units of the machine share it.
    pub fn command(&self) -> PathBuf {
        self.root.join("usr/local/bin/quoratectl")
    }

    /// This unit's environment file for [`Self::command`].
    pub fn command_env(&self) -> PathBuf {
        self.settings().join("quoratectl.env")
    }

    /// The service's unit file.
    pub fn unit_file(&self) -> PathBuf {
        self.root.join("etc/systemd/system").join(self.service())
    }

    /// The quoratectl bundled with the charm.
    pub fn bundled_quoratectl(&self) -> PathBuf {
        self.charm.join("bin/quoratectl")
    }

    /// The copy of quoratectl that creates scheduled backups.
    pub fn quoratectl(&self) -> PathBuf {
        self.software().join("quoratectl")
    }

    /// Name of the service for scheduled backups.
    pub fn backup_service(&self) -> String {
        format!("quorate-{}-backup.service", self.unit)
    }

    /// The backup service's unit file.
    pub fn backup_unit_file(&self) -> PathBuf {
        self.unit_file().with_file_name(self.backup_service())
    }

    /// The backup service's environment, keys and certificates.
    pub fn backup_settings(&self) -> PathBuf {
        self.settings().join("backup")
    }

    /// The backup store of an application that has no other. Like the data, it stays when the unit is removed.
    pub fn local_backups(&self) -> PathBuf {
        self.root.join("var/backups").join(self.runtime_directory())
    }

    /// Spool directory for backups while the backup store is unreachable.
    pub fn backup_spool(&self) -> PathBuf {
        self.charm_state().join("backup-spool")
    }

    /// The systemd-sysusers file for the agent's account.
    pub fn sysusers(&self) -> PathBuf {
        self.root.join("usr/lib/sysusers.d/quorate.conf")
    }

    /// The systemd-tmpfiles file for the unit's directories.
    pub fn tmpfiles(&self) -> PathBuf {
        self.root.join(format!("usr/lib/tmpfiles.d/quorate-{}.conf", self.unit))
    }

    /// The systemd-tmpfiles file for the data directory. Not applied at boot, because storage is mounted later.
    pub fn data_folders(&self) -> PathBuf {
        self.charm_state().join("data-folders.conf")
    }

    /// The machine's account database.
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

    /// Name of the directory that systemd creates below `/run`, and for the audit log below `/var/log`.
    pub fn runtime_directory(&self) -> String {
        format!("quorate-{}", self.unit)
    }

    /// The member's audit log. It stays when the unit is removed.
    pub fn audit_log(&self) -> PathBuf {
        self.root.join("var/log").join(self.runtime_directory()).join("audit.log")
    }

    /// The agent's admin socket.
    pub fn admin_socket(&self) -> PathBuf {
        self.root.join("run").join(self.runtime_directory()).join("admin.sock")
    }

    /// Name of the watcher's transient service.
    pub fn watcher_service(&self) -> String {
        format!("quorate-{}-watcher.service", self.unit)
    }

    /// What the last reconcile asked the watcher to wait for.
    pub fn watch_record(&self) -> PathBuf {
        self.charm_state().join("watch.json")
    }

    /// What the charm stores about this unit.
    pub fn charm_state(&self) -> PathBuf {
        self.root.join("var/lib/quorate-charm").join(&self.unit)
    }

    /// The file of the stored state.
    pub fn stored_state(&self) -> PathBuf {
        self.charm_state().join("state.json")
    }

    /// The root-only file with this unit's keys, CSRs and certificates.
    pub fn credential_store(&self) -> PathBuf {
        self.charm_state().join("certificates.json")
    }

    /// Path of the client credentials archive in the operator's home directory.
    pub fn client_archive(&self) -> PathBuf {
        self.operator_home().join(CLIENT_ARCHIVE)
    }

    /// Home directory of the operator's login; it may not exist on this machine.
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
    fn alternative_root_applies_to_all_paths_except_the_charm() {
        let paths = Paths::new(Paths::root_or_slash(Some("/m/0".into())), "/charm", "etcd-0");
        assert_eq!(paths.member_env(), Path::new("/m/0/etc/quorate/etcd-0/member.env"));
        assert_eq!(paths.bundled_agent(), Path::new("/charm/bin/quorate"));
        assert_eq!(Paths::root_or_slash(Some("".into())), Path::new("/"));
    }
}
