//! v2 discovery: registers under a token and waits for the other initial members.

use std::time::Duration;

use client::v2::{KEY_EXISTS, KEY_NOT_FOUND, Node};
use http::Method;
use tokio::time::sleep;

use super::entries::{CompleteCluster, Entry, RegistrationStatus, judge};
use super::{OwnRegistration, Progress, members};
use crate::config::InitialMember;
use crate::roles::discovery_token::{NoReply, Reply, SIZE, Token, registrations};
use crate::roles::web_client::encoded;

/// The first pause before a service that does not answer is asked again; it doubles.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(16);

/// Registers `own`, if given, and waits until all initial members have registered.
///
/// # Errors
/// If the token is invalid, or its cluster is complete without this member.
pub async fn initial_members(
    url: &str,
    proxy: Option<&str>,
    own: Option<&OwnRegistration>,
    progress: &Progress,
) -> anyhow::Result<Vec<InitialMember>> {
    let registry = Registry { token: Token::new(url, proxy)?, url, progress };
    let size = registry.size().await?;
    loop {
        let (entries, index) = registry.entries().await?;
        match (judge(size, entries, own.map_or("", |own| &own.id)), own) {
            (RegistrationStatus::Free { .. }, Some(own)) => registry.register(own).await?,
            (RegistrationStatus::Free { missing } | RegistrationStatus::Early { missing }, _) => {
                progress.waits(format!("waiting for {missing} of {size} members at {url}"));
                registry.wait(index + 1).await;
            }
            (RegistrationStatus::Closed(texts), Some(_)) => {
                return Err(CompleteCluster::new(url, &texts).into());
            }
            (RegistrationStatus::Complete(texts) | RegistrationStatus::Closed(texts), _) => {
                return members(&texts, url);
            }
        }
    }
}

struct Registry<'a> {
    token: Token,
    url: &'a str,
    progress: &'a Progress,
}

impl Registry<'_> {
    async fn size(&self) -> anyhow::Result<usize> {
        let reply = self.ask(&Method::GET, SIZE, None).await?;
        let found = match reply.error_code {
            0 => Some(&reply.node),
            KEY_NOT_FOUND => None,
            _ => anyhow::bail!("--discovery: {}: {}", self.url, reply.message),
        };
        self.token.size_in(found).map_err(|error| anyhow::anyhow!("--discovery: {error}"))
    }

    /// The registrations, and the v2 index at which they were read.
    async fn entries(&self) -> anyhow::Result<(Vec<Entry>, u64)> {
        let reply = self.ask(&Method::GET, "", None).await?;
        if reply.error_code != 0 {
            anyhow::bail!("--discovery: {}: {}", self.url, reply.message);
        }
        let index = reply.index;
        let nodes = registrations(reply.node);
        let entry = |node: Node| Entry {
            id: node.name().to_owned(),
            created: node.created_index,
            text: node.value,
        };
        Ok((nodes.map(entry).collect(), index))
    }

    async fn register(&self, own: &OwnRegistration) -> anyhow::Result<()> {
        let place = format!("/{}?prevExist=false", own.id);
        let form = format!("value={}", encoded(&own.text));
        let reply = self.ask(&Method::PUT, &place, Some(&form)).await?;
        match reply.error_code {
            0 => Ok(()),
            // The key may be from our own request, whose response was lost; the next read shows that.
            KEY_EXISTS if own.may_resume => Ok(()),
            KEY_EXISTS => anyhow::bail!(
                "this member has registered at {} before, but its data directory is empty, so it may have \
                 lost its data; replace it (etcdctl member remove, member add), or use a new token for a new \
                 cluster",
                self.url
            ),
            _ => anyhow::bail!("--discovery: cannot register at {}: {}", self.url, reply.message),
        }
    }

    /// Waits for a change in the token's directory, with a timeout. The caller then reads the directory
    /// again.
    async fn wait(&self, since: u64) {
        if !self.token.wait(since).await {
            sleep(PAUSE_MIN).await;
        }
    }

    /// Retries until the service responds: it may be started after the members.
    async fn ask(&self, method: &Method, rest: &str, form: Option<&str>) -> anyhow::Result<Reply> {
        let mut pause = PAUSE_MIN;
        loop {
            match self.token.ask(method, rest, form).await {
                Ok(reply) => return Ok(reply),
                Err(error @ NoReply::OtherService { .. }) => anyhow::bail!("--discovery: {error}"),
                Err(error) => self.progress.waits(error.to_string()),
            }
            sleep(pause).await;
            pause = (2 * pause).min(PAUSE_MAX);
        }
    }
}
