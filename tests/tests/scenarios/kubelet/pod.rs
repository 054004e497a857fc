//! A pod: a stable name with an address, a volume and one container. It is never restarted automatically.

use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::process::Output;
use std::sync::Arc;

use parking_lot::Mutex;
use rustix::process::Signal;

use super::container::Container;
use super::network::Link;
use super::sandbox::STATE;
use super::{Spec, Volume, until};

/// The exit code after SIGKILL.
const KILLED: i32 = 137;
/// What `unshare` 2.38 says when its child was killed.
const NOISE: &str = "unshare: sigprocmask unblock failed: Invalid argument\n";

/// A handle; clones are the same pod.
#[derive(Clone)]
pub struct Pod {
    name: Arc<str>,
    pub(super) link: Link,
    state: Arc<Mutex<State>>,
}

struct State {
    spec: Spec,
    volume: Volume,
    /// Last byte of the address.
    host: u8,
    exists: bool,
    container: Option<Container>,
    exit_code: Option<i32>,
    /// Where in the log the last start begins.
    log_offset: usize,
}

impl Pod {
    pub(super) fn new(name: &str, link: Link, spec: Spec) -> Self {
        let state = State {
            spec,
            volume: Volume::empty(),
            host: 2,
            exists: false,
            container: None,
            exit_code: None,
            log_offset: 0,
        };
        Self { name: name.into(), link, state: Arc::new(Mutex::new(state)) }
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// The address it has, or gets at its next start.
    pub fn ip(&self) -> Ipv4Addr {
        self.link.address(self.state.lock().host)
    }

    /// True from the pod's start until its deletion: its address is reachable and its names resolve.
    pub fn exists(&self) -> bool {
        self.state.lock().exists
    }

    pub fn spec(&self) -> Spec {
        self.state.lock().spec.clone()
    }

    /// Changes what later starts run.
    pub fn configure(&self, change: impl FnOnce(&mut Spec)) {
        let mut spec = self.spec();
        change(&mut spec);
        self.state.lock().spec = spec;
    }

    pub fn set_env(&self, name: &str, value: impl ToString) {
        self.state.lock().spec.set_env(name, value);
    }

    pub fn unset_env(&self, name: &str) {
        self.state.lock().spec.unset_env(name);
    }

    pub fn volume(&self) -> Volume {
        self.state.lock().volume.clone()
    }

    /// Later starts mount this disk. Returns the one before.
    pub fn set_volume(&self, volume: Volume) -> Volume {
        std::mem::replace(&mut self.state.lock().volume, volume)
    }

    /// Later starts mount an empty disk. Returns the lost one.
    pub fn lose_volume(&self) -> Volume {
        self.set_volume(Volume::empty())
    }

    /// Starts the container, and waits for nothing. The address is new if the pod was deleted.
    pub fn start(&self) {
        assert!(!self.is_running(), "{} runs already", self.name);
        if !self.exists() {
            self.link.attach(self.ip().octets()[3]);
            self.state.lock().exists = true;
        }
        let spec = self.spec().expanded(&self.name, &self.ip().to_string());
        let log_offset = self.whole_log().len();
        let log = File::options().create(true).append(true).open(self.log_path()).unwrap();
        let container = Container::start(&self.name, spec, self.link, self.volume().path(), log);
        let mut state = self.state.lock();
        (state.container, state.exit_code, state.log_offset) = (Some(container), None, log_offset);
    }

    /// SIGKILL. The address stays, and refuses connections.
    pub fn kill(&self) {
        let container = self.state.lock().container.take();
        if let Some(container) = container {
            container.kill();
            self.state.lock().exit_code = Some(KILLED);
        }
    }

    /// SIGTERM, and SIGKILL after the grace period. Returns the exit code.
    pub async fn stop(&self) -> i32 {
        self.signal(Signal::TERM);
        if tokio::time::timeout(self.spec().grace, self.exits()).await.is_err() {
            self.kill();
        }
        self.exits().await
    }

    /// Kills the container and removes the pod's address and DNS names. The volume is kept.
    pub fn delete(&self) {
        self.kill();
        self.link.detach();
        let mut state = self.state.lock();
        state.exists = false;
        state.host += 1;
    }

    /// SIGSTOP.
    pub fn pause(&self) {
        self.signal(Signal::STOP);
    }

    /// SIGCONT.
    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    pub fn is_running(&self) -> bool {
        self.pid().is_some()
    }

    /// The id by which the test knows the container's process 1.
    pub fn pid(&self) -> Option<i32> {
        self.exit_code();
        self.state.lock().container.as_ref().map(|container| container.pid.as_raw_nonzero().get())
    }

    /// The exit code of the last start, if the container has exited.
    pub fn exit_code(&self) -> Option<i32> {
        let mut state = self.state.lock();
        if let Some(code) = state.container.as_mut().and_then(Container::exit_code) {
            (state.container, state.exit_code) = (None, Some(code));
        }
        state.exit_code
    }

    /// Waits for the exit code.
    pub async fn exits(&self) -> i32 {
        until(&format!("{} exits", self.name), async || self.exit_code()).await
    }

    /// Runs a command in the running container, with its user and variables.
    pub async fn exec(&self, command: &[&str]) -> Output {
        let exec = self.state.lock().container.as_ref().expect("the container runs").exec();
        tokio::process::Command::from(exec).args(command).kill_on_drop(true).output().await.unwrap()
    }

    /// What it has printed since its last start.
    pub fn log(&self) -> String {
        let offset = self.state.lock().log_offset;
        self.whole_log().split_off(offset)
    }

    /// Waits until [`Pod::log`] has the text.
    pub async fn logs(&self, text: &str) {
        let what = format!("{} logs {text:?}", self.name);
        until(&what, async || self.log().contains(text).then_some(())).await;
    }

    /// What it has printed over all starts.
    pub fn whole_log(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.log_path()).unwrap_or_default()).replace(NOISE, "")
    }

    fn log_path(&self) -> String {
        format!("{STATE}/{}.log", self.name)
    }

    fn signal(&self, signal: Signal) {
        if let Some(container) = &self.state.lock().container {
            container.signal(signal);
        }
    }
}

impl PartialEq for Pod {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl std::fmt::Debug for Pod {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.name)
    }
}
