//! Flags that are typed before the command word.
//!
//! etcdctl finds the command first and then gives it every flag, wherever it stands. clap wants the flags of a command
//! after that command's name, and treats a global flag differently on either side of it. So the words are reordered
//! before they are parsed.

use std::ffi::OsString;

use clap::{Arg, Command};

use crate::flags::has_long;

/// The command that passes its words to `quorate recover`, whose flags are unknown here.
const RECOVER: &str = "recover";

/// The one global flag that `quorate recover` has too.
const SHARED_WITH_RECOVER: &str = "endpoints";

/// The same words with the command's name first. Words that name no command stay as they are.
pub fn command_first(tool: &Command, words: Vec<OsString>) -> Vec<OsString> {
    let Some((program, rest)) = words.split_first() else { return words };
    let found = paths(tool).into_iter().find_map(|path| reordered(&path, rest));
    let found = found.or_else(|| for_recover(tool, rest));
    match found {
        Some(rest) => std::iter::once(program.clone()).chain(rest).collect(),
        None => words,
    }
}

/// For each runnable command, the commands that lead to it, starting with `command`.
fn paths(command: &Command) -> Vec<Vec<&Command>> {
    if !command.has_subcommands() {
        return vec![vec![command]];
    }
    let below = command.get_subcommands().filter(|below| below.get_name() != RECOVER);
    below.flat_map(paths).map(|path| [vec![command], path].concat()).collect()
}

/// The reordered words, if they name the command at the end of `path` with only its flags in between.
fn reordered(path: &[&Command], words: &[OsString]) -> Option<Vec<OsString>> {
    let (mut names, mut flags, mut rest) = (Vec::new(), Vec::new(), words);
    for pair in path.windows(2) {
        while let Some((_, length)) = flag_at(path, rest) {
            flags.extend_from_slice(rest.get(..length)?);
            rest = &rest[length..];
        }
        let (name, after) = rest.split_first()?;
        if subcommand(pair[0], name.to_str()?)?.get_name() != pair[1].get_name() {
            return None;
        }
        names.push(name.clone());
        rest = after;
    }
    Some([names, flags, rest.to_vec()].concat())
}

/// As [`reordered`], for `recover`: its words go behind `--`, so that clap takes none of them for a global flag.
fn for_recover(tool: &Command, words: &[OsString]) -> Option<Vec<OsString>> {
    let (mut global, mut passed, mut rest) = (Vec::new(), Vec::new(), words);
    let (mut is_named, mut follows_flag) = (false, false);
    while let Some(word) = rest.first() {
        let text = word.to_string_lossy();
        // `-data-dir` is a flag of the member, not `-d`.
        let may_be_global = text.starts_with("--") || text.len() == 2;
        let flag = if may_be_global { flag_at(&[tool], rest) } else { None };
        let length = flag.map_or(1, |(_, length)| length);
        let command = if is_named { None } else { subcommand(tool, &text) };
        match (flag, command) {
            (Some((flag, _)), _) if flag.get_long() != Some(SHARED_WITH_RECOVER) => {
                global.extend_from_slice(rest.get(..length)?);
            }
            (None, Some(command)) if command.get_name() == RECOVER => is_named = true,
            (None, Some(_)) => return None,
            _ if !is_named && !follows_flag && !text.starts_with('-') => return None,
            _ if text == "--" => {}
            _ => passed.extend_from_slice(rest.get(..length)?),
        }
        follows_flag = flag.is_none() && text.starts_with('-');
        rest = &rest[length..];
    }
    is_named.then(|| [global, vec![RECOVER.into(), "--".into()], passed].concat())
}

/// The flag of one of `commands` that `words` begin with, and the number of words that it takes.
fn flag_at<'a>(commands: &[&'a Command], words: &[OsString]) -> Option<(&'a Arg, usize)> {
    let word = words.first()?.to_string_lossy();
    let mut flags = commands.iter().rev().flat_map(|command| command.get_arguments());
    let (flag, has_value) = match word.strip_prefix("--") {
        Some(long) => {
            let name = long.split('=').next()?;
            (flags.find(|flag| has_long(flag, name))?, long.contains('='))
        }
        None => {
            let mut letters = word.strip_prefix('-')?.chars();
            let short = letters.next()?;
            (flags.find(|flag| flag.get_short() == Some(short))?, letters.next().is_some())
        }
    };
    let needs_value = flag.get_action().takes_values() && !flag.is_require_equals_set();
    Some((flag, if needs_value && !has_value { 2 } else { 1 }))
}

/// The subcommand with this name or alias, else the only one whose name begins with it.
fn subcommand<'a>(parent: &'a Command, name: &str) -> Option<&'a Command> {
    parent.find_subcommand(name).or_else(|| {
        let mut longer = parent.get_subcommands().filter(|it| it.get_name().starts_with(name));
        let first = longer.next()?;
        let is_ambiguous = longer.next().is_some();
        if is_ambiguous { None } else { Some(first) }
    })
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::tool::Tool;

    fn ordered(tool: &Command, line: &str) -> String {
        let words = format!("x {line}").split(' ').map(OsString::from).collect();
        let words = command_first(tool, words);
        words[1..].iter().map(|word| word.to_str().unwrap()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn every_flag_may_precede_its_command() {
        let tool = Tool::command();
        for path in paths(&tool) {
            let names: Vec<&str> = path[1..].iter().map(|command| command.get_name()).collect();
            let names = names.join(" ");
            for flag in path[1..].iter().flat_map(|command| command.get_arguments()) {
                let Some(long) = flag.get_long() else { continue };
                let has_value = flag.get_action().takes_values() && !flag.is_require_equals_set();
                let flag = format!("--{long}{}", if has_value { " 1" } else { "" });
                let typed = format!("{flag} -w json {names} k");
                assert_eq!(ordered(&tool, &typed), format!("{names} {flag} -w json k"));
            }
        }
    }

    #[test]
    fn flag_values_are_not_parsed_as_commands() {
        let tool = Tool::command();
        for (typed, expected) in [
            ("--user get put a b", "put --user get a b"),
            ("--prefix get a", "get --prefix a"),
            ("--prefix p make-mirror b", "make-mirror --prefix p b"),
            ("-wjson lea --keys timetolive 1", "lea timetolive -wjson --keys 1"),
            ("put -- --hex recover", "put -- --hex recover"),
            ("--bogus get recover", "--bogus get recover"),
            ("bogus recover", "bogus recover"),
            ("--endpoints", "--endpoints"),
        ] {
            assert_eq!(ordered(&tool, typed), expected);
        }
    }

    #[test]
    fn recover_receives_endpoints_from_any_position() {
        let tool = Tool::command();
        for typed in [
            "--endpoints a --hex -data-dir d recover -y",
            "recover --endpoints a -data-dir d -y --hex",
            "--hex recover -- --endpoints a -data-dir d -y",
        ] {
            assert_eq!(ordered(&tool, typed), "--hex recover -- --endpoints a -data-dir d -y");
        }
    }
}
