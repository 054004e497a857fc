//! A fake machine whose programs, hook tools and agent are scripts, for tests of complete hooks. As with Juju, databag
//! writes become visible only after [`Machine::flush`].

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::PathBuf;
use std::time::Duration;

use juju::{Environment, Tools};
use tempfile::TempDir;

use crate::limits::Limits;
use crate::paths::Paths;
use crate::run::{Unit, reconcile};
use crate::service::Service;

/// Fake for all hook tools. Its responses come from files next to it.
const TOOL: &str = r#"#!/bin/sh
d=${0%/*}/..; t=${0##*/}
echo "$t $*" >> "$d/calls"
case "$t" in
  is-leader) [ -e "$d/follower" ] && echo false || echo true ;;
  config-get) cat "$d/config" ;;
  goal-state) cat "$d/goal" ;;
  network-get) echo '{"bind-addresses":[{"addresses":[{"value":"10.0.0.1"}]}],"ingress-addresses":["10.0.0.1"]}' ;;
  unit-get) echo '"10.0.0.1"' ;;
  resource-get) [ -e "$d/no-resource" ] && { cat "$d/no-resource" >&2; exit 1; }
    [ -e "$d/resource" ] && { printf %s "$d/resource"; exit 0; }
    echo 'ERROR resource not found' >&2; exit 1 ;;
  relation-ids) case "$1" in cluster|proxy) echo "[\"$1:0\"]" ;;
    cos-agent) [ -e "$d/bag-cos-agent" ] && echo '["cos-agent:7"]' || echo '[]' ;; *) echo '[]' ;; esac ;;
  secret-get) case "$*" in *certificates-next*) ;; *certificates*) [ -e "$d/secret" ] && exec cat "$d/secret" ;; esac
    echo 'ERROR secret not found' >&2; exit 1 ;;
  storage-list) cat "$d/storages" ;;
  storage-get) [ -s "$d/storage" ] || { echo 'ERROR storage not found' >&2; exit 1; }; cat "$d/storage" ;;
  relation-list) case "$*" in *--app*) echo null ;; *) cat "$d/listed" ;; esac ;;
  relation-get) case "$*" in *--app*) cat "$d/bag-app" ;; *" etcd/1") cat "$d/bag-other" ;; *cluster*) cat "$d/bag-cluster" ;; *cos-agent*) cat "$d/bag-cos-agent" ;; *) cat "$d/bag-proxy" ;; esac ;;
  relation-set) case "$*" in *--app*) cat > "$d/set-app" ;; *cluster*) cat > "$d/set-cluster" ;; *cos-agent*) cat > "$d/set-cos-agent" ;; *) cat > "$d/set-proxy" ;; esac ;;
  opened-ports) echo '["9/tcp"]' ;;
  status-set) echo "$*" > "$d/$1" ;;
  *) echo null ;;
esac
"#;

