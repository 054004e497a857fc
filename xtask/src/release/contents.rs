//! The files of a release other than the programs, and their paths in the archive and the package.

use std::fs;

use anyhow::{Context, Result};

use super::Programs;
use super::tree::File;
use crate::notices;
use crate::step::root;

/// Files of the workspace, and their names in the archive.
const IN_ARCHIVE: [(&str, &str); 10] = [
    ("LICENSE", "LICENSE"),
    ("README.md", "README.md"),
    ("deploy/quorate.yaml", "quorate.yaml"),
    ("deploy/quorate.service", "quorate.service"),
    ("deploy/quorate-backup.service", "examples/quorate-backup.service"),
    ("deploy/quorate.1", "quorate.1"),
    ("deploy/quoratectl.1", "quoratectl.1"),
    ("deploy/completions/quorate.bash", "completions/quorate.bash"),
    ("deploy/completions/_quorate", "completions/_quorate"),
    ("deploy/completions/quorate.fish", "completions/quorate.fish"),
];

/// Files of the workspace, and their paths in the Debian package. Those whose path there ends in `.gz` are compressed.
const IN_PACKAGE: [(&str, &str); 12] = [
    ("deploy/quorate.yaml", "etc/quorate/quorate.yaml"),
    ("deploy/quorate.service", "lib/systemd/system/quorate.service"),
    ("deploy/quorate-backup.service", "lib/systemd/system/quorate-backup.service"),
    ("deploy/completions/quorate.bash", "usr/share/bash-completion/completions/quorate"),
    ("deploy/debian/copyright", "usr/share/doc/quorate/copyright"),
    ("CHANGELOG.md", "usr/share/doc/quorate/changelog.gz"),
    ("README.md", "usr/share/doc/quorate/README.md"),
    ("deploy/quorate-backup.service", "usr/share/doc/quorate/examples/quorate-backup.service"),
    ("deploy/completions/quorate.fish", "usr/share/fish/vendor_completions.d/quorate.fish"),
    ("deploy/quorate.1", "usr/share/man/man1/quorate.1.gz"),
    ("deploy/quoratectl.1", "usr/share/man/man1/quoratectl.1.gz"),
    ("deploy/completions/_quorate", "usr/share/zsh/vendor-completions/_quorate"),
];

/// The paths of quoratectl's completions for bash, zsh and fish.
const COMPLETIONS_IN_ARCHIVE: [&str; 3] =
    ["completions/quoratectl.bash", "completions/_quoratectl", "completions/quoratectl.fish"];
const COMPLETIONS_IN_PACKAGE: [&str; 3] = [
    "usr/share/bash-completion/completions/quoratectl",
    "usr/share/zsh/vendor-completions/_quoratectl",
    "usr/share/fish/vendor_completions.d/quoratectl.fish",
];

/// The archive's files. `quorate` is directly in the only top-level directory, where the charm looks for it.
pub(super) fn of_archive(programs: &Programs) -> Result<Vec<File>> {
    let mut built = built(programs, "", COMPLETIONS_IN_ARCHIVE);
    built.push(File::plain(notices::FILE, programs.notices.clone().into()));
    let rest = IN_ARCHIVE.iter().map(|(from, to)| Ok(File::plain(to, read(from)?)));
    built.into_iter().map(Ok).chain(rest).collect()
}

/// The package's files.
pub(super) fn of_package(programs: &Programs) -> Result<Vec<File>> {
    let mut files = built(programs, "usr/bin/", COMPLETIONS_IN_PACKAGE);
    let notices = format!("usr/share/doc/quorate/{}", notices::FILE);
    files.push(File::plain(&notices, programs.notices.clone().into()));
    for (from, to) in IN_PACKAGE {
        files.push(File::plain(to, read(from)?));
    }
    for name in pages()? {
        files.push(File::plain(&format!("usr/share/doc/quorate/{name}"), read(&name)?));
    }
    for file in files.iter_mut().filter(|file| file.path.ends_with(".gz")) {
        file.compress()?;
    }
    Ok(files)
}

/// The two programs, placed in `folder`, and quoratectl's completions.
fn built(programs: &Programs, folder: &str, completions: [&str; 3]) -> Vec<File> {
    let executables = [("quorate", &programs.member), ("quoratectl", &programs.tool)]
        .map(|(name, content)| File::executable(&format!("{folder}{name}"), content.clone()));
    let scripts = completions.into_iter().zip(programs.completions.clone());
    executables.into_iter().chain(scripts.map(|(path, script)| File::plain(path, script))).collect()
}

/// The manual, without the decision records and formats.
fn pages() -> Result<Vec<String>> {
    let mut pages = Vec::new();
    for folder in ["docs", "docs/guide", "docs/reference", "docs/design"] {
        let entries = fs::read_dir(root().join(folder));
        for entry in entries.with_context(|| format!("cannot list {folder}"))? {
            let entry = entry?;
            if entry.file_type()?.is_file() {
                pages.push(format!("{folder}/{}", entry.file_name().to_string_lossy()));
            }
        }
    }
    pages.sort();
    Ok(pages)
}

/// A file of the workspace.
pub(super) fn read(path: &str) -> Result<Vec<u8>> {
    fs::read(root().join(path)).with_context(|| format!("cannot read {path}"))
}
