//! The Helm chart: its contract with the users of Bitnami's etcd chart, and its agreement with the kustomizations.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::manifests::helm::{self, CHART, refusal, render, render_embedded, values};
use crate::manifests::rendered::{Rendered, items};
use crate::manifests::{rules, schemas};

/// The cases that need only Helm.
pub const CASES: [(&str, fn()); 24] = [
    ("keeps_the_running_size_and_token", keeps_the_running_size_and_token),
    ("refuses_to_upgrade_an_outdated_release", refuses_to_upgrade_an_outdated_release),
    ("leaves_the_partition_to_the_api_server", leaves_the_partition_to_the_api_server),
    ("counts_no_job_as_a_member", counts_no_job_as_a_member),
    ("mounts_the_configuration", mounts_the_configuration),
    (
        "fills_in_the_defaults_that_reused_values_lack",
        fills_in_the_defaults_that_reused_values_lack,
    ),
    ("never_gives_its_role_to_the_default_account", never_gives_its_role_to_the_default_account),
    ("passes_helm_lint", passes_helm_lint),
    ("has_bitnamis_names_ports_and_secret_keys", has_bitnamis_names_ports_and_secret_keys),
    ("renders_the_same_every_time", renders_the_same_every_time),
    ("keeps_witness_and_password_with_the_claims", keeps_witness_and_password_with_the_claims),
    ("exposes_the_peer_port_to_members_only", exposes_the_peer_port_to_members_only),
    ("has_the_documented_alerts", has_the_documented_alerts),
    ("names_a_job_that_etcds_alerts_select", names_a_job_that_etcds_alerts_select),
    ("keeps_an_audit_log_unless_told_otherwise", keeps_an_audit_log_unless_told_otherwise),
    ("published_chart_names_the_published_image", published_chart_names_the_published_image),
    ("refuses_unsafe_values_by_name", refuses_unsafe_values_by_name),
    (
        "keeps_the_users_registry_and_tag_below_a_parent",
        keeps_the_users_registry_and_tag_below_a_parent,
    ),
    ("can_be_synced_over_bitnamis_objects", can_be_synced_over_bitnamis_objects),
    (
        "takes_bitnamis_defaults_and_a_password_of_digits",
        takes_bitnamis_defaults_and_a_password_of_digits,
    ),
    (
        "members_take_backups_on_the_schedule_of_the_values",
        members_take_backups_on_the_schedule_of_the_values,
    ),
    ("takes_the_values_of_milvus", takes_the_values_of_milvus),
    ("takes_the_values_of_apisix", takes_the_values_of_apisix),
    ("takes_the_values_of_mayastor", takes_the_values_of_mayastor),
];

const NO_AUTH: &str = "--set=auth.rbac.create=false";
const PASSWORD: &str = "--set=auth.rbac.rootPassword=secret";

/// Settings, and the value that their error must name. Those that share a row do not depend on each other.
const REFUSED: [&[(&str, &str)]; 3] = [
    &[
        ("auth.rbac.create=true", "auth.rbac.rootPassword"),
        ("auth.token.type=jwt", "auth.token.privateKey.existingSecret"),
        ("auth.client.secureTransport=true", "auth.client.existingSecret"),
        ("auth.peer.enableAuthentication=true", "auth.peer.enableAuthentication"),
        ("configuration=a", "configuration"),
        ("image.tag=0.5.0", "image.tag"),
        ("command={etcd}", "command"),
        ("customLivenessProbe.exec.command={/opt/bitnami/scripts/a.sh}", "customLivenessProbe"),
        ("podManagementPolicy=OrderedReady", "podManagementPolicy"),
        ("extraEnvVars[0].name=ETCD_CFG_CERT_FILE", "extraEnvVars"),
        ("startFromSnapshot.enabled=true", "startFromSnapshot.snapshotFilename"),
        (
            "backupStore.url=s3://bucket,networkPolicy.allowExternalEgress=false",
            "networkPolicy.extraEgress",
        ),
        (
            "disasterRecovery.cronjob.serviceAccountName=other",
            "disasterRecovery.cronjob.serviceAccountName",
        ),
    ],
    &[
        (
            "auth.rbac.create=false,auth.rbac.allowNoneAuthentication=false",
            "auth.rbac.allowNoneAuthentication",
        ),
        ("auth.client.certManager.issuerRef.name=a", "auth.client.certManager.issuerRef"),
        (
            "auth.peer.secureTransport=true,auth.peer.certManager.issuerRef.name=a",
            "auth.peer.certManager.issuerRef",
        ),
        (
            "disasterRecovery.enabled=true,disasterRecovery.cronjob.command={a}",
            "disasterRecovery.cronjob.command",
        ),
        ("quorumLoss.policy=auto,backupStore.encryptTo={age1}", "backupStore.identityFilename"),
        ("initialClusterState=existing", "initialClusterState"),
        (
            "startFromSnapshot.enabled=true,startFromSnapshot.snapshotFilename=a",
            "startFromSnapshot.existingClaim",
        ),
    ],
    // The schema refuses these before any template runs.
    &[("replicaCount=100", "replicaCount"), ("autoCompactionMode=daily", "autoCompactionMode")],
];

