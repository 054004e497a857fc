//! Runs shellcheck, ruff, mypy and `go vet`. Each is installed when it first has a file to check. A linter that cannot
//! be installed is an error, so that no file passes unchecked.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::files::{Language, SourceFile};
use crate::reference::{GO, MYPY, RUFF, SHELLCHECK};
use crate::step::{must, root, target_dir};

/// `--strict` demands annotations. An imported file may be exempt, so its errors and its lack of annotations do not
/// count. The machine's own packages and settings are ignored, so that every machine gets the same result.
const MYPY_FLAGS: [&str; 6] = [
    "--strict",
    "--follow-imports=silent",
    "--allow-untyped-calls",
    "--no-site-packages",
    "--config-file=",
    "--python-version=3.11",
];

pub(super) fn check(files: &[SourceFile]) -> Result<()> {
    let paths = |language| {
        let of_language = files.iter().filter(|file| file.language == language);
        Vec::from_iter(of_language.map(|file| file.path.as_path()))
    };
    shellcheck(&paths(Language::Shell))?;
    ruff(&paths(Language::Python))?;
    mypy(&paths(Language::Python))?;
    go_vet(&paths(Language::Go))
}

fn shellcheck(paths: &[&Path]) -> Result<()> {
    if paths.is_empty() {
        return Ok(());
    }
    // Reads the files that a script sources, and reports nothing about them.
    let flags = ["--norc", "--external-sources", "--source-path=SCRIPTDIR"];
    must(SHELLCHECK.command()?.args(flags).args(paths).current_dir(root()))
}

fn ruff(paths: &[&Path]) -> Result<()> {
    if paths.is_empty() {
        return Ok(());
    }
    for subcommand in [&["check"][..], &["format", "--diff"]] {
        let mut command = RUFF.command()?;
        command.args(subcommand).args(["--isolated", "--no-cache", "--target-version=py311"]);
        must(command.args(paths).current_dir(root()))?;
    }
    Ok(())
}

/// One run for each file: scripts in different directories may have the same name, which mypy refuses in one run.
fn mypy(paths: &[&Path]) -> Result<()> {
    for path in paths.iter().filter(|path| !is_test(path)) {
        let mut command = MYPY.command()?;
        command.env("MYPY_CACHE_DIR", cache("mypy"));
        must(command.args(MYPY_FLAGS).arg(path).current_dir(root()))?;
    }
    Ok(())
}

fn is_test(path: &Path) -> bool {
    path.iter().any(|component| component == "tests")
}

/// One run for each directory, which is a package. It runs there, so that it finds the package's `go.mod`.
fn go_vet(paths: &[&Path]) -> Result<()> {
    let mut packages = BTreeMap::<PathBuf, Vec<PathBuf>>::new();
    for path in paths.iter().map(|path| root().join(path)) {
        packages.entry(path.with_file_name("")).or_default().push(path);
    }
    for (directory, files) in packages {
        let mut command = GO.command()?;
        // Keeps the pinned release of Go, whatever the machine has or a `go.mod` asks for.
        command.env_remove("GOROOT").env("GOTOOLCHAIN", "local");
        command.env("CGO_ENABLED", "0").env("GOCACHE", cache("go"));
        must(command.arg("vet").args(files).current_dir(directory))?;
    }
    Ok(())
}

fn cache(linter: &str) -> PathBuf {
    root().join(target_dir()).join("linters/cache").join(linter)
}
