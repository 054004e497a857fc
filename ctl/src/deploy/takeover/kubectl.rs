//! Runs `kubectl`, so that every way of logging in to Kubernetes works.

use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};

use super::kubectl_error::KubectlError;
use super::template::items;
use crate::model::failure::Failure;

const CALL_TIMEOUT: Duration = Duration::from_secs(60);
/// Attempts to change an object whose status a controller is updating.
const CONFLICTS_MAX: usize = 20;
const FIELD_MANAGER: &str = "quoratectl";

/// `kubectl` in one context and namespace.
pub struct Kubectl {
    flags: Vec<String>,
}

impl Kubectl {
    pub fn new(context: Option<&str>, namespace: Option<&str>) -> Self {
        let flags = [("context", context), ("namespace", namespace)].into_iter();
        Self { flags: flags.filter_map(|(flag, it)| Some(format!("--{flag}={}", it?))).collect() }
    }

    /// Returns null if the object does not exist.
    pub async fn get(&self, kind: &str, name: &str) -> Result<Value, Failure> {
        let words = ["get", kind, name, "-o=json", "--ignore-not-found", "--show-managed-fields"];
        parse(&self.run(&words).await?)
    }

    /// Returns the object as Kubernetes has completed it.
    pub async fn create(&self, object: &Value) -> Result<Value, Failure> {
        let child = self.spawn(&["create", "-f=-", "--validate=false", "-o=json"])?;
        parse(&finish(child, &object.to_string()).await?)
    }

    /// Changes an object, if it exists. Then gives up the ownership of the changed fields, with which the next
    /// server-side apply, as of Helm 4, would conflict.
    pub async fn change(
        &self,
        kind: &str,
        name: &str,
        change: impl Fn(&mut Value),
    ) -> Result<(), Failure> {
        let changed = self.patch(kind, name, self.get(kind, name).await?, change).await?;
        self.patch(kind, name, changed, disown).await.map(drop)
    }

    /// Returns the changed object. `old` is read again if it is outdated.
    async fn patch(
        &self,
        kind: &str,
        name: &str,
        mut old: Value,
        change: impl Fn(&mut Value),
    ) -> Result<Value, Failure> {
        for _ in 0..CONFLICTS_MAX {
            let mut new = old.clone();
            change(&mut new);
            if old.is_null() || new == old {
                return Ok(old);
            }
            let mut body = merge_patch(&old, &new);
            body["metadata"]["resourceVersion"] = old["metadata"]["resourceVersion"].clone();
            match finish(self.spawn_patch(kind, name)?, &body.to_string()).await {
                Err(KubectlError::Conflict { .. }) => old = self.get(kind, name).await?,
                outcome => return parse(&outcome?),
            }
        }
        Err(Failure::Other(format!("{kind} {name} keeps changing; pause automatic syncs")))
    }

    pub async fn run(&self, words: &[&str]) -> Result<String, Failure> {
        Ok(self.output(words).await?)
    }

    /// As [`Self::run`], for callers that tell the errors apart.
    pub async fn output(&self, words: &[&str]) -> Result<String, KubectlError> {
        finish(self.spawn(words)?, "").await
    }

    /// Not `kubectl replace`: it records the change as applied, so the next `kubectl apply` would undo it.
    pub fn spawn_patch(&self, kind: &str, name: &str) -> Result<Child, KubectlError> {
        let flags = ["--type=merge", "--patch-file=/dev/stdin", "-o=json", "--show-managed-fields"];
        self.spawn(&[&["patch", kind, name, "--field-manager", FIELD_MANAGER], &flags[..]].concat())
    }

    pub fn spawn(&self, words: &[&str]) -> Result<Child, KubectlError> {
        let mut command = Command::new("kubectl");
        command.args(&self.flags).args(words).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.spawn().map_err(KubectlError::Spawn)
    }
}

/// Gives kubectl its input. Returns its stdout, or fails with its stderr.
pub async fn finish(mut child: Child, input: &str) -> Result<String, KubectlError> {
    let call = async {
        // If kubectl exits without reading, its own error is the useful one.
        let _ = child.stdin.take().expect("it is piped").write_all(input.as_bytes()).await;
        child.wait_with_output().await
    };
    let output = tokio::time::timeout(CALL_TIMEOUT, call)
        .await
        .map_err(|_| KubectlError::TimedOut { after: CALL_TIMEOUT })?
        .map_err(KubectlError::Output)?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    Err(KubectlError::from_stderr(&String::from_utf8_lossy(&output.stderr)))
}

/// Empty output is null.
pub fn parse(output: &str) -> Result<Value, Failure> {
    if output.trim().is_empty() {
        return Ok(Value::Null);
    }
    serde_json::from_str(output)
        .map_err(|error| Failure::Other(format!("kubectl printed invalid JSON: {error}")))
}

fn disown(object: &mut Value) {
    let managers = &mut object["metadata"]["managedFields"];
    let others = Vec::from_iter(items(managers).iter().filter(|it| it["manager"] != FIELD_MANAGER));
    // Kubernetes takes an empty list for "unchanged".
    *managers = if others.is_empty() { json!([{}]) } else { json!(others) };
}

/// The JSON merge patch (RFC 7386) from `old` to `new`.
fn merge_patch(old: &Value, new: &Value) -> Value {
    let (Some(before), Some(after)) = (old.as_object(), new.as_object()) else {
        return new.clone();
    };
    let changed = before.keys().chain(after.keys()).filter(|key| old[key] != new[key]);
    changed.map(|key| (key.clone(), merge_patch(&old[key], &new[key]))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patch_has_only_the_changes_and_deletes_with_null() {
        let old = json!({"data": "secret", "spec": {"gone": 1, "list": [1], "same": 1}});
        let new = json!({"data": "secret", "spec": {"list": [1, 2], "same": 1}});
        assert_eq!(merge_patch(&old, &new), json!({"spec": {"gone": null, "list": [1, 2]}}));
    }
}
