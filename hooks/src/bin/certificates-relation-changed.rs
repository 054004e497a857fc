//! A provider of certificates has said something: a certificate, or a new authority.

#![cfg_attr(not(test), no_std, no_main)]

#[path = "../launcher.rs"]
mod launcher;
