//! `quoratectl cluster` on hosts with the real sshd and systemd, while an application writes with etcdctl.

use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_tests::{
    PrintedCommands, Recipes, Suite, cases, etcdctl, eventually, eventually_within,
};

use crate::installed::guides::voters;
use crate::installed::lab::{EARLIER_BINARY, Lab, missing_hosts, missing_program};

pub const HOSTS: [&str; 6] =
    ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5", "10.0.0.6"];

pub const TOOLS: &str = "cargo install --locked --path ctl; cargo xtask release";
const FIRST_RUN: &str = "quoratectl cluster up 10.0.0.1 10.0.0.2 10.0.0.3";

/// The `backup.env` of a cluster that 0.3 set up. Later releases keep it, and go on giving root's key to the hosts.
const BACKUP_SETTINGS_OF_0_3: &str = "STORE=/var/backups/quorate BACKUP_FLAGS= \
    ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/quorate/tls/ca.pem \
    ETCDCTL_CERT=/etc/quorate/tls/root.pem ETCDCTL_KEY=/etc/quorate/tls/root.key";

const KILLS: usize = 20;
const BACKUP_TIMEOUT: Duration = Duration::from_secs(60);

/// Why there can be no hosts with an application that writes to them, if so.
pub fn missing_writer() -> Option<String> {
    missing_hosts().or_else(|| etcdctl().is_none().then(|| "no etcdctl on this machine".to_owned()))
}

pub fn missing_release() -> Option<String> {
    std::env::var_os(EARLIER_BINARY).is_none().then(|| format!("{EARLIER_BINARY} is not set"))
}

pub fn add(suite: &mut Suite) {
    let missing = missing_writer;
    let no_bucket = || {
        (!minio().exists() || !Path::new("/usr/bin/age-keygen").exists())
            .then(|| "no MinIO and age".to_owned())
    };
    cases!(
        suite.case(missing()),
        hosts_grow_shrink_and_replace_without_a_failed_write,
        hosts_recover_from_quorum_loss_and_from_the_loss_of_all_data
    );
    cases!(
        suite.case(missing().or_else(no_bucket)),
        hosts_are_restored_onto_new_hosts_from_a_bucket
    );
    cases!(suite.case(missing()), hosts_converge_although_the_command_is_killed);
    cases!(
        suite.case(missing().or_else(missing_release)),
        hosts_of_the_newest_release_are_adopted_and_get_new_cas
    );
    cases!(
        suite.case(missing().or_else(|| missing_program(&["git"]))),
        hosts_are_protected_from_ordinary_mistakes
    );
}

async fn hosts_grow_shrink_and_replace_without_a_failed_write() {
    let lab = Lab::start(&HOSTS).await;
    lab.run(&format!("{TOOLS}; {FIRST_RUN}"));
    lab.run("add_application; start_writer");
    lab.apply(&[1, 2, 3, 4, 5]);
    lab.run("mkdir removed; scp 'root@10.0.0.1:/etc/quorate/tls/*' removed");
    let read_as_removed = "source tls/root.env; quoratectl get app/1 --cert removed/backup.pem --key removed/backup.key";
    assert_eq!(lab.run(read_as_removed), "app/1\nx\n");
    lab.refuses(&read_as_removed.replace("get app/1", "put app/1 y"), "permission denied");

    lab.set_hosts(&[3, 4, 5]);
    lab.refuses("quoratectl cluster up", "confirm with --yes");
    lab.apply(&[3, 4, 5]);
    lab.refuses(read_as_removed, "certificate");
    lab.run("ssh root@10.0.0.1 'ls /var/lib/quorate/archive/*/data/member && ! systemctl is-enabled quorate'");
    // A live host is replaced by one that was a member before.
    lab.apply(&[1, 4, 5]);
    lab.run("no_write_failed");

    lab.run("start_writer");
    lab.run("ip link set host4 down");
    lab.refuses("quoratectl cluster up", "remove it from the list of hosts");
    lab.apply(&[1, 5, 6]);
    let members = voters(&lab);
    lab.run("ip link set host4 up");
    let is_refused = "ssh root@10.0.0.1 journalctl --unit quorate | grep revoked | grep 10.0.0.4:";
    eventually("the removed host is refused", async || lab.try_run(is_refused).ok()).await;
    assert_eq!(voters(&lab), members);

    // The seeds that it had when it joined are all gone or have rejoined as other members.
    lab.run("ssh root@10.0.0.5 'systemctl stop quorate && rm -r /var/lib/quorate && systemctl start quorate'");
    lab.run("await_writes");
    lab.run("rm writing; flock writer.lock true");
    lab.run("no_write_is_lost");
}

