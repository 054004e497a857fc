//! `cargo xtask test --juju`: the charm's lifecycles on the current Juju controller.

use std::env;
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, ensure};

use super::plan::{Need, Plan};
use super::prepare::{PACKED_CHARM, Prepared, REAL_JUJU};
use crate::charm::{self, Profile};
use crate::step::{self, cargo, on_path, output, target_dir};

/// The suite whose cases use only the `juju` client.
const SUITE: &str = "charm_lifecycle";
/// The packed charm of the newest release.
const EARLIER_PACKED_CHARM: &str = "QUORATE_TEST_EARLIER_PACKED_CHARM";

pub(super) fn run(filter: &[String]) -> Result<ExitCode> {
    // Check before the builds, which take long.
    check_controller()?;
    let plan = Plan { cases: Some(vec![SUITE.to_owned()]), needs: [Need::Etcd].into() };
    let mut prepared = Prepared::new(&plan, &[])?;
    ensure!(
        on_path("etcdctl").is_some(),
        "no etcdctl on the PATH; install the package etcd-client"
    );
    prepared.provide(PACKED_CHARM, || {
        let tree = target_dir().join("charm/tree");
        charm::write_tree(Profile::Dist, &tree)?;
        charm::pack(Profile::Dist, &tree)
    })?;
    prepared.provide(EARLIER_PACKED_CHARM, || charm::packed_release(charm::NEWEST_RELEASE))?;
    // Not nextest, whose timeout would kill a case before it has destroyed its model.
    let mut command = cargo(["test", "--locked", "--test", "suites"]);
    prepared.configure(&mut command).env(REAL_JUJU, "1");
    // With `--include-ignored`, a case that cannot run fails instead of being skipped.
    step::run(
        command.args(["--", "--test-threads=1", "--nocapture", "--include-ignored"]).args(filter),
    )
}

fn check_controller() -> Result<()> {
    let juju = on_path("juju").context("no juju on the PATH; run `sudo snap install juju`")?;
    ensure!(
        env::var_os("JUJU_MODEL").is_none(),
        "JUJU_MODEL is set, but each case selects a model of its own; unset it, and choose the controller with `juju switch`"
    );
    let version = output(Command::new(&juju).arg("version"))?;
    ensure!(
        !version.starts_with("2."),
        "juju {} lacks the guide's commands; use 3.6 or later",
        version.trim()
    );
    let models = output(Command::new(&juju).arg("models")).context(
        "cannot reach a controller; run `juju switch NAME` or `juju bootstrap localhost`",
    )?;
    eprintln!(
        "{models}Each case adds a model quorate-test-* with up to 7 machines, and destroys it."
    );
    Ok(())
}
