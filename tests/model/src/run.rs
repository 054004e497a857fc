//! Runs one hook or action as the unit agent does: one process with a clean environment.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::ErrorKind;
use std::ops::RangeInclusive;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::commit::flush;
use crate::context::{ActionRun, Context};
use crate::journal::{End, Entry};
use crate::model::Outcome;
use crate::server::{AGENT_RESTART, POWER_LOSS, failure, lock};
use crate::simulation::{Pause, SimulatedHook, Simulation};
use crate::state::{Bag, State, app_of, dashed};
use crate::uniter::{Call, Kind, begin, complete, restart_agent};
use crate::wire::Answer;

/// The Juju agent's own PATH.
pub(crate) const SYSTEM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// Poll interval for a running hook.
const POLL: Duration = Duration::from_millis(10);
/// Another thread's fork can hold a just written file open for a moment (ETXTBSY).
const BUSY_TRIES_MAX: u32 = 50;
/// Name of the model.
pub(crate) const MODEL_NAME: &str = "stand-in";

/// Paths and limits for running hooks.
#[derive(Debug)]
pub(crate) struct Runner {
    pub dir: PathBuf,
    pub hook_limit: Duration,
    pub hook_time: RangeInclusive<Duration>,
    pub simulation: Option<Arc<dyn Simulation>>,
}

/// The context ID, the version of the hook's databag, and the command if the charm has that hook.
type PreparedRun = (String, u64, Option<std::io::Result<Command>>);

/// The result of running a hook or action.
pub(crate) struct RunResult {
    pub entry: Entry,
    pub stdout: String,
    pub stderr: String,
    pub code: Option<i32>,
    pub action: Option<ActionRun>,
}

impl RunResult {
    /// What `juju run` reports for this run of `action`.
    pub(crate) fn outcome(self, action: &str) -> Outcome {
        let run = self.action.unwrap_or_default();
        let message = match (&run.failure, self.entry.end) {
            (Some(failure), _) => failure.clone(),
            (None, End::Done) => String::new(),
            (None, End::Missing) => {
                format!("action \"{action}\" not implemented on unit \"{}\"", self.entry.unit)
            }
            (None, End::Failed(why) | End::Refused(why)) => why,
        };
        let status =
            if message.is_empty() && run.failure.is_none() { "completed" } else { "failed" };
        Outcome {
            status: status.into(),
            results: run.results,
            message,
            log: run.log,
            stdout: self.stdout,
            stderr: self.stderr,
            return_code: self.code,
        }
    }
}

impl Runner {
    /// Where the agent has unpacked a unit's charm.
    pub(crate) fn charm_dir(root: &Path, unit: &str) -> PathBuf {
        root.join("var/lib/juju/agents").join(format!("unit-{}", dashed(unit))).join("charm")
    }

    /// Runs what the unit's agent has chosen: a hook, a command or the oldest queued action.
    pub(crate) fn run_next(
        &self,
        state: &Arc<Mutex<State>>,
        unit: &str,
        call: &Call,
        pause: Option<Pause>,
    ) {
        if !matches!(call.kind, Kind::Action(_)) {
            self.run(state, unit, call, None, pause);
            return;
        }
        let oldest = {
            let queue = &mut lock(state).queued_actions;
            queue.extract_if(.., |action| action.unit == unit).next()
        };
        let run = oldest.expect("the agent chooses only queued actions").run;
        let id = run.id;
        let outcome = self.run(state, unit, call, Some(run), pause).outcome(&call.hook);
        lock(state).outcomes.insert(id, outcome);
    }

