//! Executes a plan. Every step is idempotent, so a hook can be killed at any point and run again.

use std::process::Command;
use std::time::Duration;

use json_types::phrases::CANNOT_CONVERT;
use juju::{Level, Status};
use release::{ReleaseId, Releases};

use super::decide::{self, Step};
use super::read::ports_in_use;
use super::removal;
use super::rollout::{ChangeVerdict, end_trial};
use crate::machine::disks::newest_archive;
use crate::machine::files::{self, MEMBER_MODE, PUBLIC_MODE};
use crate::machine::folders;
use crate::machine::restart;
use crate::machine::unit::Unit;
use crate::model::agent::{AgentStatus, is_ready};
use crate::model::data::DataLocation;
use crate::model::error::{CommandError, Error, FileError};
use crate::model::facts::{Facts, ServiceState};
use crate::model::options;
use crate::model::phase::Phase;
use crate::model::plan::{MemberPlan, Outcome, Plan, Progress, ReleaseChoice, Run};
use crate::model::settings::Settings;
use crate::model::status::MemberText;
use crate::model::stored_state::{
    Generation, LeftoverLocks, RefusedGeneration, RestartWait, StoredState,
};

/// Timeout of `quorate check`.
const CHECK_MAX: Duration = Duration::from_secs(20);

/// Number of releases kept in addition to the current and the previous one.
const RELEASES_KEPT: usize = 2;

/// Applies the plan to this unit's member. Problems that an operator can fix go into the outcome.
pub(crate) fn execute(
    unit: &Unit,
    facts: &Facts,
    plan: &Plan,
    release: &ReleaseChoice,
    stored: &mut StoredState,
) -> Result<Outcome, Error> {
    let is_retry = stored.refused.as_ref().is_some_and(|one| one.is_inconclusive);
    let mut executor = Executor { unit, facts, release, stored, is_retry };
    let mut outcome = match &plan.member_plan {
        MemberPlan::Leave(why) => executor.leave(*why),
        MemberPlan::StayStopped(why) => executor.stay_stopped(*why),
        MemberPlan::Wait(_) | MemberPlan::Blocked(_) => executor.stay(&plan.location),
        MemberPlan::Run(run) => executor.run(run),
    }?;
    stored.gone_since_s.clone_from(&plan.orphans.since_s);
    unit.save(stored)?;
    outcome.failed_change = stored.refused.as_ref().and_then(|one| one.change.clone());
    Ok(outcome)
}

/// The TLS phase in which the member is ready with the settings of `outcome`; `None` while unknown.
pub(crate) fn ready_phase(outcome: &Outcome, stored: &StoredState) -> Option<Phase> {
    let settings = outcome.settings.as_ref()?;
    let is_running = stored.running.as_ref()?.member_env == settings.member_env();
    if is_running && is_ready(outcome.agent.as_ref()) {
        return Some(settings.phase);
    }
    None
}

/// State of one hook while it applies its plan.
pub(super) struct Executor<'a> {
    pub(super) unit: &'a Unit,
    pub(super) facts: &'a Facts,
    pub(super) release: &'a ReleaseChoice,
    /// Written before any step that relies on it.
    pub(super) stored: &'a mut StoredState,
    /// The last trial was inconclusive. A second failure is final, so that a bad change cannot restart the member forever.
    is_retry: bool,
}

