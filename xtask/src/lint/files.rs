//! Finds the shell, Python and Go files that lint checks: all that are not listed as exempt.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::step::output;

/// The files that are not checked, one path in each line.
const EXEMPT: &str = "xtask/lint-exempt.txt";

/// Linux reads no more of a shebang line.
const SHEBANG_BYTES_MAX: u64 = 256;

/// The shells that shellcheck knows.
const SHELLS: [&str; 5] = ["sh", "bash", "dash", "ksh", "busybox"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Language {
    Shell,
    Python,
    Go,
}

/// A file in one of the checked languages.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SourceFile {
    /// Relative to the workspace, if the file is in it.
    pub(super) path: PathBuf,
    pub(super) language: Language,
}

/// The files below `root` that are neither exempt nor ignored by git, committed or not.
///
/// # Errors
/// If the list of exempt files names anything but a shell, Python or Go file.
pub(super) fn not_exempt(root: &Path) -> Result<Vec<SourceFile>> {
    let list = fs::read_to_string(root.join(EXEMPT)).context(EXEMPT)?;
    let entries = list.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let mut exempt = BTreeSet::from_iter(entries);

    let arguments = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
    let listing = output(Command::new("git").args(arguments).current_dir(root))?;
    let mut files = Vec::new();
    for name in BTreeSet::from_iter(listing.split_terminator('\0')) {
        let path = root.join(name);
        // git lists a deleted file until the deletion is staged. A link's target is checked under its own name.
        if !path.is_file() || path.is_symlink() {
            continue;
        }
        if let Some(language) = language(&path)?
            && !exempt.remove(name)
        {
            files.push(SourceFile { path: name.into(), language });
        }
    }
    ensure!(
        exempt.is_empty(),
        "{EXEMPT} lists files that do not exist or are not shell, Python or Go: {}; delete these lines",
        Vec::from_iter(exempt).join(", ")
    );
    Ok(files)
}

/// A file that the command line names, exempt or not.
pub(super) fn named(root: &Path, path: &Path) -> Result<SourceFile> {
    let path = path.canonicalize().with_context(|| format!("cannot find {}", path.display()))?;
    let language = language(&path)?.with_context(|| {
        format!("{} has no extension or shebang of shell, Python or Go", path.display())
    })?;
    Ok(SourceFile { path: path.strip_prefix(root).unwrap_or(&path).to_owned(), language })
}

fn language(path: &Path) -> Result<Option<Language>> {
    match path.extension().and_then(OsStr::to_str) {
        Some("sh" | "bash") => return Ok(Some(Language::Shell)),
        Some("py" | "pyi") => return Ok(Some(Language::Python)),
        Some("go") => return Ok(Some(Language::Go)),
        _ => {}
    }
    let mut start = Vec::new();
    File::open(path)
        .and_then(|file| file.take(SHEBANG_BYTES_MAX).read_to_end(&mut start))
        .with_context(|| format!("cannot read {}", path.display()))?;
    Ok(shebang_language(&String::from_utf8_lossy(&start)))
}

/// Looks at every word of the line, because the interpreter may follow `env` and its flags.
fn shebang_language(text: &str) -> Option<Language> {
    let line = text.strip_prefix("#!")?.lines().next()?;
    for word in line.split_whitespace() {
        let program = word.rsplit_once('/').map_or(word, |(_, name)| name);
        if SHELLS.contains(&program) {
            return Some(Language::Shell);
        }
        if program.starts_with("python") {
            return Some(Language::Python);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use tempfile::TempDir;

    use super::*;

    /// A repository in which all of `files` are staged.
    fn repository(files: &[(&str, &str)]) -> TempDir {
        let root = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        for arguments in [["init", "--quiet"], ["add", "."]] {
            output(Command::new("git").args(arguments).current_dir(&root)).unwrap();
        }
        root
    }

    #[test]
    fn new_files_are_found_by_extension_and_shebang() {
        let root = repository(&[
            (EXEMPT, "# A comment\n\nold.sh\nold-script\n"),
            (".gitignore", "ignored.py\n"),
            ("client.go", ""),
            ("deleted.sh", ""),
            ("ignored.py", ""),
            ("lib.rs", "#![forbid(unsafe_code)]\n"),
            ("old-script", "#!/bin/sh\n"),
            ("old.sh", ""),
            ("tests/new script", "#!/usr/bin/env bash\n"),
            ("tests/test.py", ""),
        ]);
        let root = root.path();
        fs::remove_file(root.join("deleted.sh")).unwrap();
        fs::write(root.join("binary"), [0xff, 0]).unwrap();
        fs::write(root.join("unstaged"), "#!/usr/bin/python3\n").unwrap();
        symlink("old.sh", root.join("link.sh")).unwrap();
        let expected = [
            ("client.go", Language::Go),
            ("tests/new script", Language::Shell),
            ("tests/test.py", Language::Python),
            ("unstaged", Language::Python),
        ];
        assert_eq!(
            not_exempt(root).unwrap(),
            expected.map(|(path, language)| SourceFile { path: path.into(), language })
        );
    }

    #[test]
    fn an_exempt_file_that_no_longer_exists_is_an_error() {
        let root = repository(&[(EXEMPT, "gone.py\nkept.py\n"), ("gone.py", ""), ("kept.py", "")]);
        assert_eq!(not_exempt(root.path()).unwrap(), []);
        fs::remove_file(root.path().join("gone.py")).unwrap();
        let error = not_exempt(root.path()).unwrap_err().to_string();
        assert!(error.ends_with(": gone.py; delete these lines"), "{error}");
    }

    #[test]
    fn the_workspaces_list_of_exempt_files_is_current() {
        let outcome = not_exempt(&crate::step::root());
        assert!(outcome.is_ok(), "{outcome:?}");
    }

    #[test]
    fn only_the_first_line_names_the_interpreter() {
        for (text, expected) in [
            ("#! /bin/sh -e\n", Some(Language::Shell)),
            ("#!/usr/bin/env -S python3.13 -B", Some(Language::Python)),
            ("#!/usr/bin/perl\n# sh\n", None),
            ("#!/bin/zsh\n", None),
            ("\n#!/bin/sh\n", None),
        ] {
            assert_eq!(shebang_language(text), expected, "{text}");
        }
    }
}
