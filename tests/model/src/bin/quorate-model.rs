//! An interactive Juju simulator: deploys a charm on loopback, keeps it running, and accepts commands at a prompt or,
//! with `--dir`, from other terminals.

#[path = "quorate-model/machines.rs"]
mod machines;
#[path = "quorate-model/plain.rs"]
mod plain;
#[path = "quorate-model/settings.rs"]
mod settings;

use std::io::{BufRead, BufReader, IsTerminal, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use clap::{Parser, Subcommand};
use model::{Error, Model, Options, Result, Version};
use serde_json::{Map, Value};

/// Name of the application `up` deploys.
const APP: &str = "etcd";
/// Poll interval while no hook is pending.
const IDLE: Duration = Duration::from_millis(100);
/// Commands from other terminals that are handled concurrently; further ones wait.
const COMMANDS_MAX: usize = 8;
/// Default number of lines that `log` shows.
const LOG_LINES: usize = 40;

/// Simulate a Juju model on this machine.
#[derive(Parser)]
struct Cli {
    /// The model's directory; use the same one for `up` and later commands. Keep the path short: it holds Unix sockets.
    #[arg(long, default_value = "/tmp/quorate-model")]
    dir: PathBuf,
    #[command(subcommand)]
    command: Top,
}

#[derive(Subcommand)]
enum Top {
    /// Deploy an unpacked charm as the application `etcd` and keep it running.
    Up {
        /// Directory of the unpacked charm.
        #[arg(long)]
        charm: PathBuf,
        /// Number of units.
        #[arg(short, long, default_value_t = 3)]
        n: u32,
        /// Random seed that determines the order of hooks.
        #[arg(long, default_value_t = Options::default().seed)]
        seed: u64,
        /// The Juju version to simulate, such as 4.0.
        #[arg(long, default_value_t = Options::default().juju)]
        juju: Version,
        /// Approximate seconds between a unit's update-status hooks.
        #[arg(long, default_value_t = Options::default().update_status_every.as_secs())]
        update_status_hook_interval: u64,
        /// Options of the charm, `name=value`.
        #[arg(long)]
        config: Vec<String>,
        /// Storage names, attached to each unit.
        #[arg(long)]
        storage: Vec<String>,
    },
    #[command(flatten)]
    Command(Command),
}

/// Commands for a running model.
#[derive(Subcommand)]
enum Command {
    /// Show applications and units.
    Status,
    /// Add units: `add-unit etcd -n 2`.
    AddUnit {
        /// The application.
        #[arg(default_value = APP)]
        app: String,
        #[command(flatten)]
        placement: machines::Placement,
    },
    /// Remove a unit gracefully, or with `--force` without running its hooks.
    RemoveUnit {
        /// Unit, such as etcd/0.
        unit: String,
        /// Skip the unit's hooks.
        #[arg(long)]
        force: bool,
    },
    /// Relate a consumer application, creating it if needed: `relate etcd:proxy user:etcd`.
    Relate {
        /// application:endpoint
        one: String,
        /// application:endpoint
        other: String,
    },
    /// Remove a relation: `remove-relation etcd:proxy user:etcd`.
    RemoveRelation {
        /// application, or application:endpoint
        one: String,
        /// application, or application:endpoint
        other: String,
    },
    /// Show a databag: `databag etcd:proxy etcd/0`.
    Databag {
        /// application:endpoint
        endpoint: String,
        /// Unit or application.
        of: String,
    },
    /// Run an action: `run etcd/0 compact revision=5`.
    Run {
        /// Unit.
        unit: String,
        /// Action.
        action: String,
        /// `name=value`
        params: Vec<String>,
    },
    /// Run a command on a unit: `exec --unit etcd/0 -- quoratectl put greeting hello`.
    Exec {
        /// Unit.
        #[arg(long)]
        unit: String,
        /// A command with its arguments, or one script.
        #[arg(required = true)]
        words: Vec<String>,
    },
    /// Show options or set them: `config etcd`, `config etcd port=2400`.
    Config(settings::Config),
    /// Run update-status on every unit now.
    UpdateStatus,
    /// Upgrade to another unpacked charm.
    Refresh {
        /// Directory of the unpacked charm.
        charm: PathBuf,
        /// `name=file`, for each resource that is new or changes.
        #[arg(long)]
        resource: Vec<String>,
    },
    /// Show the last lines of the log.
    Log {
        /// Number of lines.
        #[arg(default_value_t = LOG_LINES)]
        lines: usize,
    },
    /// Power off a machine without running any hook.
    Kill {
        /// Unit, or number of a machine.
        unit: String,
    },
    /// Power a machine on again.
    Boot {
        /// Unit, or number of a machine.
        unit: String,
    },
    /// Retry a unit's failed hook.
    Resolve {
        /// Unit.
        unit: String,
    },
    #[command(flatten)]
    Machines(machines::Command),
    /// Stop the model and all its processes.
    Quit,
}

#[derive(Parser)]
#[command(no_binary_name = true)]
struct Line {
    #[command(subcommand)]
    command: Command,
}

fn main() -> ExitCode {
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) if !error.use_stderr() => error.exit(),
        Err(error) => {
            eprint!("quorate-model: {}", plain::line(&error));
            return ExitCode::from(2);
        }
    };
    let done = match cli.command {
        Top::Up { charm, n, seed, juju, update_status_hook_interval, config, storage } => {
            let options = Options {
                seed,
                juju,
                is_parallel: true,
                dir: Some(cli.dir),
                update_status_every: Duration::from_secs(update_status_hook_interval),
                ..Options::default()
            };
            up(options, &charm, n, &config, &storage)
        }
        Top::Command(_) => send(&cli.dir),
    };
    match done {
        Ok(code) => code,
        Err(error) => {
            eprintln!("quorate-model: {error}");
            ExitCode::FAILURE
        }
    }
}

