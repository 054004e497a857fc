//! Words on the command line that are no flags.

use super::*;

#[test]
fn redundant_start_words_are_ignored() {
    for args in [
        &["start", "--name=a"][..],
        &["server", "--name", "a"],
        &["Run", "--name=a"],
        &["etcd", "--name=a"],
        &["/usr/local/bin/etcd", "--name=a"],
        &["--name=a", "start"],
    ] {
        assert_eq!(of_args(args).name, "a", "{args:?}");
    }
}

#[test]
fn empty_flag_value_means_the_default_where_etcd_accepts_it() {
    let given = of_args(&["--log-level=", "--metrics=", "--auth-token=", "--name=default"]);
    assert_eq!(format!("{given:?}"), format!("{:?}", of_args(&["--name=default"])));
    assert!(refused(&["--quota-backend-bytes="], &[], &[]).0.contains("quota-backend-bytes"));
}

#[test]
fn version_and_help_work_as_subcommands() {
    assert_eq!(printed(&["version"]), printed(&["--version"]));
    assert_eq!(printed(&["help"]), printed(&["--help"]));
}

#[test]
fn each_subcommand_is_in_the_usage_and_has_its_own_help() {
    let general = printed(&["--help"]);
    let usage = general.split("\n\n").find(|part| part.starts_with("Usage:")).unwrap();
    for word in [
        "boot",
        "check",
        "admin",
        "recover",
        "archive",
        "discovery",
        "gateway",
        "grpc-proxy",
        "snapshot",
    ] {
        assert!(usage.contains(&format!("quorate {word} ")), "{word} is not in {usage}");
        let own = printed(&[word, "--help"]);
        assert!(own.contains(&format!("Usage: quorate {word}")), "{own}");
        assert_eq!(printed(&["help", word]), own);
        assert_eq!(printed(&[word, "help"]), own);
    }
    assert!(printed(&["boot", "--name=a", "-h"]).contains("--bootstrap-policy"));
    assert_eq!(printed(&["boot", "--version"]), printed(&["--version"]));
}

#[test]
fn unknown_arguments_get_a_hint() {
    for (args, remedy) in [
        (&["etcdctl", "get", "a"][..], "run etcdctl get"),
        (&["put", "a", "b"], "run etcdctl put"),
        (&["member", "list"], "run etcdctl member"),
        (&["status"], "run quorate admin status"),
        (&["stop"], "run systemctl stop quorate"),
        (&["name=a"], "use --name=..."),
        (&["/etc/quorate.yaml"], "use --config-file /etc/quorate.yaml"),
        (&["versoin"], "did you mean quorate version?"),
        (&["strat", "--name=a"], "did you mean quorate start?"),
        (&["--pre-vote", "no"], "join it to its flag, as in --pre-vote=no"),
        (&["--name", "--data-dir", "/x"], "flag --name took --data-dir as its value"),
    ] {
        let (line, code) = refused(args, &[], &[]);
        assert!(line.contains("is not a flag; ") && line.contains(remedy), "{args:?}: {line}");
        assert!(code == 1 && !line.contains('\n'), "{args:?}: {line}");
    }
}

#[test]
fn misspelled_flags_get_a_suggestion() {
    for (given, meant) in [
        ("--data_dir=/x", "--data-dir"),
        ("--configfile=/x", "--config-file"),
        ("--listen-client-url=/x", "--listen-client-urls"),
        ("--Name=a", "--name"),
    ] {
        let (line, code) = refused(&[given], &[], &[]);
        assert!(line.contains(&format!("did you mean {meant}?")), "{given}: {line}");
        assert_eq!(code, 2);
    }
}
