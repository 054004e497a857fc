//! Relation `cos-agent`: the configuration published to the metrics collector on this machine, the charm
//! `grafana-agent` or `opentelemetry-collector`.
//!
//! Interface cos_agent version 0 has one key, [`KEY`], in this unit's databag. Its value is a JSON object:
//!
//! | key | value |
//! |---|---|
//! | `metrics_scrape_jobs` | this member's metrics endpoint ([`scrape_job`]) |
//! | `metrics_alert_rules` | docs/alerts.yml, scoped to this application ([`alert_rules`]) |
//! | `dashboards` | docs/dashboard.json, as xz in base64 |
//! | `log_alert_rules`, `log_slots` | empty: the log is in the journal, which the collector reads anyway |
//! | `subordinate` | false; older collectors reject the object without it |

mod alert_rules;
mod scrape_job;

use std::collections::BTreeMap;

use juju::{Bag, RelationId, Scope};
use serde_json::json;

use crate::machine::relations::{live_relations, write_entries};
use crate::machine::unit::Unit;
use crate::model::databag::{COS_AGENT, Entries};
use crate::model::error::Error;
use crate::model::facts::Facts;
use crate::model::security::TlsState;
use crate::model::settings::Settings;

/// The only key in the databag.
const KEY: &str = "config";

/// The dashboard, encoded for the databag.
const DASHBOARD: &str = include_str!(concat!(env!("OUT_DIR"), "/dashboard.txt"));

/// Publishes the scrape job to the collector on this machine, even while the member is down, so that the outage raises
/// an alert.
pub(crate) fn reconcile(
    unit: &Unit,
    facts: &Facts,
    settings: &Settings,
    tls: &TlsState,
) -> Result<(), Error> {
    for (id, bag) in read(unit)? {
        let client = tls.client_entries.get(&id).cloned().unwrap_or_default();
        let entries = decide(facts, settings, &tls.store.for_clients().trust.concat(), &client);
        write_entries(unit, &id, Scope::Unit, &bag, &entries)?;
    }
    Ok(())
}

/// This unit's databag in each relation. The collector is a subordinate, and Juju has no databag until it has started.
fn read(unit: &Unit) -> Result<BTreeMap<RelationId, BTreeMap<String, String>>, Error> {
    let own = Bag::Unit(unit.environment.unit.clone());
    let with_bag = |id| unit.tolerate(unit.tools.relation_get(&id, &own)).map(|bag| (id, bag));
    Ok(live_relations(unit, COS_AGENT)?.into_iter().filter_map(with_bag).collect())
}

/// Builds this unit's databag. `trust` has the members' CA certificates, PEM. `client` has the collector's certificate
/// and key if client certificates are required.
fn decide(facts: &Facts, settings: &Settings, trust: &str, client: &Entries) -> Entries {
    let config = json!({
        "metrics_scrape_jobs": [scrape_job::of(facts.unit.app(), settings, trust, client)],
        "metrics_alert_rules": alert_rules::of(&facts.model, facts.unit.app()),
        "dashboards": [DASHBOARD],
        "log_alert_rules": {},
        "log_slots": [],
        "subordinate": false,
    });
    Entries::from([(KEY, config.to_string())])
}

#[cfg(test)]
mod tests {
    use super::*;

    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;
    use serde_json::Value;
    use std::io::Read;

    #[test]
    fn dashboard_survives_encoding() {
        let packed = STANDARD.decode(DASHBOARD).unwrap();
        let mut text = String::new();
        lzma_rust2::XzReader::new(&*packed, false).read_to_string(&mut text).unwrap();
        let mut arrived: Value = serde_json::from_str(&text).unwrap();
        let tags = arrived["tags"].as_array_mut().unwrap();
        assert_eq!(tags.pop().unwrap(), "charm: quorate");
        let sent: Value =
            serde_json::from_str(include_str!("../../../../docs/dashboard.json")).unwrap();
        assert_eq!(arrived, sent);
        assert!(DASHBOARD.len() < 8 << 10, "every hook of a collector carries {}", DASHBOARD.len());
    }
}
