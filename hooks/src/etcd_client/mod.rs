//! The provider's side of interface `etcd_client`, versions 0 and 1: reads requests and writes responses.
//! [`crate::auth`] decides what is granted. Only the Juju leader takes part.
//!
//! A requirer in another model cannot share a secret. It gets a [Fernet](fernet) key instead, and puts its encrypted
//! certificate into the databag.

mod fernet;
mod requests;
mod responses;
mod secrets;

pub(crate) use requests::{Certificate, Refusal, Request, Requirer, requirers};
pub(crate) use responses::{Connection, respond, withdraw};
pub(crate) use secrets::SharedSecrets;

/// The endpoint's name in metadata.yaml.
pub(crate) const ENDPOINT: &str = "etcd-client";
