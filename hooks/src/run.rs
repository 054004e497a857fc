//! What the program of a hook does.

use std::process::ExitCode;

use juju::{Environment, Hook, Level, Scope, Status, Tools};

use crate::agent::Agent;
use crate::apply::Charm;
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

/// Rounds of one hook: a lone unit goes through all phases of TLS in one, and a few more for a
/// certificate and its authority.
const ROUNDS_MAX: u32 = 8;

/// The unit this process works for.
#[derive(Debug, Clone)]
pub struct Unit {
    /// What Juju told.
    pub environment: Environment,
    /// Juju's tools.
    pub tools: Tools,
    /// Where things are.
    pub paths: Paths,
    /// Its service.
    pub service: Service,
    /// How long to wait for what.
    pub limits: Limits,
}

impl Unit {
    /// The unit that this process's variables name.
    ///
    /// # Errors
    ///
    /// When this does not run under Juju.
    pub fn from_process() -> Result<Self, Error> {
        let environment = Environment::from_process()?;
        let root = Paths::root_or_slash(std::env::var_os(ROOT_VARIABLE));
        let paths = Paths::new(root, &environment.charm_dir, &environment.unit.member_name());
        let service = Service::new(paths.service());
        let limits = Limits::default();
        Ok(Self { environment, tools: Tools::new(), paths, service, limits })
    }
}

/// Runs `hook` to its end; for the programs in `src/bin`.
pub fn run(hook: Hook) -> ExitCode {
    let done = Unit::from_process().and_then(|mut unit| {
        // The program is the hook, whatever calls it.
        unit.environment.hook = hook.clone();
        reconcile(&unit)
    });
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let line = format!("{hook}: {error}");
            // Both: the log has a level, and standard error is there without Juju.
            drop(Tools::new().juju_log(Level::Error, &line));
            eprintln!("{line}");
            ExitCode::FAILURE
        }
    }
}

/// Brings the unit to what it should be, whatever the hook.
///
/// # Errors
///
/// Surprises, and a Juju without leader election.
pub fn reconcile(unit: &Unit) -> Result<(), Error> {
    refuse_old_juju(&unit.tools)?;
    let (environment, tools) = (&unit.environment, &unit.tools);
    if environment.hook == Hook::Remove {
        return removal::remove(unit);
    }
    if environment.hook == Hook::Install {
        tools.status_set(Scope::Unit, Status::Maintenance, "installing")?;
        removal::clear_remains(unit)?;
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

/// What came of one round.
struct Round {
    tls: TlsOutcome,
    /// True when this unit can take the next step at once: what changed about certificates lets it,
    /// and nobody tells a Juju leader of its own changes; or its storage has come.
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
        // The bags stay as they were read: a restore that came since has not been followed.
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
    outcome.backups = backup::reconcile(unit, &facts, &outcome, &mut charm.stored.backups)?;
    charm.state_file.write(&charm.stored)?;
    publish(environment, tools, &facts, &plan, &outcome, &tls)?;
    let is_settled = outcome.problem.is_none() && outcome.pending.is_none();
    let can_continue = is_settled && outcome.settings.is_some() && tls.can_continue(&facts);
    let can_continue = can_continue || has_storage_come(unit, &facts)?;
    Ok(Round { tls, can_continue })
}

/// After a boot, waits for storage that is mounted late, and for the member that starts on it by
/// itself. Other hooks do not: the start hook is the one after which nobody looks for minutes.
fn has_storage_come(unit: &Unit, facts: &Facts) -> Result<bool, Error> {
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

/// Without leader election nobody could say who founds the cluster.
fn refuse_old_juju(tools: &Tools) -> Result<(), Error> {
    match tools.is_leader() {
        Err(error) if error.is_not_supported() => Err(Error::NoLeaderElection),
        Err(error) => Err(error.into()),
        Ok(_) => Ok(()),
    }
}
