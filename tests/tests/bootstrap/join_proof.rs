//! While clients need credentials, a joining member does too.

use std::fs;

use http::Method;
use quorate_tests::{
    Certificates, Cluster, ClusterConfig, Member, Server, Suite, WebRequest, cases, eventually,
    fetch, v2,
};
use serde_json::{Value, json};

pub const PASSWORD_VARIABLE: &str = "ETCD_ROOT_PASSWORD";
pub const READY: &str = "ready to serve client requests";
pub const NO_PASSWORD: &str = "it has proved no password";
const WRONG_PASSWORD: &str = "its password is wrong";

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        only_a_namesake_with_the_password_replaces_a_stopped_member,
        stored_password_of_root_is_proof,
        member_add_is_proof,
        client_certificates_call_for_a_shared_secret,
        peer_certificate_is_proof,
        join_without_proof_admits_anyone
    );
}

pub fn shape(members: usize) -> ClusterConfig {
    ClusterConfig::of(members).flag("--bcrypt-cost=4")
}

pub async fn logs(member: &Member, text: &str) {
    let what = format!("{} logs {text:?}", member.name());
    eventually(&what, async || member.log().contains(text).then_some(())).await;
}

/// Starts the initial members with root's password `first`.
pub async fn start_with_password(cluster: &mut Cluster) {
    for member in &mut cluster.members {
        member.set_env(PASSWORD_VARIABLE, "first");
        member.start();
    }
    for member in &cluster.members {
        logs(member, READY).await;
    }
}

/// Prepares a member that has the first member as its seed.
pub fn seeded(cluster: &mut Cluster, name: &str) -> Member {
    cluster.joining_member(name);
    let mut member = cluster.members.pop().unwrap();
    member.flags_mut().extra.push(format!("--join-seeds={}", cluster.members[0].peer_url()));
    member
}

/// Sends a request to the JSON gateway as root, whose password is `first`.
async fn as_root(member: &Member, path: &str, body: Value) -> Value {
    let post = async |path: &str, token: &str, body: Value| {
        let mut request = WebRequest::get(&member.client_address(), path).method(Method::POST);
        request.body = body.to_string().into();
        request.headers.push(("authorization", token.to_owned()));
        let page = fetch(request).await.unwrap();
        assert!(page.status.is_success(), "{page:?}");
        serde_json::from_str::<Value>(&page.body).unwrap()
    };
    let login = json!({ "name": "root", "password": "first" });
    let login = post("/v3/auth/authenticate", "", login).await;
    post(path, login["token"].as_str().unwrap(), body).await
}

/// Regression: a process with a restarting pod's name took that pod's place, and received every key.
async fn only_a_namesake_with_the_password_replaces_a_stopped_member(server: Server) {
    let mut cluster = Cluster::prepare(&server, shape(3).flag("--self-healing"));
    start_with_password(&mut cluster).await;
    let members = async |cluster: &Cluster| {
        fetch(WebRequest::get(&cluster.members[0].peer_address(), "/members")).await.unwrap().body
    };
    // The members keep the old password in their settings.
    let change = json!({ "name": "root", "password": "changed" });
    as_root(&cluster.members[0], "/v3/auth/user/changepw", change).await;
    let before = members(&cluster).await;
    cluster.members[2].kill();

    let mut namesake = seeded(&mut cluster, "elsewhere");
    namesake.flags_mut().extra.push("--name=m3".to_owned());
    for (password, cause) in [("", NO_PASSWORD), ("guess", WRONG_PASSWORD)] {
        namesake.set_env(PASSWORD_VARIABLE, password);
        namesake.start();
        logs(&namesake, cause).await;
        namesake.kill();
    }
    assert!(namesake.log().contains("--join-password-file"), "{}", namesake.log());
    logs(&cluster.members[0], "refused a join request").await;
    assert_eq!(members(&cluster).await, before);

    let lost = &mut cluster.members[2];
    fs::remove_dir_all(lost.data_dir()).unwrap();
    lost.clear_log();
    lost.start();
    logs(lost, READY).await;
}

