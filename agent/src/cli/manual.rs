//! The man page `deploy/quorate.1`, from the tables of flags and the definition of `quorate admin`.
//!
//! `ctl/src/cli/documents.rs` explains why `quoratectl` has its own writer.

use clap::{Arg, Command};

use super::{proxies, snapshot};
use crate::admin;
use crate::config::command_line;
use crate::config::flags::GROUPS;
use crate::roles::recover;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/quorate.1");

const HEAD: &str = "\
.\\\" Written by `cargo xtask docs` from the tables in agent/src/config/flags; do not edit.
.TH QUORATE 1 \"\" Quorate
.SH NAME
quorate \\- etcd\\-compatible key\\-value store
.SH SYNOPSIS
\\fBquorate\\fR [\\fIflags\\fR]
.br
\\fBquorate check\\fR [\\fIflags\\fR]
.br
\\fBquorate admin\\fR [\\fIcommand\\fR]
.br
\\fBquorate recover\\fR [\\fIflags\\fR]
.br
\\fBquorate archive \\-\\-data\\-dir\\fR \\fIpath\\fR
.br
\\fBquorate boot\\fR [\\fIflags\\fR]
.br
\\fBquorate discovery\\fR [\\fIflags\\fR]
.br
\\fBquorate gateway start\\fR [\\fIflags\\fR]
.br
\\fBquorate grpc\\-proxy start\\fR [\\fIflags\\fR]
.br
\\fBquorate snapshot\\fR [\\fIcommand\\fR]
";

const REST: &str = "\
.SH FILES
.TP
.I /etc/quorate/quorate.yaml
Configuration file of the packaged service.
.TP
.I /var/lib/quorate
Data directory of the packaged service.
.SH EXIT STATUS
0 if the member was stopped or removed from its cluster, 1 if it could not start or hit a fatal error,
2 if the command line is invalid.
.SH SEE ALSO
.BR etcdctl (1),
.BR systemctl (1),
https://github.com/quorate/quorate
";

/// The whole page.
fn page() -> String {
    let command = command_line::command();
    let mut page = format!("{HEAD}.SH DESCRIPTION{}.SH OPTIONS", paragraphs(command_line::ABOUT));
    page += &paragraphs(command_line::AFTER_HELP);
    for title in GROUPS.map(|(group, _)| group.title()) {
        page += &format!(".SS {}\n", escaped(title));
        let of_group = |arg: &&Arg| arg.get_help_heading() == Some(title);
        page.extend(command.get_arguments().filter(of_group).map(option));
    }
    let proxies: String = proxies().iter().map(|(word, proxy)| section(word, proxy)).collect();
    page + ".SH ADMIN\n"
        + &admin()
        + &section("recover", &recover::definition())
        + &proxies
        + ".SH SNAPSHOT\n"
        + &backups()
        + REST
}

/// The section for `quorate snapshot`: its subcommands, their flags, and the text that follows them in the help.
fn backups() -> String {
    let definition = snapshot::definition();
    let each = definition.get_subcommands().map(|command| {
        let flags: String = command.get_opts().map(option).collect();
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        format!("{}{flags}", entry(command.get_name(), "file", &format!("{about}.")))
    });
    let commands: String = each.collect();
    let rest = definition.get_after_help().map(ToString::to_string).unwrap_or_default();
    format!("{commands}{}", paragraphs(&rest).trim_start())
}

/// The section for another subcommand: its description, its flags, and the text that follows them in the help.
fn section(word: &str, definition: &Command) -> String {
    // A proxy's flags belong to its `start` subcommand; `recover` has them directly.
    let start = definition.find_subcommand("start").unwrap_or(definition);
    let about = definition.get_about().map(ToString::to_string).unwrap_or_default();
    let flags: String = start.get_arguments().map(option).collect();
    let rest = start.get_after_help().map(ToString::to_string).unwrap_or_default();
    format!(
        ".SH {}\n{}\n{flags}{}",
        escaped(&word.to_uppercase()),
        escaped(&about),
        paragraphs(&rest).trim_start()
    )
}

/// The section for `quorate admin`: its subcommands, its flags, and the text that follows them in the help.
fn admin() -> String {
    let definition = admin::definition();
    let flags: String = definition.get_arguments().map(option).collect();
    let rest = definition.get_after_help().map(ToString::to_string).unwrap_or_default();
    format!("{}{flags}{}", commands(&definition, ""), paragraphs(&rest).trim_start())
}

fn commands(of: &Command, before: &str) -> String {
    let each = of.get_subcommands().map(|command| {
        let name = format!("{before}{}", command.get_name());
        if command.has_subcommands() {
            return commands(command, &format!("{name} "));
        }
        let values = command.get_positionals().map(|arg| arg.get_id().as_str());
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        entry(&name, &values.collect::<Vec<_>>().join(" "), &format!("{about}."))
    });
    each.collect()
}

fn option(arg: &Arg) -> String {
    let value = match arg.get_value_names() {
        Some([value]) if value != "bool" => value.as_str(),
        _ => "",
    };
    let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
    entry(&format!("--{}", arg.get_long().unwrap_or_default()), value, &help)
}

fn entry(name: &str, value: &str, help: &str) -> String {
    let value = if value.is_empty() { String::new() } else { format!(" \\fI{value}\\fR") };
    format!(".TP\n\\fB{}\\fR{value}\n{}\n", escaped(name), escaped(help))
}

/// Converts help text to troff. Indented lines keep their line breaks.
fn paragraphs(text: &str) -> String {
    let each = text.split("\n\n").map(|paragraph| {
        if paragraph.starts_with(' ') {
            format!(".PP\n{}", verbatim(paragraph))
        } else {
            format!(".PP\n{}\n", lines(paragraph))
        }
    });
    format!("\n{}", each.collect::<String>())
}

fn verbatim(text: &str) -> String {
    format!(".nf\n{}\n.fi\n", lines(text.trim_end()))
}

fn lines(text: &str) -> String {
    text.lines().map(escaped).collect::<Vec<_>>().join("\n")
}

/// Escapes text so that troff prints it literally and it can be copied into a shell.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    if text.starts_with(['.', '\'']) {
        escaped += "\\&";
    }
    for letter in text.chars() {
        match letter {
            '\\' => escaped += "\\e",
            '-' => escaped += "\\-",
            '\'' => escaped += "\\(aq",
            '`' => escaped += "\\(ga",
            '^' => escaped += "\\(ha",
            '~' => escaped += "\\(ti",
            letter => escaped.push(letter),
        }
    }
    escaped
}

/// With `QUORATE_DOCS=write` in the environment this writes the page: `cargo xtask docs`.
#[test]
fn man_page_matches_the_flag_tables() {
    if std::env::var_os("QUORATE_DOCS").is_some_and(|mode| mode == "write") {
        std::fs::write(PATH, page()).unwrap();
    }
    let written = std::fs::read_to_string(PATH).unwrap();
    assert!(written == page(), "deploy/quorate.1 is out of date: run cargo xtask docs");
}

#[test]
fn troff_special_characters_are_escaped() {
    assert_eq!(escaped(".x '~/a\\b' --c"), "\\&.x \\(aq\\(ti/a\\eb\\(aq \\-\\-c");
}
