//! The Rust of etcd's messages is checked in, so that nobody has to build a compiler of .proto files
//! first. Here is that compiler, and whether what is checked in is what the files say.

mod schema;

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

/// The files, and those they import.
const PROTO: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../crates/api/proto");
/// A module for each package, and `schema.rs`.
const GENERATED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../crates/api/src/generated");

const FILES: [&str; 6] =
    ["rpc.proto", "auth.proto", "mvcc.proto", "v3lock.proto", "v3election.proto", "health.proto"];

/// With `QUORATE_DOCS=write` in the environment this writes them: `cargo xtask proto`.
#[test]
fn generated_code_matches_the_proto_files() {
    if std::env::var_os("QUORATE_DOCS").is_some_and(|mode| mode == "write") {
        generate(Path::new(GENERATED));
    }
    let fresh = tempfile::tempdir().unwrap();
    generate(fresh.path());
    let is_current = read(fresh.path()).unwrap() == read(Path::new(GENERATED)).unwrap();
    assert!(is_current, "crates/api/src/generated is out of date: run cargo xtask proto");
}

/// protox parses the files, prost writes the messages, and `schema` what their fields are called in
/// JSON.
fn generate(directory: &Path) {
    let files = protox::compile(FILES, [PROTO]).expect("the files can be parsed");
    fs::write(directory.join("schema.rs"), schema::tables(&files))
        .expect("the generated file can be written");
    let mut config = prost_build::Config::new();
    config
        .bytes(["."])
        .out_dir(directory)
        .compile_fds(files)
        .expect("prost supports every feature that the .proto files use");
}

/// Names and contents.
fn read(directory: &Path) -> io::Result<BTreeMap<String, String>> {
    let files = fs::read_dir(directory)?.map(|file| {
        let file = file?;
        let name = file.file_name().to_string_lossy().into_owned();
        Ok((name, fs::read_to_string(file.path())?))
    });
    files.collect()
}
