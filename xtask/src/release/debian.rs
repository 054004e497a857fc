//! The Debian package: an `ar` archive of a version, a control archive and the files (deb(5)).
//!
//! The format is written by hand: given the existing tar code, it takes a dozen lines.

use anyhow::{Context, Result};
use flate2::Compression;
use md5::Md5;

use super::contents;
use super::hex;
use super::tree::{self, File, TIME_S};
use crate::charm::architecture;

/// Files under this prefix are conffiles: dpkg asks the administrator before replacing a modified one.
const CONFIGURATION: &str = "etc/";

/// The maintainer scripts.
const SCRIPTS: [&str; 3] = ["postinst", "prerm", "postrm"];

/// A package of these files, whose program needs that version of glibc.
pub(super) fn package(files: Vec<File>, glibc: &str, effort: Compression) -> Result<Vec<u8>> {
    let control = tree::pack("./", &control(&files, glibc)?, Compression::best())?;
    let data = tree::pack("./", &files, effort)?;
    let members: [(&str, &[u8]); 3] =
        [("debian-binary", b"2.0\n"), ("control.tar.gz", &control), ("data.tar.gz", &data)];
    let members = members.iter().flat_map(|(name, content)| member(name, content));
    Ok(b"!<arch>\n".iter().copied().chain(members).collect())
}

/// The version in Debian's syntax: `~` makes a pre-release sort before its release.
pub(super) fn version() -> String {
    env!("CARGO_PKG_VERSION").replacen('-', "~", 1)
}

/// One member of an `ar` archive, of even length: name, time, owner, group, mode and size as text.
fn member(name: &str, content: &[u8]) -> Vec<u8> {
    let size = content.len();
    let head = format!("{name:<16}{TIME_S:<12}{:<6}{:<6}{:<8}{size:<10}`\n", 0, 0, 100_644);
    let mut member = head.into_bytes();
    member.extend(content);
    member.resize(member.len().next_multiple_of(2), b'\n');
    member
}

/// The files of the control archive.
fn control(files: &[File], glibc: &str) -> Result<Vec<File>> {
    let is_conffile = |file: &&File| file.path.starts_with(CONFIGURATION);
    let conffiles = files.iter().filter(is_conffile).map(|file| format!("/{}\n", file.path));
    let others = files.iter().filter(|file| !is_conffile(file));
    let sums = others.map(|file| format!("{}  {}\n", hex::<Md5>(&file.content), file.path));
    let mut control = vec![
        File::plain("control", fields(files, glibc)?.into_bytes()),
        File::plain("conffiles", conffiles.collect::<String>().into_bytes()),
        File::plain("md5sums", sums.collect::<String>().into_bytes()),
    ];
    for script in SCRIPTS {
        control.push(File::executable(script, contents::read(&format!("deploy/debian/{script}"))?));
    }
    Ok(control)
}

fn fields(files: &[File], glibc: &str) -> Result<String> {
    let template = String::from_utf8(contents::read("deploy/debian/control.in")?)
        .context("deploy/debian/control.in is not text")?;
    Ok(template
        .replace("@VERSION@", &version())
        .replace("@ARCHITECTURE@", architecture()?)
        .replace("@INSTALLED_KIB@", &installed_kib(files).to_string())
        .replace("@GLIBC@", glibc))
}

