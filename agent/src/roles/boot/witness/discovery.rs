//! A witness stored in the key `_config/formed` of a discovery token.
//!
//! A service that has lost its disk has also lost the token's size, so a token without a size is not
//! treated as unused. Only a service that rewrites the size at each start can lose the marker unnoticed.

use std::time::Duration;

use futures::future::BoxFuture;
use raft::{ExternalError, Witness, WitnessReading};

use crate::roles::discovery_token::{Token, TokenError};
use crate::routes::v2::registry::FORMED;

/// A key whose TTL counts down from [`UPTIME_TTL_S`]: its age by the service's own clock.
const UPTIME: &str = "/_config/uptime";
const UPTIME_TTL_S: i64 = 1_000_000_000;

/// A token as a witness.
pub struct DiscoveryWitness {
    pub token: Token,
    /// The service recreates the token after losing it.
    pub is_volatile: bool,
}

/// Starts the token's uptime counter, unless it is already running.
pub async fn start_uptime(token: &Token) -> Result<(), TokenError> {
    let ttl = UPTIME_TTL_S.to_string();
    token.put(UPTIME, &[("value", &ttl), ("ttl", &ttl), ("prevExist", "false")]).await.map(drop)
}

impl DiscoveryWitness {
    async fn uptime(&self) -> Result<Duration, TokenError> {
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

    fn read(&self) -> BoxFuture<'_, Result<WitnessReading, ExternalError>> {
        Box::pin(async {
            let text = self.token.get(FORMED).await?.map(|key| key.value);
            // Read after the marker, so that a service wiped in between reports a short uptime.
            let volatile_uptime = if self.is_volatile { Some(self.uptime().await?) } else { None };
            let doubt = if text.is_none() { self.token.size().await.err() } else { None };
            let doubt = doubt.map(|error| error.to_string());
            Ok(WitnessReading { text, doubt, volatile_uptime })
        })
    }

    fn swap<'a>(
        &'a self,
        seen: &'a WitnessReading,
        text: &'a str,
    ) -> BoxFuture<'a, Result<bool, ExternalError>> {
        Box::pin(async move {
            let stored = match &seen.text {
                // Compare by value, not by index: indexes restart in a wiped service.
                Some(seen) => self.token.put(FORMED, &[("value", text), ("prevValue", seen)]).await,
                None => self.token.create(FORMED, text).await,
            };
            Ok(stored?)
        })
    }
}
