//! The `MY_*` variables, which a container can derive by itself.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use super::{Variables, address};
use crate::roles::boot::kubernetes::{Api, ApiError, Pod, Resource};

/// Why a variable has no value.
#[derive(Debug, thiserror::Error)]
pub enum VariableError {
    #[error("the variable {name} is not set")]
    Unset { name: String },
    #[error("Kubernetes has no pod {name}; set POD_NAME")]
    NoPod { name: String },
    #[error(transparent)]
    Api(#[from] ApiError),
    #[error("{0}")]
    Runtime(io::Error),
}

/// Returns the variable's value if it is set, and otherwise derives it. Blocks.
pub fn value(name: &str, given: &Variables) -> Result<String, VariableError> {
    let get = |name: &str| given.get(name).map(str::to_owned);
    if let Some(value) = get(name) {
        return Ok(value);
    }
    let found = match name {
        "HOSTNAME" => Some(rustix::system::uname().nodename().to_string_lossy().into_owned()),
        "MY_IP" => get("POD_IP").or_else(|| address::own().map(|address| address.to_string())),
        "MY_NAME" => get("POD_NAME").or(value("HOSTNAME", given).ok()),
        "MY_NAMESPACE" => get("POD_NAMESPACE").or(Some("default".to_owned())),
        "MY_APISERVER" => Some(api(given)?.server().to_owned()),
        "MY_SELFLINK" => {
            Some(format!("{}/{}", api(given)?.path(Resource::Pods), value("MY_NAME", given)?))
        }
        "MY_NODEIP" => own_pod(given)?.status.host_ip,
        "MY_UID" => Some(own_pod(given)?.metadata.uid),
        _ => match (name.strip_prefix("MY_LABEL_"), name.strip_prefix("MY_ANNOTATION_")) {
            (Some(key), _) => find(own_pod(given)?.metadata.labels, key),
            (_, Some(key)) => find(own_pod(given)?.metadata.annotations, key),
            _ => None,
        },
    };
    found.ok_or_else(|| VariableError::Unset { name: name.to_owned() })
}

fn api(given: &Variables) -> Result<Api, ApiError> {
    Api::in_cluster(given, given.get("ETCD_KUBERNETES_SERVICE_ACCOUNT_DIR").map(Path::new))
}

fn own_pod(given: &Variables) -> Result<Pod, VariableError> {
    let (api, name) = (api(given)?, value("MY_NAME", given)?);
    let found = client::block_on(api.get(Resource::Pods, &name));
    found.map_err(VariableError::Runtime)??.ok_or(VariableError::NoPod { name })
}

/// `APP_KUBERNETES_IO_NAME` finds `app.kubernetes.io/name`.
fn find(entries: BTreeMap<String, String>, variable: &str) -> Option<String> {
    let is_meant = |key: &str| key.replace(['.', '/', '-'], "_").eq_ignore_ascii_case(variable);
    entries.into_iter().find(|(key, _)| is_meant(key)).map(|(_, value)| value)
}
