//! The container image, made without a container engine or a registry: the same bytes from the same
//! programs, BusyBox and C library.

mod busybox;
mod layer;
mod oci;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, Result, ensure};
use clap::Args;
use flate2::Compression;

use crate::charm::{Profile, architecture, member, tool};
use crate::notices;
use crate::reference;
use crate::release::replace;
use crate::step::{must, root, target_dir};

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The size limit of the shipped image archive.
const ARCHIVE_BYTES_MAX: usize = 25_000_000;
/// The UID and GID of the image's unprivileged user.
const UID: u64 = 65532;

/// What `cargo xtask image` takes.
#[derive(Args)]
pub(crate) struct Options {
    /// Build profile: `dist`, or `dev` for tests (no size limit and no tag).
    #[arg(long, value_enum, default_value_t = Profile::Dist)]
    profile: Profile,
    /// Build nothing: take quorate and quoratectl from this directory.
    #[arg(long, value_name = "DIRECTORY")]
    programs: Option<PathBuf>,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    reference::provide_busybox()?;
    let programs = match &options.programs {
        Some(directory) => directory.clone(),
        None => {
            tool(options.profile)?;
            member(options.profile)?.with_file_name("")
        }
    };
    println!("{}", write(options.profile, &programs)?.display());
    Ok(ExitCode::SUCCESS)
}

/// Writes the image archive with the executables in `programs`. The test image has no tag, so that loading it cannot
/// take a tag from another image.
pub(crate) fn write(profile: Profile, programs: &Path) -> Result<PathBuf> {
    let place = target_dir().join("image");
    let layer = assemble(programs, &place)?;
    if profile != Profile::Dist {
        let archive = oci::archive(&layer, None, Compression::none())?;
        return replace(&place.join("tests.tar"), &archive);
    }
    let archive = oci::archive(&layer, Some(VERSION), Compression::best())?;
    let bytes = archive.len();
    ensure!(
        bytes <= ARCHIVE_BYTES_MAX,
        "the image has {bytes} bytes, more than {ARCHIVE_BYTES_MAX}; are the programs optimised?"
    );
    eprintln!("quorate:{VERSION}: {bytes} bytes, {} unpacked", layer.len());
    replace(&place.join(format!("quorate-{VERSION}-{}.tar", architecture()?)), &archive)
}

/// The image's only layer, laid out by the script that the Dockerfile runs too.
fn assemble(programs: &Path, place: &Path) -> Result<Vec<u8>> {
    fs::create_dir_all(place).with_context(|| format!("cannot create {}", place.display()))?;
    let scratch = tempfile::tempdir_in(place)?;
    let tree = scratch.path().join("root");
    let notices = replace(&scratch.path().join(notices::FILE), notices::text()?.as_bytes())?;
    let script = root().join("deploy/image/assemble.sh");
    let busybox = busybox::replacement(place).map(|program| ("BUSYBOX", program));
    must(Command::new("sh").args([&script, programs, &notices, &tree]).envs(busybox))?;
    layer::pack(&tree).with_context(|| format!("cannot pack {}", tree.display()))
}