async fn hosts_recover_from_quorum_loss_and_from_the_loss_of_all_data() {
    let lab = Lab::start(&HOSTS[..4]).await;
    lab.run(&format!("{TOOLS}; {FIRST_RUN}"));
    lab.run("add_application; start_writer");
    lab.run("no_write_failed");
    lab.run("ip link set host3 down");
    lab.lose_data(2);
    lab.run("ssh root@10.0.0.1 systemctl stop quorate");
    lab.refuses("quoratectl cluster recover", "confirm with --yes");
    assert!(lab.run("quoratectl cluster recover --yes").contains("Replace the lost hosts"));
    lab.apply(&[1, 2, 4]);
    lab.run("ip link set host3 up; ip neighbour flush all; quoratectl cluster up --yes; ssh root@10.0.0.3 '! systemctl is-active quorate'");
    lab.run("no_write_is_lost");

    // Only this host's store has the last key.
    lab.run("source tls/root.env; quoratectl put app/last x; echo app/last >>acknowledged");
    lab.await_backup(
        "ssh root@10.0.0.2 systemctl restart quorate-backup",
        "ssh root@10.0.0.2",
        "/var/backups/quorate",
    )
    .await;
    [1, 2, 4].into_iter().for_each(|host| lab.lose_data(host));
    lab.refuses("quoratectl cluster up --yes", "cluster restore");
    lab.refuses("quoratectl cluster recover --yes", "cluster restore");
    lab.refuses("quoratectl cluster restore", "confirm with --yes");
    lab.run("quoratectl cluster restore --yes");
    assert_eq!(voters(&lab).unwrap().len(), 3);
    lab.run("no_write_is_lost");

    lab.run("source tls/root.env; ETCDCTL_ENDPOINTS=10.0.0.1:2379 quoratectl snapshot save s.db; quoratectl del --prefix app/");
    let members = voters(&lab);
    lab.refuses(
        "head -c 5000 s.db >cut.db; quoratectl cluster restore --snapshot cut.db --yes",
        "10.0.0.1",
    );
    assert_eq!(voters(&lab), members);
    lab.refuses(
        "python3 -c 'data = bytearray(open(\"s.db\", \"rb\").read()); data[data.index(b\"app/last\")] ^= 1; \
         open(\"flipped.db\", \"wb\").write(data)'; quoratectl cluster restore --snapshot flipped.db --yes",
        "10.0.0.1",
    );
    assert_eq!(voters(&lab), members);
    assert!(lab.kill_at("quoratectl cluster restore --snapshot s.db --yes", "The data is on", 0));
    lab.run("quoratectl cluster up");
    lab.run("no_write_is_lost");
}

