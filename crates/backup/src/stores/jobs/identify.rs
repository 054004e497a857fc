//! Asks a cluster for the facts by which its backups are recognised.

use api::etcdserverpb::{MemberListRequest, RangeRequest};
use base64::prelude::{BASE64_STANDARD, Engine};
use client::details::DetailsRequest;

use super::session::Session;
use crate::format::increment::Change;
use crate::stores::catalog::provenance::{Member, Provenance};
use crate::stores::catalog::samples::Samples;
use crate::stores::error::Error;

impl Provenance {
    /// Asks the cluster. A failure leaves fields empty, because a backup without them is better than none.
    pub async fn ask(session: &Session) -> Self {
        let listed = session.ask(&MemberListRequest { linearizable: false }).await;
        let members = listed.map(|answer| answer.message.members).unwrap_or_default().into_iter();
        let details = session.ask(&DetailsRequest::ASK).await.ok();
        let details = details.and_then(|answer| answer.message.details).unwrap_or_default();
        Self {
            members: members.map(|it| Member { id: it.id, peer_urls: it.peer_ur_ls }).collect(),
            lineage: serde_json::from_str(&details.lineage_json).ok(),
            parents: details.parents,
            token_sha256: base16ct::lower::encode_string(&details.token_sha256),
        }
    }
}

impl Samples {
    /// Whether the cluster matches at least one of these samples, taken at revision `taken`, and contradicts none.
    /// Reads at revision `at`; 0 is the newest.
    pub async fn are_found(&self, session: &Session, taken: i64, at: i64) -> Result<bool, Error> {
        let mut has_any = false;
        for sample in &self.0 {
            let Ok(key) = BASE64_STANDARD.decode(&sample.key) else { return Ok(false) };
            let request = RangeRequest { key: key.into(), revision: at, ..RangeRequest::default() };
            let pair = session.ask(&request).await?.message.kvs.pop();
            // A key that was deleted since, or created again, proves nothing.
            let Some(pair) = pair.filter(|pair| pair.create_revision <= taken) else { continue };
            let found = Change { is_deletion: false, pair };
            if found.pair.create_revision != sample.create_revision {
                return Ok(false);
            }
            let is_unmodified = found.pair.mod_revision <= taken;
            if is_unmodified && found.crc(0) != sample.crc {
                return Ok(false);
            }
            has_any = true;
        }
        Ok(has_any)
    }
}
