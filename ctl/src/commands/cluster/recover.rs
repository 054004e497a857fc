//! `cluster recover`: continues from the newest survivor after quorum loss. The members compare their logs themselves.

use std::time::Duration;

use serde::Deserialize;

use super::deployment::{Deployment, say};
use super::facts::{Facts, ListedMember};
use super::file::{Host, NAME};
use super::ssh::printable;
use super::steps::Executor;
use super::survey::Survey;
use super::up::{self, Mode};
use super::waits::{self, Attempt};
use crate::model::failure::Failure;

/// How long started survivors may take to report their logs.
const VERDICT_MAX: Duration = Duration::from_secs(60);

/// The response of `quorate admin recover`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Verdict {
    verdict: String,
    advice: String,
    members: Vec<Compared>,
    may_lose: Option<Loss>,
    confirmation: Option<String>,
}

#[derive(Deserialize)]
struct Compared {
    #[serde(flatten)]
    listed: ListedMember,
    state: String,
}

#[derive(Deserialize)]
struct Loss {
    after_revision: Option<i64>,
    held_by: Vec<ListedMember>,
}

/// Recovers, and applies the file if all its hosts respond.
///
/// # Errors
/// When there is no survivor, the survivors disagree, or the operator declines.
pub async fn run(deployment: &mut Deployment) -> Result<(), Failure> {
    say("Checking the hosts");
    let survey = Survey::take(deployment).await?;
    survey.failures.iter().for_each(|failure| say(&format!("  {failure}")));
    let survivors = survey.ours().filter(|report| report.facts.has("database"));
    let survivors = Vec::from_iter(survivors.map(|report| &report.host));
    if deployment.state.restore.is_some() {
        return Err(Failure::Other(
            "a restore was interrupted; run quoratectl cluster up first".to_owned(),
        ));
    }
    if survivors.is_empty() {
        let text = "no host that responds has the cluster's data; run quoratectl cluster restore";
        return Err(Failure::Other(text.to_owned()));
    }
    for host in &survivors {
        host.call(&["start"]).run().await?;
    }
    let mut choice = waits::until(VERDICT_MAX, async || choose(&survivors).await).await?;
    let mut risks = Vec::new();
    if choice.is_err() {
        choice = choose(&usable(&survivors, &mut risks).await?).await?;
    }
    let Some((host, verdict)) =
        choice.map_err(|why| Failure::Other(format!("cannot recover: {why}")))?
    else {
        say(
            "The cluster has a quorum, so there is nothing to recover. quoratectl cluster up repairs its members.",
        );
        return Ok(());
    };
    risks.push(risk(host, &verdict));
    deployment.confirm(&risks)?;
    say(&format!("Recovering on {host}"));
    let (token, wait) = (verdict.confirmation.unwrap_or_default(), deployment.options.wait);
    host.call(&["admin", "--timeout-s", "600", "recover", "--confirm", &token]).run().await?;
    let status = waits::for_member(host, wait, |facts| facts.serving().is_some()).await?;
    Executor { deployment, survey: &survey }.record_cluster(&status)?;
    if survey.failures.is_empty() {
        return up::run(deployment, Mode::Apply).await;
    }
    say(&format!(
        "The cluster serves again. Replace the lost hosts in {NAME}, and run quoratectl cluster up."
    ));
    Ok(())
}

/// The survivor to recover and its verdict; `None` if the cluster has a quorum.
async fn choose<'a>(
    survivors: &[&'a Host],
) -> Result<Attempt<Option<(&'a Host, Verdict)>>, Failure> {
    let (mut chosen, mut obstacle) = (None, "no survivor reports its log".to_owned());
    for host in survivors {
        if Facts::of_member(host).await?.serving().is_some() {
            return Ok(Ok(None));
        }
        let response = match host.call(&["admin", "recover"]).run().await {
            Err(Failure::Other(why)) => return Ok(Err(why)),
            response => response?,
        };
        let verdict: Verdict = serde_json::from_str(&response).unwrap_or_default();
        match verdict.verdict.as_str() {
            "recover-here" => chosen = Some((*host, verdict)),
            _ => obstacle = printable(&format!("{host}: {}", verdict.advice)),
        }
    }
    let Some((host, verdict)) = chosen else { return Ok(Err(obstacle)) };
    // A survivor that only ssh reaches may have the newer log, or complete a quorum.
    let unreachable = verdict.members.iter().filter(|member| member.state == "unreachable");
    let unseen = survivors
        .iter()
        .find(|it| unreachable.clone().any(|member| member.listed.is_at(&it.member)));
    Ok(match unseen {
        Some(other) => {
            Err(format!("{other} has data, but {host} cannot reach its member; check port 2380"))
        }
        None => Ok(Some((host, verdict))),
    })
}

/// The survivors whose member has opened its data. Adds a risk for each other one.
async fn usable<'a>(
    survivors: &[&'a Host],
    risks: &mut Vec<String>,
) -> Result<Vec<&'a Host>, Failure> {
    let mut usable = Vec::new();
    for host in survivors {
        let facts = Facts::of_member(host).await?;
        match facts
            .status
            .as_ref()
            .is_some_and(|status| ["member", "starting"].contains(&&*status.state))
        {
            true => usable.push(*host),
            false => risks.push(format!("the data of {host} is left out ({})", facts.condition())),
        }
    }
    Ok(usable)
}

fn risk(host: &Host, verdict: &Verdict) -> String {
    let loss = verdict.may_lose.as_ref();
    let holders = Vec::from_iter(
        loss.iter().flat_map(|loss| &loss.held_by).map(|member| member.name.as_str()),
    );
    let revision = loss.and_then(|loss| loss.after_revision).map(|it| format!(" at revision {it}"));
    printable(&format!(
        "the cluster continues from {host}{}; writes that only {} had are lost. If those members can start again, \
         start them instead",
        revision.unwrap_or_default(),
        holders.join(" and ")
    ))
}
