//! The start mode, and the limits that follow from it.

use std::time::Duration;

use super::{PAUSE_MAX, PAUSE_MIN};
use crate::bootstrap::config::Config;

/// The first pause between two rounds outside self-healing mode.
const PAUSE_FIRST: Duration = Duration::from_secs(1);

/// The longest pause under `boot`, before scaling. Short, because other members may be waiting for this one.
const BOOT_PAUSE_MAX: Duration = Duration::from_secs(2);

/// How long to wait for the data directory's lock: the previous process may still be exiting.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);
const BOOT_LOCK_TIMEOUT: Duration = Duration::from_secs(60);

/// How much a starting member does without an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StartMode {
    /// As in etcd, an operator adds and replaces members. Becomes [`Self::Seeds`] if the cluster was recovered
    /// without this member.
    Plain,
    /// The member sends join requests, and archives data that it cannot use.
    Seeds,
    /// Self-healing mode: the member also consults the witness, the backups and the platform.
    Boot,
}

impl StartMode {
    pub(super) fn of(config: &Config) -> Self {
        if config.boot().is_some() {
            return Self::Boot;
        }
        if config.join.is_some() {
            return Self::Seeds;
        }
        Self::Plain
    }
}

/// A start mode with its limits, already scaled.
#[derive(Clone, Copy, Debug)]
pub(super) struct StartPolicy {
    pub(super) mode: StartMode,
    /// How long to wait for another process to release the data directory.
    pub(super) lock_timeout: Duration,
    /// The first pause between two rounds. It doubles up to `pause_max`.
    pub(super) pause_first: Duration,
    pub(super) pause_max: Duration,
}

impl StartPolicy {
    pub(super) fn new(mode: StartMode, config: &Config) -> Self {
        let timers = config.controller_config.timers;
        match mode {
            StartMode::Plain => Self {
                mode,
                lock_timeout: Duration::ZERO,
                pause_first: PAUSE_FIRST,
                pause_max: PAUSE_MAX,
            },
            StartMode::Seeds => Self {
                mode,
                lock_timeout: LOCK_TIMEOUT,
                pause_first: PAUSE_FIRST,
                pause_max: PAUSE_MAX,
            },
            StartMode::Boot => Self {
                mode,
                lock_timeout: timers.scaled(BOOT_LOCK_TIMEOUT),
                pause_first: PAUSE_MIN,
                pause_max: timers.scaled(BOOT_PAUSE_MAX).max(3 * PAUSE_MIN),
            },
        }
    }
}
