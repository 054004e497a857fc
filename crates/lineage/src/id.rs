//! IDs in JSON.

use serde::{Deserialize, Serialize};

/// An ID, in JSON as hexadecimal text: many readers round large numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct HexId(pub u64);

impl TryFrom<String> for HexId {
    type Error = std::num::ParseIntError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        u64::from_str_radix(&text, 16).map(Self)
    }
}

impl From<HexId> for String {
    fn from(id: HexId) -> Self {
        format!("{:x}", id.0)
    }
}
