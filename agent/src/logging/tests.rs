//! Lines end to end, and a sink that stalls.

use std::io::Write;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Instant;

use serde_json::Value;
use tracing::subscriber::with_default;
use tracing::{debug, error, info, warn};

use super::*;

const LIMIT: Duration = Duration::from_secs(20);

fn to_file(path: &std::path::Path, level: LogLevel) -> LogConfig {
    let outputs = vec![LogOutput::File(path.to_owned())];
    LogConfig { level, format: LogFormat::Json, outputs, rotation: None }
}

fn lines(path: &std::path::Path) -> Vec<Value> {
    let text = std::fs::read_to_string(path).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn an_event_is_a_json_line_with_its_fields() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("log");
    let (log, subscriber) = Log::open(&to_file(&path, LogLevel::Info)).unwrap();
    with_default(subscriber, || {
        info!(term = 3u64, leader = %"a", ready = true, "ready to serve client requests");
        debug!("not to be seen");
        error!(error = "disk \"full\"\nnow", "stopping");
    });
    assert!(log.flush(LIMIT));
    let lines = lines(&path);
    assert_eq!(lines.len(), 2);
    assert_eq!(lines[0]["level"], "info");
    assert_eq!(lines[0]["msg"], "ready to serve client requests");
    assert_eq!((&lines[0]["term"], &lines[0]["leader"]), (&Value::from(3), &Value::from("a")));
    assert_eq!(lines[0]["ready"], true);
    assert!(lines[0]["caller"].as_str().unwrap().starts_with("logging/tests.rs:"));
    assert_eq!(lines[0]["ts"].as_str().unwrap().len(), "2026-01-02T03:04:05.678Z".len());
    assert_eq!(lines[1]["error"], "disk \"full\"\nnow");
}

#[test]
fn each_level_logs_events_at_or_above_it() {
    let directory = tempfile::tempdir().unwrap();
    let cases =
        [(LogLevel::Debug, 4), (LogLevel::Info, 3), (LogLevel::Warn, 2), (LogLevel::Error, 1)];
    for (level, expected) in cases {
        let path = directory.path().join(format!("{level:?}"));
        let (log, subscriber) = Log::open(&to_file(&path, level)).unwrap();
        with_default(subscriber, || {
            debug!("d");
            info!("i");
            warn!("w");
            error!("e");
            info!(target: "h2::client", "never at info");
            error!(target: "openraft::core", "never at info");
        });
        assert!(log.flush(LIMIT));
        let chatty = if level == LogLevel::Debug { 2 } else { 0 };
        assert_eq!(lines(&path).len(), expected + chatty, "{level:?}");
    }
}

#[test]
fn open_error_names_the_log_file() {
    let config = to_file(std::path::Path::new("/nowhere/at/all"), LogLevel::Info);
    let Err(error) = Log::open(&config) else { panic!("opened /nowhere/at/all") };
    assert!(error.to_string().starts_with("--log-outputs: cannot open /nowhere/at/all: "));
}

/// Writes nothing until it is allowed to; then everything goes to `written`.
struct StalledSink {
    go: Receiver<()>,
    written: Sender<Vec<u8>>,
}

impl Write for StalledSink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // Errors once the test has dropped its end: from then on the sink is free.
        let _ = self.go.recv();
        let _ = self.written.send(bytes.to_vec());
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A sink that accepts every line and reports one background error.
struct FailingSink(Sender<Vec<u8>>, Option<String>);

impl Sink for FailingSink {
    fn write(&mut self, line: Line<'_>) -> io::Result<()> {
        let _ = self.0.send(line.text.to_vec());
        Ok(())
    }

    fn sink_error(&mut self) -> Option<String> {
        self.1.take()
    }
}

#[test]
fn rotation_creates_the_log_directory_and_never_fails_a_start() {
    let directory = tempfile::tempdir().unwrap();
    let rotated = |path: &std::path::Path| {
        let rotation = LogRotation {
            file_bytes_max: 1000,
            days_max: None,
            files_max: None,
            compress: false,
            fits_disk: false,
        };
        LogConfig { rotation: Some(rotation), ..to_file(path, LogLevel::Info) }
    };
    let path = directory.path().join("logs/etcd/log");
    assert!(Log::check(&to_file(&path, LogLevel::Info)).is_err());
    Log::check(&rotated(&path)).unwrap();
    assert!(!directory.path().join("logs").exists(), "a check leaves nothing behind");
    assert!(Log::open(&rotated(&path)).is_ok() && path.is_file());
    let below_a_file = rotated(&path.join("log"));
    assert!(Log::check(&below_a_file).is_ok() && Log::open(&below_a_file).is_ok());
}

#[test]
fn sink_error_is_logged_after_the_next_line() {
    let (written, lines) = channel();
    let sink = FailingSink(written, Some("a file stays".to_owned()));
    let queue = start_queue(Box::new(sink), LogFormat::Json).unwrap();
    for _ in 0..2 {
        queue.push(Line { level: Level::INFO, text: b"line\n" });
        assert!(queue.flush(Instant::now() + LIMIT));
    }
    let lines: Vec<Vec<u8>> = lines.try_iter().collect();
    assert_eq!((lines.len(), &*lines[0], &*lines[2]), (3, &b"line\n"[..], &b"line\n"[..]));
    let told: Value = serde_json::from_slice(&lines[1]).unwrap();
    assert_eq!((&told["level"], &told["error"]), (&"warn".into(), &"a file stays".into()));
}

/// etcd's issue 22214: a stalled log stopped the server.
#[test]
fn stalled_sink_drops_lines_and_never_blocks() {
    let (release, go) = channel::<()>();
    let (written, lines) = channel();
    let queue =
        start_queue(Box::new(Stream(StalledSink { go, written })), LogFormat::Json).unwrap();
    let pushed = 3 * LINES_MAX;
    for _ in 0..pushed {
        queue.push(Line { level: Level::INFO, text: b"line\n" });
    }
    // The thread may have taken up to one full buffer, besides the one that waits.
    let dropped = usize::try_from(queue.dropped_total()).unwrap();
    assert!((pushed - 2 * LINES_MAX..=pushed - LINES_MAX).contains(&dropped));
    assert!(!queue.flush(Instant::now()), "a stalled sink cannot have been flushed");

    drop(release);
    assert!(queue.flush(Instant::now() + LIMIT));
    let written: Vec<Vec<u8>> = lines.try_iter().collect();
    let (plain, notices): (Vec<_>, Vec<_>) =
        written.into_iter().partition(|line| line.as_slice() == b"line\n");
    assert_eq!(plain.len() + dropped, pushed);
    let counted: u64 = notices
        .iter()
        .map(|line| serde_json::from_slice::<Value>(line).unwrap()["dropped"].as_u64().unwrap())
        .sum();
    assert_eq!(usize::try_from(counted).unwrap(), dropped);
}

#[test]
fn password_of_a_url_is_hidden_in_the_message_and_in_fields() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("log");
    let (log, subscriber) = Log::open(&to_file(&path, LogLevel::Info)).unwrap();
    let url = "http://u:s3cret@a:2380";
    with_default(subscriber, || warn!(url, urls = ?[url], "cannot reach {url}"));
    assert!(log.flush(LIMIT));
    let text = std::fs::read_to_string(&path).unwrap();
    assert_eq!(text.matches("http://***@a:2380").count(), 3, "{text}");
}
