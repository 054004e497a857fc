//! Command scripts as text files, so that a person can read and extend them.
//!
//! ```text
//! # A comment.
//! members 3                          initial members, default 1
//! label roles                        members are shown by role instead of by name
//! flag --snapshot-count=100          a server flag
//! progress-interval 200ms            interval of watch progress notifications
//! tls                                runs only over TLS
//! $ etcdctl put a 1                  runs, and is compared: output, error text, exit code
//! | a line for its standard input
//! sorted$ etcdctl member list        as `$`, with the output lines sorted first
//! retry$ etcdctl member add x ...    as `$`, repeated until it succeeds (at most 30 s)
//! save LEASE 2                       variable from the 2nd word of the last output
//! & w1 etcdctl watch a --rev=2       starts in the background
//! wait w1 until last                 its output up to the line containing `last`, or its end
//! as alice                           commands present the certificate of this common name; needs TLS
//! as ''                              a certificate without a common name
//! as nobody                          no certificate
//! ```
//!
//! Words are split as a shell does, with quotes; `$NAME` is replaced. The session provides
//! `$ENDPOINTS`, `$E1`.. (client URLs), `$ID1`.. (member ids in hex), `$LEADER`, `$LEADER_ID`,
//! `$FOLLOWER`, `$FOLLOWER_ID`, `$FREE_URL` (a peer URL nobody uses) and what was saved. Over TLS the
//! client URLs are those of TLS, and commands begin with the certificate of `client`.

use std::fmt;

/// The name in `as nobody`, which presents no client certificate.
const NOBODY: &str = "nobody";

/// A parsed script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    /// How many members its cluster has.
    pub members: usize,
    /// Whether members are shown by role, because the leader differs from run to run.
    pub by_role: bool,
    /// Server flags.
    pub flags: Vec<String>,
    /// Interval of progress notifications, if it matters.
    pub progress_interval: Option<String>,
    /// Whether the script runs only over TLS.
    pub needs_tls: bool,
    /// What to do, in order.
    pub steps: Vec<Step>,
}

/// One step of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Run a command until it exits.
    Run {
        /// As written, for the transcript.
        text: String,
        /// Lines for standard input.
        input: String,
        /// Whether output lines are sorted before they are compared.
        sorted: bool,
        /// Whether it is repeated until it succeeds: the cluster may not be ready for it yet.
        retried: bool,
    },
    /// Store a word of the last output in a variable.
    Save {
        /// The variable.
        name: String,
        /// Position of the word, from 1.
        word: usize,
    },
    /// Start a command in the background.
    Start {
        /// The name by which `wait` refers to the command.
        name: String,
        /// The command line as written.
        text: String,
    },
    /// Wait for a background command's output.
    Wait {
        /// The name of the background command.
        name: String,
        /// Read up to the line with this text. If `None`, read until the command exits.
        until: Option<String>,
    },
    /// Present another client certificate from now on.
    Identify {
        /// Its common name, maybe empty; `None` is no certificate.
        common_name: Option<String>,
    },
}

/// A script line that cannot be parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScriptError {
    /// Counted from 1.
    pub line: usize,
    /// The line.
    pub text: String,
}

impl fmt::Display for ScriptError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: cannot parse: {}", self.line, self.text)
    }
}

impl std::error::Error for ScriptError {}

impl Script {
    /// Parses a script file's text.
    pub fn parse(text: &str) -> Result<Self, ScriptError> {
        let mut script = Self {
            members: 1,
            by_role: false,
            flags: Vec::new(),
            progress_interval: None,
            needs_tls: false,
            steps: Vec::new(),
        };
        for (index, line) in text.lines().enumerate() {
            let understood = script.line(line);
            understood.ok_or_else(|| ScriptError { line: index + 1, text: line.to_owned() })?;
        }
        Ok(script)
    }

