//! The requests and responses of `relay.sh`.

use std::time::Duration;

use crate::deploy::tls::host_files::{Variables, shell_word};

/// For a program that does little work, and a service that takes its whole timeout to stop.
const TIME_MAX: Duration = Duration::from_secs(3 * 60);
/// For a program that installs a package, or moves a whole database.
const LONG_TIME_MAX: Duration = Duration::from_secs(6 * 3600);

/// How much of a failed program's output an error shows.
const ERROR_LINES_MAX: usize = 12;

/// One program to run on a host. No shell interprets its arguments.
#[derive(Clone)]
pub struct Command {
    words: Vec<String>,
    variables: Variables,
    input: String,
    /// The later commands of the request run even if this one fails.
    pub may_fail: bool,
    pub time_max: Duration,
}

/// What a program has printed, and its exit code.
#[derive(Debug, PartialEq, Eq)]
pub struct Output {
    pub code: u8,
    pub stdout: String,
    pub stderr: String,
}

impl Command {
    /// A program that runs as root.
    pub fn new(words: &[&str]) -> Self {
        Self {
            words: words.iter().map(|word| (*word).to_owned()).collect(),
            variables: Variables::new(),
            input: String::new(),
            may_fail: false,
            time_max: TIME_MAX,
        }
    }

    /// A program with the member's rights, so that a link in the member's directories leads root nowhere.
    pub fn unprivileged(words: &[&str]) -> Self {
        Self::new(&["setpriv", "--reuid=quorate", "--regid=quorate", "--clear-groups", "--"])
            .args(words)
    }

    pub fn args(mut self, words: &[impl AsRef<str>]) -> Self {
        self.words.extend(words.iter().map(|word| word.as_ref().to_owned()));
        self
    }

    pub fn variable(mut self, name: &str, value: &str) -> Self {
        self.variables.insert(name.to_owned(), value.to_owned());
        self
    }

    pub fn variables(mut self, variables: &Variables) -> Self {
        self.variables.extend(variables.clone());
        self
    }

    pub fn input(self, input: &str) -> Self {
        Self { input: input.to_owned(), ..self }
    }

    pub fn optional(self) -> Self {
        Self { may_fail: true, ..self }
    }

    pub fn long_running(self) -> Self {
        Self { time_max: LONG_TIME_MAX, ..self }
    }

    /// The program and its arguments, quoted for the relay.
    pub fn quoted(&self) -> String {
        Vec::from_iter(self.words.iter().map(|word| shell_word(word))).join(" ")
    }

    fn call(&self) -> String {
        let mut call = format!("report run {}", shell_word(&self.input));
        for (name, value) in &self.variables {
            call += &format!(" {}", shell_word(&format!("{name}={value}")));
        }
        call += &format!(" -- {}", self.quoted());
        if self.may_fail { format!("{{ {call} || true; }}") } else { call }
    }
}

/// The request that runs the commands in order, up to the first failure of one that is not optional.
pub fn request(commands: &[Command]) -> String {
    Vec::from_iter(commands.iter().map(Command::call)).join(" && ")
}

/// Splits a response; `None` if it is malformed.
pub fn parse_response(response: &str, marker: &str) -> Option<Vec<Output>> {
    let fields: Vec<&str> = response.split_terminator(marker).collect();
    let mut outputs = Vec::new();
    for fields in fields.chunks(3) {
        let &[stderr, stdout, code] = fields else { return None };
        let code = code.parse().ok()?;
        outputs.push(Output { code, stdout: stdout.to_owned(), stderr: stderr.to_owned() });
    }
    Some(outputs)
}

impl Output {
    pub fn is_success(&self) -> bool {
        self.code == 0
    }

    /// Whether the program has failed for lack of the file that it was given.
    pub fn is_not_found(&self) -> bool {
        !self.is_success() && self.stderr.contains("No such file or directory")
    }

    /// Why the program has failed, in its own words.
    pub fn cause(&self) -> String {
        let text = if self.stderr.trim().is_empty() { &self.stdout } else { &self.stderr };
        if text.trim().is_empty() {
            return format!("exit status {}", self.code);
        }
        last_lines(text.trim_start_matches("Error: "))
    }
}

/// The end of a program's output.
pub fn last_lines(text: &str) -> String {
    let lines: Vec<&str> = text.trim().lines().collect();
    lines[lines.len().saturating_sub(ERROR_LINES_MAX)..].join("\n")
}
