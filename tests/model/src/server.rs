//! Serves the tool calls of running hooks.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::error::{ErrorContext, Result};
use crate::journal::FaultKind;
use crate::state::{State, app_of};
use crate::uniter::exec;
use crate::wire::{Answer, Request};
use crate::{timers, tools};

/// The name prefix with which simulated system tools report a call.
pub(crate) const SYSTEM_TOOL: &str = "system:";

/// Poll interval of a `juju-exec` that waits for its command.
const EXEC_POLL: Duration = Duration::from_millis(10);

/// Why a hook failed whose machine was switched off.
pub(crate) const POWER_LOSS: &str = "the machine lost power";

/// Why a hook failed whose agent was restarted.
pub(crate) const AGENT_RESTART: &str = "killed by a restart of the agent";

/// Listens for tools until the model is closed.
pub(crate) fn listen(socket: &Path, state: Arc<Mutex<State>>) -> Result<()> {
    let listener = UnixListener::bind(socket).at(socket.display())?;
    std::thread::Builder::new()
        .name("model-tools".into())
        .spawn(move || {
            for stream in listener.incoming() {
                if lock(&state).is_closed {
                    break;
                }
                let Ok(stream) = stream else { continue };
                let state = Arc::clone(&state);
                let _ = std::thread::Builder::new()
                    .name("model-tool".into())
                    .spawn(move || serve(&stream, &state));
            }
        })
        .at("thread model-tools")?;
    Ok(())
}

/// Terminates the model's running hooks, machines and listener.
pub(crate) fn close(socket: &Path, state: &Mutex<State>) {
    {
        let mut state = lock(state);
        state.is_closed = true;
        state.contexts.values().filter_map(|context| context.pid).for_each(kill);
        state.machines.clear();
    }
    // Wake the listener, so that it sees that the model is closed.
    let _ = UnixStream::connect(socket);
}

/// Kills the hooks on a machine that loses power, or whose agent restarts.
pub(crate) fn kill_hooks(state: &mut State, machine: u32, why: &str) {
    let State { units, contexts, .. } = state;
    let is_there = |unit: &String| units.get(unit).is_some_and(|unit| unit.machine == machine);
    for context in contexts.values_mut().filter(|context| is_there(&context.unit)) {
        context.killed = Some(why.into());
        context.pid.into_iter().for_each(kill);
    }
}

fn serve(stream: &UnixStream, state: &Mutex<State>) {
    let mut line = String::new();
    if BufReader::new(stream).read_line(&mut line).is_err() {
        return;
    }
    let Ok(request) = serde_json::from_str::<Request>(&line) else { return };
    let answer = if request.tool == exec::EXEC_HOOK {
        run_command(state, &request.args)
    } else {
        answer(&mut lock(state), &request)
    };
    let Some(answer) = answer else { return };
    let mut writer = stream;
    // A tool that was killed meanwhile needs no answer.
    let _ = serde_json::to_string(&answer).map(|line| writeln!(writer, "{line}"));
}

/// Serves `juju-exec UNIT SCRIPT`, which waits until the script has run. `None` if the model is closed first.
fn run_command(state: &Mutex<State>, args: &[String]) -> Option<Answer> {
    let [unit, script] = args else {
        return Some(failure("the simulator runs only `juju-exec UNIT SCRIPT`"));
    };
    let id = exec::submit(&mut lock(state), unit, script);
    while !lock(state).is_closed {
        if let Some(result) = lock(state).commands.take_result(id) {
            return Some(result);
        }
        std::thread::sleep(EXEC_POLL);
    }
    None
}

/// Locks the state, ignoring poisoning: every update leaves it consistent.
pub(crate) fn lock(state: &Mutex<State>) -> std::sync::MutexGuard<'_, State> {
    state.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}

