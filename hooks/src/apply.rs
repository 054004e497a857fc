//! Executes a plan. Every step is idempotent, so a hook can be killed at any point and run again.

use std::collections::BTreeMap;
use std::process::Command;
use std::time::{Duration, Instant};

use juju::{Environment, Hook, Level, Scope, Status, Tools};
use release::{ReleaseId, Releases};

use crate::agent::{Agent, AgentError, AgentStatus, State};
use crate::certificates::Phase;
use crate::clock::wait_for;
use crate::command::{self, CommandError};
use crate::data_dir;
use crate::data_location::{self, DataDirClaim};
use crate::decide::{self, MemberPlan, Plan, Run, Step};
use crate::error::Error;
use crate::facts::{self, Facts};
use crate::files::{self, FileError};
use crate::folders;
use crate::limits::Limits;
use crate::options;
use crate::ports;
use crate::refresh::Progress;
use crate::removal;
use crate::report::Outcome;
use crate::restart::{self, RestartLock};
use crate::service::Service;
use crate::settings::Settings;
use crate::software::{self, ReleaseChoice};
use crate::stored_state::{Generation, Leaving, RefusedGeneration, StateFile, StoredState};
use crate::trial;

/// Timeout of `quorate check`.
const CHECK_MAX: Duration = Duration::from_secs(20);

/// Status of the last member while it waits for joining units to become members.
const HANDING_OVER: &str = "leaving the cluster: waiting for another unit to replicate the data";

/// Mode of files that the agent's account reads.
const SETTINGS_MODE: u32 = 0o640;

/// Mode of world-readable files.
const PUBLIC_MODE: u32 = 0o644;

/// State of one hook while it applies its plan.
pub struct Charm<'a> {
    /// Juju's hook tools.
    pub tools: &'a Tools,
    /// The hook's environment variables.
    pub environment: &'a Environment,
    /// The facts gathered at the start of the hook.
    pub facts: &'a Facts,
    /// The stored state. Written before any step that relies on it.
    pub stored: StoredState,
    /// The file that holds `stored`.
    pub state_file: StateFile,
    /// The agent of this unit.
    pub agent: Agent,
    /// The member's systemd service.
    pub service: Service,
    /// Timeouts of the hook's waits.
    pub limits: Limits,
}