/// Fake systemctl, which records each start and the release started.
const SYSTEMCTL: &str = r#"#!/bin/sh
d=${0%/*}/..
echo "systemctl $*" >> "$d/calls"
case "$1" in
  is-active) cat "$d/service"; [ "$(cat "$d/service")" = active ] ;;
  start) [ -e "$d/no-start" ] && { echo 'Failed to start' >&2; exit 1; }; echo active > "$d/service" ;;
  stop) echo inactive > "$d/service" ;;
  show) echo >> "$d/shows"; [ -e "$d/crashes" ] && wc -l < "$d/shows" ;;
esac
"#;

/// Fake userdel, which edits the fake machine's account list.
const USERDEL: &str = r#"#!/bin/sh
sed -i "/^$1:/d" @D@/etc/passwd
"#;

/// Fake agent and `quorate admin`. A release marked BROKEN never becomes ready.
const AGENT: &str = r#"#!/bin/sh
d=@D@
if [ "$1" = check ]; then
  [ -e "$d/refuse" ] && { echo 'quorate: --max-wals and its variable are both given' >&2; exit 2; }
  exit 0
fi
[ "$1" = archive ] && exec mv "$3/member" "$3/member.old-1-01"
shift 5
echo "agent $*" >> "$d/calls"
case "$1" in
  status) [ "$(cat "$d/service")" = active ] || exit 3
    [ -e "$d/opt/quorate/etcd-0/current/BROKEN" ] && exit 3
    cat "$d/agent" ;;
  leave) [ "$(grep -c '^agent leave' "$d/calls")" -gt "$(cat "$d/leave-after")" ] && { echo '{}'; exit 0; }
    cat "$d/leave"; exit "$(cat "$d/leave-code")" ;;
  turn) case "$2 $3" in "take trial-"*) [ -e "$d/trial" ] && { cat "$d/trial"; exit 1; } ;; esac
    [ "$2" = take ] && [ -e "$d/turn" ] && { cat "$d/turn"; exit 1; }; echo '{}' ;;
  *) echo '{}' ;;
esac
"#;

/// Fake fetcher. The checksum's digit selects the result: 3 is unreachable, 4 a mismatch, 7 a release of etcd, 5 a
/// working release, and any other a release that never becomes ready.
const FETCHER: &str = r#"#!/bin/sh
d=@D@
echo "fetch $*" >> "$d/calls"
case "$*" in *"--sum 3"*) echo 'quorate-charm release: cannot fetch http://x/y: no route' >&2; exit 3 ;; esac
case "$*" in *"--sum 4"*) echo 'quorate-charm release: the sum is 5, expected 4' >&2; exit 4 ;; esac
case "$*" in *"--sum 7"*) echo 'quorate-charm release: archive refused: it is of etcd' >&2; exit 7 ;; esac
id=abcdefabcdef; case "$*" in *"--sum 5"*) id=555555555555 ;; esac
r="$d/opt/quorate/etcd-0/releases/$id"
mkdir -p "$r"; cp "$d/charm/bin/quorate" "$r/quorate"; [ $id = 555555555555 ] || touch "$r/BROKEN"
echo "{\"id\":\"$id\"}"
"#;

pub(super) const MEMBER: &str = r#"{"name":"etcd-0","version":"3.7.1","state":"member","cluster_id":"aa",
  "member_id":"01","leader":"01","is_ready":true,"members":[{"id":"01","name":"etcd-0",
  "peer_urls":["http://10.0.0.1:2380"],"client_urls":["http://10.0.0.1:2379"]}]}"#;

pub(super) const LEFT: &str =
    r#"{"name":"etcd-0","version":"3.7.1","state":"left","member_id":"01"}"#;

pub(super) struct Machine {
    dir: TempDir,
}

impl Machine {
    pub(super) fn new() -> Self {
        let machine = Self { dir: tempfile::tempdir().unwrap() };
        for folder in ["tools", "programs", "charm/bin"] {
            fs::create_dir_all(machine.path(folder)).unwrap();
        }
        let d = machine.dir.path().display().to_string();
        machine.script("tools/is-leader", TOOL);
        for tool in [
            "config-get",
            "goal-state",
            "network-get",
            "unit-get",
            "resource-get",
            "relation-ids",
            "relation-list",
            "relation-get",
            "relation-set",
            "opened-ports",
            "open-port",
            "close-port",
            "status-set",
            "status-get",
            "secret-get",
            "storage-list",
            "storage-get",
            "juju-log",
            "application-version-set",
        ] {
            symlink("is-leader", machine.path("tools").join(tool)).unwrap();
        }
        machine.script("programs/systemctl", SYSTEMCTL);
        machine.script("programs/userdel", &USERDEL.replace("@D@", &d));
        machine.script("programs/systemd-sysusers", "#!/bin/sh\n");
        machine.script("programs/systemd-tmpfiles", "#!/bin/sh\n");
        machine.script("charm/bin/quorate", &AGENT.replace("@D@", &d));
        machine.script("charm/bin/quorate-charm", &FETCHER.replace("@D@", &d));
        for (file, text) in [
            ("config", "{}"),
            ("service", "inactive"),
            ("agent", MEMBER),
            ("calls", ""),
            ("bag-app", "{}"),
            ("bag-cluster", "{}"),
            ("bag-proxy", "{}"),
            ("bag-other", "{}"),
            ("listed", "[]"),
            ("storages", "[]"),
            ("goal", r#"{"units":{"etcd/0":{"status":"active"}}}"#),
            ("leave", "{}"),
            ("leave-code", "0"),
            ("leave-after", "1000"),
        ] {
            machine.write(file, text);
        }
        machine
    }

    /// A machine whose cluster is formed and whose member is running.
    pub(super) fn running() -> Self {
        let machine = Self::new();
        for hook in ["cluster-relation-created", "leader-elected", "config-changed"] {
            machine.hook(hook);
        }
        assert_eq!(machine.status(), "active -- Healthy with 1 known peer");
        machine.write("calls", "");
        machine
    }

    /// Another unit has joined, and its member is one of two.
    pub(super) fn joined_by_another(&self) {
        let other = r#""members":[{"id":"02","name":"etcd-1"},"#;
        self.write("agent", &MEMBER.replace(r#""members":["#, other));
        self.write("listed", r#"["etcd/1"]"#);
        self.write(
            "goal",
            r#"{"units":{"etcd/0":{"status":"active"},"etcd/1":{"status":"active"}}}"#,
        );
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    pub(super) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    pub(super) fn script(&self, name: &str, text: &str) {
        self.write(name, text);
        fs::set_permissions(self.path(name), fs::Permissions::from_mode(0o755)).unwrap();
    }

    pub(super) fn unit(&self, hook: &str) -> Unit {
        let charm = self.path("charm");
        let vars = [
            ("JUJU_CHARM_DIR", charm.to_str().unwrap().to_owned()),
            ("JUJU_UNIT_NAME", "etcd/0".to_owned()),
            ("JUJU_MODEL_NAME", "m".to_owned()),
            ("JUJU_MODEL_UUID", "u".to_owned()),
            ("JUJU_VERSION", "3.6.1".to_owned()),
            ("JUJU_HOOK_NAME", hook.to_owned()),
            ("JUJU_DISPATCH_PATH", format!("hooks/{hook}")),
            ("JUJU_RELATION", "cluster".to_owned()),
            ("JUJU_RELATION_ID", "cluster:0".to_owned()),
            ("JUJU_REMOTE_UNIT", "etcd/1".to_owned()),
            ("JUJU_DEPARTING_UNIT", "etcd/0".to_owned()),
            ("JUJU_STORAGE_ID", "data/0".to_owned()),
        ];
        let vars = vars
            .into_iter()
            .filter(|(name, _)| hook.contains("-storage-") || !name.starts_with("JUJU_STORAGE"))
            .filter(|(name, _)| hook.contains("-relation-") || !name.starts_with("JUJU_RELATION"))
            .filter(|(name, _)| {
                hook.ends_with("-departed") || !name.ends_with("_UNIT") || *name == "JUJU_UNIT_NAME"
            });
        let environment = Environment::from_vars(vars).unwrap();
        let paths = Paths::new(self.dir.path(), charm, "etcd-0");
        let service = Service::new(paths.service()).with_programs(Some(self.path("programs")));
        let short = Duration::from_millis(300);
        let limits = Limits {
            ready_max: short,
            join_max: short,
            settle_max: short,
            lock_max: short,
            no_quorum_max: short,
            leave_max: short,
            no_member_max: short,
            storage_max: short,
            reload: Duration::ZERO,
            poll: Duration::from_millis(10),
        };
        let tools = Tools::in_directory(self.path("tools"));
        Unit { environment, tools, paths, service, limits }
    }

    /// Runs a hook and asserts that it succeeds.
    pub(super) fn hook(&self, hook: &str) {
        reconcile(&self.unit(hook)).unwrap();
        self.flush();
    }

    /// Commits pending databag writes.
    pub(super) fn flush(&self) {
        for bag in ["app", "cluster", "cos-agent", "proxy"] {
            if bag == "cos-agent" && !self.path("bag-cos-agent").exists() {
                continue;
            }
            let parse = |name: String| -> BTreeMap<String, String> {
                serde_json::from_str(&self.read(&name)).unwrap_or_default()
            };
            let mut entries = parse(format!("bag-{bag}"));
            entries.extend(parse(format!("set-{bag}")));
            entries.retain(|_, text| !text.is_empty());
            self.write(&format!("bag-{bag}"), &serde_json::to_string(&entries).unwrap());
            drop(fs::remove_file(self.path(&format!("set-{bag}"))));
        }
    }

    pub(super) fn bag(&self, bag: &str) -> BTreeMap<String, String> {
        serde_json::from_str(&self.read(&format!("bag-{bag}"))).unwrap()
    }

    pub(super) fn status(&self) -> String {
        let status = self.read("--application=False");
        status.trim().trim_start_matches("--application=False ").to_owned()
    }

    pub(super) fn count(&self, call: &str) -> usize {
        self.read("calls").lines().filter(|line| line.starts_with(call)).count()
    }
}
