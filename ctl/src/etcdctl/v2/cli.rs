//! The command line and the variables of the v2 commands.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::error::{ContextKind, ErrorKind};
use clap::{Arg, Args, CommandFactory, FromArgMatches, Parser};

use super::{Command, Error};
use crate::flags::{each_flag, explained, has_long, path, switch, timeout, tolerant};
use crate::process::program;

const DEFAULT_ENDPOINTS: &str = "http://127.0.0.1:2379,http://127.0.0.1:4001";

/// The command whose second argument starts the command line of another program.
const EXEC_WATCH: &str = "exec-watch";

/// What the command line asks for.
pub enum Request {
    /// Print this text and exit.
    Print(String),
    /// Run this command.
    Run(Box<Global>, Command),
}

/// Use the v2 API of a cluster, with the commands and outputs of ETCDCTL_API=2 etcdctl
#[derive(Parser)]
#[command(name = program::name(), args_override_self = true)]
struct Tool {
    #[command(flatten)]
    global: Global,
    /// Print the version
    #[arg(short, long)]
    version: bool,
    #[command(subcommand)]
    command: Option<Command>,
}

/// The flags of every v2 command.
#[derive(Args, Debug)]
#[command(next_help_heading = "Global options")]
pub struct Global {
    /// Client URLs, separated by commas [default: http://127.0.0.1:2379,http://127.0.0.1:4001]
    #[arg(long, global = true, value_name = "URLS")]
    endpoints: Option<String>,
    /// Deprecated name of --endpoints
    #[arg(long, global = true, value_name = "URLS")]
    endpoint: Option<String>,
    /// Deprecated name of --endpoints
    #[arg(short = 'C', long, global = true, value_name = "URLS")]
    peers: Option<String>,
    /// Use only the given endpoints, not the client URLs of the other members
    #[arg(long, global = true)]
    pub no_sync: bool,
    /// Domain whose SRV records list the endpoints
    #[arg(short = 'D', long, global = true, value_name = "DOMAIN")]
    discovery_srv: Option<String>,
    /// Accept SRV records of endpoints without TLS
    #[arg(long, global = true)]
    insecure_discovery: bool,
    /// Output format: simple, extended or json
    #[arg(short, long, global = true, default_value = "simple", value_name = "FORMAT")]
    pub output: String,
    /// Client certificate
    #[arg(long, global = true, value_name = "FILE", value_parser = path())]
    cert_file: Option<PathBuf>,
    /// Key of the client certificate
    #[arg(long, global = true, value_name = "FILE", value_parser = path())]
    key_file: Option<PathBuf>,
    /// CA certificates that verify the members; without it, those of the system
    #[arg(long, global = true, value_name = "FILE", value_parser = path())]
    ca_file: Option<PathBuf>,
    /// User of the v2 API; prompts for a missing password
    #[arg(short, long, global = true, value_name = "NAME[:PASSWORD]")]
    username: Option<String>,
    /// Time that one endpoint may take to respond; 0 for no limit
    #[arg(long, global = true, default_value = "2s", value_parser = timeout, value_name = "TIME")]
    pub timeout: Duration,
    /// Time that a request may take at all endpoints together; does not apply to watches
    #[arg(long, global = true, default_value = "5s", value_parser = timeout, value_name = "TIME")]
    pub total_timeout: Duration,
    /// Print each request as a curl command on stderr
    #[arg(long, global = true)]
    pub debug: bool,
}

impl Global {
    /// The endpoints as they were given, with a scheme.
    pub fn endpoints(&self) -> Vec<String> {
        let list = setting(&self.endpoints, "ETCDCTL_ENDPOINTS")
            .or_else(|| setting(&self.endpoint, "ETCDCTL_ENDPOINT"))
            .or_else(|| setting(&self.peers, "ETCDCTL_PEERS"));
        let list = list.as_deref().unwrap_or(DEFAULT_ENDPOINTS).split(',').map(str::trim);
        // Default to https when TLS files are configured, so that a password is not sent in the clear.
        let has_tls = self.tls_files().iter().any(Option::is_some);
        let scheme = if has_tls { "https" } else { "http" };
        let url =
            |it: &str| if it.contains("://") { it.to_owned() } else { format!("{scheme}://{it}") };
        list.filter(|endpoint| !endpoint.is_empty()).map(url).collect()
    }

