//! `watch --interactive`: starts watches from lines on stdin.

use std::ffi::OsString;
use std::{io, thread};

use api::etcdserverpb::WatchResponse;
use clap::Parser;
use client::CallError;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::sync::{broadcast, mpsc};

use super::words::from_environment;
use super::{Watch, WatchSpec, show, wrong};
use crate::flags::{Line, explained};
use crate::model::failure::Failure;
use crate::model::words;
use crate::output::{Printer, complain};
use crate::session::Session;
use crate::session::watcher::Watcher;

/// The maximum number of buffered input lines.
const LINES_MAX: usize = 16;

/// Longest line: a key and a range end as long as a request may be.
const LINE_BYTES_MAX: u64 = 4 << 20;

/// The maximum number of concurrent watches.
const WATCHES_MAX: usize = 1_000;

/// One input line of an interactive watch.
#[derive(Parser)]
enum InputLine {
    Watch(Watch),
}

/// Starts watches from stdin until EOF, and prints their events.
pub async fn run(session: &Session, printer: &mut Printer) -> Result<(), Failure> {
    let mut lines = lines();
    let (progress, _) = broadcast::channel(LINES_MAX);
    let mut watches = FuturesUnordered::new();
    loop {
        let line = tokio::select! {
            line = lines.recv() => line,
            Some((watch, response)) = watches.next() => {
                let (watch, response): (Running<'_>, Result<WatchResponse, CallError>) =
                    (watch, response);
                let response = response?;
                show::show(printer, &response, &watch.program).await?;
                if !response.canceled {
                    watches.push(watch.step());
                }
                continue;
            }
        };
        let line = line.unwrap_or_else(|| Err(io::Error::other("EOF")));
        let line = line.map_err(|error| {
            Failure::Input(format!("error reading watch request line: {error}"))
        })?;
        if line.trim_ascii() == b"progress" {
            // Sending fails only if there are no watches.
            let _ = progress.send(());
        } else if let Some(WatchSpec { request, program }) = order(&line)? {
            if watches.len() == WATCHES_MAX {
                return Err(Failure::Input(format!("more than {WATCHES_MAX} watches")));
            }
            let watcher = Watcher::new(session, request);
            watches.push(Running { watcher, program, progress: progress.subscribe() }.step());
        }
    }
}

/// An active watch, the program to run for its events, and its channel of progress requests.
struct Running<'a> {
    watcher: Watcher<'a>,
    program: Vec<OsString>,
    progress: broadcast::Receiver<()>,
}

impl Running<'_> {
    async fn step(mut self) -> (Self, Result<WatchResponse, CallError>) {
        loop {
            tokio::select! {
                response = self.watcher.next() => return (self, response),
                Ok(()) = self.progress.recv() => self.watcher.ask_progress(),
            }
        }
    }
}

/// Parses a `watch` line. For other commands, prints an error and returns `None`.
fn order(line: &[u8]) -> Result<Option<WatchSpec>, Failure> {
    let words = words::split(line).map_err(|error| Failure::Input(error.to_string()))?;
    let invalid = |why| {
        complain(&format!("Invalid command {} ({why})", String::from_utf8_lossy(line.trim_ascii())))
    };
    if words.is_empty() {
        return Ok(None);
    }
    if words[0] != "watch" {
        invalid("only support watch")?;
        return Ok(None);
    }
    if words.len() < 2 && from_environment()?.is_none() {
        invalid("command type or key is not provided")?;
        return Ok(None);
    }
    let open = words.last().is_some_and(|word| word == "--");
    let InputLine::Watch(watch) =
        InputLine::read(words).map_err(|error| wrong(explained(&error)))?;
    watch.order(open).map(Some)
}

/// Reads the lines of stdin on a separate thread, because the read can block indefinitely.
fn lines() -> mpsc::Receiver<io::Result<Vec<u8>>> {
    let (sender, receiver) = mpsc::channel(LINES_MAX);
    thread::spawn(move || {
        // Ends at EOF or when the receiver is dropped, which happens at the first error.
        loop {
            let mut line = bounded::read_line(io::stdin().lock(), LINE_BYTES_MAX);
            if let Ok(line) = &mut line {
                if line.is_empty() {
                    return;
                }
                line.pop_if(|end| *end == b'\n');
            }
            if sender.blocking_send(line).is_err() {
                return;
            }
        }
    });
    receiver
}