    /// Runs a hook to completion and records the result. With `pause`, it runs in this process.
    pub(crate) fn run(
        &self,
        state: &Arc<Mutex<State>>,
        unit: &str,
        call: &Call,
        action: Option<ActionRun>,
        pause: Option<Pause>,
    ) -> RunResult {
        let (id, seen, command) = self.begin(state, unit, call, action);
        let output = self.dir.join("out").join(id.replace(['/', '.'], "-"));
        let (mut stdout, mut stderr) = (String::new(), String::new());
        let ended = command.map(|command| match self.simulation.as_ref().zip(pause) {
            Some((simulation, pause)) => {
                let hook_time = lock(state).clock.hook_time(&self.hook_time);
                let code;
                (code, stderr) = SimulatedHook::run(
                    simulation,
                    state,
                    &command?,
                    pause,
                    hook_time,
                    self.hook_limit,
                );
                Ok(ExitStatus::from_raw(
                    code.map_or(rustix::process::Signal::KILL.as_raw(), |code| code << 8),
                ))
            }
            None => {
                let status = self.process(state, &id, command?, &output);
                (stdout, stderr) = (read(&output, "out"), read(&output, "err"));
                status
            }
        });
        let mut guard = lock(state);
        let state = &mut *guard;
        let mut context =
            state.contexts.remove(&id).unwrap_or_else(|| Context::new(unit, call.clone(), None));
        let (code, end) = verdict(ended, context.killed.as_deref());
        let mut entry = entry(unit, call, &context, end);
        if let Kind::Departed(_, other) = &call.kind {
            entry.departing = departing(state, unit, other);
        }
        entry.output = format!("{stdout}{stderr}");
        keep_databags(state, &context);
        let must_reboot = context.must_reboot;
        let action = context.action.take();
        let has_lost_agent = matches!(context.killed.as_deref(), Some(POWER_LOSS | AGENT_RESTART));
        // Juju commits what a command wrote, whatever its exit code.
        let is_command = matches!(call.kind, Kind::Exec(_));
        let is_committed = entry.end == End::Done || (is_command && !has_lost_agent);
        if is_committed && let Err(why) = flush(state, context) {
            entry.end = End::Refused(why);
        }
        state.faults.retain(|fault| {
            fault.unit != unit || fault.hook.as_ref().is_some_and(|hook| *hook != call.hook)
        });
        match &call.kind {
            Kind::Exec(command) if entry.end == End::Done => {
                state.commands.finish(command, Answer::printing(stdout.clone()));
            }
            Kind::Exec(command) => state.commands.finish(command, failure(&entry.to_string())),
            Kind::Action(_) => {}
            _ => settle(state, unit, call, seen, &entry.end),
        }
        if must_reboot
            && let Some(machine) = state.units.get(unit).map(|unit| unit.machine)
            && let Err(error) = reboot(state, machine)
        {
            state.note(format!("{unit}: reboot: {error}"));
        }
        let line = entry.to_string();
        state.note(line);
        for text in entry.output.lines() {
            state.log.push(format!("{unit} {}: {text}", call.hook));
        }
        state.journal.push(entry.clone());
        RunResult { entry, stdout, stderr, code, action }
    }

    /// Creates the hook context. Returns no command if the charm lacks the hook.
    fn begin(
        &self,
        state: &Mutex<State>,
        unit: &str,
        call: &Call,
        action: Option<ActionRun>,
    ) -> PreparedRun {
        let mut state = lock(state);
        state.counters.context += 1;
        let id = format!("{unit}-{}-{}", call.hook, state.counters.context);
        let seen = seen_version(&state, call);
        begin(&mut state, unit, &call.kind);
        let root = state.machine_of(unit).map(|machine| machine.root.clone()).unwrap_or_default();
        let charm = Self::charm_dir(&root, unit);
        if (!charm.exists() || call.kind == Kind::Upgrade)
            && let Err(error) = install_charm(&mut state, unit, &charm)
        {
            state.contexts.insert(id.clone(), Context::new(unit, call.clone(), action));
            return (
                id,
                seen,
                Some(Err(std::io::Error::other(format!("cannot install charm: {error}")))),
            );
        }
        let folder = if action.is_some() { "actions" } else { "hooks" };
        let file = charm.join(folder).join(&call.hook);
        let dispatch = charm.join("dispatch");
        let program = if dispatch.exists() { dispatch } else { file };
        let mut command = match &call.kind {
            Kind::Exec(queued) => {
                state.commands.begin(queued);
                let mut shell = Command::new("/bin/bash");
                shell.args(["-c", &queued.script]);
                Some(shell)
            }
            _ => program.exists().then(|| Command::new(&program)),
        };
        if let Some(command) = &mut command {
            command.env_clear().current_dir(&charm).stdin(Stdio::null());
            self.environment(&state, unit, call, action.as_ref(), &id, command);
        }
        let is_dying =
            state.units.get(unit).is_some_and(|unit| unit.life == crate::state::Lifecycle::Dying);
        let context = Context {
            is_dying,
            cache: cached_databags(&state, unit),
            is_leader: state.is_leader(unit),
            ..Context::new(unit, call.clone(), action)
        };
        state.contexts.insert(id.clone(), context);
        (id, seen, command.map(Ok))
    }

