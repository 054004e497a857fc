//! Upgrades through `bin-source`, the resource or a charm refresh, and releases that must be rejected.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use model::Options;

use super::common::{APP, Etcd, Load, WRITE_MAX, tree};
use super::config_watch::{Watch, main_pid};
use super::upgrade_archive as archive;
use super::upgrade_server::WebServer;

/// All units upgrade one at a time. Writes continue and none is lost.
pub fn upgrade_good_release_rolls_and_data_are_intact() {
    let etcd = Etcd::healthy(21, 3);
    etcd.store().put("key", "value");
    let carried = current(&etcd, "etcd/0");
    let archive = archive::of_member();
    let sum = archive::sha256(&archive);
    let web = WebServer::start();
    let url = web.publish("/quorate.tar.gz", archive);
    let load = Load::start(etcd.client_urls());
    let watch = Watch::start(&etcd);
    etcd.model.set_config(APP, &[("bin-source", &url), ("source-sum", &sum)]).unwrap();
    etcd.settle("all units run the release", |etcd| {
        let run = |unit: &String| current(etcd, unit) == sum[..12];
        etcd.units().iter().all(run) && etcd.what_is_wrong().is_none()
    });
    let (seen, report) = (watch.end(), load.end());
    etcd.hooks_never_failed();
    assert_eq!(seen.most_down_at_once, 1, "{seen:?}");
    assert_eq!(seen.down_without_turn, Vec::<String>::new());
    assert!(report.failures.is_empty(), "{:?}", report.failures);
    assert!(report.slowest < WRITE_MAX, "{:?}", report.slowest);
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("value".to_owned()); 3]);
    assert_eq!(web.count("/quorate.tar.gz"), 3, "each unit fetches it once");
    for unit in etcd.units() {
        assert_eq!(seen.pids_of(&etcd)[&unit], 2, "{unit} was restarted once");
        assert_eq!(link(&etcd, &unit, "previous"), carried);
        let exe =
            std::fs::read_link(format!("/proc/{}/exe", main_pid(&etcd.model, &unit))).unwrap();
        assert_eq!(exe, software(&etcd, &unit).join("releases").join(&sum[..12]).join("quorate"));
    }
}

/// No member restarts for an upgrade while another is down. All upgrade once it is back.
pub fn upgrade_waits_while_a_member_is_down() {
    let etcd = Etcd::healthy(29, 3);
    let down = etcd.others(&etcd.juju_leader()).remove(0);
    let others = etcd.others(&down);
    let running = || others.iter().map(|unit| main_pid(&etcd.model, unit)).collect::<Vec<_>>();
    let all_say = |text: &str| {
        etcd.settle(text, |etcd| {
            let status = etcd.model.status();
            others.iter().all(|unit| status.units[unit].status.message.contains(text))
        });
    };
    let before = running();
    etcd.model.kill_machine(&down).unwrap();
    etcd.allow_update_status();
    all_say(&format!("{down} is unreachable"));
    let (archive, web) = (archive::of_wrapper("member down"), WebServer::start());
    let sum = archive::sha256(&archive);
    take(&etcd, &web.publish("/r.tar.gz", archive), &sum);
    all_say(&format!("upgrade postponed, {down} is unreachable"));
    assert_eq!(running(), before);
    etcd.model.start_machine(&down).unwrap();
    etcd.allow_update_status();
    etcd.becomes_healthy();
    assert!(etcd.units().iter().all(|unit| current(&etcd, unit) == sum[..12]));
}

