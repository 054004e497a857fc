//! Generates the man page `deploy/quoratectl.1` from the command definitions. Shell completions are generated on demand
//! by `quoratectl completion`.

use clap::{Arg, Args, Command};
use clap_complete::{Shell, generate};

use crate::commands::complete;
use crate::flags::Global;

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/quoratectl.1");

const HEAD: &str = "\
.\\\" Written by `cargo xtask docs` from the commands in ctl/src; do not edit.
.TH QUORATECTL 1 \"\" Quorate
.SH NAME
quoratectl \\- command-line client for Quorate and etcd
.SH SYNOPSIS
\\fBquoratectl\\fR [\\fIflags\\fR] \\fIcommand\\fR
.SH DESCRIPTION
The commands, flags and outputs match etcdctl. When invoked as etcdctl, it uses that name in its output.
.SH COMMANDS
";

const REST: &str = "\
.SH ENVIRONMENT
A global flag that is not on the command line is read from ETCDCTL_<FLAG>, for example ETCDCTL_ENDPOINTS.
ETCDCTL_API=2 selects the commands of the v2 API instead; the help then lists those.
.SH EXIT STATUS
0 on success, 1 if the request failed or timed out, 2 if connecting or authenticating failed, 3 for invalid input, 4 for an
unsupported option value, 5 if interrupted, 6 if the output cannot be written, 128 for invalid arguments.
.SH SEE ALSO
.BR quorate (1),
https://github.com/quorate/quorate
";

fn page() -> String {
    let all = Global::augment_args(Command::new("flags"));
    let flags: String = all.get_arguments().map(flag).collect();
    format!("{HEAD}{}.SH GLOBAL FLAGS\n{flags}{REST}", commands(&complete(), ""))
}

fn commands(of: &Command, before: &str) -> String {
    let each = of.get_subcommands().map(|command| {
        let name = format!("{before}{}", command.get_name());
        if command.has_subcommands() {
            return commands(command, &format!("{name} "));
        }
        let about = command.get_long_about().or(command.get_about());
        let about = about.map(ToString::to_string).unwrap_or_default();
        let own = command.get_arguments().filter(|arg| !arg.is_global_set() && !arg.is_hide_set());
        let own: String = own.filter(|arg| !arg.is_positional()).map(flag).collect();
        let own = if own.is_empty() { own } else { format!(".RS\n{own}.RE\n") };
        let about = escaped(about.trim_end_matches('.')).replace("\n\n", "\n.IP\n");
        format!(".TP\n\\fB{}\\fR\n{about}.\n{own}", escaped(&name))
    });
    each.collect()
}

fn flag(flag: &Arg) -> String {
    let value = flag.get_value_names().and_then(|names| names.first());
    let takes_value = flag.get_action().takes_values();
    let value = value.filter(|_| takes_value).map(|value| format!(" \\fI{}\\fR", escaped(value)));
    let help = flag.get_help().map(ToString::to_string).unwrap_or_default();
    let name = escaped(flag.get_long().unwrap_or_default());
    format!(".TP\n\\fB\\-\\-{name}\\fR{}\n{}.\n", value.unwrap_or_default(), escaped(&help))
}

/// Escapes text so that troff prints it literally.
fn escaped(text: &str) -> String {
    let text = text.replace('\\', "\\e").replace('-', "\\-").replace('\'', "\\(aq");
    if text.starts_with('.') { format!("\\&{text}") } else { text }
}

/// With `QUORATE_DOCS=write` in the environment this writes the page: `cargo xtask docs`.
#[test]
fn checked_in_man_page_is_up_to_date() {
    if std::env::var_os("QUORATE_DOCS").is_some_and(|mode| mode == "write") {
        std::fs::write(PATH, page()).unwrap();
    }
    let written = std::fs::read_to_string(PATH).unwrap_or_default();
    assert!(written == page(), "deploy/quoratectl.1 is out of date: run cargo xtask docs");
}

#[test]
fn shells_complete_commands_and_flags() {
    for shell in [Shell::Bash, Shell::Zsh, Shell::Fish, Shell::PowerShell] {
        let mut script = Vec::new();
        generate(shell, &mut complete(), "quoratectl", &mut script);
        let script = String::from_utf8(script).unwrap();
        for word in ["move-leader", "prev-kv", "write-out"] {
            assert!(script.contains(word), "{shell}: {word}");
        }
    }
}
