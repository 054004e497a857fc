//! Errors of the PEM parser. No variant holds a block's content, which may be a key.

const MIXED: &str = "parts of the file are in UTF-16 and others are not: save each part as UTF-8, then concatenate them again";

/// Why a text is not valid PEM. Lines are counted from 1.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PemError {
    /// The text starts in UTF-16 and continues in another encoding or byte order.
    #[error("{}", MIXED)]
    MixedEncodings,
    /// The text starts in an ASCII-compatible encoding and continues in UTF-16.
    #[error("line {line}: {}", MIXED)]
    AppendedUtf16 {
        /// The line of the first zero byte.
        line: usize,
    },
    /// The text contains a zero byte and is not UTF-16.
    #[error("line {line}: binary data in a text file: recreate the file as PEM")]
    Binary {
        /// The line of the first zero byte.
        line: usize,
    },
    /// A block contains a character outside the base64 alphabet.
    #[error(
        "line {line}: damaged PEM: invalid base64 in the {label} block that begins on line {begin_line}; \
         recreate the file"
    )]
    InvalidBase64 {
        /// The line of the character.
        line: usize,
        /// The label of the `BEGIN` marker.
        label: String,
        /// The line of the `BEGIN` marker.
        begin_line: usize,
    },
    /// A block's two markers have different labels.
    #[error(
        "line {line}: damaged PEM: END {end_label} closes the block that begins on line {begin_line} as \
         {begin_label}; recreate the file"
    )]
    LabelMismatch {
        /// The line of the `END` marker.
        line: usize,
        /// The label of the `END` marker.
        end_label: String,
        /// The line of the `BEGIN` marker.
        begin_line: usize,
        /// The label of the `BEGIN` marker.
        begin_label: String,
    },
    /// A block is still open at the next marker or at the end of the text.
    #[error("line {line}: damaged PEM: the {label} block has no END line; recreate the file")]
    MissingEnd {
        /// The line of the `BEGIN` marker.
        line: usize,
        /// The label of the `BEGIN` marker.
        label: String,
    },
    /// A block's content has only base64 characters but cannot be decoded.
    #[error("line {line}: damaged PEM: the {label} block is incomplete; recreate the file")]
    Incomplete {
        /// The line of the `BEGIN` marker.
        line: usize,
        /// The label of the `BEGIN` marker.
        label: String,
    },
    /// An `END` marker is outside any block.
    #[error("line {line}: damaged PEM: an END line without its BEGIN line; recreate the file")]
    MissingBegin {
        /// The line of the `END` marker.
        line: usize,
    },
    /// A marker's dashes are missing or were replaced by similar characters.
    #[error("line {line}: damaged PEM: the {marker} line must have five dashes (-) at each end")]
    DamagedMarker {
        /// The line of the marker.
        line: usize,
        /// `BEGIN` or `END`.
        marker: &'static str,
    },
}
