//! Makes the target's v2 keys, users and roles equal to the source's.
//!
//! This runs at the end, through the v2 API, and can be repeated after an interruption at any point.

mod api;
mod contents;
mod write;

use std::path::Path;

use self::api::V2Api;
use self::contents::{Contents, Unreadable};
use super::say;
use super::side::{AttemptError, ClusterClient};

/// Copies the v2 data, and says what it leaves out. Returns false if the source's v2 data changed meanwhile.
pub async fn copy(
    source: &ClusterClient,
    target: &ClusterClient,
    beside: &Path,
    keeps_passwords: bool,
) -> Result<bool, AttemptError> {
    let (mut from, mut to) = (V2Api::new(source, beside), V2Api::new(target, beside));
    let wanted = match Contents::read(&mut from).await? {
        Ok(wanted) => wanted,
        Err(Unreadable::Disabled) => {
            say("the source does not serve the v2 API: no v2 keys are copied")?;
            return Ok(true);
        }
        Err(reason) => return skip(source, &reason),
    };
    if !wanted.is_complete {
        say(
            "note: the source does not list v2 keys whose names begin with _, so those are not copied",
        )?;
    }
    if wanted.is_unused {
        return Ok(true);
    }
    let found = match Contents::read(&mut to).await? {
        Ok(found) => found,
        Err(reason) => return skip(target, &reason),
    };
    write::apply(&mut to, &wanted, found, keeps_passwords).await?;
    let is_settled = Contents::read(&mut from).await?.is_ok_and(|now| now.is_left_of(&wanted));
    if !is_settled {
        say("the source's v2 keys are still changing: stop its v2 clients")?;
    }
    Ok(is_settled)
}

fn skip(side: &ClusterClient, reason: &Unreadable) -> Result<bool, AttemptError> {
    let reason = match reason {
        Unreadable::Disabled => "does not serve the v2 API; start it with --enable-v2".to_owned(),
        Unreadable::Unauthorized => {
            "has v2 authentication on; pass --v2-user with a v2 user that has the root role"
                .to_owned()
        }
        Unreadable::NoHttp(cause) => {
            format!("does not answer HTTP ({cause}); pass a member's client URL")
        }
    };
    say(&format!(
        "warning: v2 keys and v2 users are not copied: {} {reason}, and run --finish again",
        side.name
    ))?;
    Ok(true)
}
