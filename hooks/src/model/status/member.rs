//! Status texts about starting, restarting and removing the member.

use std::fmt;

use health::PREVIOUS_RELEASE;

use super::foreign::{cause_in, in_juju_terms};
use crate::model::health::Reason;

/// What the member does or waits for, or why a change was not applied. A `remedy` is a [`super::ReleaseRemedy`].
#[derive(Debug, Clone, Copy)]
pub(crate) enum MemberText<'a> {
    Installing,
    Starting,
    Restarting,
    AwaitingPeerRelation,
    AwaitingBootstrapUnit,
    AwaitingQuota,
    AwaitingAddress,
    AwaitingRestartLock,
    AlarmPreventsRestart,
    RestartPostponed(&'a Reason),
    UpgradePostponed(&'a Reason),
    CheckTimedOut {
        error: &'a str,
    },
    SettingsRejected {
        reason: &'a str,
    },
    /// `value` is quoted, and `reason` says what the agent expects.
    OptionRejected {
        option: &'a str,
        value: &'a str,
        reason: &'a str,
    },
    /// `reason` may name the operator's own flag.
    ExtraArgsRejected {
        reason: &'a str,
    },
    ReleaseRejectsSettings {
        release: &'a str,
        reason: &'a str,
        remedy: &'a str,
    },
    ReleaseUnusable {
        release: &'a str,
        error: &'a str,
        remedy: &'a str,
    },
    /// The member of `unit` runs a release before the previous one.
    MemberOutdated {
        unit: &'a str,
        version: &'a str,
    },
    /// The configured release is older than the previous one.
    ReleaseOutdated {
        version: &'a str,
        remedy: &'a str,
    },
    /// The configured release cannot read the member's database.
    ReleaseOlderThanData {
        version: &'a str,
    },
    NoSpaceForConversion {
        release: &'a str,
    },
    PortsInUse(&'a [u16]),
    PortOpenedByOtherUnit(u16),
    RolledBackForPorts(&'a [u16]),
    OptionsRolledBack,
    ReleaseRolledBack {
        release: &'a str,
        remedy: &'a str,
    },
    /// The change waits for its second trial.
    TrialInconclusive,
    OptionsFailedOn {
        unit: &'a str,
    },
    ReleaseFailedOn {
        release: &'a str,
        unit: &'a str,
        remedy: &'a str,
    },
    Leaving,
    /// The last member waits for joining units to become members.
    HandingOver,
    /// `fault` is the impairment of a voter that stays; `None` if voters are unreachable.
    CannotLeave {
        serving: usize,
        voters: usize,
        fault: Option<&'a Reason>,
    },
    QuotaLow {
        percent: u64,
        quota_bytes: u64,
        keeps_all_history: bool,
    },
    DiskTooSmall {
        disk_bytes: u64,
        quota_bytes: u64,
    },
}

impl fmt::Display for MemberText<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Installing => f.write_str("installing"),
            Self::Starting => f.write_str("starting"),
            Self::Restarting => f.write_str("restarting"),
            Self::AwaitingPeerRelation => f.write_str("waiting for the peer relation"),
            Self::AwaitingBootstrapUnit => {
                f.write_str("waiting for the Juju leader to choose the bootstrap unit")
            }
            Self::AwaitingQuota => f.write_str("waiting for the Juju leader to choose the quota"),
            Self::AwaitingAddress => f.write_str("waiting for an address from Juju"),
            Self::AwaitingRestartLock => f.write_str("waiting for the restart lock"),
            Self::AlarmPreventsRestart => f.write_str(
                "cannot restart while an alarm is active: delete keys and run action compact, or see action alarm-list",
            ),
            Self::RestartPostponed(fault) => write!(f, "restart postponed, {fault}"),
            Self::UpgradePostponed(fault) => write!(f, "upgrade postponed, {fault}"),
            Self::CheckTimedOut { error } => write!(f, "cannot check the new settings yet: {}; wait for the next attempt", cause_in(error)),
            Self::OptionRejected { option, value, reason } => write!(f, "option {option} is {value}: {}", in_juju_terms(reason, "correct it")),
 Self::ExtraArgsRejected { reason } => write!(f, "option extra-args: {reason}"),
 Self::SettingsRejected { reason } => write!(f, "the agent rejects the configuration: {}; correct the changed options", cause_in(reason)),
 Self::ReleaseRejectsSettings { release, reason, remedy } => {
 write!(f, "release {release} cannot run here: {}; {remedy}", cause_in(reason))
            }
            Self::ReleaseUnusable { release, error, remedy } => {
                write!(f, "release {release} does not work: {}; {remedy}", cause_in(error))
            }
            Self::MemberOutdated { unit, version } => write!(
                f,
                "{unit} runs Quorate {version}: upgrade through the charm and release {PREVIOUS_RELEASE} first"
            ),
            Self::ReleaseOutdated { version, remedy } => {
                write!(f, "Quorate {version} is older than {PREVIOUS_RELEASE}, which this charm needs: {remedy}")
            }
            Self::ReleaseOlderThanData { version } => write!(
                f,
                "Quorate {version} cannot read this member's database: add a new unit, then remove this one"
            ),
            Self::NoSpaceForConversion { release } => write!(
                f,
                "release {release} lacks the disk space to convert the database: free disk space"
            ),
            Self::PortsInUse(ports) => write!(
                f,
                "port {} is in use by another program: stop that program or change the option",
                port_list(ports)
            ),
            Self::PortOpenedByOtherUnit(port) => {
                write!(f, "port {port} is opened by another unit on this machine: change option port")
            }
            Self::RolledBackForPorts(ports) => {
                write!(f, "port {} is in use by another program, change rolled back: free it or change the option", port_list(ports))
            }
            Self::OptionsRolledBack => f.write_str(
                "the member did not become ready with these options and was rolled back: correct the changed options",
            ),
            Self::ReleaseRolledBack { release, remedy } => {
                write!(f, "release {release} did not become ready and was rolled back: {remedy}")
            }
            Self::TrialInconclusive => f.write_str(
                "the member is not ready even after a rollback: check the other units, and the change is retried",
            ),
            Self::OptionsFailedOn { unit } => write!(
                f,
                "{unit} did not become ready with these options, so they are skipped here: correct the changed options"
            ),
            Self::ReleaseFailedOn { release, unit, remedy } => write!(
                f,
                "release {release} did not become ready on {unit}: {remedy}"
            ),
            Self::Leaving => f.write_str("leaving the cluster"),
            Self::HandingOver => {
                f.write_str("leaving the cluster: waiting for another unit to replicate the data")
            }
            Self::CannotLeave { fault: Some(fault), .. } => write!(f, "cannot leave without losing quorum, {fault}"),
 Self::CannotLeave { serving, voters, fault: None } => write!(f,
 "cannot leave without losing quorum: {serving} of {voters} voters would remain; start or force-remove the lost units"),
 Self::QuotaLow { percent, quota_bytes, keeps_all_history } => write!(
                f,
                "database is at {percent}% of its {} quota: {}",
                size(quota_bytes),
                if keeps_all_history { "set auto-compaction-retention, or raise the quota" } else { "delete keys, or raise quota-backend-bytes" }
            ),
            Self::DiskTooSmall { disk_bytes, quota_bytes } => write!(
                f,
                "the {} disk is too small for the {} quota: lower quota-backend-bytes",
                size(disk_bytes),
                size(quota_bytes)
            ),
        }
    }
}

fn port_list(ports: &[u16]) -> String {
    ports.iter().map(u16::to_string).collect::<Vec<_>>().join(" and ")
}

fn size(bytes: u64) -> String {
    const MIB: u64 = 1 << 20;
    const GIB: u64 = 1 << 30;
    if bytes.is_multiple_of(GIB) || bytes >= 10 * GIB {
        format!("{} GiB", bytes / GIB)
    } else {
        format!("{} MiB", bytes / MIB)
    }
}
