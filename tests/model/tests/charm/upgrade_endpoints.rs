//! The guide's refresh on Juju 4.0, of an application that lacks some of today's endpoints. Juju 4.0 never adds
//! one, so the application has those of the release that first deployed it.

use std::fs;
use std::path::Path;
use std::process::Command;

use model::Version;
use quorate_tests::Recipes;

use crate::common::{APP, Etcd, Suite};

pub fn add(suite: &mut Suite<'_>) {
    let has_tools =
        ["zip", "unzip"].iter().all(|tool| Command::new(tool).arg("-v").output().is_ok());
    for (release, also_lacks) in [("0.2", "etcd-client|"), ("0.3", ""), ("0.4", "")] {
        let name = format!("juju_4_refreshes_release_{}_as_printed", release.replace('.', "_"));
        if has_tools {
            suite.simulated(name, move || refresh_without_new_endpoints(release, also_lacks));
        } else {
            suite.0.blocking_case(name, Some("needs zip and unzip".to_owned()), || ());
        }
    }
}

/// The earlier charm has the release's `metadata.yaml`, and today's hooks. `also_lacks` extends the guide's list of
/// endpoints.
fn refresh_without_new_endpoints(release: &str, also_lacks: &str) {
    let etcd = Etcd::deployed_on(Version::V4_0, 7, 0, &[]);
    let (model, place) = (&etcd.model, tempfile::tempdir().unwrap());
    model.remove_app(APP).unwrap();
    model.drain().unwrap();
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../stored").join(release);
    let preparation = format!(
        "cp -r '{}' earlier; mkdir -p target/charm
         (cd earlier && zip -qr ../target/charm/quorate_amd64.charm .)
         cp '{}/metadata.yaml' earlier",
        etcd.charm().display(),
        stored.display()
    );
    run(place.path(), &preparation);
    model.deploy(&place.path().join("earlier"), APP, 3, &[], &[]).unwrap();
    etcd.becomes_healthy();
    etcd.store().put("key", "value");

    let empty = place.path().join("empty.gz");
    fs::write(&empty, "").unwrap();
    let refresh = |charm: &Path| model.refresh_with(APP, charm, &[("snapshot", &empty)]);
    let refusal = refresh(&etcd.charm()).unwrap_err().to_string();
    assert!(refusal.contains("one or more of the provided endpoints"), "{refusal}");

    let printed = Recipes::of("juju 4").take("Juju 4.0");
    let printed = printed.replace("(client-", &format!("({also_lacks}client-"));
    run(place.path(), &format!("juju() {{ unzip -q \"$4\" -d uploaded; }}\n{printed}"));
    refresh(&place.path().join("uploaded")).unwrap();
    model.add_units(APP, 1, &[]).unwrap();
    etcd.becomes_healthy();
    assert!(model.hooks("etcd/0").contains(&"upgrade-charm".to_owned()));
    assert_eq!(etcd.store().get_everywhere("key"), vec![Some("value".to_owned()); 4]);
    for (app, endpoint) in [("app", "etcd:db"), ("integrator", "etcd:s3-credentials")] {
        model.deploy_consumer(app, 1).unwrap();
        model.relate(&format!("{app}:etcd"), endpoint).expect("the other endpoints are kept");
    }
}

fn run(directory: &Path, script: &str) {
    let output =
        Command::new("bash").args(["-ec", script]).current_dir(directory).output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
}
