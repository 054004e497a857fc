//! `txn`

mod compare;
mod show;

use std::ffi::OsString;
use std::io::BufRead;

use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{Compare, RequestOp, TxnRequest};
use clap::{Args, Parser};
use encoding_rs::{Encoding, UTF_8};

use super::{del, get, put};
use crate::flags::{Line, wrong};
use crate::model::failure::Failure;
use crate::model::words;
use crate::output::MESSAGE;
use crate::process::program::usage;
use crate::session::context::Context;

/// Lines of one transaction; a member takes far fewer.
const LINES_MAX: usize = 100_000;

/// Bytes of input allowed for each byte of `--max-request-bytes`: an escape such as `\x00` takes four.
const INPUT_BYTES_PER_BYTE: u64 = 4;

/// Input allowed beyond that, for command words, flags and white space.
const INPUT_BYTES_EXTRA: u64 = 1 << 20;

/// Characters of an invalid line that its error repeats.
const SHOWN_CHARS_MAX: usize = 200;

/// The flags of `txn`.
#[derive(Args, Debug)]
#[command(override_usage = usage("txn [flags]"))]
pub struct Txn {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Prompt for each section of the transaction
    #[arg(short, long)]
    interactive: bool,
}

/// One request line of a transaction.
#[derive(Parser)]
enum Step {
    Get(get::Get),
    Put(put::Put),
    Del(del::Del),
}

impl Txn {
    /// Reads a transaction from stdin, sends it and prints the response.
    pub async fn run(self, context: &mut Context) -> Result<(), Failure> {
        if !self.words.is_empty() {
            return Err(wrong("txn command does not accept argument"));
        }
        context.printer.takes(MESSAGE)?;
        let session = context.session().await?;
        let mut prompt = |text| {
            if self.interactive {
                context.printer.line(text).and_then(|()| context.printer.flush())
            } else {
                Ok(())
            }
        };
        let bytes_left = (context.global.max_request_bytes as u64)
            .saturating_mul(INPUT_BYTES_PER_BYTE)
            .saturating_add(INPUT_BYTES_EXTRA);
        let mut input = Input { stream: std::io::stdin().lock(), bytes_left };
        prompt("compares:")?;
        let compare = input.part(condition)?;
        prompt("success requests (get, put, del):")?;
        let success = input.part(step)?;
        prompt("failure requests (get, put, del):")?;
        let failure = input.part(step)?;
        let answer = session.ask(&TxnRequest { compare, success, failure }).await?;
        Ok(show::show(&mut context.printer, &answer)?)
    }
}

/// The text of a transaction.
struct Input<R> {
    stream: R,
    /// What remains of the size limit of all three parts together.
    bytes_left: u64,
}

impl<R: BufRead> Input<R> {
    /// Reads lines up to an empty one. Input that ends earlier was cut off, and nothing is sent.
    ///
    /// Lines are parsed after all are read, because parsing is slow and endless input must be refused quickly.
    fn part<T>(&mut self, parse: impl Fn(&[u8]) -> Result<T, Failure>) -> Result<Vec<T>, Failure> {
        let mut lines = Vec::new();
        let is_complete = loop {
            match self.line()? {
                Some(line) if line.is_empty() => break true,
                Some(_) if lines.len() == LINES_MAX => {
                    let text = format!("the transaction has more than {LINES_MAX} lines; split it");
                    return Err(Failure::Input(text));
                }
                Some(line) => lines.push(line),
                None => break false,
            }
        };
        let parsed = lines.iter().map(|line| parse(line)).collect::<Result<_, _>>()?;
        if !is_complete {
            let text = "EOF (each of the three parts ends with an empty line)";
            return Err(Failure::Input(text.to_owned()));
        }
        Ok(parsed)
    }

    /// The next complete line, without surrounding white space or a byte-order mark.
    fn line(&mut self) -> Result<Option<Vec<u8>>, Failure> {
        let line = bounded::read_line(&mut self.stream, self.bytes_left).map_err(|error| {
            Failure::Input(if bounded::is_too_large(&error) {
                "the transaction is too large; split it, or raise --max-request-bytes".into()
            } else {
                format!("cannot read stdin: {error}")
            })
        })?;
        self.bytes_left -= line.len() as u64;
        // Not decoded, because keys and values may be any bytes.
        let (encoding, mark_bytes) = Encoding::for_bom(&line).unwrap_or((UTF_8, 0));
        if encoding != UTF_8 {
            return Err(Failure::Input("the transaction is in UTF-16; save it as UTF-8".into()));
        }
        let text = &line[mark_bytes..];
        Ok(text.ends_with(b"\n").then(|| text.trim_ascii().to_vec()))
    }
}

fn condition(line: &[u8]) -> Result<Compare, Failure> {
    compare::read(line).map_err(|error| Failure::Input(error.to_string()))
}

fn step(line: &[u8]) -> Result<RequestOp, Failure> {
    let shown: String = String::from_utf8_lossy(line).chars().take(SHOWN_CHARS_MAX).collect();
    let words = words::split(line).map_err(|error| Failure::Input(error.to_string()))?;
    if words.len() < 2 {
        return Err(Failure::Input(format!("invalid txn compare request: {shown}")));
    }
    let step = Step::read(words);
    let step = step.map_err(|_| Failure::Input(format!("invalid txn request: {shown}")))?;
    let request = match step {
        Step::Get(get) => Request::RequestRange(get.request()?),
        Step::Put(put) => Request::RequestPut(put.request(|| Ok(None))?),
        Step::Del(del) => Request::RequestDeleteRange(del.request()?),
    };
    Ok(RequestOp { request: Some(request) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_end_with_an_empty_line_including_crlf() {
        let stream = "\u{feff}put a 1\r\n put  b  2 \n\r\nget a\n".as_bytes();
        let mut input = Input { stream, bytes_left: 100 };
        assert_eq!(input.part(step).unwrap().len(), 2);
        assert_eq!(input.part(step).unwrap_err().code(), 3);
    }

    #[test]
    fn bytes_that_are_not_utf8_are_kept_and_utf16_is_refused() {
        let line = |stream: &[u8]| Input { stream, bytes_left: 100 }.line();
        assert_eq!(line(b"\xef\xbb\xbfput a \xff\n").unwrap().unwrap(), b"put a \xff");
        let error = line(b"\xff\xfep\0\n\0").unwrap_err();
        assert!(error.to_string().contains("save it as UTF-8"), "{error}");
    }

    #[test]
    fn endless_input_is_refused_with_or_without_line_ends() {
        let stream = std::io::BufReader::new(std::io::repeat(0));
        let error = Input { stream, bytes_left: 1000 }.part(step).unwrap_err();
        assert!(error.to_string().contains("--max-request-bytes"), "{error}");
        let lines = "get a\n".repeat(LINES_MAX + 1);
        for (bytes_left, expected) in [(1000, "too large"), (u64::MAX, "lines")] {
            let error = Input { stream: lines.as_bytes(), bytes_left }.part(step).unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
    }

    #[test]
    fn request_lines_accept_command_flags() {
        let Some(Request::RequestRange(get)) = step(b"get --prefix a --limit 2").unwrap().request
        else {
            panic!("expected a range request")
        };
        assert_eq!((get.limit, &get.range_end[..]), (2, &b"b"[..]));
        assert_eq!(step(b"put a").unwrap_err().code(), 128);
        assert_eq!(step(b"put a b --bogus").unwrap_err().code(), 3);
        assert_eq!(step(b"lease list").unwrap_err().code(), 3);
    }
}
