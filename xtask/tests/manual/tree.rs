//! The text files of the workspace.

use std::fs;
use std::path::{Path, PathBuf};

/// The directories that are searched, besides the files at the top. Others may hold builds or a member's data.
const SOURCES: &str =
    ".ci .github actions agent benches crates ctl deploy docs hooks terraform tests xtask";

/// The absolute form of a path in the workspace.
pub fn path(relative: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().join(relative)
}

pub fn read(relative: &str) -> String {
    fs::read_to_string(path(relative)).unwrap_or_else(|error| panic!("{relative}: {error}"))
}

/// Each text file's path in the workspace, and its content. What earlier releases wrote is left out.
pub fn files() -> Vec<(String, String)> {
    let (mut files, mut directories) = (Vec::new(), vec![String::new()]);
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(path(&directory)).unwrap().map(Result::unwrap) {
            let name = format!("{directory}{}", entry.file_name().to_string_lossy());
            let kind = entry.file_type().unwrap();
            let is_source = !directory.is_empty() || SOURCES.split(' ').any(|it| it == name);
            if kind.is_file() {
                files.extend(fs::read_to_string(entry.path()).map(|text| (name, text)));
            } else if kind.is_dir() && is_source && directory != "tests/stored/" {
                directories.push(name + "/");
            }
        }
    }
    files
}

/// The Markdown files among [`files`].
pub fn pages() -> impl Iterator<Item = (String, String)> {
    files().into_iter().filter(|(name, _)| name.ends_with(".md"))
}

/// A page without its code blocks.
pub fn prose(page: &str) -> String {
    page.split("```").step_by(2).collect()
}

/// With `QUORATE_DOCS=write` in the environment this writes the page: `cargo xtask docs`.
pub fn assert_is_current(page: &str, content: &str) {
    if std::env::var_os("QUORATE_DOCS").is_some_and(|mode| mode == "write") {
        fs::write(path(page), content).unwrap();
    }
    assert!(read(page) == content, "{page} is out of date: run cargo xtask docs");
}
