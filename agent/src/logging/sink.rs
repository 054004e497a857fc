//! Log sinks: a stream, a rotating file or the journal.

use std::io::{self, Write};

use tracing::Level;

/// One or more whole lines with their line feeds, and their level.
#[derive(Clone, Copy, Debug)]
pub(super) struct Line<'a> {
    pub(super) level: Level,
    pub(super) text: &'a [u8],
}

/// Takes lines one by one, on a thread of its own: it may wait.
pub(super) trait Sink: Send {
    /// Writes a line as a whole.
    fn write(&mut self, line: Line<'_>) -> io::Result<()>;

    /// Takes a background error that has not been reported yet.
    fn sink_error(&mut self) -> Option<String> {
        None
    }
}

/// A stream that somebody reads.
pub(super) struct Stream<W>(pub(super) W);

impl<W: Write + Send> Sink for Stream<W> {
    fn write(&mut self, line: Line<'_>) -> io::Result<()> {
        // Written at once, so lines of several processes on one file do not mix.
        self.0.write_all(line.text)?;
        self.0.flush()
    }
}
