//! Converts the alerts and the dashboard in docs/ to the format of relation `cos-agent`. Doing this at build time keeps
//! a YAML parser and a compressor out of the charm's program, which runs in every hook.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::{env, fs};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lzma_rust2::{XzOptions, XzWriter};
use serde_json::{Value, json};

/// xz compression level. Higher levels gain nothing at this size.
const PRESET: u32 = 6;

fn main() {
    let docs = Path::new(&variable("CARGO_MANIFEST_DIR")).join("../docs");
    let made = PathBuf::from(variable("OUT_DIR"));
    let alerts: Value = serde_yaml::from_str(&read(&docs.join("alerts.yml"))).expect("YAML");
    write(&made.join("alerts.json"), &alerts.to_string());
    let dashboard = serde_json::from_str(&read(&docs.join("dashboard.json"))).expect("JSON");
    write(&made.join("dashboard.txt"), &packed(&tagged(dashboard)));
}

fn variable(name: &str) -> String {
    env::var(name).expect("cargo sets this variable for build scripts")
}

fn read(path: &Path) -> String {
    println!("cargo::rerun-if-changed={}", path.display());
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn write(path: &Path, text: &str) {
    fs::write(path, text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
}

/// Adds the tag by which the Grafana charm identifies the dashboard's charm.
fn tagged(mut dashboard: Value) -> Value {
    dashboard["tags"].as_array_mut().expect("a list of tags").push(json!("charm: quorate"));
    dashboard
}

/// Encodes the dashboard as the interface requires: xz, then base64.
fn packed(dashboard: &Value) -> String {
    let writer = XzWriter::new(Vec::new(), XzOptions::with_preset(PRESET));
    let mut writer = writer.expect("a preset is valid");
    writer.write_all(dashboard.to_string().as_bytes()).expect("writing to memory cannot fail");
    STANDARD.encode(writer.finish().expect("writing to memory cannot fail"))
}