fn at<T, E: std::fmt::Display>(result: std::result::Result<T, E>, place: &Path) -> Result<T> {
    result.map_err(|error| Error::new(format!("{}: {error}", place.display())))
}

fn up(
    options: Options,
    charm: &Path,
    n: u32,
    config: &[String],
    storage: &[String],
) -> Result<ExitCode> {
    let dir = options.dir.clone().expect("given at the command line, or by default");
    at(std::fs::create_dir(&dir), &dir).map_err(|error| {
        Error::new(format!("{error}; type `quorate-model quit`, or delete the directory"))
    })?;
    let played = play(options, &dir, charm, n, config, storage);
    at(std::fs::remove_dir_all(&dir), &dir)?;
    played.map(|()| ExitCode::SUCCESS)
}

fn play(
    options: Options,
    dir: &Path,
    charm: &Path,
    n: u32,
    config: &[String],
    storage: &[String],
) -> Result<()> {
    let model = Arc::new(Model::new(options)?);
    let storage: Vec<&str> = storage.iter().map(String::as_str).collect();
    model.deploy(charm, APP, n, &pairs(config)?, &storage)?;
    let ends = Arc::new(AtomicBool::new(false));
    let socket = dir.join("control.sock");
    let listener = at(UnixListener::bind(&socket), &socket)?;
    // Use several threads, so that `status` works while another command waits for an action.
    for _ in 0..COMMANDS_MAX {
        let (shared, ending) = (Arc::clone(&model), Arc::clone(&ends));
        let listener = at(listener.try_clone(), &socket)?;
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                remote(&shared, &ending, &stream);
            }
        });
    }
    let (shared, ending) = (Arc::clone(&model), Arc::clone(&ends));
    std::thread::spawn(move || prompt(&shared, &ending));
    let mut last = Instant::now();
    while !ends.load(Ordering::SeqCst) {
        let now = Instant::now();
        model.pass(now - last);
        last = now;
        if !model.step() {
            std::thread::sleep(IDLE);
        }
    }
    model.close();
    Ok(())
}

fn prompt(model: &Model, ends: &AtomicBool) {
    let stdin = std::io::stdin();
    let is_person = stdin.is_terminal();
    loop {
        if is_person {
            print!("model> ");
            let _ = std::io::stdout().flush();
        }
        let mut line = String::new();
        // Without a terminal, EOF on stdin must not stop the model.
        if stdin.lock().read_line(&mut line).unwrap_or(0) == 0 {
            if is_person {
                ends.store(true, Ordering::SeqCst);
            }
            return;
        }
        let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        if words.is_empty() {
            continue;
        }
        match execute(model, ends, &words) {
            Ok(text) => print!("{text}"),
            Err(text) => eprint!("{text}"),
        }
        if ends.load(Ordering::SeqCst) {
            return;
        }
    }
}

/// Handles one command from another terminal. The request is a JSON list; the response begins with `ok` or `no`.
fn remote(model: &Model, ends: &AtomicBool, stream: &UnixStream) {
    let mut line = String::new();
    if BufReader::new(stream).read_line(&mut line).is_err() {
        return;
    }
    let Ok(words) = serde_json::from_str::<Vec<String>>(&line) else { return };
    let answer = match execute(model, ends, &words) {
        Ok(text) => format!("ok\n{text}"),
        Err(text) => format!("no\n{text}"),
    };
    let mut writer = stream;
    // The other terminal may have been closed.
    let _ = writer.write_all(answer.as_bytes());
}

