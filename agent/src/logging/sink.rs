//! Log sinks: a stream, a rotating file or the journal.

use std::io::{self, Write};
use std::sync::Arc;

use tracing::Level;

/// A line as it is written, its line feed included, and how important it is.
#[derive(Clone, Debug)]
pub(super) struct Line {
    pub(super) level: Level,
    pub(super) text: Arc<[u8]>,
}

/// Takes lines one by one, on a thread of its own: it may wait.
pub(super) trait Sink: Send {
    /// Writes a line as a whole.
    fn write(&mut self, line: &Line) -> io::Result<()>;

    /// Takes a background error that has not been reported yet.
    fn sink_error(&mut self) -> Option<String> {
        None
    }
}

/// A stream that somebody reads.
pub(super) struct Stream<W>(pub(super) W);

impl<W: Write + Send> Sink for Stream<W> {
    fn write(&mut self, line: &Line) -> io::Result<()> {
        // Written at once, so lines of several processes on one file do not mix.
        self.0.write_all(&line.text)?;
        self.0.flush()
    }
}
