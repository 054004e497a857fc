//! Entry point shared by all hooks.

use std::process::ExitCode;

use juju::{Environment, Hook, Level, Scope, Status, Tools};

use crate::agent::Agent;
use crate::apply::Charm;
use crate::auth;
use crate::backup;
use crate::certificates::{Certificates, TlsOutcome};
use crate::clock::wait_for;
use crate::data_location;
use crate::decide::{MemberPlan, decide, is_skipped};
use crate::error::Error;
use crate::facts::Facts;
use crate::gather::gather;
use crate::limits::Limits;
use crate::paths::{Paths, ROOT_VARIABLE};
use crate::publish::publish;
use crate::removal;
use crate::restart;
use crate::restore;
use crate::service::Service;
use crate::settle::settle;
use crate::storage::Disk;
use crate::stored_state::StateFile;

/// Maximum reconcile rounds per hook: enough for a single unit to pass through all TLS phases, plus a few for its
/// certificate, its CA and authentication.
const ROUNDS_MAX: u32 = 12;

/// The unit that this process runs for.
#[derive(Debug, Clone)]
pub struct Unit {
    /// The hook's environment variables.
    pub environment: Environment,
    /// Juju's hook tools.
    pub tools: Tools,
    /// This unit's paths on the machine.
    pub paths: Paths,
    /// The member's systemd service.
    pub service: Service,
    /// Timeouts of the hook's waits.
    pub limits: Limits,
}

impl Unit {
    /// Builds the unit from the process environment.
    ///
    /// # Errors
    ///
    /// When the process does not run under Juju.
    pub fn from_process() -> Result<Self, Error> {
        let environment = Environment::from_process()?;
        let root = Paths::root_or_slash(std::env::var_os(ROOT_VARIABLE));
        let paths = Paths::new(root, &environment.charm_dir, &environment.unit.member_name());
        let service = Service::new(paths.service());
        let limits = Limits::default();
        Ok(Self { environment, tools: Tools::new(), paths, service, limits })
    }

    /// Gathers the facts for an action, and changes nothing.
    ///
    /// # Errors
    ///
    /// When a hook tool fails or the machine's state cannot be read.
    pub fn observe(&self) -> Result<Facts, Error> {
        let mut stored = StateFile::new(&self.paths.charm_state()).read()?;
        gather(&self.environment, &self.tools, &self.paths, &self.service, &mut stored)
    }
}

/// Runs `hook` and returns the process exit code.
pub fn run(hook: Hook) -> ExitCode {
    let done = Unit::from_process().and_then(|mut unit| {
        // The executable's name determines the hook, not the environment.
        unit.environment.hook = hook.clone();
        reconcile(&unit)
    });
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let line = format!("{hook}: {error}");
            // Write to both: Juju's log has levels, and standard error works without Juju.
            drop(Tools::new().juju_log(Level::Error, &line));
            eprintln!("{line}");
            ExitCode::FAILURE
        }
    }
}

/// Brings the unit to its desired state. The same for every hook.
///
/// # Errors
///
/// On unexpected failures, and on a Juju without leader election.
pub fn reconcile(unit: &Unit) -> Result<(), Error> {
    refuse_old_juju(&unit.tools)?;
    let (environment, tools) = (&unit.environment, &unit.tools);
    if environment.hook == Hook::Remove {
        return removal::remove(unit);
    }
    if environment.hook == Hook::Install {
        tools.status_set(Scope::Unit, Status::Maintenance, "installing")?;
        removal::clear_leftovers(unit)?;
    }
    let mut certificates = Certificates::default();
    let mut rounds = 1;
    let mut round = reconcile_once(unit, &mut certificates)?;
    while round.can_continue && rounds < ROUNDS_MAX {
        round = reconcile_once(unit, &mut certificates)?;
        rounds += 1;
    }
    certificates.save(unit, &round.tls)
}

/// The result of one reconcile round.
struct Round {
    tls: TlsOutcome,
    /// True if another round can run at once: the storage has appeared, or the TLS state has advanced (a Juju leader
    /// gets no hook for its own changes).
    can_continue: bool,
}

/// One round: gather, decide, apply, publish.
fn reconcile_once(unit: &Unit, certificates: &mut Certificates) -> Result<Round, Error> {
    let (environment, tools, paths) = (&unit.environment, &unit.tools, &unit.paths);
    let state_file = StateFile::new(&paths.charm_state());
    let mut stored = state_file.read()?;
    let mut facts = gather(environment, tools, paths, &unit.service, &mut stored)?;
    if is_skipped(&facts) {
        return Ok(Round { tls: TlsOutcome::default(), can_continue: false });
    }
    let mut tls = certificates.reconcile(unit, &facts)?;
    facts.security = tls.security.clone();
    let mut plan = decide(&facts);
    if let MemberPlan::Run(run) = &plan.member_plan
        && restore::reconcile(unit, &facts, run, &mut stored)?
    {
        let fresh = gather(environment, tools, paths, &unit.service, &mut stored)?;
        // Keep the databags as first read: a restore announced since then has not been applied.
        facts = Facts {
            security: facts.security,
            peer: facts.peer,
            is_juju_leader: facts.is_juju_leader,
            ..fresh
        };
        plan = decide(&facts);
    }
    let mut charm = Charm {
        tools,
        environment,
        facts: &facts,
        stored,
        state_file,
        agent: Agent::new(paths),
        service: unit.service.clone(),
        limits: unit.limits,
    };
    let mut outcome = charm.apply(&plan)?;
    settle(&charm, &plan, &mut outcome)?;
    if let Some(phase) = charm.phase(&outcome) {
        certificates.confirm(unit, &mut tls, phase)?;
    }
    let auth = auth::reconcile(unit, &facts, &outcome, &tls, charm.phase(&outcome))?;
    outcome.auth = auth.status;
    outcome.backups = backup::reconcile(unit, &facts, &outcome, &mut charm.stored.backups)?;
    charm.state_file.write(&charm.stored)?;
    publish(environment, tools, &facts, &plan, &outcome, &tls)?;
    let is_settled = outcome.problem.is_none() && outcome.pending.is_none();
    let can_continue = is_settled && outcome.settings.is_some() && tls.can_continue(&facts);
    let can_continue = can_continue || auth.is_changed && outcome.settings.is_some();
    let can_continue = can_continue || wait_for_storage(unit, &facts)?;
    Ok(Round { tls, can_continue })
}

/// After a reboot, waits for storage that is mounted late and for the member that then starts by itself. Only the start
/// hook waits, because no other hook follows it for minutes.
fn wait_for_storage(unit: &Unit, facts: &Facts) -> Result<bool, Error> {
    let (limits, start) = (&unit.limits, Hook::Start);
    let Some(disk) = data_location::awaited_storage(facts).filter(|_| facts.hook == start) else {
        return Ok(false);
    };
    let is_there = || {
        let disk = Disk::read(disk.id.clone(), disk.location.clone()).ok()?;
        data_location::is_storage_present(facts, &disk).then_some(())
    };
    if wait_for(limits.storage_max, limits.poll, is_there).is_none() {
        return Ok(false);
    }
    let agent = Agent::new(&unit.paths);
    restart::wait_ready(&agent, &unit.service, limits.ready_max, limits.poll)?;
    Ok(true)
}

/// The bootstrap unit cannot be chosen without Juju's leader election.
fn refuse_old_juju(tools: &Tools) -> Result<(), Error> {
    match tools.is_leader() {
        Err(error) if error.is_not_supported() => Err(Error::NoLeaderElection),
        Err(error) => Err(error.into()),
        Ok(_) => Ok(()),
    }
}
