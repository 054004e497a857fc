//! What the README's `juju` commands deploy, with no option: a store that admits only its relations and its operator.

use model::Version;
use quorate_tests::PrintedCommands;

use super::Workstation;
use crate::common::Store;
use crate::safety::gateway::Gateway;

const FIRST_PUT: &str = "juju exec --unit etcd/0 -- quoratectl put greeting hello";

pub fn readme_deploys_a_closed_application() {
    let juju = Workstation::new(Version::V3_6, 72);
    juju.deploy_client("myapp", "etcd-proxy");
    let mut lines = PrintedCommands::of("README.md").lines();
    lines.retain(|line| line.starts_with("juju "));
    assert!(!lines.iter().any(|line| line.contains("config")), "{lines:?}");
    juju.run(&lines.join("\n"));

    operator_writes(&juju);
    let application = related_application(&juju);
    assert_eq!(
        Store::over_tls(None, vec![application.clone()]).get("greeting").as_deref(),
        Some("hello")
    );
    strangers_get_nothing(&juju, &application);
    deletion_is_traced_and_undone(&juju);
    juju.becomes_healthy();
}

fn deletion_is_traced_and_undone(juju: &Workstation) {
    juju.run("juju exec --unit etcd/1 -- quoratectl del greeting");
    let search = "juju exec --unit etcd/1 -- 'quoratectl audit --key greeting --deletes /var/log/quorate-etcd-1/audit.log'";
    juju.settle("the audit log has the deletion", || juju.run(search).contains("DeleteRange"));
    assert!(juju.run(search).contains("operator"), "{}", juju.run(search));
    juju.settle("the unit has a backup", || juju.results("etcd/2", "list-backups")["count"] != "0");
    juju.run("juju run etcd/2 undo-deletion prefix=greeting");
    assert_eq!(juju.run("juju exec --unit etcd/0 -- quoratectl get greeting"), "greeting\nhello\n");
}

fn operator_writes(juju: &Workstation) {
    assert_eq!(juju.results("etcd/0", "health")["connect"], FIRST_PUT);
    assert_eq!(juju.run(FIRST_PUT), "OK\n");
    assert_eq!(juju.run("juju exec --unit etcd/2 -- quoratectl get greeting"), "greeting\nhello\n");
}

/// A client with what the relation publishes.
fn related_application(juju: &Workstation) -> Gateway {
    let url = |number| format!("https://{}:2379", juju.address(&format!("etcd/{number}")));
    let cluster = [0, 1, 2].map(|number| format!("etcd-{number}={}", url(number))).join(",");
    juju.settle("every unit publishes the members and a certificate", || {
        let bags = juju.published("myapp", "proxy");
        bags.len() == 3
            && bags
                .values()
                .all(|bag| bag.get("cluster") == Some(&cluster) && bag.contains_key("client_key"))
    });
    let bag = &juju.published("myapp", "proxy")["etcd/1"];
    let identity = format!("{}\n{}", bag["client_cert"], bag["client_key"]);
    Gateway { url: url(1), trust: bag["client_ca"].clone(), identity }
}

/// Neither port answers without a certificate, and the peer port does not answer a related application either.
fn strangers_get_nothing(juju: &Workstation, application: &Gateway) {
    for unit in juju.units().keys() {
        let address = juju.address(unit);
        let as_application =
            |port| Gateway { url: format!("https://{address}:{port}"), ..application.clone() };
        assert_eq!(
            [2379, 2380].map(|port| as_application(port).version().is_ok()),
            [true, false],
            "{unit}"
        );
        for scheme in ["http", "https"] {
            for port in [2379, 2380] {
                let answer = Gateway::anonymous(format!("{scheme}://{address}:{port}")).version();
                assert!(answer.is_err(), "{unit} answers {scheme} on port {port}: {answer:?}");
            }
        }
    }
}