    /// The domain of `--discovery-srv`, and whether endpoints without TLS are accepted from it.
    pub fn discovery(&self) -> Option<(String, bool)> {
        let variable = setting(&None, "ETCDCTL_INSECURE_DISCOVERY");
        let is_insecure =
            self.insecure_discovery || variable.is_some_and(|it| switch(&it) != Ok(false));
        Some((setting(&self.discovery_srv, "ETCDCTL_DISCOVERY_SRV")?, is_insecure))
    }

    /// The client certificate, its key and the CA file.
    pub fn tls_files(&self) -> [Option<PathBuf>; 3] {
        let files = [(&self.cert_file, "CERT"), (&self.key_file, "KEY"), (&self.ca_file, "CA")];
        files.map(|(flag, name)| {
            let variable = std::env::var_os(format!("ETCDCTL_{name}_FILE")).map(PathBuf::from);
            flag.iter().cloned().chain(variable).find(|path| !path.as_os_str().is_empty())
        })
    }

    /// `name[:password]`; empty without a user.
    pub fn username(&self) -> String {
        setting(&self.username, "ETCDCTL_USERNAME").unwrap_or_default()
    }
}

/// A flag's value, else its variable's. An empty value counts as unset.
pub fn setting(flag: &Option<String>, variable: &str) -> Option<String> {
    flag.iter().cloned().chain(std::env::var(variable).ok()).find(|value| !value.is_empty())
}

/// Whether `name` is a command of the v2 API.
pub fn has_command(name: &str) -> bool {
    Tool::command().find_subcommand(name).is_some()
}

/// Parses the words of the process, of which the first is the program's name.
pub fn read(words: Vec<OsString>) -> Result<Request, Error> {
    let definition = Tool::command();
    let words = normalised(&definition, words);
    let parsed = each_flag(definition, tolerant).try_get_matches_from(&words);
    match parsed.and_then(|matches| Tool::from_arg_matches(&matches)) {
        Ok(Tool { version: true, .. }) => {
            let (name, version) = (program::name(), program::version());
            let commit = program::commit_line();
            Ok(Request::Print(format!("{name} version: {version}\nAPI version: 2\n{commit}")))
        }
        Ok(Tool { global, command: Some(command), .. }) => {
            Ok(Request::Run(Box::new(global), command))
        }
        Ok(_) => Ok(Request::Print(Tool::command().render_help().to_string())),
        Err(error) => match error.kind() {
            ErrorKind::DisplayHelp
            | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
            | ErrorKind::MissingSubcommand => Ok(Request::Print(help(words, &error))),
            ErrorKind::InvalidSubcommand => {
                let name = error.get(ContextKind::InvalidSubcommand).map(ToString::to_string);
                Err(Error::no_such_command(&name.unwrap_or_default()))
            }
            _ => Err(Error::plain(format!("Incorrect Usage: {}", explained(&error)))),
        },
    }
}

/// The help text, without the optional values that only the parser gives to switches.
fn help(mut words: Vec<OsString>, error: &clap::Error) -> String {
    words.push("--help".into());
    let plain = Tool::command().try_get_matches_from(words).err();
    let plain = plain.filter(|plain| plain.kind() == ErrorKind::DisplayHelp);
    plain.as_ref().unwrap_or(error).render().to_string()
}

/// Rewrites Go's syntax for clap, as `commands flags -- arguments`.
///
/// One dash is as good as two, and after the first argument a word that is no known flag is an argument, as in
/// `set /key -5`.
fn normalised(tool: &clap::Command, words: Vec<OsString>) -> Vec<OsString> {
    let mut rest = words.into_iter();
    let mut names: Vec<OsString> = rest.next().into_iter().collect();
    let (mut command, mut flags, mut arguments) = (tool, Vec::new(), Vec::new());
    while let Some(word) = rest.next() {
        let text = word.to_string_lossy().into_owned();
        let is_flag = text.len() > 1 && text.starts_with('-');
        // `set /key -v` sets the value `-v`: only global flags are valid after a command.
        let global = tool.get_arguments().filter(|flag| flag.is_global_set());
        if text == "--" && !command.has_subcommands() {
            break;
        } else if let Some(flag) = flag_named(command.get_arguments().chain(global), &text) {
            let mut long = OsString::from(spelling(flag));
            let value = match text.split_once('=') {
                Some((_, value)) => Some(value.into()),
                None if flag.get_action().takes_values() => rest.next(),
                None => None,
            };
            if let Some(value) = value {
                long.push("=");
                long.push(value);
            }
            flags.push(long);
        } else if is_flag && arguments.is_empty() {
            // Unknown here: help, a flag of a command that is still to come, or a mistake that clap reports.
            flags.push(if text == "-help" { "--help".into() } else { word });
        } else if command.has_subcommands() {
            command = command.find_subcommand(&word).unwrap_or(command);
            names.push(if text == "h" { "help".into() } else { word });
        } else {
            arguments.push(word);
            if command.get_name() == EXEC_WATCH && arguments.len() == 2 {
                break;
            }
        }
    }
    arguments.extend(rest);
    if !arguments.is_empty() {
        arguments.insert(0, "--".into());
    }
    [names, flags, arguments].concat()
}

