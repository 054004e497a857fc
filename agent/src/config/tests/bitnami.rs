//! The variables and paths of Bitnami's image.

use super::*;

const IMAGE: (&str, &str) = ("QUORATE_UID", "65532");
const PASSWORD: (&str, &str) = ("ETCD_ROOT_PASSWORD", "s3cret $HOME ");
const PASSWORD_FILE: (&str, &str) = ("ETCD_ROOT_PASSWORD_FILE", "/secret");
const VOLUME: (&str, &str) = ("/bitnami/etcd", "");

fn password(config: &Config) -> Option<&str> {
    config.auth.root_password.as_ref().map(RootPassword::expose)
}

#[test]
fn root_password_applies_in_every_mode_and_is_never_shown() {
    for args in [&[][..], &["boot"], &["--config-file=q.yaml"]] {
        let config = config(args, &[PASSWORD], &[("q.yaml", "name: a")]);
        assert_eq!(password(&config), Some(PASSWORD.1));
        assert_eq!(config.warnings, [""; 0]);
        assert!(!format!("{config:?}").contains("s3cret"));
    }
    let from_file = config(&[], &[PASSWORD, PASSWORD_FILE], &[("/secret", "other\n")]);
    assert_eq!(password(&from_file), Some("other"));
    assert_eq!(password(&config_of(&[("ETCD_ROOT_PASSWORD", "")])), None);
}

#[test]
fn unusable_password_or_unsafe_variable_fails_the_start() {
    let long = "s3cret".repeat(13);
    for (variable, file, expected) in [
        (PASSWORD_FILE, None, "cannot read /secret"),
        (PASSWORD_FILE, Some("\n"), "/secret is empty"),
        (PASSWORD_FILE, Some(long.as_str()), "longer than 72 bytes"),
        (("ALLOW_NONE_AUTHENTICATION", "no"), None, "set ETCD_ROOT_PASSWORD"),
        (("ETCD_START_FROM_SNAPSHOT", "yes"), None, "set ETCD_INIT_SNAPSHOT_FILENAME"),
        (("ETCD_CFG_NAME", "a"), None, "ETCD_CFG_NAME: "),
    ] {
        let files = Vec::from_iter(file.map(|text| ("/secret", text)));
        let (line, _) = refused(&[], &[IMAGE, variable], &files);
        assert!(line.contains(expected) && !line.contains("s3cret"), "{line}");
    }
}

#[test]
fn password_is_required_only_in_the_image() {
    assert_eq!(password(&config_of(&[("ALLOW_NONE_AUTHENTICATION", "no")])), None);
}

#[test]
fn self_healing_member_takes_initial_data_only_with_a_witness() {
    let snapshot = [("ETCD_START_FROM_SNAPSHOT", "yes"), ("ETCD_INIT_SNAPSHOT_FILENAME", "db")];
    let (backup, witness) = ([("ETCD_INITIAL_BACKUP", "/b")], [("ETCD_WITNESS", "file:/w/formed")]);
    let majority = [("ETCD_BOOTSTRAP_POLICY", "majority")];
    let refusal = |variables: &[&[(&str, &str)]]| {
        run(&["boot"], &variables.concat(), &[]).err().map(|error| error.to_string())
    };
    for source in [&snapshot[..], &backup] {
        assert_eq!(refusal(&[source, &witness]), None);
        assert!(refusal(&[source]).unwrap().contains("unsafe in self-healing mode"));
        assert!(refusal(&[source, &witness, &majority]).is_some());
        assert!(refusal(&[source, &witness, &[("ETCD_BOOTSTRAP_POLICY", "force")]]).is_some());
        let seeds = [("ETCD_JOIN_SEEDS", "http://b:2380")];
        assert!(refusal(&[source, &witness, &seeds]).unwrap().contains("set --initial-cluster"));
    }
    assert!(refusal(&[&snapshot, &backup, &witness]).unwrap().contains("exclude each other"));
    assert!(run(&[], &backup, &[]).is_err());
}

