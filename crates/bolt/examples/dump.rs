//! Prints a bolt file: what its check finds, then each bucket with its pairs in hexadecimal.
//! `cargo run -p quorate-bolt --example dump -- FILE`

use std::env;
use std::io::{self, BufWriter, Write};
use std::process::ExitCode;

use base16ct::HexDisplay;
use bolt::{ReadError, Reader};

fn main() -> ExitCode {
    let Some(path) = env::args().nth(1) else {
        eprintln!("usage: dump FILE");
        return ExitCode::FAILURE;
    };
    match Reader::open(path).map_err(io::Error::other).and_then(|reader| dump(&reader)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn dump(reader: &Reader) -> io::Result<()> {
    let other = |error: ReadError| io::Error::other(error);
    let mut out = BufWriter::new(io::stdout().lock());
    writeln!(out, "{:?}", reader.check().map_err(other)?)?;
    for name in reader.names() {
        let name = name.map_err(other)?;
        writeln!(out, "{}", name.escape_ascii())?;
        let bucket = reader.bucket(&name).map_err(other)?;
        for pair in bucket.into_iter().flatten() {
            let (key, value) = pair.map_err(other)?;
            writeln!(out, "  {:x} {:x}", HexDisplay(&key), HexDisplay(&value))?;
        }
    }
    out.flush()
}
