//! The `cos-agent` relation to a metrics collector.

use std::io::Read;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use quorate_tests::{WebRequest, fetch};
use serde_json::Value;

use super::common::Etcd;

/// Each unit publishes its own metrics endpoint, and that endpoint serves metrics.
pub fn relations_cos_agent_leads_to_the_metrics() {
    let etcd = Etcd::healthy(44, 2);
    etcd.model.deploy_consumer("collector", 1).unwrap();
    etcd.model.relate("collector:cos-agent", "etcd:cos-agent").unwrap();
    etcd.settle("every unit tells", |etcd| {
        etcd.units().iter().all(|unit| told(etcd, unit).is_some())
    });
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    for unit in etcd.units() {
        let config = told(&etcd, &unit).unwrap();
        let job = &config["metrics_scrape_jobs"][0];
        let target = job["static_configs"][0]["targets"][0].as_str().unwrap();
        assert_eq!(target, format!("{}:2379", etcd.model.address(&unit).unwrap()));
        let path = job["metrics_path"].as_str().unwrap();
        let page = runtime.block_on(fetch(WebRequest::get(target, path))).unwrap();
        assert!(page.body.contains("\netcd_server_has_leader 1\n"), "{}", page.body);
        assert_eq!(dashboard(&config)["title"], "Quorate");
    }
    etcd.hooks_never_failed();
}

/// The data that a unit publishes to the collector on its machine.
pub fn told(etcd: &Etcd, unit: &str) -> Option<Value> {
    let bag = etcd.model.databag("etcd:cos-agent", unit);
    serde_json::from_str(bag.get("config")?).ok()
}

fn dashboard(config: &Value) -> Value {
    let packed = STANDARD.decode(config["dashboards"][0].as_str().unwrap()).unwrap();
    let mut text = String::new();
    lzma_rust2::XzReader::new(&*packed, false).read_to_string(&mut text).unwrap();
    serde_json::from_str(&text).unwrap()
}