async fn hosts_are_restored_onto_new_hosts_from_a_bucket() {
    let lab = Lab::start(&HOSTS[..3]).await;
    let store = "export AWS_ACCESS_KEY_ID=quorate AWS_SECRET_ACCESS_KEY='a \"$(secret)\" \\ key' \
                 AWS_ENDPOINT_URL=http://10.0.0.100:9000";
    lab.run(&format!(
        "{TOOLS}; {store}; mkdir -p s3/backups; age-keygen -o key.txt\n\
         MINIO_ROOT_USER=quorate MINIO_ROOT_PASSWORD=$AWS_SECRET_ACCESS_KEY MINIO_UPDATE=off {} server s3 \
         --address 10.0.0.100:9000 &>minio.log &",
        minio().display()
    ));
    let is_ready = format!("{store}; quoratectl backup list --from s3://backups/prod");
    eventually("the bucket responds", async || lab.try_run(&is_ready).ok()).await;
    lab.run(&format!("{store}; quoratectl cluster up 10.0.0.1 --backup-to s3://backups/prod"));
    lab.run("source tls/root.env; quoratectl put app/1 x; quoratectl put app/2 x; echo app/1 >acknowledged");
    let encrypt = r#"sed -i "s/flags: .*/flags: [--encrypt-to=$(age-keygen -y key.txt)]/" cluster.yaml; quoratectl cluster up"#;
    lab.await_backup(encrypt, &format!("{store};"), "s3://backups/prod").await;

    // With a copy of the directory, a drill that cannot reach the live host looks like a disaster.
    lab.run("ip link set host1 down; set_hosts 3");
    lab.run("prints 'is only read' cluster restore --identity-file key.txt --yes; back_up 3");
    lab.run("mkdir new; mv cluster.yaml tls new");
    let arguments = "10.0.0.2 --backup-to s3://backups/prod --yes";
    lab.refuses(&format!("{store}; quoratectl cluster up {arguments}"), "has backups already");
    lab.run(r#"sed -i "s/flags: .*/flags: [--encrypt-to=$(age-keygen -y key.txt)]/" cluster.yaml"#);
    lab.refuses(&format!("quoratectl cluster restore {arguments}"), "--identity-file");
    lab.run(&format!(
        "prints 'is only read' cluster restore {arguments} --identity-file key.txt --revision 2"
    ));
    assert_eq!(lab.run("source tls/root.env; quoratectl get --prefix app/"), "app/1\nx\n");

    // Both may have been drills, so the bucket gets no second timeline until the operator says so.
    let has_new_timeline = format!(r#"{is_ready} -w json | grep '"line":2'"#);
    lab.run("back_up 2");
    lab.try_run(&has_new_timeline).unwrap_err();
    lab.run("quoratectl cluster up --take-over-store");
    lab.until(&has_new_timeline).await;

    // The printed command needs no variable of the shell, and resumes the backups to the bucket.
    lab.run("prints 'brings the data back' cluster destroy --yes");
    lab.run(r#"eval "$(sed -n 's/ brings the data back//p' ~/output) --yes""#);
    assert_eq!(lab.run("as_root get --prefix app/"), "app/1\nx\n");
    lab.run("on 2 grep STORE=s3://backups/prod /etc/quorate/backup.env");
}

/// Each run is killed in a step chosen by a fixed sequence, at a point within that step that the machine's load decides.
async fn hosts_converge_although_the_command_is_killed() {
    let lab = Lab::start(&HOSTS[..5]).await;
    lab.run(TOOLS);
    let mut random =
        std::iter::successors(Some(1_u64), |last| Some(last * 48_271 % 2_147_483_647)).skip(1);
    let mut kill_count = 0;
    let mut converge = |command: &str| {
        for number in random.by_ref().take(KILLS / 4) {
            let step = format!(r"^\[{}/", 1 + number % 3);
            kill_count += usize::from(lab.kill_at(command, &step, number / 3 % 1500));
        }
        lab.run(command);
        assert!(lab.run(command).contains("Nothing to change"));
        kill_count
    };
    converge(FIRST_RUN);
    lab.run("add_application; start_writer");
    for hosts in [&[1, 2, 3, 4, 5][..], &[2, 4, 5], &[1, 3, 5], &[2, 4, 5], &[1, 2, 3]] {
        lab.set_hosts(hosts);
        let kill_count = converge("quoratectl cluster up --yes");
        assert_eq!(voters(&lab).unwrap().len(), hosts.len());
        if kill_count >= KILLS {
            lab.run("no_write_failed");
            lab.run("no_write_is_lost");
            return;
        }
    }
    panic!("the runs ended before {KILLS} of them were killed");
}

async fn hosts_of_the_newest_release_are_adopted_and_get_new_cas() {
    let lab = Lab::start(&HOSTS[..3]).await;
    let earlier = PathBuf::from(std::env::var_os(EARLIER_BINARY).unwrap());
    let by_hand =
        PrintedCommands::of("docs/guide/install.md").under("Set up hosts with your own tools");
    for host in &HOSTS[..3] {
        let place = format!("tls/hosts/{host}");
        lab.run(&format!(
            "mkdir -p {place}; printf '%s\\n' {BACKUP_SETTINGS_OF_0_3} >{place}/backup.env"
        ));
    }
    lab.run(&format!(
        "dpkg-deb --raw-extract $QUORATE_TEST_PACKAGE earlier\n\
         cp {0}/quorate {0}/quoratectl earlier/usr/bin; PATH=$PWD/earlier/usr/bin:$PATH\n\
         dpkg-deb -Znone --build earlier quorate_earlier.deb\n{by_hand}\n\
         rm quorate_earlier.deb; {TOOLS}; mkdir old; cp tls/root.* old\n\
         for host in $HOSTS; do ssh root@$host 'echo log-level: warn >>/etc/quorate/quorate.yaml\n\
         sed -i s/^BACKUP_FLAGS=.*/BACKUP_FLAGS=--keep=9/ /etc/quorate/backup.env'; done",
        earlier.parent().unwrap().display()
    ));
    lab.run("add_application; start_writer");
    let members = voters(&lab);
    lab.refuses(FIRST_RUN, "root's certificate is revoked");
    let output = lab.run(&Recipes::of("adoption").take("Adopt a cluster"));
    assert_eq!(output.matches(env!("CARGO_PKG_VERSION")).count(), 3, "{output}");
    assert_eq!(voters(&lab), members);
    lab.run("ssh root@10.0.0.2 'cd /etc/quorate && grep warn quorate.yaml && grep keep=9 backup.env && ! ls tls/root.*'");
    lab.refuses(
        "source tls/root.env; quoratectl get a --cert old/root.pem --key old/root.key",
        "certificate",
    );

    lab.run("cp tls/ca.pem tls/app.* old; quoratectl cluster rotate-ca");
    lab.run("await_writes; hand_over; await_writes");
    lab.run("quoratectl cluster rotate-ca --finish --yes");
    lab.refuses(
        "source tls/root.env; quoratectl get app/1 --cert old/app.pem --key old/app.key",
        "certificate",
    );
    lab.refuses(
        "source tls/root.env; ETCDCTL_CACERT=old/ca.pem quoratectl get app/1",
        "certificate",
    );
    lab.run("quoratectl cluster restart");
    lab.run("no_write_failed");
    lab.run("no_write_is_lost");
}

async fn hosts_are_protected_from_ordinary_mistakes() {
    let lab = Lab::start(&HOSTS[..3]).await;
    lab.run(&format!(
        "{TOOLS}; printf 'Host db3\\nHostName 10.0.0.3\\n' >>.ssh/config\n\
         ssh root@10.0.0.1 systemd-run --unit=etcd sleep infinity\n\
         ssh root@10.0.0.2 systemd-run --unit=other /usr/sbin/sshd -D -p 2380\n\
         ssh root@10.0.0.3 'mkdir /var/lib/quorate; mount -t tmpfs -o size=9m small /var/lib/quorate\n\
         echo /usr/bin/date -d 1hour +%s >/usr/sbin/date; chmod +x /usr/sbin/date'"
    ));
    let first_run = "quoratectl cluster up m1=10.0.0.1 root@10.0.0.2 db3";
    let output = lab.refuses(&format!("{first_run} 10.0.0.9"), "etcd.service");
    for problem in ["2380 is in use", "free disk space", "s ahead of", "No route to host"] {
        assert!(output.contains(problem), "{output}");
    }
    lab.run("ssh root@10.0.0.3 'umount /var/lib/quorate && rm /usr/sbin/date'");
    lab.run("ssh root@10.0.0.1 systemctl stop etcd; ssh root@10.0.0.2 systemctl stop other");
    assert!(lab.run(&format!("{first_run} --dry-run")).contains("db3 (10.0.0.3): install"));
    // Once the keys exist, the later runs in this checkout need no confirmation.
    lab.run("git init; echo /tls >.gitignore");
    assert!(lab.refuses(first_run, "confirm with --yes").contains("git ignores the CA keys"));
    lab.run(&format!("test ! -e cluster.yaml -a ! -e tls; {first_run} --yes"));
    lab.refuses("quoratectl cluster up 10.0.0.1", "edit it");
    lab.run("add_application; start_writer");

    let set = |setting: &str| format!("set_key settings '{{{setting}}}'");
    lab.refuses(
        &format!("{}; quoratectl cluster up", set("log-levl: warn")),
        "did you mean log-level",
    );
    lab.refuses(
        &format!("{}; quoratectl cluster up", set("election-timeout: soon")),
        "election-timeout",
    );
    // `quorate check` passes this, but the service may not write there.
    lab.run("for host in 1 2 3; do on $host install -d -o quorate /srv/logs; done");
    lab.refuses(
        &format!("{}; quoratectl cluster up", set("audit-log: /srv/logs/audit.log")),
        "m1 (10.0.0.1) did not come up",
    );
    lab.run(&format!("{}; quoratectl cluster up", set(r#"audit-log-users: "$(reboot);`reboot`""#)));

    lab.run("ssh root@10.0.0.2 'echo log-level: warn >>/etc/quorate/quorate.yaml'");
    lab.refuses("quoratectl cluster up", "would be lost: log-level");
    lab.run("quoratectl cluster up --discard-host-edits");
    lab.run("mkdir stale; cp -a cluster.yaml tls target stale; quoratectl tls client lost; quoratectl tls revoke lost; quoratectl cluster up");
    assert!(lab.run("quoratectl cluster up --dir stale").contains("Nothing to change"));
    lab.refuses("mkdir other; quoratectl cluster up 10.0.0.1 --dir other", "other CAs");
    lab.run("no_write_failed");
}

fn minio() -> PathBuf {
    let installed = || Path::new(env!("CARGO_TARGET_TMPDIR")).with_file_name("s3/bin/minio");
    std::env::var_os("QUORATE_TEST_MINIO").map_or_else(installed, PathBuf::from)
}

impl Lab {
    /// Asserts that the script fails with `text` in its output, and returns that output.
    #[track_caller]
    fn refuses(&self, script: &str, text: &str) -> String {
        let output = self.try_run(script).expect_err(script);
        assert!(output.contains(text), "{script}: no {text:?} in {output}");
        output
    }

    fn set_hosts(&self, numbers: &[u8]) {
        let hosts = Vec::from_iter(numbers.iter().map(u8::to_string));
        self.run(&format!("set_hosts {}", hosts.join(" ")));
    }

    fn apply(&self, numbers: &[u8]) {
        self.set_hosts(numbers);
        let output = self.run("quoratectl cluster up --yes");
        assert_eq!(voters(self).unwrap().len(), numbers.len(), "{output}");
    }

    /// Kills the command and its ssh processes `delay_ms` after it has printed a line that matches. False if it ended first.
    fn kill_at(&self, command: &str, line: &str, delay_ms: u64) -> bool {
        let script = format!(
            "set -m; {command} &>run.log & job=$!\n\
             if grep -q '{line}' <(tail -n +1 -s 0.05 -F --pid=$job run.log); then\n\
             sleep {}; kill -KILL -- -$job || true; fi\n\
             wait $job || case $? in 137) echo was-killed ;; *) cat run.log; exit 1 ;; esac; rm run.log",
            delay_ms as f64 / 1000.0
        );
        self.run(&script).contains("was-killed")
    }

    /// Kills the member, empties its data directory, and lets systemd start it again.
    fn lose_data(&self, number: u8) {
        let commands = "systemctl kill -s KILL quorate; systemctl stop quorate; rm -r /var/lib/quorate; systemctl start --no-block quorate";
        self.run(&format!("ssh root@10.0.0.{number} '{commands}'"));
    }

    /// Runs `trigger`, and waits until the store, read with `prefix`, has the current revision.
    async fn await_backup(&self, trigger: &str, prefix: &str, store: &str) {
        let header = self.run("source tls/root.env; quoratectl get a -w json");
        let revision =
            &serde_json::from_str::<serde_json::Value>(&header).unwrap()["header"]["revision"];
        self.run(trigger);
        let has_it = format!(
            "{prefix} quoratectl backup list --from {store} -w json | grep '\"revision\":{revision}[,}}]'"
        );
        eventually_within(BACKUP_TIMEOUT, "a backup has the last write", async || {
            self.try_run(&has_it).ok()
        })
        .await;
    }
}