impl Charm<'_> {
    /// Applies the plan to this unit's member.
    ///
    /// # Errors
    ///
    /// Only on unexpected failures. Problems that an operator can fix go into the outcome.
    pub fn apply(&mut self, plan: &Plan) -> Result<Outcome, Error> {
        // Remove the orphaned member first: a restart is safe only while every voter is reachable.
        if let Some(orphan) = &plan.orphans.remove {
            self.remove_orphan(orphan);
        }
        let mut outcome = match &plan.member_plan {
            MemberPlan::Leave(why) => self.leave(*why),
            MemberPlan::StayStopped(why) => self.stay_stopped(*why),
            MemberPlan::Wait(_) | MemberPlan::Blocked(_) => self.stay(),
            MemberPlan::Run(run) => self.run(run),
        }?;
        self.stored.gone_since_s.clone_from(&plan.orphans.since_s);
        self.state_file.write(&self.stored)?;
        outcome.failed_change = self.stored.refused.as_ref().and_then(|one| one.change.clone());
        Ok(outcome)
    }

    /// The TLS phase in which this unit's member is ready; `None` while unknown.
    pub fn phase(&self, outcome: &Outcome) -> Option<Phase> {
        let settings = outcome.settings.as_ref()?;
        let running = self.stored.running.as_ref()?;
        let is_running = running.member_env == settings.member_env();
        (is_running && restart::is_ready(outcome.agent.as_ref())).then_some(settings.phase)
    }

    /// Leaves the member unchanged, but still installs its release.
    fn stay(&mut self) -> Result<Outcome, Error> {
        self.stored.leaving = None;
        let mut outcome = self.as_found();
        let choice = software::provide(self.facts, &mut self.stored, &self.environment.proxies)?;
        if let ReleaseChoice::Problem(line) = choice {
            outcome.problem = Some(line);
        }
        // A member that already ran must keep running despite an invalid option. No member can have run before the peer
        // relation exists.
        let has_run = self.stored.running.is_some() && self.facts.peer.is_some();
        if self.facts.service != facts::Service::Up
            && has_run
            && !data_location::is_storage_missing(self.facts)
        {
            self.service.start()?;
            outcome.service = Some(facts::Service::Up);
        }
        Ok(outcome)
    }

    fn as_found(&self) -> Outcome {
        Outcome { agent: self.facts.agent.clone(), ..Outcome::default() }
    }

    fn run(&mut self, run: &Run) -> Result<Outcome, Error> {
        self.stored.leaving = None;
        self.stored.seeds.clone_from(&run.settings.seeds);
        self.claim_data_dir(&run.claim)?;
        if self.stored.running.is_none() {
            removal::clear_removed_units(self.tools, self.facts, &run.claim.owner)?;
        }
        if restart::is_ready(self.facts.agent.as_ref()) {
            self.stored.is_proven = true;
        }
        let (release, problem, hint) = match self.provide()? {
            ReleaseChoice::Release { id, hint } => match self.failed_before_first_start(run, &id) {
                Some(line) => (self.fall_back()?, Some(line), hint),
                None => (id, None, hint),
            },
            ReleaseChoice::Problem(line) => (self.fall_back()?, Some(line), None),
        };
        let (kept, pause) = self.pause(run, &release).unzip();
        let is_paused = kept.is_some();
        let problem = run.problem.clone().or(problem).or(pause);
        let wanted = self.generation(&run.settings, kept.unwrap_or_else(|| release.clone()));
        let outcome = match self.refusal(&run.settings, &wanted)? {
            None => {
                if let Some(change) = self.stored.refused.take().and_then(|one| one.change) {
                    trial::end(&self.agent, &change);
                }
                self.run_with(run, &wanted)?
            }
            Some(line) => {
                let outcome = self.run_with_last_good(run)?;
                Outcome { problem: outcome.problem.or(Some(line)), ..outcome }
            }
        };
        let archive = data_dir::newest_archive(&run.claim.data.path);
        let running = self.stored.running.clone().unwrap_or_default().release;
        let refresh = Some(Progress { wanted: release, running, is_paused });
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

    /// Claims the data directory for this application. Data left by another application is archived before anything
    /// uses the directory.
    fn claim_data_dir(&mut self, claim: &DataDirClaim) -> Result<(), Error> {
        if claim.is_foreign {
            if self.facts.service == facts::Service::Up {
                self.service.stop()?;
            }
            let archive = claim.data.archive(self.facts.now_s);
            // Log first: if the hook is killed after the rename, the next run no longer sees the foreign data.
            self.log(Level::Warning, &claim.archive_message(&archive));
            claim.data.move_to_archive(&archive)?;
        }
        claim.data.mark(&claim.owner)?;
        self.stored.data_dir = Some(claim.data.path.clone());
        self.stored.is_marked = true;
        Ok(self.state_file.write(&self.stored)?)
    }

    fn provide(&mut self) -> Result<ReleaseChoice, Error> {
        if Releases::new(self.facts.paths.software()).current()?.is_none() {
            self.tools.status_set(Scope::Unit, Status::Maintenance, "installing")?;
        }
        let choice = software::provide(self.facts, &mut self.stored, &self.environment.proxies)?;
        self.state_file.write(&self.stored)?;
        Ok(choice)
    }

    fn fall_back(&mut self) -> Result<String, Error> {
        software::fall_back(self.facts, &mut self.stored)
    }

    fn generation(&self, settings: &Settings, release: String) -> Generation {
        Generation {
            release,
            member_env: settings.member_env(),
            unit_file: settings.unit_file(&self.facts.paths),
        }
    }

    /// Runs `quorate check` of the target release on these settings. Returns its error message if it rejects them.
    pub(crate) fn check(
        &self,
        settings: &Settings,
        release: &str,
    ) -> Result<Option<String>, Error> {
        let releases = Releases::new(self.facts.paths.software());
        let Some(release) = releases.get(&ReleaseId::new(release)?)? else { return Ok(None) };
        let mut command = Command::new(release.executable());
        command.arg("check").args(&settings.options.extra_args).env_clear();
        command.envs(&settings.member).envs(&settings.bootstrap);
        // Port conflicts are detected when the member starts.
        command.env("QUORATE_CHECK_SOCKETS", "false");
        match command::run(command, CHECK_MAX) {
            Ok(finished) if finished.is_success() => Ok(None),
            Ok(finished) => {
                let reason = finished.reason();
                let reason = reason.trim_start_matches("quorate: ");
                Ok(Some(match self.is_only_the_release_new(settings, &release.id) {
                    true => format!(
                        "release {} cannot run here: {reason}; {}",
                        release.id,
                        software::remedy(self.facts)
                    ),
                    false => options::refusal(reason, &settings.options),
                }))
            }
            // If the check cannot even run, blame the release and not the machine.
            Err(error) => Ok(Some(format!("release {} does not work: {error}", release.id))),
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
        let is_new =
            files::write(&paths.bootstrap_env(), &settings.bootstrap_env(), SETTINGS_MODE)?;
        files::write(&paths.seeds(), &settings.seeds_file(), PUBLIC_MODE)?;
        Ok(is_new)
    }

    /// Writes a generation's files and release link. Returns whether anything changed.
    fn write_generation(&self, generation: &Generation) -> Result<bool, Error> {
        let paths = &self.facts.paths;
        let releases = Releases::new(paths.software());
        let is_unit_new = files::write(&paths.unit_file(), &generation.unit_file, PUBLIC_MODE)?;
        let is_env_new = files::write(&paths.member_env(), &generation.member_env, SETTINGS_MODE)?;
        let switched = releases.switch(&ReleaseId::new(generation.release.as_str())?)?;
        if is_unit_new {
            self.service.reload_manager()?;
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
        self.service.make_accounts(&paths.sysusers())?;
        self.service.make_folders(&paths.tmpfiles())?;
        self.service.make_folders(&paths.data_folders())?;
        Ok(())
    }

    fn bring_up(
        &mut self,
        run: &Run,
        wanted: &Generation,
        is_bootstrap_new: bool,
        mut outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let step = match decide::step(self.facts, wanted, is_bootstrap_new) {
            Step::Nothing if !run.is_to_rejoin && !run.claim.is_foreign => return Ok(outcome),
            Step::Nothing => Step::Restart,
            step => step,
        };
        if step == Step::Start && self.stored.running.is_none() {
            let taken = ports::taken(&self.facts.addresses, &run.settings.options);
            if !taken.is_empty() {
                outcome.problem = Some(ports::in_use_message(&taken));
                return Ok(outcome);
            }
        }
        let lock = match step {
            Step::RollingRestart => restart::take_lock(&self.agent, &self.limits)?,
            _ => RestartLock::NotNeeded,
        };
        match lock {
            RestartLock::Held | RestartLock::NotNeeded => {}
            RestartLock::Taken => {
                outcome.pending = Some("waiting for the restart lock".to_owned());
                return Ok(outcome);
            }
            RestartLock::Alarm => {
                let line = "cannot restart with the new configuration while an alarm is active: delete keys and run \
                 action compact, or see action alarm-list";
                outcome.problem = Some(line.to_owned());
                return Ok(outcome);
            }
        }
        if lock == RestartLock::NotNeeded {
            return self.switch_generation(run, wanted, step, outcome);
        }
        let result = match self.obstacle_to_release(wanted) {
            None => self.try_change(run, wanted, step, outcome),
            problem => Ok(Outcome { problem, ..outcome }),
        };
        restart::release_lock(&self.agent);
        result
    }

    /// A release that fails while another member is down would cause quorum loss. Other changes proceed, because they
    /// may be what repairs that member.
    fn obstacle_to_release(&self, wanted: &Generation) -> Option<String> {
        self.stored.running.as_ref().filter(|running| running.release != wanted.release)?;
        let silent = restart::unreachable_voters(&self.agent, &self.limits)?;
        Some(format!("upgrade postponed, {silent}"))
    }

    /// The settings derived from the last good options.
    pub(crate) fn last_good(&self, run: &Run) -> Option<Settings> {
        run.settings.with_options(self.facts, self.stored.options.as_ref()?)
    }

    /// Restarts the member with generation `wanted`, and rolls back if it does not become ready.
    pub(crate) fn switch_generation(
        &mut self,
        run: &Run,
        wanted: &Generation,
        step: Step,
        mut outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let doing = if step == Step::Start { "starting" } else { "restarting" };
        self.tools.status_set(Scope::Unit, Status::Maintenance, doing)?;
        self.log(Level::Info, &format!("{doing} release {}", wanted.release));
        if step != Step::Start {
            self.service.stop()?;
        }
        if run.is_to_rejoin {
            self.agent.archive(&run.settings.data_dir)?;
        }
        self.write_generation(wanted)?;
        self.prepare_machine(&run.settings)?;
        self.service.start()?;
        outcome.service = Some(facts::Service::Up);
        outcome.agent = self.wait_ready(self.ready_time_max(run))?;
        if has_left(outcome.agent.as_ref()) && !run.is_to_rejoin {
            // The storage was reattached: its member had left the cluster, but this unit is staying.
            self.service.stop()?;
            self.agent.archive(&run.settings.data_dir)?;
            self.service.start()?;
            outcome.agent = self.wait_ready(self.ready_time_max(run))?;
        }
        let is_ready = restart::is_ready(outcome.agent.as_ref());
        if is_ready || !decide::can_roll_back(self.facts, wanted) {
            self.stored.is_proven =
                is_ready || (self.stored.is_proven && self.stored.running.as_ref() == Some(wanted));
            self.stored.running = Some(wanted.clone());
            self.stored.options = Some(run.settings.options.clone());
            self.state_file.write(&self.stored)?;
            Releases::new(self.facts.paths.software()).keep(software::KEPT)?;
            return Ok(outcome);
        }
        self.roll_back(run, wanted, outcome)
    }

    /// How long to wait for a started member to become ready. The hook does not wait for a member that has no cluster
    /// to join yet.
    fn ready_time_max(&self, run: &Run) -> Duration {
        let is_bootstrap_unit = run.settings.bootstrap.contains_key("ETCD_INITIAL_CLUSTER");
        let had_cluster = self.facts.agent.as_ref().is_some_and(|agent| agent.cluster_id.is_some());
        let is_member = |bag: &BTreeMap<String, String>| {
            bag.get("state").is_some_and(|state| state == State::Member.as_str())
        };
        // Addresses left by departed units are tried but not waited for.
        let is_anybody_there =
            self.facts.peer.as_ref().is_some_and(|peer| peer.units.values().any(is_member));
        match () {
            () if is_bootstrap_unit || had_cluster => self.limits.ready_max,
            () if is_anybody_there || run.claim.data.cluster_id.is_some() => self.limits.join_max,
            () => Duration::ZERO,
        }
    }

    fn roll_back(
        &mut self,
        run: &Run,
        wanted: &Generation,
        mut outcome: Outcome,
    ) -> Result<Outcome, Error> {
        let Some(last) = self.stored.running.clone() else { return Ok(outcome) };
        self.service.stop()?;
        let taken = self.taken_ports(&run.settings);
        let message = match last.release == wanted.release {
            _ if !taken.is_empty() => {
                format!("{}; rolled back to the previous configuration", ports::in_use_message(&taken))
            }
            true => {
                "the member did not become ready with this configuration and was rolled back: correct the \
                 changed options"
                    .to_owned()
            }
            false => format!(
                "release {} did not become ready; rolled back to {}: {}",
                wanted.release,
                last.release,
                software::remedy(self.facts)
            ),
        };
        self.log(Level::Error, &message);
        self.stored.refused = Some(RefusedGeneration {
            generation: wanted.clone(),
            change: self.change(&run.settings, wanted),
            message: message.clone(),
            is_for_ports: !taken.is_empty(),
        });
        self.state_file.write(&self.stored)?;
        self.write_generation(&last)?;
        self.service.start()?;
        outcome.agent = self.wait_ready(self.limits.ready_max)?;
        outcome.problem = Some(message);
        outcome.settings = self.last_good(run);
        Ok(outcome)
    }

    fn wait_ready(&self, time_max: Duration) -> Result<Option<AgentStatus>, Error> {
        Ok(restart::wait_ready(&self.agent, &self.service, time_max, self.limits.poll)?)
    }

    /// Leaves the cluster and stops the member. If it cannot leave, the Juju leader removes it later;
    /// if that would need this member's vote, it keeps serving and the hook fails, so Juju retries.
    fn leave(&mut self, why: Leaving) -> Result<Outcome, Error> {
        self.tools.status_set(Scope::Unit, Status::Maintenance, "leaving the cluster")?;
        self.remove_dead_members(self.facts.agent.as_ref());
        // The only member with the data leaves last, after joining members have replicated it. They catch up while this
        // unit's hooks run, so only its last hook waits for them.
        let others_stay = self.facts.others_stay();
        if others_stay && !self.is_last_chance() && self.is_last_voter() {
            self.log(Level::Info, HANDING_OVER);
            let pending = Some(HANDING_OVER.to_owned());
            return Ok(Outcome { pending, ..self.as_found() });
        }
        let began = Instant::now();
        let gone = wait_for(self.limits.leave_max, self.limits.poll, || match self.agent.leave() {
            Ok(()) => Some("left the cluster".to_owned()),
            Err(AgentError::NotResponding(line)) => Some(format!(
                "the agent is not responding, so its member remains in the member list: {line}"
            )),
            Err(error) if error.code() == "last-voter" && !others_stay => {
                Some("the last member keeps its data".to_owned())
            }
            // If the join completes after all, the cluster removes the joining member when it stays unreachable.
            Err(error)
                if error.code() == "no-member" && began.elapsed() >= self.limits.no_member_max =>
            {
                Some(
                    "this unit is not a cluster member, so there is no member to remove".to_owned(),
                )
            }
            Err(AgentError::Command(CommandError::NotRun { program, source })) => Some(format!(
                "cannot run {program}, so the member remains in the member list: {source}"
            )),
            Err(error) => {
                self.log(Level::Warning, &format!("leaving: {error}"));
                self.remove_dead_members(self.agent.status().ok().flatten().as_ref());
                None
            }
        });
        if gone.is_none()
            && let Some(agent) = self.agent.status()?
            && let Some(line) = decide::obstacle_to_stop(self.facts, &agent)
        {
            self.tools.status_set(Scope::Unit, Status::Blocked, &line)?;
            return Err(Error::CannotLeave(line));
        }
        let line = gone.unwrap_or_else(|| {
            "gave up leaving the cluster; the member remains in the member list".to_owned()
        });
        self.log(Level::Info, &line);
        self.stay_stopped(why)
    }

    /// Removes the unreachable members of other removed units, while this member's vote still helps.
    fn remove_dead_members(&self, agent: Option<&AgentStatus>) {
        let members = agent.filter(|agent| agent.is_ready).into_iter().flat_map(|one| &one.members);
        for member in members.filter(|member| decide::is_dead_and_removed(self.facts, member)) {
            self.remove_orphan(&member.name);
        }
    }

    /// True if no later hook can retry what this hook leaves undone.
    fn is_last_chance(&self) -> bool {
        matches!(self.facts.hook, Hook::Stop | Hook::Storage { .. })
    }

    /// Tries to leave, and returns whether that failed because this member is the only voter.
    fn is_last_voter(&self) -> bool {
        matches!(self.agent.leave(), Err(error) if error.code() == "last-voter")
    }

    fn stay_stopped(&mut self, why: Leaving) -> Result<Outcome, Error> {
        if self.facts.paths.unit_file().exists() {
            self.service.stop()?;
            self.service.disable()?;
        }
        self.stored.leaving = Some(why);
        Ok(Outcome { service: Some(facts::Service::Down), ..Outcome::default() })
    }

    /// A failed removal is retried in the next hook.
    fn remove_orphan(&self, name: &str) {
        match self.agent.remove(name) {
            Ok(()) => self.log(Level::Info, &format!("removed member {name}: its unit is gone")),
            Err(error) => {
                self.log(Level::Warning, &format!("cannot remove member {name}: {error}"))
            }
        }
    }

    /// Writes to Juju's log. Errors are ignored so that logging cannot fail the hook.
    fn log(&self, level: Level, line: &str) {
        drop(self.tools.juju_log(level, line));
    }
}

fn has_left(agent: Option<&AgentStatus>) -> bool {
    agent.is_some_and(|agent| agent.state == State::Left)
}
