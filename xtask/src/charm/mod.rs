//! The charm: built, gathered into its tree, checked and packed.

mod analyse;
mod archive;
mod build;
mod descriptors;
mod plan;
pub(crate) mod portable;
mod released;
mod retarget;
#[cfg(test)]
mod rules;
mod tree;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use self::archive::CompressionLevel;
pub(crate) use self::build::{
    Profile, SHIPPED, architecture, build_workspace, member, server_build, tool,
};
pub(crate) use self::released::{NEWEST_RELEASE, of_release, packed_release};
use crate::step::{root, target_dir};

/// What `cargo xtask charm` takes.
#[derive(Args)]
pub(crate) struct Options {
    /// Write the charm's files to this directory, replacing a charm that is there; pack nothing.
    #[arg(long, value_name = "DIR", conflicts_with = "analyse")]
    unpacked: Option<PathBuf>,
    /// Build profile: `dist`, or `dev` for tests (large; shares its build with the tests).
    #[arg(long, value_enum, default_value_t = Profile::Dist)]
    profile: Profile,
    /// Build the charm for this Ubuntu release, instead of the one for 22.04 and 24.04.
    #[arg(long, value_parser = descriptors::SEPARATE_BASES)]
    base: Option<String>,
    /// Run `charmcraft analyse` on the archive; errors and warnings fail the command.
    ///
    /// Uses charmcraft from PATH, or installs it from PyPI below target/. If neither works, the analysis is skipped
    /// with a message.
    #[arg(long)]
    analyse: bool,
}

pub(crate) fn run(options: &Options) -> Result<ExitCode> {
    let directory = options.unpacked.clone().unwrap_or_else(|| target_dir().join("charm/tree"));
    write_tree(options.profile, &directory)?;
    let mut platform = architecture()?.to_string();
    if let Some(base) = &options.base {
        let manifest = descriptors::manifest_for(&root(), &platform, Some(base))?;
        fs::write(directory.join("manifest.yaml"), manifest)?;
        platform = format!("ubuntu-{base}_{platform}");
    }
    if options.unpacked.is_some() {
        eprintln!("{}", directory.display());
        return Ok(ExitCode::SUCCESS);
    }
    let charm = pack_for(&platform, options.profile, &directory)?;
    println!("{}", charm.display());
    if options.analyse { analyse::run(&charm) } else { Ok(ExitCode::SUCCESS) }
}

/// Packs a charm directory into an archive under the target directory. Only `dist` builds have to be small.
pub(crate) fn pack(profile: Profile, directory: &Path) -> Result<PathBuf> {
    pack_for(architecture()?, profile, directory)
}

fn pack_for(platform: &str, profile: Profile, directory: &Path) -> Result<PathBuf> {
    let (name, effort) = match profile {
        Profile::Dist => (format!("quorate_{platform}.charm"), CompressionLevel::Best),
        Profile::Dev | Profile::Played => {
            (format!("quorate-dev_{platform}.charm"), CompressionLevel::Quick)
        }
    };
    let charm = target_dir().join("charm").join(name);
    let sizes = archive::pack(directory, &charm, effort)?;
    if profile == Profile::Dist {
        eprint!("{}", archive::table(&sizes));
        archive::refuse_large(&charm)?;
    }
    Ok(charm)
}

/// Builds the charm's programs and writes all its files to `directory`.
pub(crate) fn write_tree(profile: Profile, directory: &Path) -> Result<()> {
    // Check before the build, which takes minutes.
    let (hooks, actions) =
        (build::program_names(&root(), "hooks")?, build::program_names(&root(), "actions")?);
    descriptors::check_programs(&root(), &hooks, &actions)?;
    let plan = plan::plan(&build::build(profile)?)?;
    // The other profiles run only on the machine that builds them.
    if profile == Profile::Dist {
        plan.iter().try_for_each(plan::File::check)?;
    }
    if let Some(parent) = directory.parent() {
        fs::create_dir_all(parent)?;
    }
    tree::write(&plan, directory)
}
