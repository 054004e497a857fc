//! A peer certificate that expires.

use super::{serve_for, serve_past_dead_after};
use crate::scenarios::kubelet::{Issuer, Kubelet, until};

const LIFETIME_S: i64 = 60 * 86_400;
const EXPIRY: &str = r#"quorate_certificate_expiry_seconds{used_by="peers",used_as="certificate"}"#;

pub async fn an_expired_certificate_removes_nobody(kubelet: Kubelet) {
    let (pods, issuer) = (kubelet.initial_members(3), Issuer::new("peers"));
    for pod in &pods {
        let secret = issuer.issue(pod.name(), pod.name(), LIFETIME_S);
        pod.configure(|spec| {
            for (_, urls) in spec.env.iter_mut().filter(|(_, value)| value.ends_with(":2380")) {
                *urls = urls.replace("http:", "https:");
            }
            spec.mount(secret, "/tls")
                .set_env("ETCD_PEER_CERT_FILE", "/tls/tls.crt")
                .set_env("ETCD_PEER_KEY_FILE", "/tls/tls.key")
                .set_env("ETCD_PEER_TRUSTED_CA_FILE", "/tls/ca.crt")
                .set_env("ETCD_PEER_CLIENT_CERT_AUTH", true);
        });
    }
    let ids = kubelet.start(&pods).await;
    let (victim, others) = pods.split_first().unwrap();
    let before = victim.metric(EXPIRY).await.unwrap();
    kubelet.start_clock();
    issuer.issue(victim.name(), victim.name(), -1);
    until("the certificate is loaded", async || {
        victim.metric(EXPIRY).await.filter(|&end| end < before)
    })
    .await;
    serve_for(&kubelet, &pods, 1).await;

    victim.stop().await;
    victim.start();
    serve_past_dead_after(&kubelet, others).await;
    assert!(victim.is_running() && !victim.is_ready().await);
    kubelet.start_clock();
    issuer.issue(victim.name(), victim.name(), LIFETIME_S);
    assert_eq!(kubelet.healthy(&pods).await, ids);
    kubelet.record("back after renewal");
}
