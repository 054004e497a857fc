//! The licence notices of the third-party code that is linked into the shipped programs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, bail};

use crate::charm::SHIPPED;
use crate::step::{cargo, output, root};
use crate::workspace::{Package, Workspace};

/// The file's name in every artefact.
pub(crate) const FILE: &str = "THIRD-PARTY-NOTICES";

/// How the names of files with a licence or a notice begin, in lower case.
const NAMES: [&str; 6] = ["licence", "license", "copying", "copyright", "notice", "unlicense"];

/// Directory levels searched below a crate: bundled C libraries keep their licence with their source.
const DEPTH_MAX: usize = 4;

const HEAD: &str = "\
Third-party software in Quorate

Quorate's programs are statically linked with the Rust standard library and the crates listed here.
Their source code is at https://crates.io/crates/NAME/VERSION. The crate libsqlite3-sys bundles
SQLite, which is in the public domain. Each licence text follows once, with the crates it covers.

";

/// For a crate that is under the MIT licence alone and was published without the text.
const MIT: &str = "\
Permission is hereby granted, free of charge, to any person obtaining a copy of this software and
associated documentation files (the \"Software\"), to deal in the Software without restriction,
including without limitation the rights to use, copy, modify, merge, publish, distribute,
sublicense, and/or sell copies of the Software, and to permit persons to whom the Software is
furnished to do so, subject to the following conditions:

The above copyright notice and this permission notice shall be included in all copies or substantial
portions of the Software.

THE SOFTWARE IS PROVIDED \"AS IS\", WITHOUT WARRANTY OF ANY KIND, EXPRESS OR IMPLIED, INCLUDING BUT
NOT LIMITED TO THE WARRANTIES OF MERCHANTABILITY, FITNESS FOR A PARTICULAR PURPOSE AND
NONINFRINGEMENT. IN NO EVENT SHALL THE AUTHORS OR COPYRIGHT HOLDERS BE LIABLE FOR ANY CLAIM, DAMAGES
OR OTHER LIABILITY, WHETHER IN AN ACTION OF CONTRACT, TORT OR OTHERWISE, ARISING FROM, OUT OF OR IN
CONNECTION WITH THE SOFTWARE OR THE USE OR OTHER DEALINGS IN THE SOFTWARE.
";

pub(crate) fn run() -> Result<ExitCode> {
    io::stdout().write_all(text()?.as_bytes()).context("cannot print the notices")?;
    Ok(ExitCode::SUCCESS)
}

/// The whole file. The same lock file gives the same text.
pub(crate) fn text() -> Result<String> {
    let standard_library = Package {
        name: "Rust standard library".to_owned(),
        license: Some("MIT OR Apache-2.0".to_owned()),
        authors: vec!["The Rust Project Contributors".to_owned()],
        ..Package::default()
    };
    let mut crates = vec![(vec![standard_text(&standard_library)?], standard_library)];
    for package in linked()? {
        crates.push((texts(&package)?, package));
    }
    let mut page = HEAD.to_owned();
    // Keyed by their words: most copies of a licence differ only in white space.
    let mut distinct: BTreeMap<Vec<&str>, (&str, BTreeSet<String>)> = BTreeMap::new();
    for (texts, package) in &crates {
        let name = format!("{} {}", package.name, package.version).trim_end().to_owned();
        page += &format!("{name}: {}\n", package.license.as_deref().unwrap_or("see its text"));
        for text in texts {
            let entry = distinct.entry(text.split_whitespace().collect());
            entry.or_insert((text, BTreeSet::new())).1.insert(name.clone());
        }
    }
    let rule = "-".repeat(80);
    for (text, names) in distinct.into_values() {
        let names = Vec::from_iter(names).join("\n");
        page += &format!("\n{rule}\n{names}\n{rule}\n\n{}\n", text.trim_end());
    }
    Ok(page)
}

/// The registry's crates in the shipped programs: no build, test or macro dependencies.
fn linked() -> Result<Vec<Package>> {
    let mut tree = cargo(["tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none"]);
    let tree = output(tree.args(SHIPPED.iter().flat_map(|(package, _)| ["--package", package])))?;
    let listed: BTreeSet<Vec<&str>> =
        tree.lines().map(|line| line.split(' ').take(2).collect()).collect();
    let mut packages = Workspace::with_dependencies()?.packages;
    packages.retain(|it| {
        it.source.is_some() && listed.contains(&vec![&*it.name, &format!("v{}", it.version)])
    });
    packages.sort_by(|a, b| (&a.name, &a.version).cmp(&(&b.name, &b.version)));
    Ok(packages)
}

/// The licence and notice files that a crate was published with, else its licence's standard text.
fn texts(package: &Package) -> Result<Vec<String>> {
    let mut files = Vec::new();
    find(&package.manifest_path.with_file_name(""), DEPTH_MAX, &mut files)
        .with_context(|| format!("cannot list the files of the crate {}", package.name))?;
    if files.is_empty() {
        return Ok(vec![standard_text(package)?]);
    }
    files.sort();
    files.iter().map(|file| read(file)).collect()
}

fn find(directory: &Path, depth: usize, files: &mut Vec<PathBuf>) -> Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().to_lowercase();
        if !entry.file_type()?.is_dir() {
            let is_notice = NAMES.iter().any(|start| name.starts_with(start));
            files.extend((is_notice && !name.ends_with(".rs")).then(|| entry.path()));
        } else if depth > 0 {
            find(&entry.path(), depth - 1, files)?;
        }
    }
    Ok(())
}