    fn environment(
        &self,
        state: &State,
        unit: &str,
        call: &Call,
        action: Option<&ActionRun>,
        id: &str,
        command: &mut Command,
    ) {
        let Some(machine) = state.machine_of(unit) else { return };
        let charm = Self::charm_dir(&machine.root, unit);
        let tools = self.dir.join("tools").join(dashed(unit));
        let folder = if action.is_some() { "actions" } else { "hooks" };
        let number = state.units.get(unit).map_or(0, |unit| unit.machine);
        command
            .env("JUJU_CHARM_DIR", &charm)
            .env("CHARM_DIR", &charm)
            .env("JUJU_CONTEXT_ID", id)
            .env("JUJU_AGENT_SOCKET_ADDRESS", self.dir.join("agent.sock"))
            .env("JUJU_AGENT_SOCKET_NETWORK", "unix")
            .env("JUJU_HOOK_NAME", if action.is_some() { "" } else { &call.hook })
            .env("JUJU_DISPATCH_PATH", format!("{folder}/{}", call.hook))
            .env("JUJU_UNIT_NAME", unit)
            .env("JUJU_MODEL_NAME", MODEL_NAME)
            .env("JUJU_MODEL_UUID", state.model_of(unit))
            .env("JUJU_API_ADDRESSES", "127.0.0.1:17070")
            .env("JUJU_MACHINE_ID", number.to_string())
            .env("JUJU_PRINCIPAL_UNIT", "")
            .env("JUJU_AVAILABILITY_ZONE", &machine.zone)
            .env("JUJU_VERSION", state.juju.to_string())
            .env("CLOUD_API_VERSION", "")
            .env(
                "PATH",
                format!("{}:{}:{SYSTEM_PATH}", tools.display(), self.dir.join("bin").display()),
            )
            .env("APT_LISTCHANGES_FRONTEND", "none")
            .env("DEBIAN_FRONTEND", "noninteractive")
            .env("LANG", "C.UTF-8")
            .env("TERM", "tmux-256color")
            .env("QUORATE_CHARM_ROOT", &machine.root);
        for name in ["HTTP", "HTTPS", "FTP", "NO"] {
            command.env(format!("JUJU_CHARM_{name}_PROXY"), "");
        }
        command.envs(&state.proxies);
        if matches!(call.kind, Kind::Exec(_)) {
            command.env("JUJU_HOOK_NAME", "").env_remove("JUJU_DISPATCH_PATH");
        }
        relation_environment(state, unit, &call.kind, command);
        if let Some(storage) = call.kind.storage() {
            let location = state
                .storages
                .get(storage)
                .map(|storage| storage.disk.location.clone())
                .unwrap_or_default();
            command
                .env("JUJU_STORAGE_ID", storage)
                .env("JUJU_STORAGE_LOCATION", location)
                .env("JUJU_STORAGE_KIND", "filesystem");
        }
        if let Kind::SecretChanged(id) = &call.kind {
            let label = state
                .units
                .get(unit)
                .and_then(|unit| unit.labels.iter().find(|(_, secret)| *secret == id));
            command
                .env("JUJU_SECRET_ID", format!("secret:{id}"))
                .env("JUJU_SECRET_LABEL", label.map_or("", |(label, _)| label));
        }
        if let Kind::SecretRemove(id, revision) = &call.kind {
            command
                .env("JUJU_SECRET_ID", format!("secret:{id}"))
                .env("JUJU_SECRET_REVISION", revision.to_string());
        }
        if let Some(action) = action {
            command
                .env("JUJU_ACTION_NAME", &call.hook)
                .env("JUJU_ACTION_UUID", action.id.to_string())
                .env("JUJU_ACTION_TAG", format!("action-{}", action.id));
        }
    }

