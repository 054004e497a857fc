//! A value that is written, or only measured.

/// The value of a pair.
#[derive(Clone, Copy)]
pub(super) struct Value<'a> {
    pub bytes: &'a [u8],
    /// Further bytes that take their space in the pages but are not written. Above 0 only for an outline.
    pub omitted_bytes: usize,
}

impl<'a> Value<'a> {
    pub fn of(bytes: &'a [u8]) -> Self {
        Self { bytes, omitted_bytes: 0 }
    }

    pub fn len(self) -> usize {
        self.bytes.len() + self.omitted_bytes
    }
}
