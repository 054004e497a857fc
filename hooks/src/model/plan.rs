//! What a hook has decided for the member, and what came of it.

use std::collections::BTreeMap;
use std::path::PathBuf;

use juju::{Status, UnitName};

use super::agent::AgentStatus;
use super::data::{DataDirClaim, DataLocation};
use super::facts::ServiceState;
use super::phase::Phase;
use super::settings::Settings;
use super::stored_state::Leaving;

/// The actions that a hook has decided on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// What the Juju leader publishes so that a later hook can bootstrap the cluster.
    pub bootstrap_plan: Option<BootstrapPlan>,
    /// What to do with this unit's member.
    pub member_plan: MemberPlan,
    /// Members whose unit is gone.
    pub orphans: OrphanedMembers,
    /// Where the member's data is.
    pub location: DataLocation,
}

/// The unit that bootstraps the cluster, and the cluster token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BootstrapPlan {
    /// The cluster token.
    pub token: String,
    /// The bootstrap unit.
    pub bootstrap_unit: UnitName,
}

/// What to do with this unit's member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberPlan {
    /// Leave the cluster and stop the service.
    Leave(Leaving),
    /// The member has left: keep the service stopped.
    StayStopped(Leaving),
    /// Wait for what the message names.
    Wait(String),
    /// Wait for the operator. A running member keeps running.
    Blocked(String),
    /// Run with these settings.
    Run(Box<Run>),
}

/// How to run the member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    /// The member's settings.
    pub settings: Settings,
    /// The member's data directory.
    pub claim: DataDirClaim,
    /// The error in the options, if any. The settings then come from the last good options.
    pub problem: Option<String>,
    /// True if the data belongs to a member that left although the unit is staying. The data is archived and the member
    /// rejoins.
    pub is_to_rejoin: bool,
}

/// Members without a unit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OrphanedMembers {
    /// Name of the member to remove in this hook.
    pub remove: Option<String>,
    /// When each member was first seen without a unit, in Unix seconds. Stored for the next hook.
    pub since_s: BTreeMap<String, u64>,
}

/// The release that the member is to run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReleaseChoice {
    /// The release that the charm and the options select, or a working one in its place. Empty unless the member runs.
    pub id: String,
    /// The release to keep until `resume-refresh`.
    pub kept: Option<String>,
    /// A problem that the operator must fix.
    pub problem: Option<String>,
    /// Advice for the operator about this release.
    pub hint: Option<String>,
    /// What to do if the release does not work here.
    pub remedy: &'static str,
}

/// A status and its message.
pub type StatusMessage = (Status, String);

/// The result of applying a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outcome {
    /// The agent's latest status.
    pub agent: Option<AgentStatus>,
    /// The settings in effect from now on; `None` if the member must not run.
    pub settings: Option<Settings>,
    /// The TLS phase in which the member is ready with `settings`; `None` while unknown.
    pub phase: Option<Phase>,
    /// The service's new state; `None` if the hook did not touch it.
    pub service: Option<ServiceState>,
    /// A problem that the operator must fix.
    pub problem: Option<String>,
    /// A message about work that a later hook continues.
    pub pending: Option<String>,
    /// An obstacle that clears without the operator.
    pub waiting: Option<String>,
    /// Advice for the operator on a healthy unit.
    pub hint: Option<String>,
    /// The newest archive on this unit that may hold writes which its cluster lacks.
    pub archive: Option<PathBuf>,
    /// Name of the change that failed here, if one did; see [`super::trial`].
    pub failed_change: Option<String>,
    /// This unit's position in a change of release; `None` if the member must not run.
    pub refresh: Option<Progress>,
    /// The problem that prevents backups, if any.
    pub backups: Option<StatusMessage>,
    /// A problem or the progress of authentication; with status `active`, a warning.
    pub auth: Option<StatusMessage>,
}

impl Outcome {
    /// Adds the reason why a change was not applied, unless an earlier reason of that status is known.
    pub(crate) fn hindered_by(mut self, (status, line): StatusMessage) -> Self {
        let field = if status == Status::Waiting { &mut self.waiting } else { &mut self.problem };
        field.get_or_insert(line);
        self
    }

    /// Adds what the work that a later hook continues waits for.
    pub(crate) fn waiting_for(self, text: impl ToString) -> Self {
        Self { pending: Some(text.to_string()), ..self }
    }

    /// True if the unit is leaving, but its member keeps serving until another unit has the data or it can leave.
    pub fn is_handing_over(&self, member_plan: &MemberPlan) -> bool {
        matches!(member_plan, MemberPlan::Leave(_)) && self.pending.is_some()
    }
}

/// This unit's position in a change of release.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Progress {
    /// The release that the charm and the options select.
    pub wanted: String,
    /// The release that the member runs; empty before its first start.
    pub running: String,
    /// True while this unit waits for `resume-refresh`.
    pub is_paused: bool,
}
