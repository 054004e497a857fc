//! The two programs of a release, and the metadata derived from them.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::charm::portable;
use crate::notices;

/// The contents of `quorate` and `quoratectl`, ready to pack.
pub(crate) struct Programs {
    pub(super) member: Vec<u8>,
    pub(super) tool: Vec<u8>,
    /// quoratectl's completions for bash, zsh and fish.
    pub(super) completions: [Vec<u8>; 3],
    /// The oldest glibc that both start with.
    pub(super) glibc: String,
    /// The licence notices of the crates linked into the programs.
    pub(super) notices: String,
}

impl Programs {
    pub(crate) fn read(member: &Path, tool: &Path) -> Result<Self> {
        let [bash, zsh, fish] = ["bash", "zsh", "fish"].map(|shell| completion(tool, shell));
        let (one, other) = (portable::glibc(member)?, portable::glibc(tool)?);
        // 2.9 comes before 2.34.
        let glibc = std::cmp::max_by_key(one, other, |version| (version.len(), version.clone()));
        Ok(Self {
            member: read(member)?,
            tool: read(tool)?,
            completions: [bash?, zsh?, fish?],
            glibc,
            notices: notices::text()?,
        })
    }

    #[cfg(test)]
    pub(super) fn sample() -> Self {
        Self {
            member: b"a program".repeat(500),
            tool: b"a tool".to_vec(),
            completions: ["bash", "zsh", "fish"].map(Vec::from),
            glibc: "2.34".to_owned(),
            notices: "notices".to_owned(),
        }
    }
}

fn read(program: &Path) -> Result<Vec<u8>> {
    fs::read(program).with_context(|| format!("no program {}", program.display()))
}

fn completion(tool: &Path, shell: &str) -> Result<Vec<u8>> {
    // Clear the environment: quoratectl could reject the builder's `ETCDCTL_*` variables.
    let output = Command::new(tool).args(["completion", shell]).env_clear().output();
    let output = output.with_context(|| format!("cannot run {}", tool.display()))?;
    ensure!(output.status.success(), "{} completion {shell}: {}", tool.display(), output.status);
    Ok(output.stdout)
}