/// The chart and the kustomizations follow the same rules, and start, probe and stop a member alike.
pub fn agrees_with_kustomize() {
    let tls = values("tls");
    let pairs: [(&str, &[&str]); 3] = [
        ("base", &[NO_AUTH]),
        ("overlays/ephemeral", &[NO_AUTH, "--set=persistence.enabled=false"]),
        ("overlays/tls", &[&tls]),
    ];
    for (directory, flags) in pairs {
        let (chart, manifests) = (render(flags), Rendered::new(directory));
        rules::of_cluster(&chart);
        assert_eq!(behaviour(&chart), behaviour(&manifests), "{directory}");
        let mut own = settings(&chart);
        for chart_only in ["ETCD_LOG_LEVEL", "ETCD_ENABLE_V2"] {
            own.remove(chart_only);
        }
        assert_eq!(own, settings(&manifests), "{directory}");
        if directory == "base" {
            assert_eq!(chart.container()["resources"], manifests.container()["resources"]);
        }
    }
}

/// Only the oldest and the newest version, because each takes a second. Objects of other projects have no schema here.
pub fn fits_the_schemas() {
    let releases = ["everything", "mayastor"].map(|name| render(&[&values(name)]));
    let is_built_in = |object: &Value| {
        !["Certificate", "PodMonitor", "PrometheusRule"].iter().any(|kind| object["kind"] == *kind)
    };
    let objects = releases.into_iter().flat_map(|it| it.objects).filter(is_built_in);
    schemas::validate(objects, &[*schemas::MINORS.start(), *schemas::MINORS.end()]);
}

fn passes_helm_lint() {
    for flag in [PASSWORD, &values("everything")] {
        helm::run(&["lint", "--strict", CHART, flag]).unwrap_or_else(|said| panic!("{said}"));
    }
}

fn has_bitnamis_names_ports_and_secret_keys() {
    let it = render(&[PASSWORD]);
    assert_eq!(it.workload()["metadata"]["name"], "x-etcd");
    assert_eq!(it.workload()["spec"]["volumeClaimTemplates"][0]["metadata"]["name"], "data");
    for name in ["x-etcd", "x-etcd-headless"] {
        let ports = items(&named(&it, "Service", name)["spec"]["ports"]);
        let ports = Vec::from_iter(ports.iter().map(|port| json!([port["name"], port["port"]])));
        assert_eq!(ports[..2], [json!(["client", 2379]), json!(["peer", 2380])]);
    }
    assert_eq!(named(&it, "Secret", "x-etcd")["data"], json!({"etcd-root-password": "c2VjcmV0"}));
    let environment = it.environment();
    assert_eq!(
        environment["ETCD_ADVERTISE_CLIENT_URLS"],
        "http://metadata.name.x-etcd-headless.store.svc.cluster.local:2379"
    );
    assert_eq!(environment["ETCD_DATA_DIR"], "/bitnami/etcd/data");
    assert!(environment["ETCD_ROOT_PASSWORD_FILE"].ends_with("/etcd-root-password"));
    for (flag, name) in [("--set=nameOverride=x", "x"), ("--set=fullnameOverride=own", "own")] {
        assert_eq!(render(&[NO_AUTH, flag]).workload()["metadata"]["name"], name);
    }
}

