//! The Kubernetes objects that a takeover reads and changes, with the names of Kubernetes' API reference.
//!
//! A patch replaces whole lists, and helper pods copy the members' spec, so each type keeps the fields that it does not
//! name. An `Option` marks a field whose absence differs from its empty value.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;

use pod::Pod;
use stateful_set::StatefulSet;

/// Defines structs that omit empty fields, as Kubernetes does, and keep unknown ones in `other`.
macro_rules! api_structs {
    ($($(#[$meta:meta])* pub struct $name:ident {
        $($(#[$field_meta:meta])* pub $field:ident: $type:ty,)*
    })*) => {$(
        $(#[$meta])*
        #[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
        #[serde(default, rename_all = "camelCase")]
        pub struct $name {
            $(
                $(#[$field_meta])*
                #[serde(skip_serializing_if = "crate::deploy::takeover::objects::is_default")]
                pub $field: $type,
            )*
            #[serde(flatten)]
            pub other: serde_json::Map<String, serde_json::Value>,
        }
    )*};
}

pub mod pod;
pub mod stateful_set;

/// Labels, annotations, selectors and resource quantities.
pub type StringMap = BTreeMap<String, String>;

/// A kind of object that kubectl reads and writes.
pub trait Object: Clone + PartialEq + Serialize + DeserializeOwned {
    const KIND: &str;

    fn metadata_mut(&mut self) -> &mut Metadata;
}

/// An item of a list whose key is `name`.
pub trait Named {
    fn name(&self) -> &str;
}

macro_rules! objects {
    ($($type:ident),*) => {$(
        impl Object for $type {
            const KIND: &str = stringify!($type);

            fn metadata_mut(&mut self) -> &mut Metadata {
                &mut self.metadata
            }
        }
    )*};
}

macro_rules! named_items {
    ($($type:ty),*) => {$(
        impl Named for $type {
            fn name(&self) -> &str {
                &self.name
            }
        }
    )*};
}

objects!(ConfigMap, Pod, Secret, Service, StatefulSet);
named_items!(pod::Container, pod::ContainerPort, pod::ContainerStatus, pod::EnvVar);
named_items!(pod::NameReference, pod::Volume, pod::VolumeMount);

api_structs! {
    pub struct Metadata {
        pub name: String,
        pub generate_name: String,
        pub uid: String,
        pub resource_version: String,
        pub generation: Option<u64>,
        pub creation_timestamp: Option<String>,
        pub deletion_timestamp: Option<String>,
        pub labels: StringMap,
        pub annotations: StringMap,
        pub owner_references: Vec<OwnerReference>,
        pub managed_fields: Vec<ManagedFields>,
    }

    pub struct OwnerReference {
        pub api_version: String,
        pub kind: String,
        pub name: String,
        pub uid: String,
    }

    pub struct ManagedFields {
        pub manager: String,
    }

    pub struct Secret {
        pub metadata: Metadata,
    }

    pub struct ConfigMap {
        pub metadata: Metadata,
        pub data: StringMap,
    }

    pub struct Service {
        pub metadata: Metadata,
        pub spec: ServiceSpec,
    }

    pub struct ServiceSpec {
        pub selector: StringMap,
        pub ports: Vec<ServicePort>,
        #[serde(rename = "clusterIP")]
        pub cluster_ip: String,
        pub publish_not_ready_addresses: bool,
    }

    pub struct ServicePort {
        pub port: u16,
        /// A number or a name.
        pub target_port: serde_json::Value,
    }

    pub struct ClaimList {
        pub items: Vec<Claim>,
    }

    /// A PersistentVolumeClaim, or the template of one.
    pub struct Claim {
        pub metadata: Metadata,
        pub status: ClaimStatus,
    }

    pub struct ClaimStatus {
        pub phase: String,
    }
}

/// The last item with that name, as for a repeated variable.
pub fn named<'a, T: Named>(list: &'a [T], name: &str) -> Option<&'a T> {
    list.iter().rfind(|item| item.name() == name)
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// An object from a test's JSON.
#[cfg(test)]
pub fn from_json<T: DeserializeOwned>(json: serde_json::Value) -> T {
    serde_json::from_value(json).unwrap()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unknown_fields_zeros_and_empty_objects_survive() {
        let container = json!({
            "name": "etcd",
            "args": [""],
            "env": [{"name": "A", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}],
            "ports": [{"name": "client", "containerPort": 2379, "protocol": "TCP"}],
            "resources": {},
            "securityContext": {"runAsUser": 0, "privileged": false},
            "volumeMounts": [{"name": "v", "mountPath": "/v", "subPath": "p"}],
        });
        let spec = json!({
            "containers": [container],
            "securityContext": {},
            "terminationGracePeriodSeconds": 0,
            "tolerations": [{"operator": "Exists"}],
            "volumes": [{"name": "v", "emptyDir": {}}, {"name": "s", "secret": {"secretName": "s", "defaultMode": 256}}],
        });
        let strategy = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}});
        let set = json!({
            "kind": "StatefulSet",
            "metadata": {"name": "x", "labels": {"empty": ""}},
            "spec": {"replicas": 0, "updateStrategy": strategy, "template": {"spec": spec}},
        });
        assert_eq!(json!(from_json::<StatefulSet>(set.clone())), set);
    }
}
