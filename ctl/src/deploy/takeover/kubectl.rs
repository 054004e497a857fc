//! Runs `kubectl`, so that every way of logging in to Kubernetes works.

use std::process::Stdio;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};

use super::kubectl_error::KubectlError;
use super::objects::{ManagedFields, Object};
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

    /// Returns `None` if the object does not exist.
    pub async fn get<T: Object>(&self, name: &str) -> Result<Option<T>, Failure> {
        let kind = T::KIND.to_lowercase();
        let words = ["get", &kind, name, "-o=json", "--ignore-not-found", "--show-managed-fields"];
        let output = self.run(&words).await?;
        if output.trim().is_empty() { Ok(None) } else { parse(&output).map(Some) }
    }

    /// Returns the object as Kubernetes has completed it.
    pub async fn create<T: Object>(&self, object: &T) -> Result<T, Failure> {
        let child = self.spawn(&["create", "-f=-", "--validate=false", "-o=json"])?;
        parse(&finish(child, &manifest(object)).await?)
    }

    /// Changes an object, if it exists. Then gives up the ownership of the changed fields, with which the next
    /// server-side apply, as of Helm 4, would conflict.
    pub async fn change<T: Object>(
        &self,
        name: &str,
        change: impl Fn(&mut T),
    ) -> Result<(), Failure> {
        let changed = self.patch(name, self.get::<T>(name).await?, change).await?;
        self.patch(name, changed, disown::<T>).await.map(drop)
    }

    /// Returns the changed object. `found` is read again if it is outdated.
    async fn patch<T: Object>(
        &self,
        name: &str,
        mut found: Option<T>,
        change: impl Fn(&mut T),
    ) -> Result<Option<T>, Failure> {
        let kind = T::KIND.to_lowercase();
        for _ in 0..CONFLICTS_MAX {
            let Some(old) = found else { return Ok(None) };
            let Some(body) = conditional_patch(&old, &change) else { return Ok(Some(old)) };
            match finish(self.spawn_patch(&kind, name)?, &body.to_string()).await {
                Err(KubectlError::Conflict { .. }) => found = self.get(name).await?,
                outcome => return parse(&outcome?).map(Some),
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

pub fn parse<T: DeserializeOwned>(output: &str) -> Result<T, Failure> {
    serde_json::from_str(output)
        .map_err(|error| Failure::Other(format!("kubectl printed invalid JSON: {error}")))
}

/// The input of `kubectl -f` for a new object of the core API group.
pub fn manifest<T: Object>(object: &T) -> String {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Manifest<'a, T> {
        api_version: &'static str,
        kind: &'static str,
        #[serde(flatten)]
        object: &'a T,
    }
    json!(Manifest { api_version: "v1", kind: T::KIND, object }).to_string()
}

fn disown<T: Object>(object: &mut T) {
    let managers = &mut object.metadata_mut().managed_fields;
    managers.retain(|fields| fields.manager != FIELD_MANAGER);
    // Kubernetes takes an empty list for "unchanged".
    if managers.is_empty() {
        managers.push(ManagedFields::default());
    }
}

/// The patch that applies `change` only to this version of the object; `None` if nothing changes.
fn conditional_patch<T: Object>(old: &T, change: impl Fn(&mut T)) -> Option<Value> {
    let (mut base, mut new) = (old.clone(), old.clone());
    change(&mut new);
    if new == base {
        return None;
    }
    // The version then differs, and so is part of the patch.
    base.metadata_mut().resource_version.clear();
    Some(merge_patch(&json!(base), &json!(new)))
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
    use crate::deploy::takeover::objects::{ConfigMap, from_json};

    #[test]
    fn patch_names_the_version_that_it_was_made_for() {
        let metadata = json!({"name": "a", "resourceVersion": "7"});
        let old: ConfigMap = from_json(json!({"metadata": metadata, "data": {"a": "b"}}));
        assert_eq!(conditional_patch(&old, |_| {}), None);
        let expected = json!({"metadata": {"resourceVersion": "7"}, "data": null});
        assert_eq!(conditional_patch(&old, |map| map.data.clear()), Some(expected));
        let disowned = json!({"metadata": {"resourceVersion": "7", "managedFields": [{}]}});
        assert_eq!(conditional_patch(&old, disown), Some(disowned));
    }

    #[test]
    fn patch_has_only_the_changes_and_deletes_with_null() {
        let old = json!({"data": "secret", "spec": {"gone": 1, "list": [1], "same": 1}});
        let new = json!({"data": "secret", "spec": {"list": [1, 2], "same": 1}});
        assert_eq!(merge_patch(&old, &new), json!({"spec": {"gone": null, "list": [1, 2]}}));
    }
}