#[test]
fn mounted_volume_is_the_default_data_directory_in_the_image() {
    let data_dir = |args: &[&str], variables: &[(&str, &str)], files: &[(&str, &str)]| {
        config(args, variables, files).data_dir.display().to_string()
    };
    assert_eq!(data_dir(&[], &[IMAGE], &[VOLUME]), "/bitnami/etcd/data");
    assert_eq!(data_dir(&["boot"], &[IMAGE], &[VOLUME]), "/bitnami/etcd/data");
    let mounts =
        ("/proc/self/mounts", "overlay / overlay rw 0 0\n/dev/sdb /var/lib/quorate ext4 rw 0 0\n");
    assert_eq!(data_dir(&["boot"], &[IMAGE], &[mounts]), "/var/lib/quorate");
    assert_eq!(data_dir(&[], &[IMAGE], &[mounts, VOLUME]), "/bitnami/etcd/data");
    assert_eq!(data_dir(&[], &[IMAGE], &[mounts, ("default.etcd", "")]), "default.etcd");
    assert_eq!(data_dir(&[], &[], &[mounts]), "default.etcd");
    assert_eq!(data_dir(&["--data-dir=/d"], &[IMAGE], &[VOLUME]), "/d");
    assert_eq!(data_dir(&[], &[IMAGE], &[]), "default.etcd");
    assert_eq!(data_dir(&[], &[], &[VOLUME]), "default.etcd");
    assert_eq!(data_dir(&[], &[IMAGE], &[VOLUME, ("default.etcd", "")]), "default.etcd");
}

#[test]
fn image_listens_on_all_addresses_only_after_a_choice_about_authentication() {
    let listens =
        |variables: &[(&str, &str)]| config_of(variables).urls.listen_client[0].to_string();
    assert_eq!(listens(&[IMAGE, PASSWORD]), "http://0.0.0.0:2379");
    assert_eq!(listens(&[IMAGE, ("ALLOW_NONE_AUTHENTICATION", "yes")]), "http://0.0.0.0:2379");
    assert_eq!(listens(&[IMAGE]), "http://localhost:2379");
    assert_eq!(listens(&[PASSWORD]), "http://localhost:2379");
    let given = ("ETCD_LISTEN_CLIENT_URLS", "http://127.0.0.1:1");
    assert_eq!(listens(&[IMAGE, PASSWORD, given]), given.1);
}

#[test]
fn mounted_configuration_file_applies_in_the_image() {
    let files = [(IMAGE_CONFIG_FILE, "name: mounted")];
    assert_eq!(config(&[], &[IMAGE], &files).name, "mounted");
    assert_eq!(config(&[], &[], &files).name, "default");
}

#[test]
fn variables_of_the_chart_are_recognized() {
    let config = config_of(&[
        ("ETCD_ON_K8S", "yes"),
        ("ETCD_CLUSTER_DOMAIN", "etcd-headless.default.svc.cluster.local"),
        ("ETCD_START_FROM_SNAPSHOT", "yes"),
        ("ETCD_INIT_SNAPSHOT_FILENAME", "db"),
        ("ETCD_DISASTER_RECOVERY", "yes"),
    ]);
    assert_eq!(config.initial_snapshot.as_deref(), Some(Path::new("/init-snapshot/db")));
    let [warning] = &config.warnings[..] else { panic!("{:?}", config.warnings) };
    assert!(warning.contains("--restore-from"), "{warning}");
}

const DEFAULTS: (&str, &str) = ("QUORATE_DEFAULTS_DIR", "/conf");

#[test]
fn charts_configuration_adds_to_the_variables() {
    for path in ["/conf/etcd.yaml", "/conf/etcd.conf.yml"] {
        let file = "name: file\ndata-dir: /d\ninitial-cluster: file=http://a:1";
        let config = config(&[], &[DEFAULTS, ("ETCD_NAME", "pod")], &[(path, file)]);
        assert_eq!((&*config.name, config.data_dir.to_str()), ("pod", Some("/d")));
        assert_eq!(config.warnings.iter().filter(|it| it.contains("is ignored")).count(), 2);
    }
}

#[test]
fn charts_configuration_never_loses_its_data_directory_or_tls() {
    let variables =
        [DEFAULTS, ("ETCD_DATA_DIR", "/d"), ("ETCD_LISTEN_PEER_URLS", "http://0.0.0.0:1")];
    for (file, expected) in [
        (("/conf/etcd.yaml", "data-dir: /other"), "contradicts environment variable ETCD_DATA_DIR"),
        (("/conf/etcd.yaml", "listen-peer-urls: https://0.0.0.0:1"), "contradicts"),
        (("/conf/other.yaml", ""), "has no etcd.yaml or etcd.conf.yml"),
    ] {
        let (line, _) = refused(&[], &variables, &[file]);
        assert!(line.contains(expected), "{line}");
    }
}
