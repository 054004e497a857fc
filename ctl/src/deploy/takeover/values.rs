//! The values file that a takeover writes: those defaults of Bitnami's chart that the release must keep.

use super::objects::stateful_set::StatefulSet;
use super::template::container;

const HEADER: &str = "\
# Written by quoratectl takeover, and overwritten by the next one. Use these values in addition to your own.
# In a parent chart they belong below the dependency's key, such as etcd.
";

/// `set` has the template of Bitnami's chart.
pub fn render(set: &StatefulSet) -> String {
    let spec = set.pod_spec();
    let mut values = format!("{HEADER}replicaCount: {}\n", set.replicas());
    if !set.spec.selector.match_labels.contains_key("app.kubernetes.io/component") {
        values += "shortSelector: true\n";
    }
    if !container(spec).limits().contains_key("memory") {
        values += "resourcesPreset: none\n";
    }
    // Under Helm the chart finds the key itself, and Helm would delete a Secret that the values call existing.
    let is_release = set.metadata.annotations.contains_key("meta.helm.sh/release-name");
    let key = format!("{}-jwt-token", set.metadata.name);
    let has_key = spec.volumes.iter().any(|volume| volume.secret_name() == Some(key.as_str()));
    if has_key && !is_release {
        values += &format!("auth:\n  token:\n    privateKey:\n      existingSecret: {key}\n");
    }
    values
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::deploy::takeover::objects::from_json;

    #[test]
    fn values_keep_size_selector_and_key_but_no_tuning() {
        let parsed =
            |set: &Value| serde_yaml::from_str::<Value>(&render(&from_json(set.clone()))).unwrap();
        let spec = json!({"volumes": [{"secret": {"secretName": "x-jwt-token"}}]});
        let mut set =
            json!({"metadata": {"name": "x"}, "spec": {"replicas": 1, "template": {"spec": spec}}});
        let auth = json!({"token": {"privateKey": {"existingSecret": "x-jwt-token"}}});
        let synced_chart_8 = json!({"replicaCount": 1, "shortSelector": true, "resourcesPreset": "none", "auth": auth});
        assert_eq!(parsed(&set), synced_chart_8);

        set["metadata"]["annotations"]["meta.helm.sh/release-name"] = "x".into();
        set["spec"]["selector"]["matchLabels"]["app.kubernetes.io/component"] = "etcd".into();
        set["spec"]["template"]["spec"]["containers"] =
            json!([{"name": "etcd", "resources": {"limits": {"cpu": "375m", "memory": "384Mi"}}}]);
        assert_eq!(parsed(&set), json!({"replicaCount": 1}));
    }
}