/// A checksum mismatch blocks the unit, shows both checksums and changes nothing. The correct checksum unblocks it.
pub fn upgrade_checksum_mismatch_blocks_and_changes_nothing() {
    let etcd = Etcd::healthy(22, 1);
    etcd.store().put("key", "value");
    let before = UnitSnapshot::of(&etcd);
    let archive = archive::of_wrapper("bad sum");
    let right = archive::sha1(&archive);
    let wrong = right.chars().rev().collect::<String>();
    let web = WebServer::start();
    let url = web.publish("/r.tar.gz", archive);
    take(&etcd, &url, &wrong);
    let line = blocked(&etcd);
    assert!(line.contains(&right) && line.contains(&wrong), "{line}");
    before.must_be_unchanged(&etcd);
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    assert_eq!(blocked(&etcd), line);
    assert_eq!(web.count("/r.tar.gz"), 1, "not fetched again before the options change");

    etcd.model.set_config(APP, &[("source-sum", &right.to_uppercase())]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(current(&etcd, "etcd/0"), right[..12]);
    assert_eq!(etcd.store().get("key").as_deref(), Some("value"));
}

/// Corrupt or malicious archives are rejected entirely, even with a matching checksum.
pub fn upgrade_damaged_and_harmful_archives_change_nothing() {
    let etcd = Etcd::healthy(23, 1);
    etcd.store().put("key", "value");
    let before = UnitSnapshot::of(&etcd);
    let whole = archive::of_member();
    let absolute = etcd.model.root("etcd/0").unwrap().join("escaped").display().to_string();
    let web = WebServer::start();
    for (name, content, why) in [
        ("truncated", whole[..whole.len() / 2].to_vec(), "cut short"),
        ("parent", archive::with_path("../../../escaped"), "'..'"),
        ("absolute", archive::with_path(&absolute), "absolute path"),
        ("empty", Vec::new(), ""),
        ("text", b"<html>not found</html>".to_vec(), ""),
    ] {
        let sum = archive::sha512(&content);
        let path = format!("/{name}.tar.gz");
        let url = web.publish(&path, content);
        take(&etcd, &url, &sum);
        let line = blocked(&etcd);
        assert!(
            line.starts_with("cannot install release: ") && line.contains(why),
            "{name}: {line}"
        );
        before.must_be_unchanged(&etcd);
        assert_eq!(escaped(&etcd), Vec::<PathBuf>::new(), "{name}");
        etcd.model.update_status();
        etcd.model.drain().unwrap();
        assert_eq!(web.count(&path), 1, "{name} is not fetched again");
    }
    take(&etcd, &web.url("/nowhere.tar.gz"), &"0".repeat(64));
    let line = blocked(&etcd);
    assert!(line.contains("404") && line.contains("/nowhere.tar.gz"), "{line}");
    before.must_be_unchanged(&etcd);
    etcd.model.reset_config(APP, "bin-source").unwrap();
    etcd.model.reset_config(APP, "source-sum").unwrap();
    etcd.becomes_healthy();
    before.must_be_unchanged(&etcd);
    assert_eq!(etcd.store().get("key").as_deref(), Some("value"));
}

/// A release that exits immediately is rolled back on the first unit, and no other unit tries it.
pub fn upgrade_release_that_crashes_is_tried_by_one_unit() {
    let etcd = Etcd::healthy(24, 3);
    etcd.store().put("key", "value");
    let carried = current(&etcd, "etcd/0");
    let archive = archive::of_script("[ \"$1\" = check ] && exit 0\nexit 1");
    never_ready(&etcd, &archive, &carried);
    etcd.model.reset_config(APP, "bin-source").unwrap();
    etcd.model.reset_config(APP, "source-sum").unwrap();
    etcd.becomes_healthy();
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("value".to_owned()); 3]);
}

/// A release that starts but never reports readiness is rolled back too.
pub fn upgrade_release_that_is_never_ready_is_rolled_back() {
    let etcd = Etcd::healthy(25, 1);
    etcd.store().put("key", "value");
    let carried = current(&etcd, "etcd/0");
    let archive = archive::of_script("case $1 in check | --version) exit 0; esac\nexec sleep 600");
    never_ready(&etcd, &archive, &carried);
    assert_eq!(etcd.store().get("key").as_deref(), Some("value"));
}

/// One unit tries the release. The others learn of the failure and do not restart.
fn never_ready(etcd: &Etcd, archive: &[u8], carried: &str) {
    let sum = archive::sha256(archive);
    let web = WebServer::start();
    let url = web.publish("/r.tar.gz", archive.to_vec());
    let load = Load::start(etcd.client_urls());
    let before = pids(etcd);
    etcd.model.set_config(APP, &[("bin-source", &url), ("source-sum", &sum)]).unwrap();
    etcd.model.drain().unwrap();
    let remedy = "change bin-source and source-sum";
    let release = format!("release {} did not become ready", &sum[..12]);
    let here = format!("{release} and was rolled back: {remedy}");
    let status = etcd.model.status();
    let message = |unit: &String| status.units[unit].status.message.clone();
    let tried: Vec<String> =
        etcd.units().into_iter().filter(|unit| message(unit) == here).collect();
    assert_eq!(tried.len(), 1, "{}", status.to_text());
    let elsewhere = format!("{release} on {}: {remedy}", tried[0]);
    let after = pids(etcd);
    for (index, unit) in etcd.units().iter().enumerate() {
        assert_eq!(status.units[unit].status.status, "blocked", "{unit}");
        assert_eq!(current(etcd, unit), carried);
        if *unit != tried[0] {
            assert_eq!(message(unit), elsewhere);
            assert_eq!(after[index], before[index], "{unit} was restarted");
        }
    }
    etcd.model.update_status();
    etcd.model.drain().unwrap();
    assert_eq!(pids(etcd), after, "it is not tried again before the options change");
    let report = load.end();
    if etcd.units().len() > 1 {
        assert!(report.failures.is_empty(), "{:?}", report.failures);
    }
    etcd.hooks_never_failed();
}

