//! The commands of `ETCDCTL_API=2`. Each tool gets a server of its own, so that indexes are equal.

use std::path::Path;
use std::process::{Command, Output};

use quorate_tests::{Suite, readable_diff};

use crate::etcdctl::connections::tls_flags;
use crate::etcdctl::fixture::{Fixture, QUORATECTL, etcd, etcdctl, missing};

const KEYS: &[&str] = &[
    "set /a/k v",
    "set a/e ''",
    "get /a/e",
    "-o extended set /a/k v2 --ttl 9000",
    "-o json set /a/k 'v<&>3'",
    "-o json get /a/k",
    "-o extended get /a/k",
    "-o json get /nope",
    "-o bad get /a/k",
    "get /a",
    "-o json get /a",
    "get /nope",
    "set",
    "set /a/s",
    "set /a/k x --swap-with-value no",
    "set /a/k x --swap-with-index 1",
    "set /a x",
    "set /a/k -- -5",
    "set /a/k -5",
    "set -- /a/k -6",
    "set /a/k -ttl 9000 v",
    "set /a/k v --ttl -1",
    "set /a/k v --bogus",
    "-no-sync -output json get /a/k",
    "bogus",
    "mk /a/k w",
    "mk --in-order /q job",
    "-o extended mk --in-order /q job",
    "mkdir /d",
    "mkdir /d",
    "-o json mkdir /d2 --ttl 9000",
    "-o extended mkdir /d3",
    "setdir /d",
    "setdir /d4",
    "-o json setdir /d5",
    "setdir /a/k",
    "updatedir /d --ttl 9000",
    "-o json updatedir /d --ttl 9000",
    "updatedir /nope",
    "update /nope v",
    "update /a/e z",
    "-o extended update /a/e zz",
    "ls --sort",
    "ls --sort -r -p",
    "ls /a/e",
    "ls /nope",
    "-o json ls /q --sort",
    "-o extended ls /q --sort",
    "-o extended ls /a/e",
    "rm /a/e",
    "rm /a/e",
    "rm /q",
    "rm /q --dir",
    "rm /q -r",
    "rm /d4 --dir",
    "-o json rm /d5 --dir",
    "set /r 1",
    "rm /r --with-value 2",
    "rm /r --with-index 1",
    "-o extended rm /r --with-value 1",
    "set /r 1",
    "rmdir /r",
    "rmdir /d",
    "-o json rmdir /d2",
    "rmdir /a",
    "rm /",
    "set '/sp ace/q?x#%41' v",
    "ls -r '/sp ace'",
    "get //a/../sp\\ ace/",
    "set /t/ v",
    "watch /a/k --after-index 3",
    "-o extended watch /a -r --after-index 4",
    "-o json watch /a -r --after-index 4",
    "watch",
    "exec-watch",
    "exec-watch /a",
];

const MEMBERS: &[&str] = &[
    "cluster-health",
    "member list",
    "-o json member list",
    "member list x",
    "member add",
    "member add b",
    "member remove",
    "member remove 123",
    "member update 123 http://127.0.0.1:1",
    "member update zz",
    "member add b notaurl",
    "member add b http://127.0.0.1:1",
    "member list",
    "cluster-health",
];

const USERS: &[&str] = &[
    "user list",
    "role list",
    "user add",
    "user add root:pw",
    "auth disable",
    "user add root:pw",
    "user add ann:pw",
    "user get ann",
    "user get nope",
    "role add app",
    "role add app",
    "role get app",
    "role get nope",
    "role get root",
    "role grant app --path '/a/*' --rw",
    "role grant app --path '/a/*' --rw",
    "role grant app --path '/b' --read",
    "role grant app --path '/b'",
    "role grant app --path '/b' --read --write",
    "role grant app --read",
    "role grant app --path 'b[' --read",
    "role grant app --path 'b/../c/' --read",
    "role grant nope --path /b --read",
    "role revoke app --path '/c' --write",
    "role get app",
    "user grant ann --roles app",
    "user grant ann --roles app",
    "user grant ann",
    "user grant ann --roles nope",
    "user grant nope --roles app",
    "user revoke ann --roles nope",
    "user get ann",
    "user remove nope",
    "role remove nope",
    "user list",
    "role list",
    "role add guest",
    "role grant guest --path '/*' --rw",
    "auth enable x",
    "auth enable",
    "auth enable",
    "user list",
    "-u root:bad user list",
    "-u root:pw user list",
    "-u root:pw role list",
    "-u root:pw role revoke guest --path '/*' --rw",
    "get /a/k",
    "-u root:pw user remove root",
    "-u root:pw user revoke ann --roles app",
    "-u root:pw user remove ann",
    "-u root:pw role remove app",
    "auth disable",
    "-u root:pw auth disable",
];