/// Sends this process's own command to the running model.
fn send(dir: &Path) -> Result<ExitCode> {
    let mut args = std::env::args().skip(1).peekable();
    let mut words: Vec<String> = Vec::new();
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--dir" if words.is_empty() => drop(args.next()),
            flag if words.is_empty() && flag.starts_with("--dir=") => {}
            _ => words.push(arg),
        }
    }
    let socket = dir.join("control.sock");
    let hint = |error: Error| {
        Error::new(format!(
            "{error}: is a model running there? `quorate-model --dir {} up --charm DIR` starts one",
            dir.display()
        ))
    };
    let mut stream = at(UnixStream::connect(&socket), &socket).map_err(hint)?;
    let line = serde_json::to_string(&words).map_err(|error| Error::new(error.to_string()))?;
    at(writeln!(stream, "{line}"), &socket)?;
    let mut answer = String::new();
    at(stream.read_to_string(&mut answer), &socket)?;
    match answer.split_once('\n') {
        Some(("ok", text)) => {
            print!("{text}");
            Ok(ExitCode::SUCCESS)
        }
        Some((_, text)) => {
            eprint!("{text}");
            Ok(ExitCode::FAILURE)
        }
        None => Err(Error::new("the model exited before it responded")),
    }
}

/// Executes a command and returns its output or its error message.
fn execute(
    model: &Model,
    ends: &AtomicBool,
    words: &[String],
) -> std::result::Result<String, String> {
    let said = |error: Error| format!("{error}\n");
    let named = |word: &String| model.unit_named(word);
    let words = words.iter().map(named).collect::<Result<Vec<_>>>().map_err(said)?;
    let line = match Line::try_parse_from(words) {
        Ok(line) => line,
        Err(help) if !help.use_stderr() => return Ok(help.to_string()),
        Err(error) => return Err(plain::line(&error)),
    };
    run(model, ends, line.command).map_err(said)
}

fn run(model: &Model, ends: &AtomicBool, command: Command) -> Result<String> {
    match command {
        Command::Status => return Ok(model.status().to_text()),
        Command::AddUnit { app, placement } => return placement.add(model, &app),
        Command::Machines(command) => return machines::run(model, command),
        Command::RemoveUnit { unit, force: true } => model.force_remove_unit(&unit)?,
        Command::RemoveUnit { unit, force: false } => model.remove_unit(&unit)?,
        Command::Relate { one, other } => relate(model, &one, &other)?,
        Command::RemoveRelation { one, other } => {
            model.remove_relation(model.relation(&one, &other)?)?
        }
        Command::Databag { endpoint, of } => {
            return Ok(model
                .databag(&endpoint, &of)
                .iter()
                .map(|(key, value)| format!("{key}: {value}\n"))
                .collect());
        }
        Command::Run { unit, action, params } => {
            return action_text(model, &unit, &action, &params);
        }
        Command::Exec { unit, words } => return exec_text(model, &unit, &words),
        Command::Config(config) => return config.run(model),
        Command::UpdateStatus => model.update_status(),
        Command::Refresh { charm, resource } => {
            let pairs = resource.iter().map(|pair| pair.split_once('=').unwrap_or((pair, "")));
            let resources: Vec<_> =
                pairs.map(|(name, file)| (name, std::path::Path::new(file))).collect();
            model.refresh_with(APP, &charm, &resources)?;
        }
        Command::Log { lines } => return Ok(format!("{}\n", model.journal_text(lines))),
        Command::Kill { unit } => model.kill_machine(&unit)?,
        Command::Boot { unit } => model.start_machine(&unit)?,
        Command::Resolve { unit } => model.resolve(&unit, true)?,
        Command::Quit => ends.store(true, Ordering::SeqCst),
    }
    Ok(String::new())
}

/// An unknown application is created as a consumer with one unit.
fn relate(model: &Model, one: &str, other: &str) -> Result<()> {
    for end in [one, other] {
        let app = end.split(':').next().unwrap_or(end);
        if !model.status().apps.contains_key(app) {
            model.deploy_consumer(app, 1)?;
        }
    }
    model.relate(one, other).map(drop)
}

fn exec_text(model: &Model, unit: &str, words: &[String]) -> Result<String> {
    let answer = model.exec(unit, words)?;
    let text = answer.stdout + &answer.stderr;
    if answer.code != 0 {
        return Err(Error::new(format!("{text}exit code {}", answer.code)));
    }
    Ok(text)
}

fn action_text(model: &Model, unit: &str, action: &str, params: &[String]) -> Result<String> {
    // Juju parses each value as YAML.
    let typed = |text: &str| {
        serde_yaml::from_str(text)
            .ok()
            .filter(|value: &Value| !value.is_null())
            .unwrap_or_else(|| Value::from(text))
    };
    let params: Map<String, Value> =
        pairs(params)?.into_iter().map(|(key, value)| (key.to_owned(), typed(value))).collect();
    let outcome = model.run_action(unit, action, &params.into())?;
    serde_json::to_string_pretty(&outcome)
        .map(|text| format!("{text}\n"))
        .map_err(|error| Error::new(error.to_string()))
}

fn pairs(words: &[String]) -> Result<Vec<(&str, &str)>> {
    let pair = |word: &'_ String| {
        word.find('=').ok_or_else(|| Error::new(format!("\"{word}\": expected name=value")))
    };
    words.iter().map(|word| pair(word).map(|at| (&word[..at], &word[at + 1..]))).collect()
}
