//! The metadata that identifies a client. Reads and watches are shared only where it is equal.

use http::{HeaderMap, HeaderName, HeaderValue};

const NAMES: [HeaderName; 2] =
    [HeaderName::from_static("token"), HeaderName::from_static("authorization")];

/// The first value of each header in [`NAMES`]; servers ignore further values.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Credentials([Option<HeaderValue>; 2]);

impl Credentials {
    /// Extracts the credentials from request headers.
    pub fn of(headers: &HeaderMap) -> Self {
        Self(NAMES.map(|name| headers.get(name).cloned()))
    }

    /// The metadata for a call in this client's name.
    pub fn headers(&self) -> HeaderMap {
        let named = NAMES.into_iter().zip(self.0.clone());
        named.filter_map(|(name, value)| Some((name, value?))).collect()
    }
}