fn renders_the_same_every_time() {
    for flag in [PASSWORD, &values("everything")] {
        assert_eq!(render(&[flag]).objects, render(&[flag]).objects);
    }
}

fn keeps_witness_and_password_with_the_claims() {
    let deleted = "--set=persistentVolumeClaimRetentionPolicy.enabled=true,\
                   persistentVolumeClaimRetentionPolicy.whenDeleted=Delete";
    for (flags, is_kept) in [(&[PASSWORD][..], true), (&[PASSWORD, deleted], false)] {
        let it = render(flags);
        for object in [it.one("ConfigMap"), named(&it, "Secret", "x-etcd")] {
            let policy = &object["metadata"]["annotations"]["helm.sh/resource-policy"];
            assert_eq!(policy == "keep", is_kept, "{object}");
        }
    }
}

fn exposes_the_peer_port_to_members_only() {
    let it = render(&[&values("everything")]);
    let ports = items(&named(&it, "Service", "x-etcd")["spec"]["ports"]);
    assert!(ports.iter().all(|port| port["targetPort"] != "peer"), "a load balancer has it");
    let (labels, name) =
        (&named(&it, "Pod", "x-etcd-test")["metadata"]["labels"], "app.kubernetes.io/name");
    assert_ne!(labels[name], it.labels()[name], "the test's pod would count as a member");
    assert_eq!(labels["x-etcd-client"], "true");
}

fn has_the_documented_alerts() {
    let read = |path| std::fs::read_to_string(format!("{CHART}/{path}")).expect("it exists");
    assert!(
        read("files/alerts.yml") == read("../../../docs/alerts.yml"),
        "copy docs/alerts.yml to deploy/helm/quorate/files"
    );
    let it = render(&[NO_AUTH, "--set=metrics.prometheusRule.enabled=true"]);
    let alerts = items(&it.one("PrometheusRule")["spec"]["groups"][0]["rules"]);
    assert_eq!(alerts.len(), read("files/alerts.yml").matches("- alert:").count());
    assert_eq!(
        alerts[0]["expr"],
        r#"etcd_server_has_leader{namespace="store",pod=~"x-etcd-[0-9]+"} == 0"#
    );
    for alert in alerts {
        let expression = alert["expr"].as_str().expect("text");
        assert!(expression.contains("{namespace=") && !expression.contains("}{"), "{expression}");
    }
}

fn names_a_job_that_etcds_alerts_select() {
    let monitor = |flags: &[&str]| {
        let flags = [&[NO_AUTH, "--set=metrics.podMonitor.enabled=true"], flags].concat();
        render(&flags).one("PodMonitor").clone()
    };
    let relabelings =
        |monitor: &Value| monitor["spec"]["podMetricsEndpoints"][0]["relabelings"].clone();
    let usual = monitor(&[]);
    assert_eq!((&usual["metadata"]["name"], relabelings(&usual)), (&json!("x-etcd"), Value::Null));
    let renamed = monitor(&[
        "--set=fullnameOverride=kv",
        "--set=metrics.podMonitor.relabelings[0].action=keep",
    ]);
    let job =
        json!({"action": "replace", "targetLabel": "job", "replacement": "monitoring/kv-etcd"});
    assert_eq!(
        relabelings(&renamed),
        json!([job, {"action": "keep"}]),
        "the user's rules come last"
    );
}

fn keeps_the_running_size_and_token() {
    let running = |variable: &str| {
        let env = json!([{"name": "ETCD_INITIAL_CLUSTER_TOKEN", "value": "running"}, {"name": variable, "value": "a"}]);
        json!({"spec": {"replicas": 1, "template": {"spec": {"containers": [{"env": env}, {}]}}}})
    };
    for (size, running, expected) in [
        (json!(""), running("ETCD_WITNESS"), json!([1, "running"])),
        (json!(0), running("ETCD_WITNESS"), json!([0, "running"])),
        (json!(""), running("ETCD_ON_K8S"), json!([1, "given"])),
        (json!(""), json!({}), json!([3, "given"])),
    ] {
        let given = json!({"replicaCount": size, "initialClusterToken": "given"});
        let values = &helm::call("quorate.keepRunning", &given, &running)["values"];
        assert_eq!(json!([values["replicaCount"], values["initialClusterToken"]]), expected);
    }
    let label = |flags: &[&str]| {
        render(flags).workload()["metadata"]["labels"]["quorate/default-size"].clone()
    };
    assert_eq!(label(&[NO_AUTH]), "true");
    assert_eq!(label(&[NO_AUTH, "--set=replicaCount=3"]), Value::Null);
}

