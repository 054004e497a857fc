//! Writes all pairs of a bolt file to a new one, which has no free pages then.
//! `cargo run -p quorate-bolt --example copy -- FROM TO`

use std::env;
use std::fs::File;
use std::io::{self, Error};
use std::path::Path;

use bolt::{Reader, Writer};

fn main() -> io::Result<()> {
    let mut paths = env::args_os().skip(1);
    let (Some(from), Some(to), None) = (paths.next(), paths.next(), paths.next()) else {
        return Err(Error::other("usage: copy FROM TO"));
    };
    let reader = Reader::open(from).map_err(Error::other)?;
    copy(&reader, Path::new(&to))
}

fn copy(reader: &Reader, to: &Path) -> io::Result<()> {
    let mut writer = Writer::new(File::create_new(to)?)?;
    for name in reader.names() {
        let name = name.map_err(Error::other)?;
        let mut to = writer.bucket(&name).map_err(Error::other)?;
        for pair in reader.bucket(&name).map_err(Error::other)?.into_iter().flatten() {
            let (key, value) = pair.map_err(Error::other)?;
            to.put(&key, &value).map_err(Error::other)?;
        }
        to.finish().map_err(Error::other)?;
    }
    writer.finish().map_err(Error::other)?.sink.sync_all()
}
