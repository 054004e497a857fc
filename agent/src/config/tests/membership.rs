//! The flags for bootstrap, joining and the admin socket.

use super::*;

#[test]
fn empty_data_directory_needs_a_matching_initial_cluster() {
    let cases: [(&[&str], &str); 4] = [
        (
            &["--name=a", "--initial-cluster=b=http://localhost:2380"],
            "couldn't find local name \"a\" in the initial cluster configuration: --name must be \
             one of the names in --initial-cluster",
        ),
        (
            &["--name=a", "--initial-cluster=a=http://localhost:2381"],
            "--initial-cluster has a=http://localhost:2381 but missing from \
             --initial-advertise-peer-urls=http://localhost:2380",
        ),
        (
            &["--name=a", "--initial-cluster=a=http://localhost:2380,b=http://localhost:2380"],
            "--initial-cluster has duplicate url http://localhost:2380",
        ),
        (
            &[
                "--name=a",
                "--initial-advertise-peer-urls=http://localhost:2380,http://localhost:2381",
                "--initial-cluster=a=http://localhost:2380",
            ],
            "--initial-advertise-peer-urls has http://localhost:2381 but missing from \
             --initial-cluster=a=http://localhost:2380",
        ),
    ];
    for (args, line) in cases {
        let error = of_args(args).check_bootstrap().unwrap_err();
        assert_eq!((error.to_string(), error.exit_code()), (line.to_owned(), 1));
    }
}

#[tokio::test]
async fn initial_member_adopts_the_listed_spelling_but_no_other_address() {
    let mut same = of_args(&["--name=a", "--initial-cluster=a=http://127.0.0.1:2380"]);
    assert_eq!(same.adopt_listed_peer_urls(Duration::ZERO).await, Ok(()));
    assert_eq!(same.urls.advertise_peer[0].as_str(), "http://127.0.0.1:2380");
    assert_eq!(same.check_bootstrap(), Ok(()));

    let mut other = of_args(&["--name=a", "--initial-cluster=a=http://127.0.0.2:2380"]);
    assert!(other.adopt_listed_peer_urls(Duration::ZERO).await.is_err());
    assert!(other.check_bootstrap().is_err());
}

#[test]
fn a_joining_member_need_not_repeat_its_addresses() {
    let cluster = "--initial-cluster=a=http://10.0.0.9:1,b=http://10.0.0.8:1";
    let config = of_args(&["--name=a", cluster, "--initial-cluster-state=existing"]);
    assert_eq!(config.check_bootstrap(), Ok(()));
}

#[test]
fn join_seeds_enable_automatic_join() {
    assert_eq!(of_args(&["--initial-cluster-state=existing"]).join, None);
    assert_eq!(
        of_args(&["--join-seeds=", "--join-seeds-file="]).join,
        None,
        "an empty value means unset"
    );
    let config = of_args(&["--name=a", "--join-seeds=http://b:2380,http://a:2380"]);
    let urls = Url::parse_list("http://a:2380,http://b:2380").unwrap();
    assert_eq!(config.join, Some(JoinSeeds { urls, file: None }));
    let variables = [("ETCD_JOIN_SEEDS_FILE", "/etc/seeds")];
    let file = Some("/etc/seeds".into());
    assert_eq!(config_of(&variables).join, Some(JoinSeeds { urls: Vec::new(), file }));
    let config = of_file("join-seeds: http://a:2380\nadmin-socket: /run/admin.sock\n");
    assert!(config.join.is_some());
    assert_eq!(config.admin_socket, Some("/run/admin.sock".into()));
    assert_eq!(of_args(&[]).admin_socket, None);
}

#[test]
fn member_with_join_seeds_need_not_be_in_initial_cluster() {
    let existing = ["--name=a", "--initial-cluster-state=existing"];
    let (seeds, others) = ("--join-seeds=http://b:1", "--initial-cluster=b=http://b:1");
    let check = |more: &[&str]| of_args(&[&existing[..], more].concat()).check_bootstrap();
    assert_eq!(check(&[seeds]), Ok(()));
    assert_eq!(check(&[seeds, "--initial-cluster="]), Ok(()));
    assert_eq!(check(&[seeds, others]), Ok(()));
    assert!(check(&[others]).is_err(), "without seeds, etcd's rule applies");
    let bootstrapping = of_args(&["--name=a", seeds, others]).check_bootstrap();
    assert!(bootstrapping.is_err(), "an initial member must be listed even with seeds");
}

#[test]
fn check_parses_the_same_configuration_as_a_start() {
    let checked = |args: &[&str], variables: &[(&str, &str)]| run(args, variables, &[]);
    match checked(&["check", "--name=a"], &[("ETCD_DATA_DIR", "d")]) {
        Ok(Request::Check(config)) => {
            assert_eq!((config.name.as_str(), config.data_dir.as_path()), ("a", Path::new("d")));
        }
        other => panic!("{other:?}"),
    }
    assert!(matches!(checked(&["check", "--help"], &[]), Ok(Request::Print(_))));
    for (args, variables) in [
        (&["--heartbeat-interval=x"][..], &[][..]),
        (&[], &[("ETCD_HEARTBEAT_INTERVAL", "x")]),
        (&["--name=a"], &[("ETCD_NAME", "a")]),
        (&["--no-such-flag"], &[]),
        (&["again"], &[]),
    ] {
        let expected = refused(args, variables, &[]);
        assert_eq!(refused(&[&["check"], args].concat(), variables, &[]), expected, "{args:?}");
    }
}

#[test]
fn admin_command_finds_the_socket_in_the_member_configuration() {
    let variables = [("ETCD_ADMIN_SOCKET", "/run/admin.sock"), ("ETCD_HEARTBEAT_INTERVAL", "x")];
    match run(&["admin", "status"], &variables, &[]) {
        Ok(Request::Admin(command)) => {
            assert_eq!(command.socket, Path::new("/run/admin.sock"));
        }
        other => panic!("{other:?}"),
    }
    let (line, code) = refused(&["admin", "status"], &[("ETCD_ADMIN_SOCKET", "")], &[]);
    let expected = "no admin socket is configured; set --socket or ETCD_ADMIN_SOCKET";
    assert_eq!((line.as_str(), code), (expected, 2));
}

#[test]
fn witness_controls_bootstrap_under_boot_and_causes_a_warning_otherwise() {
    let policy = |flags: &[&str]| match run(&[&["boot"], flags].concat(), &[], &[]) {
        Ok(Request::Start(config)) => Some(config.bootstrap_policy),
        _ => None,
    };
    let witness = "--witness=file:/shared/w";
    assert_eq!(policy(&[]), Some(raft::BootstrapPolicy::Unanimous));
    assert_eq!(policy(&[witness]), Some(raft::BootstrapPolicy::Witness));
    assert_eq!(policy(&[witness, "--bootstrap-policy=never"]), Some(raft::BootstrapPolicy::Never));
    assert_eq!(policy(&["--bootstrap-policy=force"]), None);
    let warnings = of_args(&[witness]).warnings;
    assert!(warnings.iter().any(|line| line.contains("--witness is ignored")), "{warnings:?}");
}