/// Hides what two servers do not share: ports, member IDs and the time. Lists of members are in the order of IDs.
const MASK: &str = r#"sed -E 's/127.0.0.1:[0-9]{4,}/HOST/g; s/\b[0-9a-f]{13,16}\b/ID/; s/"20[0-9-]+T[^"]+"/TIME/g
    s/(TTL: |"ttl":)[89][0-9]{3}/\1N/g; s/(b=[^,]*),(m1=[^"]*)/\2,\1/'"#;

pub fn add(suite: &mut Suite) {
    crate::etcdctl::add_cases!(
        suite,
        missing().or_else(without_v2),
        [
            keys_are_printed_alike,
            members_are_printed_alike,
            users_and_roles_are_printed_alike,
            every_command_and_flag_of_etcdctl_is_there,
            watches_follow_changes_and_run_programs,
            tls_files_come_from_variables_and_a_dead_endpoint_is_skipped,
        ]
    );
}

/// etcd 3.6 has removed the v2 API.
fn without_v2() -> Option<String> {
    let has_it = help(&etcdctl()?, "").contains("cluster-health")
        && help(&etcd()?, "").contains("--enable-v2");
    (!has_it).then(|| "this etcd or etcdctl has no v2 API".to_owned())
}

fn help(program: &Path, command: &str) -> String {
    let mut help = Command::new(program);
    help.args(command.split_whitespace()).arg("--help").env("ETCDCTL_API", "2");
    let output = help.output().unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

fn fixture() -> Fixture {
    let fixture =
        Fixture::start_as("http", |_| vec!["--enable-v2".into(), "--bcrypt-cost=4".into()]);
    // The indexes of keys depend on whether the cluster version was written before them.
    fixture.run(
        "for i in $(seq 200); do ETCDCTL_API=2 ctl -o extended ls | grep -q '^Index: 3' && break; sleep 0.1; done",
    );
    fixture
}

/// Runs the lines with both tools; `filter` is a command that each line's output goes through.
fn compare(lines: &[&str], filter: &str) {
    let transcript = |run: fn(&Fixture, &str) -> Output| {
        let fixture = fixture();
        let each = lines.iter().map(|line| {
            let script = format!(
                "export ETCDCTL_API=2; echo in | ctl --endpoints http://$ENDPOINT --timeout 15s \
                 --total-timeout 15s {line} >out 2>err; code=$?; {MASK} out | {filter}; echo \"[$code]\"; cat err"
            );
            format!("$ {line}\n{}", String::from_utf8_lossy(&run(&fixture, &script).stdout))
        });
        each.collect::<String>()
    };
    let (theirs, ours) = (transcript(Fixture::run_etcdctl), transcript(Fixture::run));
    assert!(theirs.contains("[0]") && theirs == ours, "{}", readable_diff(&theirs, &ours));
}

fn keys_are_printed_alike() {
    compare(KEYS, "cat");
}

fn members_are_printed_alike() {
    compare(MEMBERS, "sort");
}

fn users_and_roles_are_printed_alike() {
    compare(USERS, "cat");
}

fn every_command_and_flag_of_etcdctl_is_there() {
    fn section<'a>(help: &'a str, title: &str) -> impl Iterator<Item = &'a str> {
        let lines = help.split_once(title).map_or("", |(_, rest)| rest).lines().skip(1);
        lines.take_while(|line| !line.trim().is_empty())
    }
    let words = |text: &str| Vec::from_iter(text.split([' ', ',', '\n', ']']).map(str::to_owned));
    let mut commands = vec![String::new()];
    let mut checked = 0;
    while let Some(command) = commands.pop() {
        let (theirs, ours) =
            (help(&etcdctl().unwrap(), &command), help(Path::new(QUORATECTL), &command));
        assert!(ours.contains(&format!("Usage: quoratectl{command}")), "{command}: {ours}");
        for line in section(&theirs, "OPTIONS:") {
            let flags = words(line.trim_start().split("  ").next().unwrap());
            for flag in flags.iter().filter(|word| word.starts_with('-')) {
                assert!(words(&ours).contains(flag), "{command} {flag}: {ours}");
                checked += 1;
            }
        }
        let below = section(&theirs, "COMMANDS:").filter_map(|line| line.split_whitespace().next());
        let below = below.filter(|name| !["help,", "backup"].contains(name));
        commands.extend(below.map(|name| format!("{command} {name}")));
    }
    assert!(checked > 60, "only {checked} flags were found");
}

fn watches_follow_changes_and_run_programs() {
    let output = fixture().run(
        r#"export ETCDCTL_API=2; ctl set /other 0 >/dev/null; ctl mkdir /w; ctl set /w/a 1; ctl rm /w/a
        mkfifo pipe
        "$CTL" watch -f -r /w --after-index 4 >pipe & timeout 20 head -n 4 pipe; kill $!; wait
        "$CTL" exec-watch -r /w --after-index 4 -- sh -c 'echo $ETCD_WATCH_ACTION $ETCD_WATCH_KEY=$ETCD_WATCH_VALUE' >pipe &
        timeout 20 head -n 2 pipe | sort; kill $!"#,
    );
    let expected = "1\nPrevNode.Value: 1\n[set] /w/a\n1\n[delete] /w/a\nPrevNode.Value: 1\n\
                    delete /w/a=\nset /w/a=1\n";
    assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{output:?}");
}

fn tls_files_come_from_variables_and_a_dead_endpoint_is_skipped() {
    let flags = |directory: &Path| [tls_flags(directory), vec!["--enable-v2".into()]].concat();
    let output = Fixture::start_as("https", flags).run(
        r#"eval "$("$CTL" tls client root)"; ctl put ready 1 >/dev/null; export ETCDCTL_API=2
        ctl --ca-file $ETCDCTL_CACERT set /a 0; echo $?; ctl --endpoints unix://nobody --no-sync get /a; echo $?
        export ETCDCTL_CA_FILE=$ETCDCTL_CACERT ETCDCTL_CERT_FILE=$ETCDCTL_CERT ETCDCTL_KEY_FILE=$ETCDCTL_KEY
        ctl --endpoints unix://nobody,$ENDPOINT --timeout 15s --total-timeout 15s --no-sync set /a 1
        ctl cluster-health | tail -n 1"#,
    );
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        "2\n4\n1\ncluster is healthy\n",
        "{output:?}"
    );
}