    fn process(
        &self,
        state: &Mutex<State>,
        id: &str,
        mut command: Command,
        output: &Path,
    ) -> std::io::Result<ExitStatus> {
        command
            .stdout(File::create(output.with_extension("out"))?)
            .stderr(File::create(output.with_extension("err"))?);
        // Record the PID in the context before any of the hook's tool calls can be served.
        let mut child = {
            let mut state = lock(state);
            let child = spawn(&mut command)?;
            if let Some(context) = state.contexts.get_mut(id) {
                context.pid = Some(child.id());
            }
            child
        };
        let until = Instant::now() + self.hook_limit;
        loop {
            if let Some(status) = child.try_wait()? {
                return Ok(status);
            }
            if Instant::now() > until {
                if let Some(context) = lock(state).contexts.get_mut(id) {
                    context.killed = Some(format!(
                        "killed: it ran for more than {} s",
                        self.hook_limit.as_secs()
                    ));
                }
                child.kill()?;
            }
            std::thread::sleep(POLL);
        }
    }
}

/// The databags that a hook reads from its agent's cache instead of the controller.
fn cached_databags(state: &State, unit: &str) -> BTreeMap<(u32, String), Bag> {
    let mut cached = BTreeMap::new();
    for (id, scope) in state.units.get(unit).into_iter().flat_map(|unit| &unit.scopes) {
        cached.extend(scope.cache.iter().map(|(member, bag)| ((*id, member.clone()), bag.clone())));
    }
    cached
}

/// Adds the databags of relation members that a hook has read to the cache of its agent, unless the agent has died.
fn keep_databags(state: &mut State, context: &Context) {
    let Some(unit) = state.units.get_mut(&context.unit) else { return };
    if matches!(context.killed.as_deref(), Some(POWER_LOSS | AGENT_RESTART)) {
        return;
    }
    for ((id, entity), bag) in &context.cache {
        if let Some(scope) = unit.scopes.get_mut(id)
            && scope.members.contains_key(entity)
        {
            scope.cache.insert(entity.clone(), bag.clone());
        }
    }
}

/// Unpacks the application's charm for a unit.
fn install_charm(state: &mut State, unit: &str, charm: &Path) -> crate::error::Result<()> {
    let app = state.app(app_of(unit))?;
    let revision = app.charm_revision;
    if let Some(source) = &app.charm {
        let url = format!("local:{}-{}", source.name, app.url_revision);
        crate::unpack::deploy(&source.dir, charm, &url)?;
    }
    state.unit_mut(unit)?.charm_revision = revision;
    Ok(())
}

fn spawn(command: &mut Command) -> std::io::Result<Child> {
    for _ in 0..BUSY_TRIES_MAX {
        match command.spawn() {
            Err(error) if error.kind() == ErrorKind::ExecutableFileBusy => std::thread::sleep(POLL),
            other => return other,
        }
    }
    command.spawn()
}

fn relation_environment(state: &State, unit: &str, kind: &Kind, command: &mut Command) {
    let Some((id, relation)) = kind.relation().and_then(|id| Some((id, state.relations.get(&id)?)))
    else {
        return;
    };
    let app = app_of(unit);
    let endpoint = relation.end(app).map_or("", |end| end.endpoint.as_str());
    command
        .env("JUJU_RELATION", endpoint)
        .env("JUJU_RELATION_ID", format!("{endpoint}:{id}"))
        .env("JUJU_REMOTE_APP", relation.remote_app(app))
        .env("JUJU_REMOTE_UNIT", kind.remote_unit().unwrap_or_default());
    if let Kind::Departed(_, other) = kind {
        command.env("JUJU_DEPARTING_UNIT", departing(state, unit, other));
    }
}

