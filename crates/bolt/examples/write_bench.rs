//! How fast a file is written and read: a million pairs with keys as etcd's and values of 256 bytes.
//! `cargo run --release -p quorate-bolt --example write_bench -- FILE`

use std::env;
use std::fs::File;
use std::io;
use std::time::Instant;

use bolt::{Reader, Writer};

const PAIRS: u64 = 1_000_000;
const VALUE_BYTES: usize = 256;

fn main() -> io::Result<()> {
    let path = env::args().nth(1).ok_or_else(|| io::Error::other("usage: write_bench FILE"))?;
    let start = Instant::now();
    let size_bytes = write(&path).map_err(io::Error::other)?;
    println!("written {PAIRS} pairs, {size_bytes} bytes, in {:?}, synced", start.elapsed());

    let start = Instant::now();
    let reader = Reader::open(&path).map_err(io::Error::other)?;
    let bucket = reader.bucket(b"key").map_err(io::Error::other)?;
    let bytes: usize =
        bucket.into_iter().flatten().flatten().map(|(key, value)| key.len() + value.len()).sum();
    println!("read {bytes} bytes of pairs in {:?}", start.elapsed());

    let start = Instant::now();
    println!("{:?} in {:?}", reader.check().map_err(io::Error::other)?, start.elapsed());
    Ok(())
}

fn write(path: &str) -> Result<u64, bolt::WriteError> {
    let mut writer = Writer::new(File::create(path)?)?;
    let mut bucket = writer.bucket(b"key")?;
    let value = [b'v'; VALUE_BYTES];
    for revision in 1..=PAIRS {
        let mut key = [b'_'; 17];
        key[..8].copy_from_slice(&revision.to_be_bytes());
        key[9..].fill(0);
        bucket.put(&key, &value)?;
    }
    bucket.finish()?;
    let finished = writer.finish()?;
    finished.sink.sync_all()?;
    Ok(finished.size_bytes)
}
