//! A witness stored in one key of a ConfigMap. Compare-and-swap relies on the `resourceVersion`.

use futures::future::BoxFuture;
use raft::{ExternalError, Witness, WitnessReading};
use serde_json::{Value, json};

use crate::roles::boot::kubernetes::{Api, ApiError, Resource};

const KEY: &str = "formed";

/// The ConfigMap of this name in the pod's namespace; it is made when there is none.
pub struct ConfigMapWitness {
    pub api: Api,
    pub name: String,
}

#[derive(Debug, thiserror::Error)]
enum ReadError {
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error("Kubernetes at {server} did not return a ConfigMap")]
    NotAConfigMap { server: String },
}

impl ConfigMapWitness {
    async fn object(&self) -> Result<Value, ReadError> {
        let Some(object) = self.api.get::<Value>(Resource::ConfigMaps, &self.name).await? else {
            return Ok(
                json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": self.name}}),
            );
        };
        if object["kind"] == "ConfigMap" && matches!(object["data"], Value::Null | Value::Object(_))
        {
            Ok(object)
        } else {
            Err(ReadError::NotAConfigMap { server: self.api.server().to_owned() })
        }
    }
}

impl Witness for ConfigMapWitness {
    fn place(&self) -> String {
        format!("ConfigMap {}", self.name)
    }

    fn is_deleted_on_uninstall(&self) -> bool {
        true
    }

    fn read(&self) -> BoxFuture<'_, Result<WitnessReading, ExternalError>> {
        Box::pin(async {
            Ok(WitnessReading { text: marker(&self.object().await?), ..Default::default() })
        })
    }

    fn swap<'a>(
        &'a self,
        seen: &'a WitnessReading,
        text: &'a str,
    ) -> BoxFuture<'a, Result<bool, ExternalError>> {
        Box::pin(async move {
            // An update replaces the whole object, so fetch it to preserve its labels and other keys.
            let mut object = self.object().await?;
            if marker(&object) != seen.text {
                return Ok(false);
            }
            object["data"][KEY] = text.into();
            Ok(self.api.save(Resource::ConfigMaps, &object).await?)
        })
    }
}

fn marker(object: &Value) -> Option<String> {
    object["data"][KEY].as_str().filter(|text| !text.trim().is_empty()).map(str::to_owned)
}
