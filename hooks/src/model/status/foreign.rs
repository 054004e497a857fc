//! Rewrites messages of `quorate` and `quoratectl`, whose remedies are for an operator who runs those programs.

use crate::model::options::is_option_named_like;

/// The starts of commands and references that a Juju operator cannot follow.
const COMMANDS: [&str; 6] =
    ["quorate admin", "quorate recover", "run quoratectl", "see quoratectl", "etcdctl ", "docs/"];

/// Replaces a message that begins with a flag or a command.
const NO_CAUSE: &str = "the member reports a problem";

/// `line` with options for flags. If it still names a flag or a command, `remedy` replaces it from that clause on.
pub(crate) fn in_juju_terms(line: &str, remedy: &str) -> String {
    let line = with_options(line);
    match usable_part(&line) {
        Some(cause) => format!("{cause}; {remedy}"),
        None => line,
    }
}

/// `line` with options for flags, up to the first clause that still names a flag or a command.
pub fn cause_in(line: &str) -> String {
    let line = with_options(line);
    usable_part(&line).unwrap_or(&line).to_owned()
}

fn with_options(line: &str) -> String {
    let replace = |word: &str| match word.strip_prefix("--") {
        Some(flag) if is_option_named_like(flag.trim_end_matches([',', ';', ':'])) => {
            format!("option {flag}")
        }
        _ => word.to_owned(),
    };
    line.split(' ').map(replace).collect::<Vec<_>>().join(" ")
}

/// The clauses before the first flag or command; `None` if `line` names neither.
fn usable_part(line: &str) -> Option<&str> {
    let is_flag = |at: &usize| {
        let is_inside_word = line[..*at].ends_with(|c: char| c.is_alphanumeric() || c == '-');
        !is_inside_word && line[at + 2..].starts_with(|c: char| c.is_ascii_lowercase())
    };
    let flag = line.match_indices("--").map(|(at, _)| at).find(is_flag);
    let first = COMMANDS.iter().filter_map(|command| line.find(command)).chain(flag).min()?;
    let clause_end = ["; ", ": ", ". "].iter().filter_map(|end| line[..first].rfind(end)).max();
    Some(clause_end.map_or(NO_CAUSE, |end| &line[..end]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_remedy_that_needs_a_flag_or_a_command_is_replaced() {
        for (line, expected) in [
            ("this is a copy; stop it", "this is a copy; stop it"),
            ("no host xn--a: retry", "no host xn--a: retry"),
            ("full: raise --quota-backend-bytes", "full: raise option quota-backend-bytes"),
            ("no seeds yet; name members with --join-seeds", "no seeds yet; act"),
            (
                "no quorum: b is down; start it, or run quorate admin recover",
                "no quorum: b is down; act",
            ),
            ("clusters differ: see quoratectl status", "clusters differ; act"),
            ("--bootstrap-policy is never", "the member reports a problem; act"),
        ] {
            assert_eq!(in_juju_terms(line, "act"), expected);
        }
    }
}
