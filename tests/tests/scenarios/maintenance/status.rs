//! What the admin socket and the member list say.

use serde_json::Value;

use crate::scenarios::kubelet::{Pod, until};

/// The answer of `quorate admin`, if it succeeds.
pub async fn admin(pod: &Pod, words: &[&str]) -> Option<Value> {
    pod.is_running().then_some(())?;
    let output = pod.exec(&[&["quorate", "admin", "--timeout-s=10"], words].concat()).await;
    serde_json::from_slice(&output.stdout).ok().filter(|_| output.status.success())
}

/// Waits until no membership operation is open, and returns the status.
pub async fn settled(pod: &Pod) -> Value {
    until("no operation is open", async || {
        let status = admin(pod, &["status"]).await?;
        (status["is_ready"] == true && status["operation"].is_null()).then_some(status)
    })
    .await
}

/// Why members were removed.
pub async fn reasons(pod: &Pod) -> Vec<Value> {
    let status = settled(pod).await;
    status["tombstones"].as_array().unwrap().iter().map(|it| it["reason"].clone()).collect()
}

/// How many archived data directories the pod's volume holds.
pub fn archives(pod: &Pod) -> usize {
    let names = pod.volume().path().read_dir().unwrap().map(|entry| entry.unwrap().file_name());
    names.filter(|name| name.to_string_lossy().starts_with("member.old-")).count()
}

pub fn set_all(pods: &[Pod], name: &str, value: &str) {
    pods.iter().for_each(|pod| pod.set_env(name, value));
}