fn refuses_to_upgrade_an_outdated_release() {
    for (chart, image, pods, is_refused) in [
        ("0.5.0", "quorate:0.5.0", 3, true),
        ("0.6.0", "registry.example:5000/quorate:0.5.0", 3, true),
        ("0.5.0", "quorate@sha256:00", 3, true),
        ("0.5.0", "quorate:0.5.0", 0, false),
        ("0.5.0", "quorate:0.6.0", 3, false),
        ("0.6.0", "quorate:nightly", 3, false),
    ] {
        let running = json!({
            "metadata": {"name": "x-etcd", "labels": {"app.kubernetes.io/version": chart}},
            "spec": {"template": {"spec": {"containers": [{"name": "etcd", "image": image}]}}},
            "status": {"replicas": pods},
        });
        let checked = helm::call("quorate.checkWindow", &json!({"image": {"tag": ""}}), &running);
        let output = checked["output"].as_str().expect("a text");
        let refusal = "x-etcd runs Quorate 0.5.0; upgrade through the chart and image of 0.6";
        let is_as_expected = if is_refused { output.contains(refusal) } else { output.is_empty() };
        assert!(is_as_expected, "chart {chart}, {image}, {pods} pods: {output:?}");
    }
}

/// A rendered partition would release the hold of a takeover. Kubernetes defaults it to 0 unless only the type is given.
fn leaves_the_partition_to_the_api_server() {
    let applied_by = |manager: &str, operation: &str| json!({"metadata": {"managedFields": [{"manager": manager, "operation": operation}]}});
    let rolling = json!({"type": "RollingUpdate"});
    let held = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 2}});
    let on_delete = json!({"type": "OnDelete"});
    for (strategy, running, expected) in [
        (&rolling, applied_by("helm", "Update"), json!({})),
        (&rolling, applied_by("other", "Apply"), json!({})),
        (
            &rolling,
            applied_by("helm", "Apply"),
            json!({"type": "RollingUpdate", "rollingUpdate": {}}),
        ),
        (
            &on_delete,
            applied_by("helm", "Update"),
            json!({"type": "OnDelete", "rollingUpdate": null}),
        ),
        (&on_delete, applied_by("helm", "Apply"), on_delete.clone()),
        (&held, applied_by("helm", "Apply"), held.clone()),
    ] {
        let called =
            helm::call("quorate.updateStrategy", &json!({"updateStrategy": strategy}), &running);
        let output = called["output"].as_str().expect("a text");
        assert_eq!(serde_yaml::from_str::<Value>(output).expect("YAML"), expected, "{running}");
    }
    assert_eq!(render(&[NO_AUTH]).workload()["spec"]["updateStrategy"], json!({}));
}

/// The pods of Bitnami's jobs have the release's name and instance labels, and outlive a takeover.
fn counts_no_job_as_a_member() {
    let it = render(&[NO_AUTH, "--set=metrics.podMonitor.enabled=true,podAntiAffinityPreset=hard"]);
    let spread = &it.pod()["topologySpreadConstraints"][0];
    assert_eq!(spread["topologyKey"], "topology.kubernetes.io/zone");
    assert_eq!(spread["whenUnsatisfiable"], "ScheduleAnyway");
    let apart = &it.pod()["affinity"]["podAntiAffinity"];
    let members = &apart["requiredDuringSchedulingIgnoredDuringExecution"][0]["labelSelector"];
    assert_eq!(spread["labelSelector"], *members);
    for selector in [
        &it.one("PodDisruptionBudget")["spec"]["selector"],
        &it.one("PodMonitor")["spec"]["selector"],
        &apart["requiredDuringSchedulingIgnoredDuringExecution"][0]["labelSelector"],
    ] {
        assert_eq!(*selector, rules::member_selector(&it));
    }
    for port in it.all("Service").flat_map(|service| items(&service["spec"]["ports"])) {
        assert!(port["targetPort"].is_string(), "a number would route to a job's pod: {port}");
    }
}

