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

use serde_json::json;

use crate::databag::Entries;
use crate::facts::Facts;
use crate::settings::Settings;

/// The endpoint's name, also used as the name in the collector's certificate.
pub const ENDPOINT: &str = "cos-agent";

/// The only key in the databag.
pub const KEY: &str = "config";

/// The dashboard, encoded for the databag.
const DASHBOARD: &str = include_str!(concat!(env!("OUT_DIR"), "/dashboard.txt"));

/// Builds this unit's databag. `trust` has the members' CA certificates, PEM. `client` has the collector's certificate
/// and key if client certificates are required.
pub fn entries(facts: &Facts, settings: &Settings, trust: &str, client: &Entries) -> Entries {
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
            serde_json::from_str(include_str!("../../../docs/dashboard.json")).unwrap();
        assert_eq!(arrived, sent);
        assert!(DASHBOARD.len() < 8 << 10, "every hook of a collector carries {}", DASHBOARD.len());
    }
}
