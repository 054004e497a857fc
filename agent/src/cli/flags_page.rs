//! docs/reference/flags.md: the tables of a member's flags, and the flags of the subcommands.

use clap::{Arg, Command};

use super::{archive, proxies, snapshot};
use crate::config;
use crate::roles::recover;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/flags.md");

const HEAD: &str = "\n| Flag | Value | Default | Description |\n|---|---|---|---|\n";

fn page() -> String {
    config::flags_markdown()
        + &section("quorate recover", &recover::definition())
        + &section("quorate archive", &archive::definition())
        + &snapshot::definition().get_subcommands().map(of_snapshot).collect::<String>()
        + &proxies().iter().map(|(_, proxy)| of_proxy(proxy)).collect::<String>()
}

fn of_snapshot(command: &Command) -> String {
    section(&format!("quorate snapshot {} FILE", command.get_name()), command)
}

/// A proxy's flags belong to its `start` subcommand. They have no environment variables or configuration keys.
fn of_proxy(proxy: &Command) -> String {
    let start = proxy.find_subcommand("start").expect("every proxy has a start subcommand").clone();
    let about = proxy.get_about().cloned().unwrap_or_default();
    section(&format!("{} start", proxy.get_name()), &start.about(about))
}

fn section(title: &str, command: &Command) -> String {
    let rows = command.get_arguments().filter(|arg| !arg.is_positional()).map(row);
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    format!("\n## {title}\n\n{about}\n{HEAD}{}", rows.collect::<String>())
}

fn row(flag: &Arg) -> String {
    let value = flag.get_value_names().and_then(|names| names.first());
    let value = if flag.get_action().takes_values() { value } else { None };
    let default = match flag.get_default_values().first().and_then(|value| value.to_str()) {
        None | Some("") => String::new(),
        Some(text) => format!("`{text}`"),
    };
    let name = flag.get_long().unwrap_or_default();
    let help = flag.get_help().map(ToString::to_string).unwrap_or_default();
    format!("| `--{name}` | {} | {default} | {help}. |\n", value.map_or("", |name| name.as_str()))
}

/// With `QUORATE_DOCS=write` in the environment this writes the page: `cargo xtask docs`.
#[test]
fn flags_page_matches_the_flag_tables() {
    if std::env::var_os("QUORATE_DOCS").is_some_and(|mode| mode == "write") {
        std::fs::write(PATH, page()).unwrap();
    }
    let written = std::fs::read_to_string(PATH).unwrap();
    assert!(written == page(), "docs/reference/flags.md is out of date: run cargo xtask docs");
}