    fn line(&mut self, line: &str) -> Option<()> {
        if line.trim().is_empty() || line.starts_with('#') {
            return Some(());
        }
        if let Some(input_line) = line.strip_prefix('|') {
            return self.input_line(input_line.strip_prefix(' ').unwrap_or(input_line));
        }
        if line.trim() == "tls" {
            self.needs_tls = true;
            return Some(());
        }
        let (word, rest) = line.split_once(' ')?;
        match word {
            "members" => self.members = rest.trim().parse().ok()?,
            "label" if rest.trim() == "roles" => self.by_role = true,
            "flag" => self.flags.push(rest.trim().to_owned()),
            "progress-interval" => self.progress_interval = Some(rest.trim().to_owned()),
            "$" => self.run(rest, false, false),
            "sorted$" => self.run(rest, true, false),
            "retry$" => self.run(rest, false, true),
            "save" => {
                let (name, word) = rest.split_once(' ')?;
                let word = word.trim().parse().ok()?;
                self.steps.push(Step::Save { name: name.to_owned(), word });
            }
            "&" => {
                let (name, text) = rest.split_once(' ')?;
                let (name, text) = (name.to_owned(), text.to_owned());
                self.steps.push(Step::Start { name, text });
            }
            "wait" => {
                let (name, until) = match rest.split_once(" until ") {
                    Some((name, until)) => (name, Some(until.to_owned())),
                    None => (rest.trim(), None),
                };
                self.steps.push(Step::Wait { name: name.to_owned(), until });
            }
            "as" => {
                let [name] = words(rest).try_into().ok()?;
                let common_name = Some(name).filter(|name| name != NOBODY);
                self.needs_tls = true;
                self.steps.push(Step::Identify { common_name });
            }
            _ => return None,
        }
        Some(())
    }

    fn run(&mut self, text: &str, sorted: bool, retried: bool) {
        let (text, input) = (text.to_owned(), String::new());
        self.steps.push(Step::Run { text, input, sorted, retried });
    }

    fn input_line(&mut self, line: &str) -> Option<()> {
        match self.steps.last_mut()? {
            Step::Run { input, .. } => {
                input.push_str(line);
                input.push('\n');
                Some(())
            }
            _ => None,
        }
    }
}

/// Splits a command into words at whitespace, respecting single and double quotes.
pub(crate) fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote: Option<char> = None;
    for c in text.chars() {
        match (quote, c) {
            (Some(open), c) if c == open => quote = None,
            (Some(_), c) => word.get_or_insert_default().push(c),
            (None, '\'' | '"') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, ' ') => words.extend(word.take()),
            (None, c) => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_keeps_input_with_its_command() {
        let script =
            Script::parse("members 3\n# x\n$ etcdctl txn\n| mod(\"a\") = \"0\"\n|\n").unwrap();
        let Step::Run { input, .. } = &script.steps[0] else { panic!("a command") };
        assert_eq!((script.members, input.as_str()), (3, "mod(\"a\") = \"0\"\n\n"));
    }

    #[test]
    fn words_respect_quotes_and_keep_empty_ones() {
        assert_eq!(words("put 'a b' \"\" --x='1 2'"), ["put", "a b", "", "--x=1 2"]);
    }

    #[test]
    fn as_directive_takes_a_name_an_empty_name_or_nobody() {
        let script = Script::parse("as alice\nas ''\nas nobody\n").unwrap();
        let names = [Some("alice".to_owned()), Some(String::new()), None];
        let steps = names.map(|common_name| Step::Identify { common_name });
        assert_eq!((script.needs_tls, script.steps), (true, steps.to_vec()));
        assert!(Script::parse("tls\n").unwrap().needs_tls);
        assert_eq!(Script::parse("tls\nas a b\n").unwrap_err().line, 2);
    }

    #[test]
    fn unknown_directive_is_reported_with_its_line() {
        assert_eq!(Script::parse("\nfoo bar").unwrap_err().line, 2);
    }
}
