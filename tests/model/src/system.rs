//! Simulated system tools for hooks. They act only on the machine's root directory.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use crate::error::{Error, ErrorContext, Result};
use crate::init::control;
use crate::server::{SYSTEM_TOOL, failure};
use crate::simulation::transient::Transient;
use crate::timers::is_timer_call;
use crate::uniter::exec::EXEC_HOOK;
use crate::wire::{Answer, Request, call};

/// Names on the hooks' PATH.
pub(crate) const TOOLS: &[&str] =
    &["systemctl", "systemd-run", "systemd-sysusers", "systemd-tmpfiles"];

/// The system-tool executable: emulates the tool that it was invoked as, on the machine at `QUORATE_CHARM_ROOT`.
pub fn system_tool() -> ExitCode {
    let mut args = std::env::args_os().map(|arg| arg.to_string_lossy().into_owned());
    let called = args.next().unwrap_or_default();
    let tool = called.rsplit('/').next().unwrap_or_default().to_owned();
    let args: Vec<String> = args.collect();
    if ["juju-exec", "juju-run"].contains(&tool.as_str()) {
        return exit_with(&juju_exec(args));
    }
    let answer = announce(&tool, &args);
    if is_timer_call(&tool, &args) {
        return exit_with(&answer);
    }
    let Some(root) = std::env::var_os("QUORATE_CHARM_ROOT").map(PathBuf::from) else {
        eprintln!(
            "{tool}: QUORATE_CHARM_ROOT is not set: this simulated tool never acts on the real system"
        );
        return ExitCode::FAILURE;
    };
    if tool == "systemctl" {
        return systemctl(&root, &args);
    }
    if tool == "systemd-run" {
        return systemd_run(&root, &args);
    }
    match apply_files(&root, &tool, &args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{tool}: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs `systemd-sysusers` or `systemd-tmpfiles`.
pub(crate) fn apply_files(root: &Path, tool: &str, args: &[String]) -> Result<()> {
    files(root, args)?.iter().try_for_each(|file| match tool {
        "systemd-sysusers" => sysusers(file),
        "systemd-tmpfiles" => tmpfiles(root, file),
        _ => Err(Error::new("unknown tool")),
    })
}

/// Reports the call to the model, so that it counts as a fault injection point. Returns the model's answer.
fn announce(tool: &str, args: &[String]) -> Answer {
    let (Ok(context), Ok(socket)) =
        (std::env::var("JUJU_CONTEXT_ID"), std::env::var("JUJU_AGENT_SOCKET_ADDRESS"))
    else {
        return failure("the simulator keeps timers only for hooks");
    };
    let request = Request {
        context,
        dir: String::new(),
        tool: format!("{SYSTEM_TOOL}{tool}"),
        args: args.to_vec(),
        stdin: None,
    };
    // Without an answer the hook was killed, so the tool must have no effect.
    call(&socket, &request).unwrap_or_else(|_| std::process::exit(1))
}

/// Runs a command in a unit's hook context, and waits for it.
fn juju_exec(args: Vec<String>) -> Answer {
    if std::env::var_os("JUJU_CONTEXT_ID").is_some() {
        return failure("juju-exec cannot be called from within a hook");
    }
    let socket = std::env::var("JUJU_AGENT_SOCKET_ADDRESS").unwrap_or_default();
    let (context, dir) = (String::new(), String::new());
    let request = Request { context, dir, tool: EXEC_HOOK.into(), args, stdin: None };
    call(&socket, &request).unwrap_or_else(|error| failure(&format!("{socket}: {error}")))
}

fn exit_with(answer: &Answer) -> ExitCode {
    print!("{}", answer.stdout);
    eprint!("{}", answer.stderr);
    ExitCode::from(answer.code)
}

/// Hands a transient service to the machine's init.
fn systemd_run(root: &Path, args: &[String]) -> ExitCode {
    let socket = PathBuf::from(std::env::var_os("JUJU_AGENT_SOCKET_ADDRESS").unwrap_or_default());
    match Transient::parse(args) {
        Ok(service) => {
            systemctl(root, &["run".into(), service.name.clone(), service.unit_file(&socket)])
        }
        Err(error) => exit_with(&failure(&error)),
    }
}

fn systemctl(root: &Path, args: &[String]) -> ExitCode {
    match control::ask(root, args) {
        Ok(answer) => exit_with(&answer),
        Err(error) => {
            eprintln!("Failed to connect to bus: {error}");
            ExitCode::FAILURE
        }
    }
}

/// The configuration files in `args`. All must be below the machine's root.
fn files(root: &Path, args: &[String]) -> Result<Vec<PathBuf>> {
    let files: Vec<PathBuf> =
        args.iter().filter(|arg| !arg.starts_with('-')).map(PathBuf::from).collect();
    if files.is_empty() {
        return Err(Error::new(
            "no configuration file given: the simulator cannot act on the whole system",
        ));
    }
    match files.iter().find(|file| !is_inside(root, file)) {
        Some(file) => {
            Err(Error::new(format!("{}: not on this machine ({})", file.display(), root.display())))
        }
        None => Ok(files),
    }
}

fn is_inside(root: &Path, path: &Path) -> bool {
    path.starts_with(root) && !path.components().any(|part| part == std::path::Component::ParentDir)
}

fn lines(file: &Path) -> Result<Vec<Vec<String>>> {
    let text = std::fs::read_to_string(file).at(file.display())?;
    let lines =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    Ok(lines.map(|line| line.split_whitespace().map(str::to_owned).collect()).collect())
}

/// Only validates the file. No real user is created.
fn sysusers(file: &Path) -> Result<()> {
    for line in lines(file)? {
        let is_known = ["u", "u!", "g", "m", "r"].contains(&line[0].as_str());
        if !is_known || line.len() < 2 {
            return Err(Error::new(format!("{}: bad line \"{}\"", file.display(), line.join(" "))));
        }
    }
    Ok(())
}

/// Applies all tmpfiles.d files at boot, before services start and whether or not disks are mounted. An error in one
/// file does not stop the others.
pub(crate) fn tmpfiles_at_boot(root: &Path) -> Result<()> {
    let mut done = Ok(());
    for dir in ["etc/tmpfiles.d", "usr/lib/tmpfiles.d"] {
        let entries = std::fs::read_dir(root.join(dir)).into_iter().flatten().flatten();
        let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
        files.sort();
        for file in files.iter().filter(|file| file.extension().is_some_and(|kind| kind == "conf"))
        {
            done = done.and(tmpfiles(root, file));
        }
    }
    done
}

/// Makes directories and sets modes; owners stay as they are.
fn tmpfiles(root: &Path, file: &Path) -> Result<()> {
    for line in lines(file)? {
        let (kind, path) = (
            line[0].trim_end_matches(['!', '+', '-', '=', '~', '^', '$']),
            line.get(1).map_or("", String::as_str),
        );
        let path = Path::new(path);
        if !is_inside(root, path) {
            return Err(Error::new(format!(
                "{}: {} is not on this machine",
                file.display(),
                path.display()
            )));
        }
        let mode = line.get(2).map(String::as_str).unwrap_or("-").trim_start_matches(['~', ':']);
        match kind {
            "d" | "D" | "v" | "q" | "Q" => std::fs::create_dir_all(path).at(path.display())?,
            "f" if !path.exists() => {
                std::fs::write(path, line.get(6).map_or("", String::as_str)).at(path.display())?
            }
            "f" | "z" | "Z" | "x" | "X" | "h" | "H" | "a" | "A" => {}
            other => {
                return Err(Error::new(format!(
                    "{}: the simulator does not support type \"{other}\"",
                    file.display()
                )));
            }
        }
        if let (Ok(mode), true) = (u32::from_str_radix(mode, 8), path.exists()) {
            std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode))
                .at(path.display())?;
        }
    }
    Ok(())
}