fn flag_named<'a>(mut flags: impl Iterator<Item = &'a Arg>, word: &str) -> Option<&'a Arg> {
    let name = word.strip_prefix("--").or_else(|| word.strip_prefix('-'))?.split('=').next()?;
    flags.find(|flag| {
        has_long(flag, name) || flag.get_short().is_some_and(|it| name == it.to_string())
    })
}

fn spelling(flag: &Arg) -> String {
    let short = || flag.get_short().map(|short| format!("-{short}"));
    flag.get_long().map(|long| format!("--{long}")).or_else(short).expect("it was found by a name")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_definition_is_consistent() {
        each_flag(Tool::command(), tolerant).debug_assert();
    }

    #[test]
    fn every_flag_of_etcdctl_is_accepted_with_empty_and_go_values() {
        let global = "--debug=false -no-sync -o= --output json -D= --discovery-srv= --insecure-discovery=0 -C= \
            --peers= --endpoint= --endpoints= --cert-file= --key-file= --ca-file= -u= --username= --timeout -1s \
            --total-timeout=1m";
        let permission = "--path= --read --write=F --readwrite --rw=T";
        for (command, flags) in [
            ("backup", "--data-dir= --wal-dir= --backup-dir= --backup-wal-dir= --with-v3"),
            ("cluster-health", "--forever -f=0"),
            ("exec-watch", "--after-index=0x1 --recursive -r"),
            ("get", "--sort --quorum -q=false"),
            ("ls", "--sort --recursive -r -p=t --quorum -q"),
            ("mk", "--in-order --ttl=1_0"),
            ("mkdir", "--ttl=+1"),
            ("rm", "--dir --recursive -r --with-value= --with-index=0"),
            ("role grant", permission),
            ("role revoke", permission),
            ("set", "--ttl -1 --swap-with-value= --swap-with-index=0b1"),
            ("setdir", "--ttl=0"),
            ("update", "--ttl=0"),
            ("updatedir", "--ttl=0"),
            ("user grant", "--roles=a --roles b,c"),
            ("user revoke", "--roles="),
            ("watch", "--forever -f --after-index=1 --recursive -r"),
        ] {
            let line = format!("x {global} {command} {flags} key {flags}");
            let request = read(line.split(' ').map(OsString::from).collect());
            assert!(matches!(request, Ok(Request::Run(..))), "{command}");
        }
    }

    #[test]
    fn go_syntax_is_rewritten_for_clap() {
        for (typed, expected) in [
            ("-no-sync -o json get /a", "get --no-sync --output=json -- /a"),
            ("set /a -ttl 5 -5", "set --ttl=5 -- /a -5"),
            ("set /a -v", "set -- /a -v"),
            ("set -- /a --ttl", "set -- /a --ttl"),
            ("-r ls -p", "ls -r -p"),
            ("-u ls role grant r --rw", "role grant --username=ls --readwrite -- r"),
            ("exec-watch /a -r -- sh -c x", "exec-watch --recursive -- /a sh -c x"),
            ("exec-watch /a ls -r", "exec-watch -- /a ls -r"),
        ] {
            let words = format!("x {typed}").split(' ').map(OsString::from).collect();
            let words = normalised(&Tool::command(), words);
            assert_eq!(words[1..], Vec::from_iter(expected.split(' ').map(OsString::from)));
        }
    }
}