fn refuses_unsafe_values_by_name() {
    for row in REFUSED {
        let flags = Vec::from_iter(row.iter().map(|(setting, _)| format!("--set={setting}")));
        let error = refusal(&Vec::from_iter(flags.iter().map(String::as_str)));
        for (_, name) in row {
            // Helm 3 and 4 word schema errors differently.
            let forms = [format!("\n{name}: "), format!("- {name}: "), format!("'/{name}'")];
            assert!(forms.iter().any(|form| error.contains(form)), "{name} is not in: {error}");
        }
    }
}

fn keeps_the_users_registry_and_tag_below_a_parent() {
    let ours = concat!("quorate:", env!("CARGO_PKG_VERSION"));
    for (values, image) in [
        ("image.registry=docker.io,image.tag=latest", ours.to_owned()),
        ("image.tag=3.5.18-r1,image.digest=sha256:00", ours.to_owned()),
        ("image.registry=registry.example,image.tag=v3.6.4", format!("registry.example/{ours}")),
        ("image.registry=docker.io,image.tag=0.9.0", "quorate:0.9.0".to_owned()),
    ] {
        let it = render(&[NO_AUTH, &format!("--set=image.repository=bitnami/etcd,{values}")]);
        assert_eq!(it.container()["image"], image, "{values}");
    }
}

fn published_chart_names_the_published_image() {
    for (values, registry) in [
        ("image.registry=docker.io,image.repository=bitnamilegacy/etcd", "published.example/team/"),
        ("image.registry=public.ecr.aws,image.repository=bitnami/etcd", "published.example/team/"),
        ("image.registry=,image.repository=docker.io/milvusdb/etcd", "published.example/team/"),
        ("image.registry=registry-1.docker.io", "published.example/team/"),
        ("global.imageRegistry=docker.io", "published.example/team/"),
        ("global.imageRegistry=docker.io,image.registry=own.example", "own.example/"),
        ("global.imageRegistry=mirror.example,image.registry=own.example", "mirror.example/"),
        ("image.registry=docker.io/team,image.repository=bitnami/etcd", "docker.io/team/"),
        ("image.registry=docker.io,image.repository=team/quorate", "docker.io/team/"),
        ("image.registry=", ""),
    ] {
        let it = helm::render_published(
            "published.example/team",
            &[NO_AUTH, &format!("--set={values}")],
        );
        let image = format!("{registry}quorate:{}", env!("CARGO_PKG_VERSION"));
        assert_eq!(it.container()["image"], image, "{values}");
    }
}

fn can_be_synced_over_bitnamis_objects() {
    let it = render(&[NO_AUTH, "--set=shortSelector=true"]);
    let selector = json!({"app.kubernetes.io/name": "etcd", "app.kubernetes.io/instance": "x"});
    assert_eq!(it.workload()["spec"]["selector"]["matchLabels"], selector);
    let placeholder = named(&it, "Secret", "x-etcd-jwt-token");
    assert!(placeholder["type"].as_str().is_some_and(|kind| kind != "Opaque"), "{placeholder}");
    let own_key = render(&[NO_AUTH, "--set=auth.token.privateKey.existingSecret=x-etcd-jwt-token"]);
    assert_eq!(own_key.all("Secret").count(), 0);
}

/// `--set-json` gives a float, as a values file does.
fn takes_bitnamis_defaults_and_a_password_of_digits() {
    let it = render(&[
        &values("bitnami"),
        "--set=auth.token.privateKey.existingSecret=x-etcd-jwt-token",
        "--set-json=auth.rbac.rootPassword=123456789",
    ]);
    assert_eq!(named(&it, "Secret", "x-etcd")["data"]["etcd-root-password"], "MTIzNDU2Nzg5");
    assert_eq!(it.pod()["automountServiceAccountToken"], false);
    let mounts = items(&it.container()["volumeMounts"]);
    assert!(
        mounts
            .iter()
            .any(|mount| mount["mountPath"] == "/var/run/secrets/kubernetes.io/serviceaccount")
    );
}

