use super::*;

const DEIS: &str = "DEIS_ETCD_DISCOVERY_SERVICE_HOST=10.1.0.1 DEIS_ETCD_DISCOVERY_TOKEN=T \
                    POD_NAME=deis-etcd-1-x7k2p POD_IP=10.0.0.5 ETCD_NAME=deis1";

/// The arguments and `ETCD_*` variables that come of these, as words.
fn prepared(entry: Entry, args: &str, variables: &str) -> Result<Vec<String>, String> {
    let args: Vec<String> = args.split_whitespace().map(str::to_owned).collect();
    let pairs = variables.split(' ').filter_map(|pair| pair.split_once('='));
    let pairs: Vec<_> = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let (mut words, variables) =
        prepare(entry, &args, &pairs).map_err(|error| error.to_string())?;
    let ours = variables.iter().filter(|(name, _)| name.starts_with("ETCD_"));
    words.extend(ours.map(|(name, value)| format!("{name}={value}")));
    Ok(words)
}

#[test]
fn urls_are_expanded_and_passwords_are_not() {
    let args = "--listen-peer-urls http://$MY_IP:${P} -name=$(MY_NAME)$ --discovery-password $P";
    let variables = "POD_IP=fd00::5 P=1\r POD_NAME=a ETCD_LISTEN_CLIENT_URLS=http://[$MY_IP]:2";
    let expected = "--listen-peer-urls http://[fd00::5]:1 -name=a$ --discovery-password $P \
                    ETCD_LISTEN_CLIENT_URLS=http://[fd00::5]:2";
    assert_eq!(prepared(Entry::Boot, args, variables).unwrap().join(" "), expected);
}

#[test]
fn unset_variable_is_named_in_the_error() {
    let line = prepared(Entry::Boot, "--listen-peer-urls=http://$MYIP:1", "MYIP=").unwrap_err();
    assert!(line.contains("the variable MYIP is not set"), "{line}");
}

#[test]
fn deis_pod_gets_its_name_ports_and_token() {
    let expected = [
        "--quorum-loss-policy=manual",
        "ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.5:4100",
        "ETCD_CLUSTER_SIZE=3",
        "ETCD_DISCOVERY=http://10.1.0.1:2381/v2/keys/deis/discovery/T",
        "ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.5:2380",
        "ETCD_LISTEN_CLIENT_URLS=http://10.0.0.5:4100,http://127.0.0.1:4100",
        "ETCD_LISTEN_PEER_URLS=http://10.0.0.5:2380",
        "ETCD_NAME=deis-etcd-1-x7k2p",
    ];
    assert_eq!(prepared(Entry::Boot, expected[0], DEIS).unwrap(), expected);
}

#[test]
fn another_cluster_in_the_deis_namespace_keeps_its_settings() {
    let words = prepared(Entry::Boot, "--kubernetes-statefulset=q", DEIS).unwrap();
    assert_eq!(words, ["--kubernetes-statefulset=q", "ETCD_NAME=deis1"]);
}

#[test]
fn deis_pod_with_invalid_variables_does_not_bootstrap_its_own_cluster() {
    for (variable, expected) in [
        ("DEIS_ETCD_DISCOVERY_SERVICE_HOST=", "create the Service deis-etcd-discovery"),
        ("DEIS_ETCD_CLUSTER_SIZE=five", "not a number of members"),
        ("DEIS_ETCD_DISCOVERY_TOKEN=a/b", "letters, digits"),
    ] {
        let line = prepared(Entry::Boot, "", &format!("{DEIS} {variable}")).unwrap_err();
        assert!(line.contains(expected), "{line}");
    }
}

#[test]
fn deis_discovery_pod_listens_on_the_configured_port() {
    let variables =
        format!("{DEIS} DEIS_ETCD_CLIENT_PORT=9 ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2381");
    let words = prepared(Entry::Discovery, "", &variables).unwrap();
    assert_eq!(words[1], "ETCD_LISTEN_CLIENT_URLS=http://10.0.0.5:9,http://127.0.0.1:9");
}
