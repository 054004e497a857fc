//! Builds the release artefacts: the archive (which the charm's `bin-source` option also accepts), its checksums, and a
//! Debian package.

mod contents;
mod debian;
mod programs;
pub(crate) mod tree;

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result};
use clap::Args;
use flate2::Compression;
use sha1::Sha1;
use sha2::{Digest, Sha256, Sha512};

pub(crate) use self::programs::Programs;
use crate::charm::{Profile, architecture, member, portable, tool};
use crate::step::target_dir;

/// A function that returns the hexadecimal checksum of its input.
type Sum = fn(&[u8]) -> String;

/// The checksum files written next to the archive, one for each kind that `source-sum` accepts. They list only the
/// archive, because the charm may not know a file name to select a line by.
const SUMS: [(&str, Sum); 3] =
    [("SHA1SUMS", hex::<Sha1>), ("SHA256SUMS", hex::<Sha256>), ("SHA512SUMS", hex::<Sha512>)];

/// What `cargo xtask release` takes.
#[derive(Args)]
pub(crate) struct Options {
    /// How to build: `dist`, or `dev` for tests.
    #[arg(long, value_enum, default_value_t = Profile::Dist)]
    profile: Profile,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    let (member, tool) = (member(options.profile)?, tool(options.profile)?);
    if options.profile == Profile::Dist {
        portable::check("quorate", &member)?;
        portable::check("quoratectl", &tool)?;
    }
    let programs = Programs::read(&member, &tool)?;
    let place = target_dir().join("release-archive");
    let archive = write_archive(&programs, &place, Compression::best())?;
    let package = write_package(&programs, &place, Compression::best())?;
    println!("{}\n{}", archive.display(), package.display());
    Ok(ExitCode::SUCCESS)
}

/// Writes the archive and its checksum files to `place`.
pub(crate) fn write_archive(
    programs: &Programs,
    place: &Path,
    effort: Compression,
) -> Result<PathBuf> {
    let name = format!("quorate-{}-linux-{}", env!("CARGO_PKG_VERSION"), architecture()?);
    let files = contents::of_archive(programs)?;
    let archive = tree::pack(&format!("{name}/"), &files, effort)?;
    let file = format!("{name}.tar.gz");
    for (sums, sum) in SUMS {
        replace(&place.join(sums), format!("{}  {file}\n", sum(&archive)).as_bytes())?;
    }
    eprintln!("{} bytes, sums in {}", archive.len(), SUMS.map(|(name, _)| name).join(", "));
    replace(&place.join(&file), &archive)
}

/// Writes the Debian package and its checksum file to `place`.
pub(crate) fn write_package(
    programs: &Programs,
    place: &Path,
    effort: Compression,
) -> Result<PathBuf> {
    let package = debian::package(contents::of_package(programs)?, &programs.glibc, effort)?;
    let file = format!("quorate_{}_{}.deb", debian::version(), architecture()?);
    let sum = format!("{}  {file}\n", hex::<Sha256>(&package));
    replace(&place.join(format!("{file}.sha256")), sum.as_bytes())?;
    remove_other_versions(place, &file)?;
    replace(&place.join(file), &package)
}

/// Removes the packages that were built for other versions, so that the manual's `quorate_*.deb` matches one file.
fn remove_other_versions(place: &Path, package: &str) -> Result<()> {
    for entry in fs::read_dir(place)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let stem = name.strip_suffix(".sha256").unwrap_or(&name);
        if stem.starts_with("quorate_") && stem.ends_with(".deb") && stem != package {
            fs::remove_file(place.join(&name)).with_context(|| format!("cannot remove {name}"))?;
        }
    }
    Ok(())
}

/// Writes a file atomically, through a temporary file and a rename.
pub(crate) fn replace(path: &Path, content: &[u8]) -> Result<PathBuf> {
    let mut part = path.as_os_str().to_owned();
    part.push(".part");
    let part = Path::new(&part);
    let write = || {
        fs::create_dir_all(path.parent().unwrap_or(path))?;
        let mut file = fs::File::create(part)?;
        file.write_all(content)?;
        file.sync_all()?;
        fs::rename(part, path)
    };
    write().with_context(|| format!("cannot write {}", path.display()))?;
    Ok(path.to_owned())
}

pub(crate) fn hex<D: Digest>(bytes: &[u8]) -> String {
    base16ct::lower::encode_string(&D::digest(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packages_of_other_versions_are_removed() {
        let place = tempfile::tempdir().unwrap();
        let kept = ["SHA256SUMS", "quorate_2_amd64.deb", "quorate_2_amd64.deb.sha256"];
        let removed = ["quorate_1_amd64.deb", "quorate_1_amd64.deb.sha256"];
        for name in kept.iter().chain(&removed) {
            fs::write(place.path().join(name), "").unwrap();
        }
        remove_other_versions(place.path(), kept[1]).unwrap();
        let exists = |name: &str| place.path().join(name).exists();
        assert_eq!((kept.map(exists), removed.map(exists)), ([true; 3], [false; 2]));
    }

    #[test]
    fn checksums_match_the_standard_test_vectors() {
        // FIPS 180-4's example message.
        let sums = SUMS.map(|(_, sum)| sum(b"abc"));
        assert_eq!(sums[0], "a9993e364706816aba3e25717850c26c9cd0d89d");
        let sha256 = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(sums[1], sha256);
        assert!(sums[2].starts_with("ddaf35a193617abacc417349ae204131"));
        assert_eq!(sums.map(|sum| sum.len()), [40, 64, 128]);
    }
}