fn mounts_the_configuration() {
    let source = |it: &Rendered| {
        assert!(it.environment().contains_key("QUORATE_DEFAULTS_DIR"));
        items(&it.pod()["volumes"]).iter().find_map(|it| it["configMap"].get("name").cloned())
    };
    let [first, second] =
        [1, 2].map(|it| render(&[NO_AUTH, &format!("--set=configuration=max-txn-ops: {it}")]));
    assert_eq!(source(&first), Some(json!("x-etcd-configuration")));
    let data = &named(&first, "ConfigMap", "x-etcd-configuration")["data"];
    assert_eq!(data["etcd.conf.yml"], "max-txn-ops: 1");
    assert_ne!(first.workload(), second.workload(), "a change must restart the pods");
    assert_eq!(source(&render(&[NO_AUTH, "--set=existingConfigmap=own"])), Some(json!("own")));
}

/// `--reuse-values` replaces values.yaml with the former chart's. Null removes a default in the same way.
fn fills_in_the_defaults_that_reused_values_lack() {
    let read = |path| -> Value {
        let text = std::fs::read_to_string(format!("{CHART}/{path}")).expect("it exists");
        serde_yaml::from_str(&text).expect("YAML")
    };
    assert!(
        read("files/defaults.yaml") == read("values.yaml"),
        "in deploy/helm/quorate, run: grep -vE '^ *(#|$)' values.yaml >files/defaults.yaml"
    );
    let lacking = "--set=quorumLoss=null,backupStore=null,auth.peer.certManager=null,pdb=null";
    assert_eq!(render(&[NO_AUTH, lacking]).objects, render(&[NO_AUTH]).objects);
}

/// Bitnami's chart 8 creates no service account by default.
fn never_gives_its_role_to_the_default_account() {
    let it = render(&[NO_AUTH, "--set=serviceAccount.create=false"]);
    assert_eq!(it.one("ServiceAccount")["metadata"]["name"], "x-etcd");
    assert_eq!(it.one("RoleBinding")["subjects"][0]["name"], "x-etcd");
}

fn members_take_backups_on_the_schedule_of_the_values() {
    let backups = |values: &str| {
        let it = render(&[NO_AUTH, &format!("--set={values}")]);
        assert_eq!(it.all("CronJob").count(), 0);
        let environment = it.environment();
        assert_eq!(environment["ETCD_QUORUM_LOSS_POLICY"], "manual", "{values}");
        let words = ["ETCD_BACKUP_TO", "ETCD_BACKUP_FLAGS"]
            .map(|name| environment.get(name).cloned().unwrap_or_default());
        words.join("").replace("--spool-dir=/bitnami/etcd/backup-spool", "")
    };
    assert_eq!(backups("disasterRecovery.cronjob.schedule=@daily"), "/bitnami/etcd/backups");
    assert_eq!(backups("backupStore.local=false"), "");
    assert_eq!(backups("backupStore.url=s3://bucket"), "s3://bucket --only-leader");
    assert_eq!(
        backups(
            "disasterRecovery.enabled=true,disasterRecovery.cronjob.schedule=*/30 * * * *,\
             disasterRecovery.cronjob.incrementalSchedule=0,disasterRecovery.cronjob.snapshotHistoryLimit=1"
        ),
        "/snapshots --only-leader --keep=2 --full-every=*/30 * * * * --incremental-every=0"
    );
}

fn takes_the_values_of_milvus() {
    let it = dependant("milvus", ["revision", "1000"]);
    let environment = it.environment();
    assert_eq!(environment["ETCD_QUOTA_BACKEND_BYTES"], "4294967296");
    assert_eq!(environment["ETCD_ELECTION_TIMEOUT"], "2500");
    assert_eq!(it.container()["readinessProbe"]["periodSeconds"], 20);
    assert_eq!(it.all("PodDisruptionBudget").count(), 0);
}