/// A release whose own configuration check rejects the options is never started.
pub fn upgrade_release_that_refuses_the_options_is_not_started() {
    let etcd = Etcd::healthy(26, 1);
    let before = UnitSnapshot::of(&etcd);
    let web = WebServer::start();
    let archive = archive::of_script("echo 'quorate: too old a kernel' >&2; exit 1");
    let url = web.publish("/r.tar.gz", archive.clone());
    take(&etcd, &url, &archive::sha256(&archive));
    let line = blocked(&etcd);
    assert!(line.contains(&archive::sha256(&archive)[..12]), "it names the release: {line}");
    assert!(line.contains("too old a kernel") && line.contains("bin-source"), "{line}");
    assert_eq!(current(&etcd, "etcd/0"), before.current);
    assert_eq!(main_pid(&etcd.model, "etcd/0"), before.pid);
}

/// The resource `release` is used once its checksum is configured, and dropped when the checksum is removed.
pub fn upgrade_resource_release_waits_for_its_checksum() {
    let etcd = Etcd::healthy(27, 1);
    etcd.store().put("key", "value");
    let carried = current(&etcd, "etcd/0");
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("quorate.tar.gz");
    let archive = archive::of_wrapper("resource");
    let sum = archive::sha256(&archive);
    std::fs::write(&file, &archive).unwrap();

    let before = main_pid(&etcd.model, "etcd/0");
    etcd.model.attach_resource(APP, "release", &file).unwrap();
    waits_for_its_sum(&etcd);
    assert_eq!(current(&etcd, "etcd/0"), carried);
    assert_eq!(main_pid(&etcd.model, "etcd/0"), before, "an unverified release was run");
    take(&etcd, "", &"0".repeat(64));
    assert!(blocked(&etcd).contains(&sum), "{}", blocked(&etcd));
    assert_eq!(current(&etcd, "etcd/0"), carried);
    let printed = format!("{sum}  quorate.tar.gz\n");
    etcd.model.set_config(APP, &[("source-sum", &printed)]).unwrap();
    etcd.becomes_healthy();
    assert_eq!(current(&etcd, "etcd/0"), sum[..12]);

    etcd.model.reset_config(APP, "source-sum").unwrap();
    waits_for_its_sum(&etcd);
    assert_eq!(current(&etcd, "etcd/0"), carried);
    let none = dir.path().join("none");
    std::fs::write(&none, b"").unwrap();
    etcd.model.attach_resource(APP, "release", &none).unwrap();
    etcd.becomes_healthy();
    assert_eq!(current(&etcd, "etcd/0"), carried);
    take(&etcd, "", &sum);
    assert!(blocked(&etcd).contains("without bin-source"), "{}", blocked(&etcd));
    assert_eq!(etcd.store().get("key").as_deref(), Some("value"));
    etcd.hooks_never_failed();
}

/// Waits until the unit is healthy and reports that the attached release needs a checksum.
fn waits_for_its_sum(etcd: &Etcd) {
    etcd.settle("the resource waits for its sum", |etcd| {
        let shown = etcd.model.status().units["etcd/0"].status.clone();
        let (well, hint) = shown.message.split_once("; ").unwrap_or_default();
        let says_so =
            hint.starts_with("the resource release needs its checksum: juju config etcd ");
        shown.status == "active" && well == "Healthy with 1 known peer" && says_so
    });
}

/// A bundle for the earlier charm pins an etcd archive. The application runs, and its status says which option to
/// reset.
pub fn upgrade_release_of_etcd_is_named_with_what_to_reset() {
    let web = WebServer::start();
    let archive = archive::of_etcd();
    let sum = archive::sha1(&archive);
    for (path, content) in
        [("/etcd-v2.0.11-linux-amd64.tar.gz", None), ("/e.tar.gz", Some(archive))]
    {
        let url = content.map_or_else(|| web.url(path), |content| web.publish(path, content));
        let config = [("bin-source", url.as_str()), ("source-sum", sum.as_str())];
        let etcd = Etcd::deployed_as(Options::default(), 1, &config, &[]);
        etcd.settle("it says what to reset", |etcd| {
            let shown = &etcd.model.status().units["etcd/0"].status;
            let is_told = shown.message.contains("a release of etcd")
                && shown.message.ends_with("reset bin-source and source-sum");
            shown.status == "blocked" && is_told && etcd.agent("etcd/0").is_some()
        });
        etcd.store().put("key", "value");
        etcd.model.reset_config(APP, "bin-source").unwrap();
        etcd.model.reset_config(APP, "source-sum").unwrap();
        etcd.becomes_healthy();
    }
}

