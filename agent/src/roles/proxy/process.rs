//! The proxy process: logging, the runtime and signal handling.

use std::io;
use std::process::ExitCode;

use anyhow::Context;
use tokio::runtime::Runtime;

use crate::config::{LogConfig, LogFormat, LogLevel, LogOutput};
use crate::process::signals::Signals;
use crate::process::systemd;
use crate::roles::logged;

/// Logs JSON to stderr from `level` upwards, as etcd's proxies do.
pub fn log(level: LogLevel) -> LogConfig {
    let outputs = vec![LogOutput::Stderr];
    LogConfig { level, format: LogFormat::Json, outputs, rotation: None }
}

/// Runs the future that `start` returns until the process gets a stop signal. The proxy is ready once
/// `start` has returned.
pub fn run<P: Future<Output = ()>>(
    log: &LogConfig,
    runtime: fn() -> io::Result<Runtime>,
    start: impl AsyncFnOnce() -> anyhow::Result<P>,
) -> ExitCode {
    logged::run(log, || run_logged(runtime, start))
}

/// As [`run`], with logging already set up.
///
/// # Errors
/// When it cannot start.
pub fn run_logged<P: Future<Output = ()>>(
    runtime: fn() -> io::Result<Runtime>,
    start: impl AsyncFnOnce() -> anyhow::Result<P>,
) -> anyhow::Result<()> {
    transport::open_files::divide_for_proxy();
    let runtime = runtime().context("cannot start the proxy's threads")?;
    let outcome = runtime.block_on(until_stopped(start));
    // Connections that are open end with the process: their clients go to another proxy.
    transport::threads::leave_running(runtime);
    outcome
}

async fn until_stopped<P: Future<Output = ()>>(
    start: impl AsyncFnOnce() -> anyhow::Result<P>,
) -> anyhow::Result<()> {
    let mut signals = Signals::receive().context("cannot install signal handlers")?;
    let serving = start().await?;
    systemd::ready();
    tokio::select! {
        signal = signals.next() => tracing::info!(signal, "stopped"),
        () = serving => {}
    }
    Ok(())
}