impl Executor<'_> {
    /// Leaves the member unchanged.
    fn stay(&mut self, location: &DataLocation) -> Result<Outcome, Error> {
        self.stored.leaving = None;
        let mut outcome = Outcome { problem: self.release.problem.clone(), ..self.as_found() };
        // A member that already ran must keep running despite an invalid option. No member can have run before the peer
        // relation exists.
        let has_run = self.stored.running.is_some() && self.facts.peer.is_some();
        if self.facts.service != ServiceState::Up && has_run && !location.is_missing() {
            self.unit.service().start()?;
            outcome.service = Some(ServiceState::Up);
        }
        Ok(outcome)
    }

    pub(super) fn as_found(&self) -> Outcome {
        Outcome { agent: self.facts.agent.clone(), ..Outcome::default() }
    }

    fn run(&mut self, run: &Run) -> Result<Outcome, Error> {
        self.stored.leaving = None;
        self.stored.seeds.clone_from(&run.settings.seeds);

        if self.stored.running.is_none() {
            removal::clear_removed_units(self.unit, self.facts, &run.claim.owner)?;
        }
        self.keep_release_of_data(&run.settings)?;
        if is_ready(self.facts.agent.as_ref()) {
            self.stored.is_proven = true;
        }
        let ReleaseChoice { id, kept, problem, hint, .. } = self.release.clone();
        let (is_paused, problem) = (kept.is_some(), run.problem.clone().or(problem));
        let wanted = self.generation(&run.settings, kept.unwrap_or_else(|| id.clone()));
        let outcome = match self.change_verdict(&run.settings, &wanted)? {
            ChangeVerdict::Proceed => {
                if let Some(change) = self.stored.refused.take().and_then(|one| one.change) {
                    end_trial(&self.unit.agent(), &change);
                }
                self.run_with(run, &wanted)?
            }
            ChangeVerdict::Wait(line) => {
                self.run_with_last_good(run)?.hindered_by((Status::Waiting, line))
            }
            ChangeVerdict::Refuse(line) => {
                self.run_with_last_good(run)?.hindered_by((Status::Blocked, line))
            }
        };
        if is_ready(outcome.agent.as_ref()) {
            self.release_leftover_locks();
        }
        let cluster_id = outcome.agent.as_ref().and_then(|agent| agent.cluster_id.as_deref());
        let archive = newest_archive(&run.claim.data.path, cluster_id);
        let running = self.stored.running.clone().unwrap_or_default().release;
        let refresh = Some(Progress { wanted: id, running, is_paused });
        Ok(Outcome { problem: outcome.problem.or(problem), hint, archive, refresh, ..outcome })
    }

    /// Runs with the last good options and release. Seeds, role and addresses use current values, because an operator
    /// cannot misconfigure them.
    fn run_with_last_good(&mut self, run: &Run) -> Result<Outcome, Error> {
        let (Some(last), Some(settings)) = (self.stored.running.clone(), self.last_good(run))
        else {
            return Ok(self.as_found());
        };
        let run = Run { settings, ..run.clone() };
        let wanted = self.generation(&run.settings, last.release);
        self.run_with(&run, &wanted)
    }

    fn run_with(&mut self, run: &Run, wanted: &Generation) -> Result<Outcome, Error> {
        let is_bootstrap_new = self.write_bootstrap(&run.settings)?;
        let mut outcome = self.as_found();
        outcome.settings = Some(run.settings.clone());
        self.bring_up(run, wanted, is_bootstrap_new, outcome)
    }

    fn generation(&self, settings: &Settings, release: String) -> Generation {
        Generation {
            release,
            member_env: settings.member_env(),
            unit_file: settings.unit_file(&self.facts.paths),
        }
    }

    /// Runs `quorate check` of the target release on these settings.
    pub(super) fn check(&self, settings: &Settings, release: &str) -> Result<ChangeVerdict, Error> {
        let releases = Releases::new(self.facts.paths.software());
        let Some(release) = releases.get(&ReleaseId::new(release)?)? else {
            return Ok(ChangeVerdict::Proceed);
        };
        let mut command = Command::new(release.executable());
        command.arg("check").args(&settings.options.extra_args).env_clear();
        command.envs(&settings.member).envs(&settings.bootstrap);
        // Port conflicts are detected when the member starts.
        command.env("QUORATE_CHECK_SOCKETS", "false");
        let (id, remedy) = (release.id.as_str(), self.release.remedy);
        match self.unit.host.output(command, CHECK_MAX) {
            Ok(finished) if finished.is_success() => Ok(ChangeVerdict::Proceed),
            Ok(finished) => {
                let reason = finished.reason();
                let reason = reason.trim_start_matches("quorate: ");
                let line = if reason.starts_with(CANNOT_CONVERT) {
                    self.unit.log(Level::Warning, reason);
                    MemberText::NoSpaceForConversion { release: id }.to_string()
                } else if self.is_only_the_release_new(settings, &release.id) {
                    MemberText::ReleaseRejectsSettings { release: id, reason, remedy }.to_string()
                } else {
                    options::refusal(reason, &settings.options)
                };
                Ok(ChangeVerdict::Refuse(line))
            }
            Err(error @ CommandError::TimedOut { .. }) => {
                let text = MemberText::CheckTimedOut { error: &error.to_string() };
                Ok(ChangeVerdict::Wait(text.to_string()))
            }
            // If the check cannot even run, blame the release and not the machine.
            Err(error) => {
                let text =
                    MemberText::ReleaseUnusable { release: id, error: &error.to_string(), remedy };
                Ok(ChangeVerdict::Refuse(text.to_string()))
            }
        }
    }

    /// True if these options already work with another release.
    fn is_only_the_release_new(&self, settings: &Settings, release: &ReleaseId) -> bool {
        let last = self.stored.running.as_ref();
        last.is_some_and(|last| last.release != release.as_str())
            && self.stored.options.as_ref() == Some(&settings.options)
    }

    /// Writes the files that only a member without data reads. Returns whether they changed.
    fn write_bootstrap(&self, settings: &Settings) -> Result<bool, FileError> {
        let paths = &self.facts.paths;
        let is_new = files::write(&paths.bootstrap_env(), &settings.bootstrap_env(), MEMBER_MODE)?;
        super::removed_units::write_seeds_file(self.facts, settings)?;
        Ok(is_new)
    }

    /// Writes a generation's files and release link. Returns whether anything changed.
    fn write_generation(&self, generation: &Generation) -> Result<bool, Error> {
        let paths = &self.facts.paths;
        let releases = Releases::new(paths.software());
        let is_unit_new = files::write(&paths.unit_file(), &generation.unit_file, PUBLIC_MODE)?;
        let is_env_new = files::write(&paths.member_env(), &generation.member_env, MEMBER_MODE)?;
        let switched = releases.switch(&ReleaseId::new(generation.release.as_str())?)?;
        if is_unit_new {
            self.unit.service().reload_manager()?;
        }
        Ok(is_unit_new || is_env_new || switched.is_change())
    }

    /// Creates the account and the directories. Runs before every start, because it is cheap and a crash may have
    /// interrupted it.
    fn prepare_machine(&self, settings: &Settings) -> Result<(), Error> {
        let paths = &self.facts.paths;
        files::write(&paths.sysusers(), folders::account(), PUBLIC_MODE)?;
        files::write(&paths.tmpfiles(), &folders::settings(paths), PUBLIC_MODE)?;
        files::write(&paths.data_folders(), &folders::data(&settings.data_dir), PUBLIC_MODE)?;
        self.unit.service().make_accounts(&paths.sysusers())?;
        self.unit.service().make_folders(&paths.tmpfiles())?;
        self.unit.service().make_folders(&paths.data_folders())?;
        Ok(())
    }

    fn bring_up(
        &mut self,
        run: &Run,
        wanted: &Generation,
        is_bootstrap_new: bool,
        mut outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let mut step = decide::step(self.facts, wanted, is_bootstrap_new);
        let is_data_replaced = run.is_to_rejoin || run.claim.is_foreign;
        if step == Step::Nothing && is_data_replaced {
            step = Step::Restart;
        }
        if step != Step::RollingRestart {
            self.stored.restart_wait = RestartWait::default();
        }
        if step == Step::Nothing {
            return Ok(outcome);
        }
        let is_first_start = step == Step::Start && self.stored.running.is_none();
        if is_first_start {
            let taken = ports_in_use(self.unit, &self.facts.addresses, &run.settings.options);
            if !taken.is_empty() {
                outcome.problem = Some(MemberText::PortsInUse(&taken).to_string());
                return Ok(outcome);
            }
        }
        if step != Step::RollingRestart {
            return self.switch_without_lock(run, wanted, step, outcome);
        }
        self.rolling_restart(run, wanted, outcome)
    }

    /// Waits for the member only if that cannot depend on the end of this hook. After a reboot or a loss of quorum it
    /// can: the other units may need the address or the CSR that this hook publishes.
    pub(super) fn switch_without_lock(
        &mut self,
        run: &Run,
        wanted: &Generation,
        step: Step,
        outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let change = self.change(&run.settings, wanted);
        let is_new = self.stored.running.as_ref().is_some_and(|running| running != wanted);
        let is_awaited =
            decide::is_alone(self.facts, run) || decide::can_roll_back(self.facts, wanted);
        let ready_max = if is_awaited { self.unit.limits.ready_max } else { Duration::ZERO };
        let outcome = self.switch_generation(run, wanted, step, ready_max, outcome)?;
        // A hook that was killed during this restart has left its locks.
        if self.stored.refused.is_none() && (is_new || change.is_some()) {
            self.stored.leftover_locks = Some(LeftoverLocks { change });
        }
        Ok(outcome)
    }

    fn release_leftover_locks(&mut self) {
        let Some(LeftoverLocks { change }) = self.stored.leftover_locks.take() else { return };
        if let Some(change) = change {
            end_trial(&self.unit.agent(), &change);
        }
        restart::release_lock(self.unit);
    }

    /// The settings derived from the last good options.
    pub(super) fn last_good(&self, run: &Run) -> Option<Settings> {
        run.settings.with_options(self.facts, self.stored.options.as_ref()?)
    }

    /// Restarts the member with generation `wanted`, and rolls back if it is not ready within `ready_max`.
    pub(super) fn switch_generation(
        &mut self,
        run: &Run,
        wanted: &Generation,
        step: Step,
        ready_max: Duration,
        mut outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let doing = if step == Step::Start { MemberText::Starting } else { MemberText::Restarting };
        self.unit.set_status(Status::Maintenance, doing)?;
        self.unit.log(Level::Info, &format!("{doing} release {}", wanted.release));
        self.stored.restart_wait = RestartWait::default();
        if step != Step::Start {
            self.unit.service().stop()?;
        }
        if run.is_to_rejoin {
            self.unit.agent().archive(&run.settings.data_dir)?;
        }
        self.write_generation(wanted)?;
        self.prepare_machine(&run.settings)?;
        self.unit.service().start()?;
        outcome.service = Some(ServiceState::Up);
        outcome.agent = self.wait_converted_and_ready(&run.settings, ready_max)?;
        let is_ready = is_ready(outcome.agent.as_ref());
        if !is_ready && decide::can_roll_back(self.facts, wanted) {
            if self.stop_for_rollback(&run.settings)? {
                return self.roll_back(run, wanted, outcome);
            }
            // The other units may follow once this member is ready.
            let change = self.change(&run.settings, wanted);
            self.stored.leftover_locks = Some(LeftoverLocks { change });
        }
        let was_proven = self.stored.is_proven && self.stored.running.as_ref() == Some(wanted);
        self.stored.is_proven = is_ready || was_proven;
        self.stored.running = Some(wanted.clone());
        self.stored.options = Some(run.settings.options.clone());
        self.unit.save(self.stored)?;
        Releases::new(self.facts.paths.software()).keep(RELEASES_KEPT)?;
        Ok(outcome)
    }

    /// Starts the stopped member with the last good generation.
    fn roll_back(
        &mut self,
        run: &Run,
        wanted: &Generation,
        mut outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let Some(last) = self.stored.running.clone() else { return Ok(outcome) };
        let taken = self.taken_ports(&run.settings);
        let text = if !taken.is_empty() {
            MemberText::RolledBackForPorts(&taken)
        } else if last.release == wanted.release {
            MemberText::OptionsRolledBack
        } else {
            let remedy = self.release.remedy;
            MemberText::ReleaseRolledBack { release: &wanted.release, remedy }
        };
        let message = text.to_string();
        self.unit.log(Level::Error, &message);
        let mut refused = RefusedGeneration {
            generation: wanted.clone(),
            change: self.change(&run.settings, wanted),
            message,
            is_for_ports: !taken.is_empty(),
            is_inconclusive: false,
        };
        self.stored.refused = Some(refused.clone());
        self.unit.save(self.stored)?;
        self.write_generation(&last)?;
        self.unit.service().start()?;
        outcome.agent = self.wait_ready(self.unit.limits.ready_max)?;
        if !is_ready(outcome.agent.as_ref()) && !refused.is_for_ports && !self.is_retry {
            refused.is_inconclusive = true;
            refused.message = MemberText::TrialInconclusive.to_string();
            self.stored.refused = Some(refused.clone());
        }
        outcome.problem = Some(refused.message);
        outcome.settings = self.last_good(run);
        Ok(outcome)
    }

    pub(super) fn wait_ready(&self, time_max: Duration) -> Result<Option<AgentStatus>, Error> {
        Ok(restart::wait_ready(self.unit, time_max)?)
    }
}