/// The value of `JUJU_DEPARTING_UNIT`: this unit if it is dying, otherwise the remote unit.
fn departing(state: &State, unit: &str, other: &str) -> String {
    let is_leaving =
        state.units.get(unit).is_some_and(|unit| unit.life == crate::state::Lifecycle::Dying);
    if is_leaving { unit.into() } else { other.into() }
}

fn seen_version(state: &State, call: &Call) -> u64 {
    let Some(relation) = call.kind.relation().and_then(|id| state.relations.get(&id)) else {
        return 0;
    };
    match &call.kind {
        Kind::AppChanged(_, app) => relation.version_of(app),
        kind => kind.remote_unit().map_or(0, |unit| relation.version_of(unit)),
    }
}

fn verdict(ended: Option<std::io::Result<ExitStatus>>, killed: Option<&str>) -> (Option<i32>, End) {
    let status = match ended {
        None => return (None, End::Missing),
        Some(Err(error)) => return (None, End::Failed(format!("cannot run: {error}"))),
        Some(Ok(status)) => status,
    };
    let end = match (killed, status.code(), status.signal()) {
        (Some(why), _, _) => End::Failed(why.into()),
        (None, Some(0), _) => End::Done,
        (None, Some(code), _) => End::Failed(format!("exit code {code}")),
        (None, None, signal) => End::Failed(format!("signal {}", signal.unwrap_or(0))),
    };
    (status.code(), end)
}

fn entry(unit: &str, call: &Call, context: &Context, end: End) -> Entry {
    let about = match &call.kind {
        Kind::AppChanged(_, app) => app.clone(),
        kind => kind.remote_unit().or(kind.storage()).unwrap_or_default().into(),
    };
    Entry {
        unit: unit.into(),
        hook: call.to_string(),
        about,
        departing: String::new(),
        end,
        tool_calls: context.tool_calls,
        tools: context.tools.clone(),
        output: String::new(),
    }
}

/// Marks a successful hook as complete, or keeps a failed one for a retry.
fn settle(state: &mut State, name: &str, call: &Call, seen: u64, end: &End) {
    match end {
        End::Done | End::Missing => {
            if let Some(unit) = state.units.get_mut(name) {
                unit.error = None;
            }
            complete(state, name, call, seen);
        }
        End::Failed(_) | End::Refused(_) => {
            if let Some(unit) = state.units.get_mut(name) {
                let tries = unit.error.as_ref().map_or(0, |failure| failure.tries) + 1;
                unit.error = Some(crate::state::Failure { call: call.clone(), tries });
            }
        }
    }
}

/// Powers the machine off and on. As in Juju, each unit that had started runs `start` again.
pub(crate) fn reboot(state: &mut State, number: u32) -> crate::error::Result<()> {
    if let Some(machine) = state.machines.get_mut(&number) {
        machine.power_off();
        machine.power_on()?;
    }
    state.timers.clear(number);
    state.transients.clear(number);
    state.stopped_agents.remove(&number);
    let there = |(name, unit): (&String, &crate::state::Unit)| {
        (unit.machine == number).then(|| name.clone())
    };
    for name in state.units.iter().filter_map(there).collect::<Vec<_>>() {
        restart_agent(state, &name);
        if let Some(unit) = state.units.get_mut(&name).filter(|unit| unit.is_started) {
            unit.must_start = true;
        }
    }
    Ok(())
}

fn read(output: &Path, suffix: &str) -> String {
    let path = output.with_extension(suffix);
    let text = std::fs::read(&path)
        .map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
        .unwrap_or_default();
    let _ = std::fs::remove_file(path);
    text
}
