//! Everything that differs between the stand-in and a real controller.

use std::env;
use std::path::{Path, PathBuf};
use std::time::Duration;

use model::{Controller, Options, Version};

use crate::common::tree;
use crate::packed;

/// Lines of the model's log that a failed test shows.
const LOG_LINES: usize = 120;

pub enum Cloud {
    StandIn(Controller),
    /// The current controller of the `juju` on the PATH.
    Real,
}

/// How to wait for the units.
pub struct Pace {
    pub poll: Duration,
    /// How long the agents must have been idle. A real one is idle until it learns of its next hook.
    pub quiet: Duration,
    /// The limit of one wait or script.
    pub timeout: Duration,
}

pub fn is_real() -> bool {
    env::var_os("QUORATE_TEST_JUJU").is_some_and(|value| value == "1")
}

/// Each refresh's name, the stand-in's version, and the variable that names the earlier charm.
pub fn refreshes() -> &'static [(&'static str, Version, &'static str)] {
    if is_real() {
        return &[("the_newest_release", Version::V3_6, "QUORATE_TEST_EARLIER_PACKED_CHARM")];
    }
    &[
        ("the_newest_release_juju_3", Version::V3_6, "QUORATE_TEST_EARLIER_CHARM"),
        ("the_newest_release_juju_4", Version::V4_0, "QUORATE_TEST_EARLIER_CHARM"),
    ]
}

impl Cloud {
    /// The version and the seed apply to the stand-in.
    pub fn new(juju: Version, seed: u64) -> Self {
        if is_real() {
            return Self::Real;
        }
        Self::StandIn(Controller::start(Options { seed, juju, ..Options::default() }).unwrap())
    }

    /// The directory that must come first on the PATH.
    pub fn client_dir(&self) -> Option<&Path> {
        self.stand_in().map(|controller| controller.client_dir.as_path())
    }

    /// Where the client can read and write. Juju's snap sees only the home directory.
    pub fn files(&self) -> PathBuf {
        match self {
            Self::StandIn(_) => env::temp_dir(),
            Self::Real => env::home_dir().expect("a home directory"),
        }
    }

    pub fn charm(&self) -> PathBuf {
        match self {
            Self::StandIn(_) => tree().unwrap(),
            Self::Real => packed::archive().unwrap(),
        }
    }

    /// The script that prepares a new model. Only Juju 3 adds the client's ssh key by itself.
    pub fn setup(&self) -> &'static str {
        match self {
            Self::StandIn(_) => "juju add-ssh-key 'ssh-ed25519 AAAA juju-client-key'",
            Self::Real => {
                r#"[ "$(uname -m)" != aarch64 ] || juju set-model-constraints arch=arm64
key=${JUJU_DATA:-$HOME/.local/share/juju}/ssh/juju_id_ed25519.pub
[[ $(juju version) = 3.* ]] || juju add-ssh-key "$(cat "$key")""#
            }
        }
    }

    pub fn pace(&self) -> Pace {
        let [poll, quiet, timeout] = match self {
            Self::StandIn(_) => [200, 0, 120_000].map(Duration::from_millis),
            Self::Real => [2, 10, 1200].map(Duration::from_secs),
        };
        Pace { poll, quiet, timeout }
    }

    /// Saves the wait for the next update-status hook, which a real model runs within a minute.
    pub fn hasten_update_status(&self) {
        if let Some(controller) = self.stand_in() {
            controller.model.update_status();
        }
    }

    /// Cuts a machine's power. Juju has no command for that, so on a real machine `as_root` stops the agent and kills
    /// the member.
    pub fn power_off(&self, unit: &str, machine: &str, as_root: impl Fn(&str)) {
        let member = format!("quorate-{}", unit.replace('/', "-"));
        match self {
            Self::StandIn(controller) => controller.model.kill_machine(machine).unwrap(),
            Self::Real => as_root(&format!(
                "systemctl stop jujud-machine-{machine} && systemctl kill --kill-who=main --signal=KILL {member} \
                 && systemctl stop {member}"
            )),
        }
    }

    pub fn power_on(&self, unit: &str, machine: &str, as_root: impl Fn(&str)) {
        let member = format!("quorate-{}", unit.replace('/', "-"));
        match self {
            Self::StandIn(controller) => controller.model.start_machine(machine).unwrap(),
            Self::Real => {
                as_root(&format!("systemctl start --no-block {member} jujud-machine-{machine}"))
            }
        }
    }

    /// The status and the logs, for a failed test.
    pub fn diagnostics(&self, run: impl Fn(&str) -> String) -> String {
        let Some(Controller { model, .. }) = self.stand_in() else {
            return run(&format!(
                "juju status; juju debug-log --limit {LOG_LINES}\n\
                 juju exec --application etcd --wait 1m 'journalctl --unit=quorate* --lines=25'"
            ));
        };
        let log = |unit| run(&format!("juju exec --unit {unit} 'tail -vn 25 /var/quorate-*.log'"));
        let members: String = model.units("etcd").into_iter().map(log).collect();
        format!("{}\n{}\n{members}", model.status().to_text(), model.journal_text(LOG_LINES))
    }

    fn stand_in(&self) -> Option<&Controller> {
        match self {
            Self::StandIn(controller) => Some(controller),
            Self::Real => None,
        }
    }
}