/// Returns `None` if the hook is killed before it gets a response.
pub(crate) fn answer(state: &mut State, request: &Request) -> Option<Answer> {
    let Some(mut context) = state.contexts.remove(&request.context) else {
        return Some(failure(&format!("bad request: bad context: {}", request.context)));
    };
    // Do not respond to a hook that was killed or whose machine is off.
    if context.killed.is_some() || trigger_faults(state, &mut context) {
        state.contexts.insert(request.context.clone(), context);
        return None;
    }
    let answer = if let Some(tool) = request.tool.strip_prefix(SYSTEM_TOOL) {
        system_call(state, &context.unit, tool, &request.args)
    } else if !state.juju.has_tool(&request.tool) {
        failure("bad request: unknown command")
    } else if std::mem::take(&mut context.must_fail_tool) {
        failure("connection is shut down")
    } else if let Some(error) = state.broken_tools.get(&request.tool) {
        failure(error)
    } else {
        tools::run(state, &mut context, request)
    };
    if !answer.wants_stdin {
        context.tool_calls += 1;
        if !request.tool.starts_with(SYSTEM_TOOL) {
            context.tools.push(request.tool.clone());
        }
    }
    state.contexts.insert(request.context.clone(), context);
    Some(answer)
}

/// The model's part in a call of a system tool: it keeps the timers.
fn system_call(state: &mut State, unit: &str, tool: &str, args: &[String]) -> Answer {
    match tool {
        "systemd-run" if !timers::is_timer_call(tool, args) => {
            state.transients.is_used = true;
            Answer::default()
        }
        "systemd-run" => match timers::systemd_run(state, unit, args) {
            Ok(()) => Answer::default(),
            Err(why) => failure(&why),
        },
        "systemctl" => {
            timers::systemctl(state, unit, args);
            Answer::default()
        }
        _ => Answer::default(),
    }
}

/// Triggers the faults that are due. Returns true if the hook was killed.
fn trigger_faults(state: &mut State, context: &mut crate::context::Context) -> bool {
    let is_due = |fault: &crate::journal::Fault| {
        fault.unit == context.unit
            && fault.hook.as_ref().is_none_or(|hook| *hook == context.call.hook)
            && fault.after_tool_calls == context.tool_calls
    };
    let (due, rest): (Vec<_>, Vec<_>) =
        std::mem::take(&mut state.faults).into_iter().partition(is_due);
    state.faults = rest;
    for fault in &due {
        match &fault.what {
            FaultKind::MoveLeader(to) => move_leader(state, to),
            FaultKind::FailTool => context.must_fail_tool = true,
            FaultKind::KillHook => context.killed = Some("killed by a fault".into()),
            FaultKind::KillMachine => {
                context.killed = Some(POWER_LOSS.into());
                let machine = state.units.get(&context.unit).map(|unit| unit.machine);
                if let Some(machine) = machine.and_then(|id| state.machines.get_mut(&id)) {
                    machine.power_off();
                }
            }
        }
    }
    if let (Some(_), Some(pid)) = (&context.killed, context.pid) {
        kill(pid);
    }
    context.killed.is_some()
}

/// Moves the leadership lease to another unit. Units learn of it through later hooks.
pub(crate) fn move_leader(state: &mut State, to: &str) {
    let Some(app) = state.apps.get_mut(app_of(to)) else { return };
    let from = app.leader.replace(to.into());
    if from.as_deref() == Some(to) {
        return;
    }
    // A unit that loses the lease and regains it gets leader-elected again.
    if let Some(unit) = from.and_then(|from| state.units.get_mut(&from)) {
        unit.is_leader_seen = None;
    }
}

/// Sends SIGKILL to `pid`, which must be a child that has not been reaped.
pub(crate) fn kill(pid: u32) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(rustix::process::Pid::from_raw) {
        // The process may have exited already.
        let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
    }
}

pub(crate) fn failure(text: &str) -> Answer {
    Answer { code: 1, stderr: format!("ERROR {text}\n"), ..Answer::default() }
}
