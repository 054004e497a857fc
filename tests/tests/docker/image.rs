//! The image's contents, and the user that it runs as.

use std::fs;

use crate::docker::host::{DEPLOY, Host};

pub async fn a_member_runs_as_the_owner_of_its_data() {
    let host = Host::new().await;
    let run = async |options: &str| {
        host.sh(&format!("docker run -d --name $ID-a {options} $IMAGE etcd")).await;
        let uid = host.uid("a").await;
        let log = host.sh("docker logs $ID-a 2>&1; docker rm -f $ID-a").await;
        assert_eq!(log.contains("running as root"), uid == "0", "{log}");
        uid
    };
    assert_eq!(
        run("--read-only -v $ID:/var/lib/quorate -e ETCD_DATA_DIR=/var/lib/quorate/a").await,
        "65532"
    );
    assert_eq!(run("--cap-drop ALL").await, "0");

    let mounted = "-v $(pwd)/data:/data -e ETCD_DATA_DIR=/data";
    host.sh("install -d -o 1234 -g 1234 data").await;
    assert_eq!(run(mounted).await, "1234");
    assert_eq!(host.sh("find data ! -uid 1234").await, "");
    // A restore run as root leaves files with this owner.
    host.sh("chown -R 0:0 data/*").await;
    assert_eq!(run(mounted).await, "0");
    assert_eq!(host.sh("find data ! -uid 0").await, "data");
}

pub async fn every_program_name_works_and_health_needs_a_quorum() {
    let host = Host::new().await;
    host.sh("docker run -d --name $ID-registry $IMAGE /usr/local/bin/discovery").await;
    assert_eq!(host.uid("registry").await, "65532");
    let inside = async |line: &str| host.sh(&format!("docker exec $ID-registry {line}")).await;
    assert!(inside("wget -qO- http://127.0.0.1:2379/new?size=3").await.starts_with("http://"));
    let in_script = "sh -c 'wget -T3 -qO- http://127.0.0.1:2379/version'";
    assert!(inside(in_script).await.contains("etcdserver"));
    assert!(inside("quorate --version").await.starts_with("etcd Version"));
    assert!(inside("etcdutl version").await.starts_with("etcdutl version"));
    inside("grep -q ^tokio /usr/share/doc/quorate/THIRD-PARTY-NOTICES").await;
    inside("env ETCD_ADMIN_SOCKET= healthcheck").await;

    let initial_members = "default=http://localhost:2380,absent=http://localhost:2390";
    host.sh(&format!(
        "docker run -d --name $ID-a -e ETCD_INITIAL_CLUSTER={initial_members} $IMAGE"
    ))
    .await;
    host.until("docker exec $ID-a quorate admin status").await;
    let refusal = host
        .try_sh("docker exec $ID-a healthcheck")
        .await
        .expect_err("the health check fails without a quorum");
    assert!(refusal.contains(r#""is_ready":false"#), "{refusal}");
    assert_eq!(host.sh("docker stop -t 60 $ID-a >/dev/null; docker wait $ID-a").await, "0");
}

pub async fn a_replica_is_healthy_while_its_cluster_has_a_quorum() {
    let host = Host::new().await;
    let run = |name: &str, flags: &str| {
        format!(
            "docker run -d --name $ID-{name} $IMAGE etcd --name {name} {flags} \
             --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://$ID-{name}:2380"
        )
    };
    host.sh(&run("a", "")).await;
    host.uid("a").await;
    host.sh(&run("r", "--replica --join-seeds http://$ID-a:2380")).await;
    let status = host.until("docker exec $ID-r healthcheck").await;
    assert!(status.contains(r#""is_replica":true"#), "{status}");

    host.sh("docker kill $ID-a").await;
    let refusal = host.until("! docker exec $ID-r healthcheck").await;
    assert!(refusal.contains(r#""is_replica":true,"is_ready":false"#), "{refusal}");
    host.sh("docker start $ID-a").await;
    host.until("docker exec $ID-r healthcheck && docker exec $ID-r etcdctl put key value").await;
}

/// The build stage needs a registry, so a single file replaces its output.
pub async fn dockerfile_and_image_archive_have_the_same_settings() {
    let host = Host::new().await;
    let text = fs::read_to_string(format!("{DEPLOY}/Dockerfile")).expect("the Dockerfile");
    let last = &text[text.rfind("FROM scratch").expect("a last stage")..];
    let text = last.replace("COPY --from=build /image", "COPY Dockerfile");
    fs::write(host.path("Dockerfile"), text).expect("it is writable");
    host.sh("docker build --no-cache --force-rm -t built:$ID .").await;
    let both = host.sh("docker inspect built:$ID $IMAGE").await;
    let both: serde_json::Value = serde_json::from_str(&both).expect("JSON");
    for key in ["Cmd", "Entrypoint", "Env", "ExposedPorts", "Healthcheck", "User", "WorkingDir"] {
        assert_eq!(both[0]["Config"][key], both[1]["Config"][key], "{key}");
    }
}
