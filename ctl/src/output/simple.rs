//! The `simple` format of keys and values: each unescaped on its own line.

use std::io::{self, Write};

use api::mvccpb::KeyValue;

/// How keys and values are shown.
#[derive(Clone, Copy, Debug, Default)]
pub struct Pairs {
    /// Print keys and values in hexadecimal instead of as raw bytes.
    pub hex: bool,
    /// Print only the values, without the keys.
    pub values_only: bool,
}

impl Pairs {
    /// Prints the key-value pairs.
    ///
    /// # Errors
    /// When stdout is closed.
    pub fn write<'a>(
        self,
        out: &mut dyn Write,
        pairs: impl IntoIterator<Item = &'a KeyValue>,
    ) -> io::Result<()> {
        for pair in pairs {
            if !self.values_only {
                self.bytes(out, &pair.key)?;
            }
            self.bytes(out, &pair.value)?;
        }
        Ok(())
    }

    fn bytes(self, out: &mut dyn Write, bytes: &[u8]) -> io::Result<()> {
        if self.hex {
            let digits = base16ct::lower::encode_string(bytes);
            let (pairs, _) = digits.as_bytes().as_chunks();
            let escaped: Vec<_> =
                pairs.iter().map(|&[high, low]| [b'\\', b'x', high, low]).collect();
            out.write_all(escaped.as_flattened())?;
        } else {
            out.write_all(bytes)?;
        }
        out.write_all(b"\n")
    }
}
