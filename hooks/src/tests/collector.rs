//! Tests of the data published to the metrics collector.

use serde_json::Value;

use super::machine::Machine;

/// Relates a collector and returns the databag's content after the hook.
fn told(machine: &Machine) -> Value {
    machine.write("bag-cos-agent", "{}");
    machine.hook("cos-agent-relation-joined");
    let bag = machine.bag("cos-agent");
    assert_eq!(bag.keys().collect::<Vec<_>>(), ["config"]);
    serde_json::from_str(&bag["config"]).unwrap()
}

#[test]
fn scrape_job_is_published_once() {
    let machine = Machine::running();
    let config = told(&machine);
    let jobs = &config["metrics_scrape_jobs"];
    assert_eq!(jobs.as_array().unwrap().len(), 1);
    assert_eq!(jobs[0]["scheme"], "http");
    assert_eq!(jobs[0]["static_configs"][0]["targets"][0], "10.0.0.1:2379");
    assert!(jobs[0].get("tls_config").is_none());
    assert!(config["metrics_alert_rules"]["groups"][0]["rules"].is_array());
    assert_eq!(config["dashboards"].as_array().unwrap().len(), 1);
    for (key, empty) in [("log_alert_rules", "{}"), ("log_slots", "[]"), ("subordinate", "false")] {
        assert_eq!(config[key].to_string(), empty, "every collector version requires {key}");
    }
    let written = || machine.count("relation-set -r cos-agent:7");
    let before = written();
    machine.hook("update-status");
    assert_eq!((before, written()), (1, 1), "unchanged values are not written again");
}

#[test]
fn dedicated_metrics_url_is_preferred() {
    for (flag, target) in [
        ("--listen-metrics-urls=http://0.0.0.0:2381", "10.0.0.1:2381"),
        ("--listen-metrics-urls http://127.0.0.1:2381,http://10.0.0.1:2381", "127.0.0.1:2381"),
        ("--snapshot-count=500", "10.0.0.1:2379"),
    ] {
        let machine = Machine::running();
        machine.write("config", &format!(r#"{{"extra-args":"{flag}"}}"#));
        machine.hook("config-changed");
        let config = told(&machine);
        assert_eq!(config["metrics_scrape_jobs"][0]["static_configs"][0]["targets"][0], target);
    }
}
