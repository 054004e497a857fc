//! The packed charm is self-contained: it works when unpacked outside the workspace.

use std::fs::File;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use model::{Model, Options};
use serde_json::Value;
use zip::ZipArchive;

use super::common::{APP, Etcd};

/// The variable that names the packed charm.
const VARIABLE: &str = "QUORATE_TEST_PACKED_CHARM";

/// The packed charm. There is no default location, because an archive found there may be of an earlier build.
pub fn archive() -> Result<PathBuf, String> {
    let missing = || format!("no packed charm in {VARIABLE}: run `cargo xtask test --all`");
    std::env::var_os(VARIABLE).map(PathBuf::from).ok_or_else(missing)
}

/// Deploys three units from the archive, with nothing else of the workspace.
pub fn packed_charm_deploys_from_its_own_files() {
    let dir = tempfile::tempdir().unwrap();
    unpack(&archive().unwrap(), dir.path());
    for file in ["metadata.yaml", "config.yaml", "actions.yaml", "manifest.yaml", "version"] {
        assert!(dir.path().join(file).is_file(), "{file} is missing");
    }
    let notices = std::fs::read_to_string(dir.path().join("THIRD-PARTY-NOTICES")).unwrap();
    assert!(notices.contains("\ntokio "), "the linked crates are not listed");
    let model = Model::new(Options { seed: 71, is_parallel: true, ..Options::default() }).unwrap();
    model.deploy(dir.path(), APP, 3, &[], &[]).unwrap();
    let etcd = Etcd::of(model);
    etcd.becomes_healthy();
    etcd.store().put("key", "value");
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("value".to_owned()); 3]);
    for unit in etcd.units() {
        let outcome = etcd.model.run_action(&unit, "health", &Value::Null).unwrap();
        assert_eq!(outcome.status, "completed", "{}", outcome.message);
    }
    etcd.model.remove_unit("etcd/1").unwrap();
    etcd.settle("two are left", |etcd| etcd.units().len() == 2 && etcd.what_is_wrong().is_none());
    etcd.hooks_never_failed();
}

/// As Juju unpacks: the modes come from the archive.
fn unpack(archive: &Path, target: &Path) {
    let mut zip = ZipArchive::new(File::open(archive).unwrap()).unwrap();
    for number in 0..zip.len() {
        let mut entry = zip.by_index(number).unwrap();
        let path = target.join(entry.enclosed_name().unwrap());
        let mode = entry.unix_mode().unwrap();
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::io::copy(&mut entry, &mut File::create(&path).unwrap()).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode & 0o777)).unwrap();
    }
}
