//! `quorate recover`: offline recovery from permanent quorum loss.
//!
//! It prints the surviving member's state, the possible data loss and the plan, and proceeds after
//! confirmation. `raft::Survivor` does the actual work.

mod command;
pub(super) mod endpoints;
mod report;

use std::io::{self, BufRead, IsTerminal, Write};
use std::process::ExitCode;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, bail};
use backup::Owner;
use raft::{Observers, PeerStatus, QuorumAssessment, Survivor, SurvivorSummary};

#[cfg(test)]
pub(crate) use self::command::definition;
pub use self::command::{Options, Parsed, parse};
use crate::config::Config;
use crate::member::identify::certificates::Certificates;
use crate::roles::member::settings;
use transport::threads;

/// Recovers the member of these settings. Its exit status is a failure when that was not done.
pub fn run(config: &Config, options: &Options) -> ExitCode {
    match recover(config, options) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            crate::logging::complain(format_args!("{error:#}"));
            ExitCode::FAILURE
        }
    }
}

fn recover(config: &Config, options: &Options) -> anyhow::Result<()> {
    // A directory that a root member has written stays root's, whoever owns the directory above it.
    let owner = Owner::of(&config.data_dir.join("member")).context("cannot recover")?;
    if !options.is_dry_run
        && owner.run(|| raft::finish_interrupted(&config.data_dir)).context("cannot recover")?
    {
        tell(&format!("Finished an interrupted recovery.\n{}", report::NEXT));
        return Ok(());
    }
    let certificates = Certificates::open(&config.certificates)?;
    let raft = settings::raft(config, Vec::new(), certificates.outgoing(), Observers::default());
    let survivor = owner.run(|| Survivor::open(&raft)).context("cannot recover")?;
    let found = survivor.findings();
    let runtime = threads::runtime().context("cannot start the threads")?;
    let others = runtime.block_on(survivor.ask_others(&raft));
    tell(&report::findings(&found, &others, &config.data_dir));

    let situation = survivor.situation(&others);
    if situation == QuorumAssessment::Alone {
        tell(
            "There is nothing to recover: this is the cluster's only member. Start it as before.\n",
        );
        return Ok(());
    }
    check(&situation, others.iter().any(|other| other.says == PeerStatus::Runs))?;
    runtime.block_on(check_endpoints(config, options, &found))?;
    survivor.check_disk_space()?;
    tell(&report::plan(&found, options, &config.data_dir));
    if options.is_dry_run {
        return Ok(());
    }
    if !options.is_confirmed {
        ask()?;
    }
    let now_s = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    let recovered = owner.run(|| {
        // A runtime of its own, so that the threads that write are the owner's too.
        let runtime = threads::runtime().context("cannot start the threads")?;
        let recovered = survivor.recover(raft.store.clone(), options.revisions_skipped, now_s);
        runtime.block_on(recovered).context("recovery failed; the data is unchanged")
    })?;
    tell(&report::done(&recovered));
    Ok(())
}

/// Rejects the recovery if the quorum is not lost, or if another remedy is better.
fn check(situation: &QuorumAssessment, is_answered: bool) -> anyhow::Result<()> {
    match situation {
        QuorumAssessment::Alone | QuorumAssessment::Lost => Ok(()),
        QuorumAssessment::HasQuorum { with_this: false } => {
            bail!(
                "the other members have a quorum, so nothing is lost: start this member as before"
            )
        }
        QuorumAssessment::HasQuorum { .. } if is_answered => bail!(
            "this member and the running members form a quorum, so nothing is lost: start this member as \
             before"
        ),
        QuorumAssessment::HasQuorum { .. } => bail!(
            "this member is a quorum by itself, so nothing is lost: start it as before, and remove the \
             members that will not return (quorate admin remove)"
        ),
        QuorumAssessment::Removed => bail!(
            "this member was removed from the cluster: start it with --join-seeds, or recover one of the \
             remaining members"
        ),
        QuorumAssessment::RecoveredAs(cluster) => bail!(
            "another member has already recovered this cluster, as cluster {cluster:x}: start this member as \
             before, and it joins the recovered cluster"
        ),
    }
}

async fn check_endpoints(
    config: &Config,
    options: &Options,
    found: &SurvivorSummary,
) -> anyhow::Result<()> {
    let note = |line| tell(&format!("  {line}\n"));
    match endpoints::find_quorum(config, &options.endpoints, found.cluster, note).await? {
        None => Ok(()),
        Some(url) => {
            bail!("{url} has a quorum, so nothing is lost: start this member as before")
        }
    }
}

/// Asks the operator for confirmation.
fn ask() -> anyhow::Result<()> {
    if !io::stdin().is_terminal() {
        bail!("nothing was changed: stdin is not a terminal; confirm with --yes");
    }
    tell("\nRecover this member? Type yes: ");
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer).context("cannot read the confirmation")?;
    match answer.trim().to_lowercase().as_str() {
        "yes" | "y" => Ok(()),
        _ => bail!("nothing was changed"),
    }
}

/// Prints to stdout and ignores a closed pipe, as when the output goes to `head`.
fn tell(text: &str) {
    let mut stdout = io::stdout();
    let _ = stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush());
}
