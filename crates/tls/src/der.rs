//! Takes DER apart and puts it together again, without changing the elements.

use x509_parser::asn1_rs::{Any, FromDer, ToDer};

/// Splits concatenated DER elements, returning each one parsed and as raw bytes.
pub(crate) fn elements(mut content: &[u8]) -> Option<Vec<(Any<'_>, &[u8])>> {
    let mut elements = Vec::new();
    while !content.is_empty() {
        let (rest, element) = Any::from_der(content).ok()?;
        elements.push((element, &content[..content.len() - rest.len()]));
        content = rest;
    }
    Some(elements)
}

/// An element with the tag of `element` and another content.
pub(crate) fn with_content(element: &Any<'_>, content: &[u8]) -> Option<Vec<u8>> {
    Any::new(element.header.clone(), content).to_der_vec().ok()
}
