//! The journal of systemd, over its own protocol: a datagram of `FIELD=value` lines.
//!
//! One existing crate sends on the logging thread, where a hung journal would block a request; the other
//! pulls in fifteen crates. Our lines are short enough not to need the descriptor passing that both
//! provide.

use std::io;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use tracing::Level;

use super::sink::{Line, Sink};

/// Where the journal listens.
const SOCKET: &str = "/run/systemd/journal/socket";

/// A datagram larger than what the kernel takes is cut to this many bytes of text.
const TEXT_BYTES_MAX: usize = 32 << 10;

/// Pause before a line is sent again while the journal restarts, and how often that is done: the
/// queue holds what comes meanwhile.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const RETRIES_MAX: usize = 50;

pub(super) struct Journal {
    socket: UnixDatagram,
    path: PathBuf,
}

impl Journal {
    /// Finds the journal of this machine.
    pub(super) fn open() -> io::Result<Self> {
        Self::open_at(Path::new(SOCKET))
    }

    pub(super) fn open_at(path: &Path) -> io::Result<Self> {
        let socket = UnixDatagram::unbound()?;
        // The socket is not kept connected: a restarted journal has a new socket under the same name.
        UnixDatagram::unbound()?.connect(path)?;
        Ok(Self { socket, path: path.to_owned() })
    }

    fn send(&self, datagram: &[u8]) -> io::Result<()> {
        let mut retries = 0;
        loop {
            match self.socket.send_to(datagram, &self.path) {
                Ok(_) => return Ok(()),
                Err(error) if is_unavailable(&error) && retries < RETRIES_MAX => {
                    retries += 1;
                    thread::sleep(RETRY_PAUSE);
                }
                Err(error) => return Err(error),
            }
        }
    }
}

impl Sink for Journal {
    fn write(&mut self, line: Line<'_>) -> io::Result<()> {
        // After a failed write the line also begins with a line feed, which would end the field.
        let text = line.text.trim_ascii();
        match self.send(&datagram(line.level, text)) {
            Err(error) if error.raw_os_error() == Some(MESSAGE_TOO_LONG) => {
                self.send(&datagram(line.level, &text[..text.len().min(TEXT_BYTES_MAX)]))
            }
            outcome => outcome,
        }
    }
}

const MESSAGE_TOO_LONG: i32 = rustix::io::Errno::MSGSIZE.raw_os_error();

fn is_unavailable(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::ConnectionRefused | io::ErrorKind::NotFound)
}

/// The text has no line feed in it, so it needs no length in front.
fn datagram(level: Level, text: &[u8]) -> Vec<u8> {
    // syslog(3): err, warning, info, debug.
    let priority = match level {
        Level::ERROR => 3,
        Level::WARN => 4,
        Level::INFO => 6,
        Level::DEBUG | Level::TRACE => 7,
    };
    let mut datagram = format!("PRIORITY={priority}\nSYSLOG_IDENTIFIER=quorate\nMESSAGE=");
    let mut bytes = std::mem::take(&mut datagram).into_bytes();
    bytes.extend_from_slice(text);
    bytes.push(b'\n');
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(level: Level, text: &str) -> Line<'_> {
        Line { level, text: text.as_bytes() }
    }

    #[test]
    fn a_line_is_a_datagram_with_its_priority() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("socket");
        let journal = UnixDatagram::bind(&path).unwrap();
        let mut sink = Journal::open_at(&path).unwrap();
        sink.write(line(Level::WARN, "{\"msg\":\"a=b\"}\n")).unwrap();
        let mut buffer = [0; 256];
        let length = journal.recv(&mut buffer).unwrap();
        let expected = "PRIORITY=4\nSYSLOG_IDENTIFIER=quorate\nMESSAGE={\"msg\":\"a=b\"}\n";
        assert_eq!(std::str::from_utf8(&buffer[..length]).unwrap(), expected);
    }

    #[test]
    fn line_logged_during_a_journal_restart_is_not_lost() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("socket");
        let first = UnixDatagram::bind(&path).unwrap();
        let mut sink = Journal::open_at(&path).unwrap();
        drop(first);
        std::fs::remove_file(&path).unwrap();
        let writing = thread::spawn(move || sink.write(line(Level::INFO, "x\n")));
        let second = UnixDatagram::bind(&path).unwrap();
        assert!(second.recv(&mut [0; 256]).unwrap() > 0);
        writing.join().unwrap().unwrap();
    }

    #[test]
    fn line_too_long_for_a_datagram_is_truncated() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("socket");
        let journal = UnixDatagram::bind(&path).unwrap();
        let mut sink = Journal::open_at(&path).unwrap();
        sink.write(line(Level::ERROR, &"x".repeat(8 << 20))).unwrap();
        let mut buffer = vec![0; 2 * TEXT_BYTES_MAX];
        let length = journal.recv(&mut buffer).unwrap();
        assert!((TEXT_BYTES_MAX..TEXT_BYTES_MAX + 100).contains(&length), "{length}");
    }

    #[test]
    fn missing_journal_fails_at_open() {
        let directory = tempfile::tempdir().unwrap();
        assert!(Journal::open_at(&directory.path().join("none")).is_err());
    }
}