fn takes_the_values_of_apisix() {
    let it = dependant("apisix", ["periodic", "1h"]);
    assert_eq!(it.container()["securityContext"], json!({}));
    assert_eq!(it.pod()["securityContext"]["runAsUser"], 1001);
}

fn keeps_an_audit_log_unless_told_otherwise() {
    assert_eq!(render(&[NO_AUTH]).environment()["ETCD_AUDIT_LOG"], "/bitnami/etcd/audit/audit.log");
    assert!(
        !render(&[NO_AUTH, "--set=auditLog.enabled=false"])
            .environment()
            .contains_key("ETCD_AUDIT_LOG")
    );
    let it = render(&[NO_AUTH, "--set=auditLog.enabled=true,auditLog.prefixes={/a/,/b/}"]);
    let environment = it.environment();
    let names = ["ETCD_AUDIT_LOG", "ETCD_AUDIT_LOG_READS", "ETCD_AUDIT_LOG_PREFIXES"];
    assert_eq!(names.map(|name| &*environment[name]), ["stdout", "false", "/a/,/b/"]);
}

fn takes_the_values_of_mayastor() {
    let it = dependant("mayastor", ["revision", "100"]);
    assert_eq!(it.labels()["openebs.io/logging"], "true");
    let apart = &it.pod()["affinity"]["podAntiAffinity"];
    assert!(apart["requiredDuringSchedulingIgnoredDuringExecution"].is_array());
    assert_eq!(it.pod()["initContainers"][0]["command"][0], "chown");
    let claim = &it.workload()["spec"]["volumeClaimTemplates"][0]["spec"];
    assert_eq!(claim["storageClassName"], "mayastor-etcd-localpv");
    assert_eq!(claim["resources"]["requests"]["storage"], "2Gi");
}

/// Renders the chart inside a parent, and checks what all parents rely on.
fn dependant(parent: &str, compaction: [&str; 2]) -> Rendered {
    let it = render_embedded(parent);
    let read = json!({"kind": "Parent", "name": "x-etcd", "secret": "x-etcd", "port": 2379, "domain": "cluster.local"});
    assert_eq!(*it.one("Parent"), read);
    assert_eq!(named(&it, "Service", "x-etcd")["spec"]["ports"][0]["port"], 2379);
    assert_eq!(it.workload()["spec"]["serviceName"], "x-etcd-headless");
    assert_eq!(it.workload()["spec"]["replicas"], 3);
    assert_eq!(it.container()["image"], concat!("quorate:", env!("CARGO_PKG_VERSION")));
    assert!(it.one("Secret")["data"].is_null(), "these parents use no authentication");
    let environment = it.environment();
    assert!(!environment.contains_key("ETCD_ROOT_PASSWORD_FILE"));
    let setting = |name| environment[&*format!("ETCD_AUTO_COMPACTION_{name}")].clone();
    assert_eq!(["MODE", "RETENTION"].map(setting), compaction);
    it
}

fn behaviour(it: &Rendered) -> Value {
    let fields = [
        "command",
        "lifecycle",
        "startupProbe",
        "livenessProbe",
        "readinessProbe",
        "securityContext",
    ];
    json!({
        "container": fields.map(|field| &it.container()[field]),
        "grace": it.pod()["terminationGracePeriodSeconds"],
        "ready": it.workload()["spec"]["minReadySeconds"],
    })
}

/// The member's flags. Values that hold a name, an address or a path are left out.
fn settings(it: &Rendered) -> BTreeMap<&str, Option<String>> {
    let flags = it.environment().into_iter().filter(|(name, _)| name.starts_with("ETCD_"));
    let is_local = |value: &String| ["/", "quorate", "x-etcd"].iter().any(|it| value.contains(it));
    flags.map(|(name, value)| (name, Some(value).filter(|it| !is_local(it)))).collect()
}

pub fn named<'a>(it: &'a Rendered, kind: &'static str, name: &str) -> &'a Value {
    let object = it.all(kind).find(|object| object["metadata"]["name"] == name);
    object.unwrap_or_else(|| panic!("no {kind} {name}"))
}
