//! Reads audit lines from files that may be compressed, damaged or shared with another log.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use client::audit::{AuditLine, DROPPED_MESSAGE, MESSAGE};
use client::printable::{escape, unescape};
use flate2::bufread::MultiGzDecoder;

use crate::model::failure::{Failure, without_errno};

/// Several times the longest line that a member writes.
const LINE_BYTES_MAX: u64 = 1 << 20;

const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];

/// What a file says about its own completeness.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct FileSummary {
    requests: u64,
    /// Lines that the member reported as dropped.
    dropped: u64,
    /// The time of the last such report.
    dropped_at: String,
    /// Lines that begin like audit lines but cannot be parsed.
    damaged: u64,
}

impl FileSummary {
    /// One line for each reason why requests may be missing.
    pub fn warnings(&self) -> Vec<String> {
        let Self { requests, dropped, dropped_at, damaged } = self;
        let warnings = [
            (*requests == 0, "no audit lines; is this a file of --audit-log?".to_owned()),
            (
                *dropped > 0,
                format!(
                    "the member dropped {dropped} lines, the last at {dropped_at}; requests are missing"
                ),
            ),
            (*damaged > 0, format!("skipped {damaged} damaged lines")),
        ];
        warnings.into_iter().filter_map(|(applies, warning)| applies.then_some(warning)).collect()
    }
}

/// Passes each request of the file, or of stdin for `-`, to `visit`.
///
/// # Errors
/// When the file cannot be read.
pub fn read(path: &Path, visit: impl FnMut(AuditLine<'static>)) -> Result<FileSummary, Failure> {
    open(path).and_then(|input| read_lines(input, visit)).map_err(|error| {
        let cause = without_errno(&error.to_string());
        Failure::Input(format!(
            "cannot read {path:?}: {cause}; give a readable file written by --audit-log"
        ))
    })
}

fn open(path: &Path) -> io::Result<Box<dyn BufRead>> {
    let mut input: Box<dyn BufRead> = if path.as_os_str() == "-" {
        Box::new(io::stdin().lock())
    } else {
        Box::new(BufReader::new(File::open(path)?))
    };
    if input.fill_buf()?.starts_with(&GZIP_MAGIC) {
        input = Box::new(BufReader::new(MultiGzDecoder::new(input)));
    }
    Ok(input)
}

fn read_lines(
    mut input: impl BufRead,
    mut visit: impl FnMut(AuditLine<'static>),
) -> io::Result<FileSummary> {
    let mut summary = FileSummary::default();
    loop {
        let text = bounded::read_line(&mut input, LINE_BYTES_MAX)?;
        if text.is_empty() {
            return Ok(summary);
        }
        // The member's other log lines begin with their level or their time.
        if !text.starts_with(br#"{"ts":"#) {
            continue;
        }
        match serde_json::from_slice(&text).map(printable) {
            Ok(line) if line.msg == MESSAGE => {
                summary.requests += 1;
                visit(line);
            }
            Ok(line) if line.msg == DROPPED_MESSAGE => {
                summary.dropped = summary.dropped.saturating_add(line.dropped.unwrap_or_default());
                summary.dropped_at = line.ts.into_owned();
            }
            Ok(_) => {}
            Err(_) => summary.damaged += 1,
        }
    }
}

/// Escapes what is not escaped yet. A member's lines stay as they are, but a file may come from anywhere.
fn printable(mut line: AuditLine<'static>) -> AuditLine<'static> {
    let AuditLine {
        ts,
        member,
        api,
        user,
        certificate,
        user_agent,
        operation,
        target,
        result,
        error,
        keys,
        ..
    } = &mut line;
    let keys = keys.iter_mut().flat_map(|key| [&mut key.key, &mut key.range_end]);
    for text in [ts, member, api, user, certificate, user_agent, operation, target, result, error]
        .into_iter()
        .chain(keys)
    {
        if !text.bytes().all(|byte| (b' '..=b'~').contains(&byte)) {
            *text = Cow::Owned(escape(&unescape(text)).into_owned());
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_lines_are_skipped_and_gaps_reported() {
        let text = [
            r#"{"level":"info","ts":"t0","msg":"audit"}"#.to_owned(),
            r#"{"ts":"t1","msg":"audit","user":"a\u001b[2J\\x0a"}"#.to_owned(),
            r#"{"ts":"t2","msg":"au"#.to_owned(),
            format!(r#"{{"ts":"t3","msg":"{DROPPED_MESSAGE}","dropped":7}}"#),
        ];
        let mut users = Vec::new();
        let summary = read_lines(text.join("\n").as_bytes(), |line| users.push(line.user)).unwrap();
        assert_eq!(users, [r"a\x1b[2J\x0a"]);
        assert_eq!(
            summary,
            FileSummary { requests: 1, dropped: 7, dropped_at: "t3".into(), damaged: 1 }
        );
        assert_eq!(summary.warnings().len(), 2);
    }

    #[test]
    fn compressed_file_is_read() {
        use std::io::Write;
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut encoder = flate2::write::GzEncoder::new(&file, flate2::Compression::fast());
        encoder.write_all(br#"{"ts":"t1","msg":"audit"}"#).unwrap();
        encoder.finish().unwrap();
        assert_eq!(read(file.path(), drop).unwrap().requests, 1);
    }
}
