//! The three sources together: what comes out, and which line each mistake gets.

mod bitnami;
mod discovery_flags;
mod etcd_flags;
mod flag_table;
mod logging;
mod membership;
mod mistakes;
mod samples;
mod sources;
mod tls_flags;
mod words;

use std::io;
use std::time::Duration;

use super::*;
use crate::cli::{Request, parse};

/// Parses with files given as (path, text); nothing else exists.
fn run(
    args: &[&str],
    environment: &[(&str, &str)],
    files: &[(&str, &str)],
) -> Result<Request, ConfigError> {
    let args: Vec<String> = args.iter().map(|arg| (*arg).to_owned()).collect();
    let environment: Vec<(String, String)> =
        environment.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
    let read = |path: &Path| {
        let found = files.iter().find(|(name, _)| Path::new(name) == path);
        found.map(|(_, text)| (*text).to_owned()).ok_or_else(|| io::ErrorKind::NotFound.into())
    };
    parse(&args, &environment, &read)
}

fn config(args: &[&str], environment: &[(&str, &str)], files: &[(&str, &str)]) -> Config {
    match run(args, environment, files) {
        Ok(Request::Start(config)) => *config,
        other => panic!("expected a configuration, not {other:?}"),
    }
}

fn of_args(args: &[&str]) -> Config {
    config(args, &[], &[])
}

fn of_file(text: &str) -> Config {
    config(&["--config-file", "q.yaml"], &[], &[("q.yaml", text)])
}

fn printed(args: &[&str]) -> String {
    match run(args, &[], &[]) {
        Ok(Request::Print(text)) => text,
        Ok(Request::Version) => crate::config::version("0123abcd"),
        other => panic!("expected text, not {other:?}"),
    }
}

/// The line and the exit code.
fn refused(args: &[&str], environment: &[(&str, &str)], files: &[(&str, &str)]) -> (String, u8) {
    match run(args, environment, files) {
        Err(error) => (error.to_string(), error.exit_code()),
        Ok(request) => panic!("expected an error for {args:?}, not {request:?}"),
    }
}

fn config_of(variables: &[(&str, &str)]) -> Config {
    config(&[], variables, &[])
}
