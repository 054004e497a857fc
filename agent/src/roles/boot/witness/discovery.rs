//! The key `_config/formed` of a discovery token.
//!
//! A service that has lost its disk has lost the token's size too, and a token without a size is not
//! taken for unused. Only a service that writes the size itself at each start can forget unnoticed.

use std::time::Duration;

use futures::future::BoxFuture;
use raft::{Witness, WitnessReading};

use crate::roles::discovery_token::Token;
use crate::routes::v2::registry::FORMED;

/// A key whose TTL counts down from [`UPTIME_TTL_S`]: its age by the service's own clock.
const UPTIME: &str = "/_config/uptime";
const UPTIME_TTL_S: i64 = 1_000_000_000;

/// A token as a witness.
pub struct DiscoveryWitness {
    pub token: Token,
    /// The service makes the token anew when it has lost it.
    pub is_volatile: bool,
}

/// Starts counting how long the service has known the token, unless that has begun.
pub async fn start_uptime(token: &Token) -> Result<(), String> {
    let ttl = UPTIME_TTL_S.to_string();
    token.put(UPTIME, &[("value", &ttl), ("ttl", &ttl), ("prevExist", "false")]).await.map(drop)
}

impl DiscoveryWitness {
    async fn uptime(&self) -> Result<Duration, String> {
        let Some(key) = self.token.get(UPTIME).await? else {
            return start_uptime(&self.token).await.map(|()| Duration::ZERO);
        };
        Ok(Duration::from_secs(UPTIME_TTL_S.saturating_sub(key.ttl).try_into().unwrap_or(0)))
    }
}

impl Witness for DiscoveryWitness {
    fn place(&self) -> String {
        format!("token {}", self.token.url())
    }

    fn read(&self) -> BoxFuture<'_, Result<WitnessReading, String>> {
        Box::pin(async {
            let text = self.token.get(FORMED).await?.map(|key| key.value);
            // Asked after the marker: a service that is wiped in between then looks young.
            let volatile_uptime = match self.is_volatile {
                true => Some(self.uptime().await?),
                false => None,
            };
            let doubt = if text.is_none() { self.token.size().await.err() } else { None };
            Ok(WitnessReading { text, doubt, volatile_uptime })
        })
    }

    fn swap<'a>(
        &'a self,
        seen: &'a WitnessReading,
        text: &'a str,
    ) -> BoxFuture<'a, Result<bool, String>> {
        Box::pin(async move {
            match &seen.text {
                // Not by index: indexes begin again in a service that was wiped.
                Some(seen) => self.token.put(FORMED, &[("value", text), ("prevValue", seen)]).await,
                None => self.token.create(FORMED, text).await,
            }
        })
    }
}
