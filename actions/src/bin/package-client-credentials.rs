//! Packs a client certificate, its key and the CA certificates into an archive.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../../../hooks/src/launcher.rs"]
mod launcher;
