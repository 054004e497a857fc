//! The provider's side of interface `etcd_client`, versions 0 and 1: reads requests and writes responses.
//! [`super::decide`] decides what is granted. Only the Juju leader takes part.
//!
//! A requirer in another model cannot share a secret. It gets a [Fernet](fernet) key instead, and puts its encrypted
//! certificate into the databag.

mod fernet;
pub(crate) mod requests;
pub(super) mod responses;
pub(super) mod secrets;
