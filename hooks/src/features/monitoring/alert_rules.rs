//! Alert rules scoped to one application, because one Prometheus may monitor several deployments of this charm.

use juju::Model;
use serde_json::{Map, Value, json};

/// docs/alerts.yml.
const ALERTS: &str = include_str!(concat!(env!("OUT_DIR"), "/alerts.json"));

/// Name of the charm, for the label that all charms' alerts have.
const CHARM: &str = "quorate";

/// Prefixes of our metric names, and the `up` metric that Prometheus adds.
const METRICS: [&str; 3] = ["etcd_", "quorate_", "up"];

/// The rule groups. Each rule gets the application's labels and matches only its metrics.
pub fn of(model: &Model, app: &str) -> Value {
    let mut alerts: Value = serde_json::from_str(ALERTS).expect("build.rs generates valid JSON");
    let labels = [
        ("juju_model", model.name.as_str()),
        ("juju_model_uuid", &model.uuid),
        ("juju_application", app),
    ];
    let matchers: Vec<_> =
        labels.iter().map(|(name, value)| format!("{name}=\"{value}\"")).collect();
    let matchers = matchers.join(",");
    for group in alerts["groups"].as_array_mut().into_iter().flatten() {
        let rules = group["rules"].as_array_mut().expect("a group has rules");
        rules.retain(|rule| rule["alert"] != "MemberDown");
        rules.push(unreachable());
        for rule in rules {
            rule["expr"] = limited(rule["expr"].as_str().unwrap_or_default(), &matchers).into();
            let own = rule["labels"].as_object_mut().expect("every rule has a severity");
            own.extend(labels.map(|(name, value)| (name.to_owned(), value.into())));
            own.insert("juju_charm".to_owned(), CHARM.into());
        }
        group["name"] = group_name(model, app).into();
    }
    alerts
}

/// Replaces `MemberDown` of docs/alerts.yml. With application labels it also covers a member that was never scraped.
fn unreachable() -> Value {
    let summary = "cannot scrape the metrics of {{ $labels.juju_unit }}: its member is down";
    let labels = Map::from_iter([("severity".to_owned(), json!("critical"))]);
    json!({
        "alert": "MemberUnreachable",
        "expr": "up == 0",
        "for": "5m",
        "labels": labels,
        "annotations": { "summary": summary },
    })
}

/// A group name that is unique within a Prometheus and uses only characters valid in metric names.
fn group_name(model: &Model, app: &str) -> String {
    let uuid = model.uuid.get(..8).unwrap_or(&model.uuid);
    let name = format!("{}_{uuid}_{app}_quorate_alerts", model.name);
    name.replace(|c: char| !c.is_ascii_alphanumeric(), "_")
}

/// Adds `matchers` to each metric in the expression.
fn limited(expression: &str, matchers: &str) -> String {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let mut limited = String::new();
    let mut rest = expression;
    while !rest.is_empty() {
        let (word, after) = rest.split_at(rest.find(|c| !is_word(c)).unwrap_or(rest.len()));
        limited.push_str(word);
        rest = after;
        if METRICS
            .iter()
            .any(|name| word == *name || (name.ends_with('_') && word.starts_with(name)))
        {
            let others = rest.strip_prefix('{');
            limited.push_str(&format!("{{{matchers}{}", if others.is_some() { "," } else { "}" }));
            rest = others.unwrap_or(rest);
        }
        let (between, after) = rest.split_at(rest.find(is_word).unwrap_or(rest.len()));
        limited.push_str(between);
        rest = after;
    }
    limited
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_metric_is_limited_to_the_application() {
        for (expression, expected) in [
            ("up == 0", "up{a=\"b\"} == 0"),
            ("rate(quorate_x_total[5m]) > 1", "rate(quorate_x_total{a=\"b\"}[5m]) > 1"),
            ("max by (job) (etcd_y{c=\"d\"})", "max by (job) (etcd_y{a=\"b\",c=\"d\"})"),
            ("etcd_a / etcd_b > 0.9", "etcd_a{a=\"b\"} / etcd_b{a=\"b\"} > 0.9"),
            ("", ""),
        ] {
            assert_eq!(limited(expression, "a=\"b\""), expected);
        }
    }

    #[test]
    fn rules_have_the_labels_that_collectors_look_for() {
        let uuid = "12345678-0000-4000-8000-000000000000".to_owned();
        let alerts = of(&Model { name: "my-model".into(), uuid }, "etcd");
        let groups = alerts["groups"].as_array().unwrap();
        assert_eq!(groups.len(), 1);
        assert_eq!(groups[0]["name"], "my_model_12345678_etcd_quorate_alerts");
        let rules = groups[0]["rules"].as_array().unwrap();
        assert!(rules.len() >= 10, "{}", rules.len());
        for rule in rules {
            let expression = rule["expr"].as_str().unwrap();
            let limit = "{juju_model=\"my-model\",juju_model_uuid=\"12345678-";
            assert!(expression.contains(limit), "{expression}");
            for (label, value) in [
                ("juju_model", "my-model"),
                ("juju_application", "etcd"),
                ("juju_charm", "quorate"),
            ] {
                assert_eq!(rule["labels"][label], value, "{rule}");
            }
            assert!(rule["alert"].is_string() && rule["labels"]["severity"].is_string(), "{rule}");
        }
    }
}