fn standard_text(package: &Package) -> Result<String> {
    let licence = package.license.as_deref().unwrap_or_default();
    let offers = |name| licence.replace('/', " OR ").split(" OR ").any(|it| it.trim() == name);
    let holders = if package.authors.is_empty() {
        format!("the authors of {}", package.name)
    } else {
        package.authors.join(", ")
    };
    let terms = if offers("MIT") {
        MIT.to_owned()
    } else if offers("Apache-2.0") {
        read(&root().join("LICENSE"))?
    } else {
        bail!(
            "the crate {} has no licence file, and no standard text is known for {licence:?}; add \
             the text to xtask/src/notices.rs",
            package.name
        );
    };
    Ok(format!("Copyright (c) {holders}\n\n{terms}"))
}

fn read(file: &Path) -> Result<String> {
    let bytes = fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    Ok(String::from_utf8_lossy(&bytes).replace("\r\n", "\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn linked_crates_and_their_bundled_libraries_are_covered_and_tools_are_not() {
        let text = text().unwrap();
        let mentions = |name: &str| text.lines().filter(|line| line.starts_with(name)).count();
        for name in ["Rust standard library", "aws-lc-sys ", "openraft ", "tokio ", "tonic-prost "]
        {
            assert!(mentions(name) >= 2, "{name}is not in the list and above a text");
        }
        assert!(text.contains("Microsoft Corporation, Daan Leijen"), "mimalloc's C source");
        for name in ["proptest ", "serde_derive ", "cc ", "quorate-store "] {
            assert_eq!(mentions(name), 0, "{name}");
        }
    }

    #[test]
    fn a_crate_without_a_file_needs_a_licence_whose_text_is_known() {
        let under = |licence: &str| {
            let license = Some(licence.to_owned());
            standard_text(&Package { name: "x".to_owned(), license, ..Package::default() })
        };
        assert!(under("Unlicense/MIT").unwrap().starts_with("Copyright (c) the authors of x\n"));
        assert!(under("Apache-2.0").unwrap().contains("Apache License"));
        for licence in ["ISC", "MIT AND ISC", ""] {
            assert!(under(licence).unwrap_err().to_string().contains("crate x has no licence"));
        }
    }
}
