//! A model that runs its hooks by itself, and is operated through a `juju` executable.
//!
//! The executable takes a subset of the command lines of Juju 3.6 and 4.0, and prints a subset of their output. It
//! refuses everything else, so that a test which passes here can run on a real controller.

mod command;
mod remote;
mod report;
mod session;
mod task;

use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;
use std::{fs, io, thread};

use self::session::Session;
use crate::error::{ErrorContext, Result};
use crate::model::{Model, Options};

/// The pause between two rounds of hooks, in which an action can take its turn.
const PAUSE: Duration = Duration::from_millis(10);
/// The socket in [`Controller::client_dir`] to which `juju` sends its command line.
const SOCKET: &str = "api.sock";

/// A controller for one model. Dropping it terminates every process that it started.
#[derive(Debug)]
pub struct Controller {
    /// For what no `juju` command does, such as a power loss.
    pub model: Arc<Model>,
    /// The directory of the `juju` executable, for the PATH. `JUJU_MODEL` must name the model.
    pub client_dir: PathBuf,
    must_stop: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Controller {
    /// Starts a controller that waits for `juju add-model`. It executes one command at a time.
    pub fn start(options: Options) -> Result<Self> {
        let model = Arc::new(Model::new(Options { is_parallel: true, ..options })?);
        let client_dir = model.runner.dir.join("client");
        let listener = install_client(&model, &client_dir).at(client_dir.display())?;
        let must_stop = Arc::new(AtomicBool::new(false));

        let (mut session, stop) = (Session::new(Arc::clone(&model)), Arc::clone(&must_stop));
        let commands = thread::spawn(move || {
            for stream in listener.incoming().take_while(|_| !stop.load(Ordering::SeqCst)) {
                if let Err(error) = stream.and_then(|stream| respond(&mut session, &stream)) {
                    eprintln!("cannot respond to the juju client: {error}");
                }
            }
        });
        let (agents, stop) = (Arc::clone(&model), Arc::clone(&must_stop));
        let hooks = thread::spawn(move || {
            while !stop.load(Ordering::SeqCst) {
                agents.step();
                thread::sleep(PAUSE);
            }
        });
        Ok(Self { model, client_dir, must_stop, threads: vec![commands, hooks] })
    }
}

impl Drop for Controller {
    fn drop(&mut self) {
        self.must_stop.store(true, Ordering::SeqCst);
        // Wakes the thread that waits for a connection.
        let _ = UnixStream::connect(self.client_dir.join(SOCKET));
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

/// `hook-tool` relays any command line to a socket, so it serves as the client, with the model's name as its context.
fn install_client(model: &Model, dir: &Path) -> io::Result<UnixListener> {
    fs::create_dir(dir)?;
    std::os::unix::fs::symlink(model.programs.join("hook-tool"), dir.join("relay"))?;
    let script = format!(
        "#!/bin/sh\n\
         JUJU_CONTEXT_ID=$JUJU_MODEL JUJU_AGENT_SOCKET_ADDRESS=${{0%/*}}/{SOCKET} exec \"${{0%/*}}/relay\" \"$@\"\n"
    );
    fs::write(dir.join("juju"), script)?;
    fs::set_permissions(dir.join("juju"), fs::Permissions::from_mode(0o755))?;
    UnixListener::bind(dir.join(SOCKET))
}

fn respond(session: &mut Session, mut stream: &UnixStream) -> io::Result<()> {
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line)?;
    let answer = session.answer(&serde_json::from_str(&line)?);
    writeln!(stream, "{}", serde_json::to_string(&answer)?)
}
