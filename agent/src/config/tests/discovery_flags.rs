//! The discovery flags.

use super::*;

#[test]
fn each_discovery_method_is_read_from_its_flags() {
    assert_eq!(
        of_args(&["--discovery=", "--initial-cluster=default=http://localhost:2380"]).discovery,
        None
    );
    let url = "http://127.0.0.1:1/v2/keys/t";
    let config = of_args(&[&format!("--discovery={url}"), "--discovery-proxy=http://p:1"]);
    let proxy = Some("http://p:1".to_owned());
    assert_eq!(config.discovery, Some(Discovery::Registry { url: url.to_owned(), proxy }));
    let config = of_args(&["--discovery-srv=example.com", "--discovery-srv-name=x"]);
    let (domain, name) = ("example.com".to_owned(), "x".to_owned());
    assert_eq!(config.discovery, Some(Discovery::Records { domain, name }));
    let config = of_args(&[
        "--discovery-token=t",
        "--discovery-endpoints=a:1,https://b:2",
        "--discovery-user=u",
        "--discovery-password=p",
    ]);
    let Some(Discovery::Keys(keys)) = config.discovery else { panic!("{:?}", config.discovery) };
    assert_eq!(
        (keys.token.as_str(), &keys.endpoints[..]),
        ("t", &["a:1".into(), "https://b:2".into()][..])
    );
    assert_eq!(keys.user.as_deref(), Some("u:p"));
}

#[test]
fn conflicting_or_incomplete_discovery_flags_are_rejected() {
    for (args, expected) in [
        (
            &["--discovery=http://a:1/t", "--discovery-srv=b"][..],
            "choose one of --discovery and --discovery-srv",
        ),
        (&["--discovery=http://a:1/t", "--initial-cluster=a=http://a:1"], "choose one of"),
        (&["--discovery=http://a:1"], "http://host:port/token"),
        (&["--discovery=token"], "http://host:port/token"),
        (&["--discovery-token=t"], "needs --discovery-endpoints"),
        (&["--discovery-endpoints=a:1"], "needs --discovery-token"),
    ] {
        let (line, _) = refused(args, &[], &[]);
        assert!(line.contains(expected), "{args:?}: {line}");
    }
}

#[test]
fn proxy_mode_is_configured_with_member_flags() {
    let config = of_args(&["--proxy=readonly", "--proxy-refresh-interval=0"]);
    assert_eq!(config.proxy.mode, ProxyMode::ReadOnly);
    assert_eq!(
        config.proxy.refresh,
        Duration::from_millis(100),
        "the refresh interval has a lower bound"
    );
    assert_eq!(of_args(&[]).proxy.mode, ProxyMode::Off);
    let Ok(Request::Start(config)) = run(&["discovery", "--name=a"], &[], &[]) else {
        panic!("expected proxy settings")
    };
    assert!(config.web.discovery && !of_args(&[]).web.discovery);
}
