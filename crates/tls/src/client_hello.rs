//! Inspects a ClientHello without answering it.

use rustls::server::Acceptor;

use crate::Alpn;

/// Whether the client whose connection begins with `start` can speak HTTP/1.1: it offers that protocol, or uses no
/// ALPN. gRPC clients offer only HTTP/2. `None` while the ClientHello is incomplete; false if it is malformed.
pub fn offers_http1(mut start: &[u8]) -> Option<bool> {
    let mut acceptor = Acceptor::default();
    while !start.is_empty() {
        if acceptor.read_tls(&mut start).is_err() {
            return Some(false);
        }
        match acceptor.accept() {
            Ok(None) => {}
            Ok(Some(accepted)) => {
                let hello = accepted.client_hello();
                let is_http1 = |name: &[u8]| name == Alpn::Http11.name();
                return Some(hello.alpn().is_none_or(|mut names| names.any(is_http1)));
            }
            Err(_) => return Some(false),
        }
    }
    None
}