/// No running member has a password in its settings, and the joining member's file appears late.
async fn stored_password_of_root_is_proof(server: Server) {
    let mut cluster = Cluster::start(&server, shape(1)).await;
    v2::protect(&cluster.members[0]).await;
    let file = cluster.directory().join("password");
    let mut second = seeded(&mut cluster, "m2");
    second.flags_mut().extra.push(format!("--join-password-file={}", file.display()));
    second.start();
    logs(&second, NO_PASSWORD).await;
    logs(&second, "cannot use --join-password-file").await;
    fs::write(&file, "pw\n").unwrap();
    logs(&second, READY).await;

    let ctl = |line: &str| {
        let mut command = quorate_tests::Process::command(server.path.with_file_name("quoratectl"));
        command.args(["--endpoints", &cluster.members[0].client_url()]).args(line.split(' '));
        command.output().unwrap()
    };
    for line in ["user add root:v3", "user grant-role root root"] {
        assert!(ctl(line).status.success(), "{line}");
    }
    let refused = ctl("auth enable");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("--v2-user"), "{refused:?}");
    assert!(ctl("--v2-user root:pw auth enable").status.success());

    // A v2 user must not receive the v3 keys.
    let mut third = seeded(&mut cluster, "m3");
    third.flags_mut().extra.push(format!("--join-password-file={}", file.display()));
    third.start();
    logs(&third, WRONG_PASSWORD).await;
    fs::write(&file, "v3").unwrap();
    logs(&third, READY).await;
}

async fn member_add_is_proof(server: Server) {
    let mut cluster = Cluster::prepare(&server, shape(1));
    start_with_password(&mut cluster).await;
    let mut with_seeds = seeded(&mut cluster, "m2");
    with_seeds.start();
    logs(&with_seeds, NO_PASSWORD).await;
    let add = |member: &Member| json!({ "peerURLs": [member.peer_url()] });
    as_root(&cluster.members[0], "/v3/cluster/member/add", add(&with_seeds)).await;
    logs(&with_seeds, READY).await;
    cluster.members.push(with_seeds);

    let as_in_etcd = cluster.joining_member("m3");
    cluster.set_initial_cluster(as_in_etcd, &[0, 1, 2]);
    as_root(&cluster.members[0], "/v3/cluster/member/add", add(&cluster.members[2])).await;
    cluster.members[2].start();
    logs(&cluster.members[2], READY).await;
}

fn demand_client_certificates(member: &mut Member, certificates: &Certificates) {
    let url = format!("https://{}", member.client_address());
    let flags = &mut member.flags_mut().extra;
    flags.extend(certificates.flags());
    flags.extend([format!("--listen-client-urls={url}"), format!("--advertise-client-urls={url}")]);
}

async fn client_certificates_call_for_a_shared_secret(server: Server) {
    let (mut cluster, certificates) = (Cluster::prepare(&server, shape(1)), Certificates::new());
    let file = cluster.directory().join("secret");
    let mut second = seeded(&mut cluster, "m2");
    for member in [&mut cluster.members[0], &mut second] {
        demand_client_certificates(member, &certificates);
        member.set_env("ETCD_JOIN_PASSWORD_FILE", file.to_str().unwrap());
        member.start();
    }
    logs(&second, NO_PASSWORD).await;
    fs::write(&file, "shared").unwrap();
    logs(&second, READY).await;
}

async fn peer_certificate_is_proof(server: Server) {
    let (mut cluster, certificates) = (Cluster::prepare(&server, shape(1)), Certificates::new());
    let seed = format!("https://{}", cluster.members[0].peer_address());
    cluster.members[0].flags_mut().initial_cluster = format!("m1={seed}");
    cluster.members[0].set_env(PASSWORD_VARIABLE, "first");
    let second = cluster.joining_member("m2");
    cluster.members[second].flags_mut().extra.push(format!("--join-seeds={seed}"));
    for member in &mut cluster.members {
        let url = format!("https://{}", member.peer_address());
        let flags = &mut member.flags_mut().extra;
        flags.extend(certificates.flags().iter().map(|flag| flag.replacen("--", "--peer-", 1)));
        flags.push(format!("--listen-peer-urls={url}"));
        flags.push(format!("--initial-advertise-peer-urls={url}"));
        member.start();
        logs(member, READY).await;
    }
}

async fn join_without_proof_admits_anyone(server: Server) {
    let mut cluster = Cluster::prepare(&server, shape(1).flag("--join-without-proof"));
    start_with_password(&mut cluster).await;
    let mut second = seeded(&mut cluster, "m2");
    second.start();
    logs(&second, READY).await;
}