/// As Debian's policy counts: whole KiB of each file, and one for each folder.
fn installed_kib(files: &[File]) -> usize {
    let of_files: usize = files.iter().map(|file| file.content.len().div_ceil(1024)).sum();
    of_files + tree::folders(files).len()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::io::Read;

    use flate2::read::GzDecoder;
    use object::read::archive::ArchiveFile;

    use super::*;
    use crate::release::Programs;

    type Contents = BTreeMap<String, (u32, Vec<u8>)>;

    fn packed() -> Vec<u8> {
        let files = contents::of_package(&Programs::sample()).unwrap();
        package(files, "2.34", Compression::fast()).unwrap()
    }

    /// Mode and content of everything in one of the two archives, read by crates that did not write it.
    fn unpacked(package: &[u8], member: &str) -> Contents {
        let archive = ArchiveFile::parse(package).unwrap();
        let mut members = archive.members().map(Result::unwrap);
        let found = members.find(|found| found.name() == member.as_bytes()).unwrap();
        let mut tar = tar::Archive::new(GzDecoder::new(found.data(package).unwrap()));
        let mut contents = Contents::new();
        for entry in tar.entries().unwrap() {
            let mut entry = entry.unwrap();
            let mut content = Vec::new();
            entry.read_to_end(&mut content).unwrap();
            let header = entry.header();
            assert_eq!((header.uid().unwrap(), header.gid().unwrap()), (0, 0));
            let path = String::from_utf8(entry.path_bytes().into_owned()).unwrap();
            let twice = contents.insert(path, (header.mode().unwrap(), content));
            assert!(twice.is_none(), "a path is in the package twice");
        }
        contents
    }

    fn text(contents: &Contents, path: &str) -> String {
        String::from_utf8(contents[path].1.clone()).unwrap()
    }

    #[test]
    fn files_are_where_debian_has_them() {
        let data = unpacked(&packed(), "data.tar.gz");
        for (path, mode) in [
            ("./", 0o755),
            ("./usr/bin/", 0o755),
            ("./usr/bin/quorate", 0o755),
            ("./usr/bin/quoratectl", 0o755),
            ("./usr/share/man/man1/quoratectl.1.gz", 0o644),
            ("./lib/systemd/system/quorate.service", 0o644),
            ("./lib/systemd/system/quorate-backup.service", 0o644),
            ("./etc/quorate/quorate.yaml", 0o644),
            ("./usr/share/doc/quorate/copyright", 0o644),
            ("./usr/share/doc/quorate/THIRD-PARTY-NOTICES", 0o644),
            ("./usr/share/doc/quorate/docs/reference/flags.md", 0o644),
            ("./usr/share/doc/quorate/examples/quorate-backup.service", 0o644),
            ("./usr/share/man/man1/quorate.1.gz", 0o644),
            ("./usr/share/bash-completion/completions/quorate", 0o644),
            ("./usr/share/zsh/vendor-completions/_quorate", 0o644),
            ("./usr/share/fish/vendor_completions.d/quorate.fish", 0o644),
        ] {
            assert_eq!(data.get(path).map(|(mode, _)| *mode), Some(mode), "{path}");
        }
        assert!(
            !data.keys().any(|path| path.starts_with("./var")),
            "the package contains no data directory"
        );
        let mut page = String::new();
        let compressed = &data["./usr/share/man/man1/quorate.1.gz"].1;
        GzDecoder::new(&**compressed).read_to_string(&mut page).unwrap();
        assert!(page.contains(".TH QUORATE 1"));
    }

    #[test]
    fn the_control_fields_are_filled_in() {
        let package = packed();
        let control = unpacked(&package, "control.tar.gz");
        let fields = text(&control, "./control");
        let machine = architecture().unwrap();
        for line in [
            "Package: quorate",
            &format!("Version: {}", version()),
            &format!("Architecture: {machine}"),
            "Depends: libc6 (>= 2.34), libgcc-s1, passwd",
        ] {
            assert!(fields.lines().any(|found| found == line), "{line} is not in\n{fields}");
        }
        assert!(!fields.contains('@') && fields.ends_with('\n'), "{fields}");
        assert_eq!(text(&control, "./conffiles"), "/etc/quorate/quorate.yaml\n");
        for script in SCRIPTS {
            let (mode, script) = &control[&format!("./{script}")];
            assert!(*mode == 0o755 && script.starts_with(b"#!/bin/sh\n"));
        }
    }

    #[test]
    fn every_file_except_the_configuration_has_a_checksum() {
        let package = packed();
        let data = unpacked(&package, "data.tar.gz");
        let sums = text(&unpacked(&package, "control.tar.gz"), "./md5sums");
        for line in sums.lines() {
            let (sum, path) = line.split_once("  ").unwrap();
            assert_eq!(hex::<Md5>(&data[&format!("./{path}")].1), sum, "{path}");
        }
        let files = data.keys().filter(|path| !path.ends_with('/')).count();
        assert_eq!(sums.lines().count(), files - 1);
    }

    #[test]
    fn the_same_files_give_the_same_bytes() {
        assert!(packed() == packed());
    }

    /// RFC 1321's example.
    #[test]
    fn the_checksum_is_md5() {
        assert_eq!(hex::<Md5>(b"abc"), "900150983cd24fb0d6963f7d28e17f72");
    }
}