/// A charm refresh upgrades to the bundled binary. A charm with the same binary restarts no member.
pub fn upgrade_charm_restarts_members_only_for_a_new_binary() {
    let etcd = Etcd::healthy(28, 3);
    etcd.store().put("key", "value");
    let (carried, before) = (current(&etcd, "etcd/0"), pids(&etcd));
    etcd.model.refresh(APP, &tree().unwrap()).unwrap();
    etcd.becomes_healthy();
    assert_eq!(pids(&etcd), before, "the same store is no reason to restart");

    let dir = tempfile::tempdir().unwrap();
    let charm = dir.path().join("charm");
    copy(&tree().unwrap(), &charm);
    // Change the checksum but not the behaviour: the loader ignores bytes after an executable's sections.
    let mut member = std::fs::read(tree().unwrap().join("bin/quorate")).unwrap();
    member.extend_from_slice(b"another build");
    std::fs::write(charm.join("bin/quorate"), member).unwrap();
    let watch = Watch::start(&etcd);
    etcd.model.refresh(APP, &charm).unwrap();
    etcd.settle("all units run the new charm's store", |etcd| {
        let has = |unit: &String| current(etcd, unit) != carried;
        etcd.units().iter().all(has) && etcd.what_is_wrong().is_none()
    });
    assert_eq!(watch.end().most_down_at_once, 1);
    etcd.hooks_never_failed();
    assert!(current(&etcd, "etcd/0").starts_with("charm-"));
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("value".to_owned()); 3]);
}

/// The unit state that must not change when a release is rejected.
#[derive(Debug, PartialEq, Eq)]
struct UnitSnapshot {
    current: String,
    releases: Vec<String>,
    pid: u32,
    settings: BTreeMap<PathBuf, String>,
}

impl UnitSnapshot {
    fn of(etcd: &Etcd) -> Self {
        let settings = etcd.model.root("etcd/0").unwrap().join("etc/quorate/etcd-0");
        let read = |name: &str| {
            let path = settings.join(name);
            (path.clone(), std::fs::read_to_string(path).unwrap())
        };
        Self {
            current: current(etcd, "etcd/0"),
            releases: names(&software(etcd, "etcd/0").join("releases")),
            pid: main_pid(&etcd.model, "etcd/0"),
            settings: ["member.env", "bootstrap.env"].into_iter().map(read).collect(),
        }
    }

    fn must_be_unchanged(&self, etcd: &Etcd) {
        assert_eq!(Self::of(etcd), *self);
        etcd.hooks_never_failed();
    }
}

fn take(etcd: &Etcd, url: &str, sum: &str) {
    etcd.model.set_config(APP, &[("bin-source", url), ("source-sum", sum)]).unwrap();
    etcd.model.drain().unwrap();
}

/// The message of unit 0, which must be blocked. If it was shortened, the full text from the log.
fn blocked(etcd: &Etcd) -> String {
    let shown = etcd.model.status().units["etcd/0"].status.clone();
    assert_eq!(shown.status, "blocked", "{}", shown.message);
    assert!(!shown.message.contains('\n'), "{}", shown.message);
    if !shown.message.contains("...") {
        return shown.message;
    }
    let log = etcd.model.log();
    let full = log.iter().rev().find_map(|line| line.split_once("full status: "));
    full.expect("a shortened status is logged").1.to_owned()
}

fn software(etcd: &Etcd, unit: &str) -> PathBuf {
    etcd.model.root(unit).unwrap().join("opt/quorate").join(unit.replace('/', "-"))
}

/// Id of the release that `current` points at.
pub fn current(etcd: &Etcd, unit: &str) -> String {
    link(etcd, unit, "current")
}

fn link(etcd: &Etcd, unit: &str, name: &str) -> String {
    let target = std::fs::read_link(software(etcd, unit).join(name)).unwrap_or_default();
    target.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn pids(etcd: &Etcd) -> Vec<u32> {
    etcd.units().iter().map(|unit| main_pid(&etcd.model, unit)).collect()
}

fn names(dir: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(dir).unwrap();
    let mut names: Vec<String> =
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

/// Files that an archive wrote outside its target directory.
fn escaped(etcd: &Etcd) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![etcd.model.root("etcd/0").unwrap()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).into_iter().flatten().flatten() {
            let kind = entry.file_type().unwrap();
            if kind.is_dir() {
                folders.push(entry.path());
            } else if entry.file_name().to_string_lossy().contains("escaped") {
                found.push(entry.path());
            }
        }
    }
    found
}

/// A copy of a charm's tree, two levels deep.
pub fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}
