//! Prints responses in etcdctl's output formats.

mod columns;
pub mod failure_report;
mod fields;
mod json;
pub mod limits;
mod numbers;
mod simple;
mod table;

pub use columns::{Align, Column, columns};
pub use fields::{
    event_type, events as event_fields, field, header as header_fields, pair as pair_fields,
};
pub use json::{of as json_of, text as json_text};
pub use numbers::{duration, size, time_left};
pub use simple::Pairs;
pub use table::table;

use std::io::{self, BufWriter, StdoutLock, Write};

use client::Answer;
use prost::Message;

use crate::model::failure::Failure;

/// The output format (`--write-out`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// Human-readable text; the default.
    Simple,
    /// All fields, one per line.
    Fields,
    /// JSON as Go writes etcd's messages.
    Json,
    /// The encoded protobuf message.
    Protobuf,
    /// A table with borders.
    Table,
}

impl Format {
    /// Parses a `--write-out` value.
    ///
    /// # Errors
    /// When the format is unknown.
    pub fn named(name: &str) -> Result<Self, Failure> {
        Ok(match name {
            "simple" => Self::Simple,
            "fields" => Self::Fields,
            "json" => Self::Json,
            "protobuf" => Self::Protobuf,
            "table" => Self::Table,
            _ => {
                let text = "unsupported output format (simple, fields, json, protobuf or table)";
                return Err(Failure::Feature(text.to_owned()));
            }
        })
    }

    fn name(self) -> &'static str {
        match self {
            Self::Simple => "simple",
            Self::Fields => "fields",
            Self::Json => "json",
            Self::Protobuf => "protobuf",
            Self::Table => "table",
        }
    }
}

/// The formats that most responses support.
pub const MESSAGE: &[Format] = &[Format::Simple, Format::Fields, Format::Json, Format::Protobuf];

/// All formats.
pub const EVERY: &[Format] =
    &[Format::Simple, Format::Fields, Format::Json, Format::Protobuf, Format::Table];

/// The formats of responses for which etcdctl has no `fields` output.
pub const BARE: &[Format] = &[Format::Simple, Format::Json, Format::Protobuf];

/// The formats of output that combines several responses.
pub const ROWS: &[Format] = &[Format::Simple, Format::Fields, Format::Json, Format::Table];

/// The formats of the commands that etcdctl does not have.
pub const REPORT: &[Format] = &[Format::Simple, Format::Json];

/// The ANSI sequence that moves the cursor to the top left and clears the screen.
pub const CLEAR_SCREEN: &str = "\x1b[H\x1b[J";

/// The method prefix of the membership RPCs.
const MEMBERS: &str = "/etcdserverpb.Cluster/";

/// A buffered writer to stdout, with the output settings.
pub struct Printer {
    /// The output format.
    pub format: Format,
    /// Whether keys and values are shown as hex.
    pub hex: bool,
    out: BufWriter<StdoutLock<'static>>,
}

impl Printer {
    /// Creates a printer, which holds the stdout lock until it is dropped.
    pub fn new(format: Format, hex: bool) -> Self {
        Self { format, hex, out: BufWriter::new(io::stdout().lock()) }
    }

    /// Rejects a format that the command does not support. Call it before sending any request.
    ///
    /// # Errors
    /// When the selected format is not in `formats`.
    pub fn takes(&self, formats: &[Format]) -> Result<(), Failure> {
        if formats.contains(&self.format) {
            return Ok(());
        }
        let text = format!("{} not supported as output format", self.format.name());
        let others: Vec<&str> = formats.iter().map(|format| format.name()).collect();
        Err(Failure::Feature(format!("{text} (here: {})", others.join(", "))))
    }

    /// Prints a response whose `simple` output is just the confirmation `text`.
    ///
    /// # Errors
    /// When stdout is closed.
    pub fn done<T>(&mut self, answer: &Answer<T>, text: &str) -> io::Result<()> {
        self.answer(answer, |out, _| writeln!(out, "{text}"), |_, _| Ok(()))
    }

    /// Prints a response in the selected format. `simple` and `fields` render the formats of those names; `fields` is
    /// called after the header is printed.
    ///
    /// # Errors
    /// When stdout is closed.
    pub fn answer<T>(
        &mut self,
        answer: &Answer<T>,
        simple: impl FnOnce(&mut dyn Write, &T) -> io::Result<()>,
        fields: impl FnOnce(&mut dyn Write, &T) -> io::Result<()>,
    ) -> io::Result<()> {
        match self.format {
            Format::Json => {
                let text = self.as_json(answer);
                self.line(&text)
            }
            Format::Protobuf => self.out.write_all(&answer.bytes),
            Format::Fields => {
                fields::header_of(&mut self.out, &answer.bytes)?;
                fields(&mut self.out, &answer.message)
            }
            Format::Simple | Format::Table => simple(&mut self.out, &answer.message),
        }
    }

    /// Formats a response as JSON. With `--hex`, membership responses have hexadecimal IDs.
    pub fn as_json<T>(&self, answer: &Answer<T>) -> String {
        let hex_ids = self.hex && answer.method.name().starts_with(MEMBERS);
        json::message(answer.method.schema().response, &answer.bytes, hex_ids)
    }

    /// Writes an encoded message that is not a whole response.
    ///
    /// # Errors
    /// When stdout is closed.
    pub fn protobuf(&mut self, message: &impl Message) -> io::Result<()> {
        self.out.write_all(&message.encode_to_vec())
    }

    /// Prints a line.
    ///
    /// # Errors
    /// When stdout is closed.
    pub fn line(&mut self, text: &str) -> io::Result<()> {
        writeln!(self.out, "{text}")
    }

    /// Prints a value as one line of JSON.
    ///
    /// # Errors
    /// When stdout is closed.
    pub fn json_line(&mut self, value: &impl serde::Serialize) -> io::Result<()> {
        serde_json::to_writer(&mut self.out, value)?;
        writeln!(self.out)
    }

    /// The underlying writer, for custom output.
    pub fn out(&mut self) -> &mut dyn Write {
        &mut self.out
    }

    /// Flushes the buffer. Call it before waiting, and before anything else prints.
    ///
    /// # Errors
    /// When stdout is closed.
    pub fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Prints a text as it is.
///
/// # Errors
/// When stdout is closed.
pub fn print(text: &str) -> io::Result<()> {
    io::stdout().write_all(text.as_bytes())
}

/// Prints a line on stderr.
///
/// # Errors
/// When stderr is closed.
pub fn complain(text: &str) -> io::Result<()> {
    writeln!(io::stderr(), "{}", client::redact::hide_passwords(text))
}

/// Prints a warning on stderr. A closed stderr does not stop the command.
pub fn warn(text: &str) {
    let _ = complain(&format!("Warning: {text}"));
}
