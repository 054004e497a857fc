//! Uses the build dependency that Cargo.toml lists only for its features, so that cargo does not report it as unused.

use syn as _;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
