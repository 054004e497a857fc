//! The encodings of a backup's data.

use serde::{Deserialize, Serialize};

/// How a backup's data is stored. Later variants protect more.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize, PartialEq, Eq, PartialOrd, Ord)]
#[serde(rename_all = "kebab-case")]
pub enum Encoding {
    /// As the member sent it.
    #[default]
    Plain,
    /// Compressed.
    Zstd,
    /// Compressed, then encrypted.
    ZstdAge,
}

impl Encoding {
    /// Every encoding.
    pub(crate) const ALL: [Self; 3] = [Self::Plain, Self::Zstd, Self::ZstdAge];

    /// The end of a data object's name.
    pub fn suffix(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Zstd => ".zst",
            Self::ZstdAge => ".zst.age",
        }
    }

    /// Whether the data is stored as the member sent it.
    pub fn is_plain(&self) -> bool {
        *self == Self::Plain
    }

    /// Whether reading the data needs a private key.
    pub fn is_encrypted(self) -> bool {
        self == Self::ZstdAge
    }
}
