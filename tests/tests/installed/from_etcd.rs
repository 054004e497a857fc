//! The guide's ways to migrate, from a real etcd.

use quorate_tests::{Recipes, Server, Suite, cases, etcdctl};

use crate::installed::guides::{GREETING, HOSTS, assert_has, voters};
use crate::installed::hosts::TOOLS;
use crate::installed::lab::{Lab, missing_hosts};

const NEW_HOSTS: [&str; 3] = ["10.0.0.11", "10.0.0.12", "10.0.0.13"];

/// Creates a CA and the client `app`, and restarts etcd with them.
const WITH_MTLS_AND_LIMITS: &str = r#"
new() { openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>/dev/null; }
signed=(-CA etcd-ca.pem -CAkey etcd-ca.key -addext basicConstraints=CA:false)
new etcd-ca; cp etcd-ca.pem ca.pem; new app "${signed[@]}"
new server "${signed[@]}" -addext subjectAltName=IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3
for host in 1 2 3; do
    scp ca.pem server.pem server.key "root@10.0.0.$host:/etc/"
    flags='--cert-file /etc/server.pem --key-file /etc/server.key --trusted-ca-file /etc/ca.pem --client-cert-auth'
    on "$host" "chown etcd /etc/server.key
        sed -i -e '/CLIENT_URLS/s/http:/https:/g' -e 's|^ExecStart=.*|& $flags --max-txn-ops 1024 --log-level info|' \
            /usr/lib/systemd/system/etcd.service
        systemctl daemon-reload; systemctl restart --no-block etcd"
done
"#;

pub fn add(suite: &mut Suite) {
    let no_etcd = || {
        let is_missing = Server::references().is_empty() || etcdctl().is_none();
        is_missing.then(|| "no etcd and etcdctl on this machine".to_owned())
    };
    cases!(
        suite.case(missing_hosts().or_else(no_etcd)),
        guide_for_migration_runs_as_printed,
        guide_for_the_hosts_of_etcd_runs_as_printed,
        guide_for_the_ca_of_etcd_keeps_its_clients_and_limits
    );
}

async fn guide_for_the_hosts_of_etcd_runs_as_printed() {
    let (command, lab) =
        (Recipes::of("hosts of etcd").take("same hosts"), Lab::start(&HOSTS).await);
    let etcd = Server::references()[0].path.clone();
    lab.run(&format!("{TOOLS}; start-etcd {} {}", etcd.display(), HOSTS.join(" ")));
    let put = "eventually etcdctl --endpoints 10.0.0.2:2379 put";
    lab.run(&format!("{put} app/greeting hello; on 1 systemctl show -p MainPID etcd >pid"));
    lab.run(&format!("refuses 'confirm with --yes' {}", command.replace(" --yes", "")));
    lab.run(&format!("unplug 3; changes_nothing refuses 10.0.0.3 {command}plug_in 3"));
    lab.run("on 1 systemctl show -p MainPID etcd | diff pid -");

    // The first host's etcd misses the last write.
    lab.run("isolate_etcd 1");
    lab.run(&format!("{put} last x"));
    let revision = "get last -w fields | grep ModRevision";
    let before = lab.run(&format!("etcdctl --endpoints 10.0.0.2:2379 {revision}"));
    lab.run(&command);
    assert_eq!(lab.run("as_root get app/greeting"), GREETING);
    assert_eq!(lab.run(&format!("as_root {revision}")), before);
    assert_eq!(voters(&lab).unwrap().len(), 3);
    for host in HOSTS {
        lab.run_on(
            host,
            "sudo ls /var/lib/etcd/default/member/wal; ! sudo systemctl is-enabled etcd",
        );
    }
    assert_has(&lab.run("quoratectl cluster up"), &["Nothing to change"]);
}

async fn guide_for_the_ca_of_etcd_keeps_its_clients_and_limits() {
    let (script, lab) =
        (Recipes::of("CA of etcd").take("Keep etcd's CA"), Lab::start(&HOSTS).await);
    let etcd = Server::references()[0].path.clone();
    lab.run(&format!("{TOOLS}; start-etcd {} {}", etcd.display(), HOSTS.join(" ")));
    lab.run(WITH_MTLS_AND_LIMITS);
    let client = "as_app . 1 --command-timeout 30s";
    let large_txn = format!("{{ echo; seq -f 'put t/%g x' 200; echo; echo; }} | {client} txn");
    lab.run(&format!("eventually {client} put app/greeting hello; {large_txn}"));

    lab.run("cp target/release-archive/*.deb quorate.deb");
    let output = lab.run(&script);
    assert_has(&output, &["keep their certificates", "max-txn-ops: 1024", "not kept: log-level;"]);
    assert_eq!(lab.run(&format!("{client} get app/greeting")), GREETING);
    lab.run(&large_txn);
    assert_has(&lab.run("quoratectl cluster up"), &["Nothing to change"]);
}

async fn guide_for_migration_runs_as_printed() {
    let (mut guide, lab) = (Recipes::of("migration"), Lab::start(&NEW_HOSTS).await);
    lab.run(&format!(
        "cargo install --locked --path agent; cargo install --locked --path ctl; cargo xtask release\n\
         ip address add 10.0.0.1 dev lo; ip address add 10.0.0.21 dev lo; url=http://10.0.0.1:2379\n\
         flock -F etcd.lock {} --listen-client-urls $url --advertise-client-urls $url &>etcd.log &\n\
         echo $! >etcd.pid",
        Server::references()[0].path.display()
    ));
    lab.until("etcdctl --endpoints 10.0.0.1:2379 put app/greeting hello").await;

    lab.run(&guide.take("A cluster of etcd"));
    assert_eq!(lab.run_as_root("quoratectl get app/greeting"), GREETING);

    lab.spawn(&guide.take("Start the copy"), "migrate.log");
    lab.until("grep waiting migrate.log").await;
    lab.run("etcdctl --endpoints 10.0.0.1:2379 put later x");
    lab.spawn(&guide.take("Start the new member"), "m1.log");
    lab.until("grep 'caught up' migrate.log").await;
    assert_has(&lab.run(&guide.take("Switch")), &["switch the clients to the target now"]);
    assert_eq!(lab.run("etcdctl --endpoints 10.0.0.21:2379 get later"), "later\nx\n");

    lab.run("kill $(cat etcd.pid); flock etcd.lock true");
    // The workstation has this machine's /var.
    let import = guide.take("A single etcd").replace("/var/lib/etcd", "default.etcd");
    lab.spawn(&import, "import.log");
    assert_eq!(lab.until("quoratectl get app/greeting").await, GREETING);
}
