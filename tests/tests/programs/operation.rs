//! Runs the programs' ordinary operations, and repeats them while a program reconnects.

use std::process::Command;
use std::time::{Duration, Instant};

use quorate_tests::{Client, WebRequest, eventually_every, fetch, pb};

/// How long an operation may keep failing. It covers gRPC's reconnection backoff on a busy machine.
const RETRY_TIMEOUT: Duration = Duration::from_secs(120);
/// A longer wait is printed, to show where a run spends its time.
const SLOW_OPERATION: Duration = Duration::from_secs(5);
/// Long, because most attempts start a process.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// Above the programs' own timeouts, whose messages say more.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(90);

/// Repeats `attempt` until it succeeds, and prints each new error.
pub async fn retry<T>(what: &str, mut attempt: impl AsyncFnMut() -> Result<T, String>) -> T {
    let (started, mut last_error) = (Instant::now(), String::new());
    eventually_every(RETRY_INTERVAL, RETRY_TIMEOUT, what, async || match attempt().await {
        Ok(value) => {
            if started.elapsed() > SLOW_OPERATION {
                eprintln!("  after {:.0?}: {what}", started.elapsed());
            }
            Some(value)
        }
        Err(error) => {
            if error != last_error {
                eprintln!("  waiting until {what}: {error}");
            }
            last_error = error;
            None
        }
    })
    .await
}

/// The standard output of a command that succeeds, without the final newline.
pub async fn output(command: Command) -> Result<String, String> {
    let mut command = tokio::process::Command::from(command);
    let finished = tokio::time::timeout(COMMAND_TIMEOUT, command.kill_on_drop(true).output()).await;
    let output = finished.map_err(|_| format!("no exit within {COMMAND_TIMEOUT:?}"))?.unwrap();
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).trim().to_owned());
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim_end().to_owned())
}

/// Sends the request, and fails unless the response has a 2xx status.
pub async fn http(request: WebRequest) -> Result<(), String> {
    let page = fetch(request).await?;
    if !page.status.is_success() {
        return Err(page.status.to_string());
    }
    Ok(())
}

pub fn expect_equal(found: &str, wanted: &str) -> Result<(), String> {
    if found != wanted {
        return Err(format!("got {found:?} instead of {wanted:?}"));
    }
    Ok(())
}

/// Writes a key for a program that only reads the store.
pub async fn put(store: &Client, key: &str, value: &str) {
    let (key, value) = (key.to_owned().into(), value.to_owned().into());
    let request = pb::PutRequest { key, value, ..Default::default() };
    retry("the store accepts a write", async || {
        store.put(request.clone()).await.map_err(|status| status.to_string())
    })
    .await;
}
