//! The one table of what the v2 API can answer that went wrong: clients depend on numbers, texts and HTTP
//! status. Numbers that only etcd before 3.0 used are left out.

use std::fmt;

use super::ids::Index;

macro_rules! table {
    ($($name:ident = $code:literal, $status:literal, $text:literal;)*) => {
        /// What went wrong, by etcd's numbers.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[repr(u16)]
        pub enum ErrorCode {
            $(#[doc = concat!("`", stringify!($code), "`: ", $text)] $name = $code,)*
        }

        impl ErrorCode {
            /// etcd's text.
            pub fn text(self) -> &'static str {
                match self { $(Self::$name => $text,)* }
            }

            /// The HTTP status that goes with it.
            pub fn http_status(self) -> u16 {
                match self { $(Self::$name => $status,)* }
            }
        }
    };
}

table! {
    KeyNotFound = 100, 404, "Key not found";
    CompareFailed = 101, 412, "Compare failed";
    NotAFile = 102, 403, "Not a file";
    NotADirectory = 104, 400, "Not a directory";
    KeyExists = 105, 412, "Key already exists";
    RootIsReadOnly = 107, 400, "Root is read only";
    DirectoryNotEmpty = 108, 403, "Directory not empty";
    Unauthorized = 110, 401, "The request requires user authentication";
    PrevValueRequired = 201, 400, "PrevValue is Required in POST form";
    TtlNotANumber = 202, 400, "The given TTL in POST form is not a number";
    IndexNotANumber = 203, 400, "The given index in POST form is not a number";
    InvalidField = 209, 400, "Invalid field";
    InvalidForm = 210, 400, "Invalid POST form";
    ValueOnRefresh = 211, 400, "Value provided on refresh";
    TtlRequiredOnRefresh = 212, 400, "A TTL must be provided on refresh";
    RaftInternal = 300, 500, "Raft Internal Error";
    DuringElection = 301, 500, "During Leader Election";
    WatcherCleared = 400, 400, "watcher is cleared due to etcd recovery";
    EventIndexCleared = 401, 400, "The event in requested index is outdated and cleared";
}

/// An answer that says what went wrong. What was asked for has changed nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// What.
    pub code: ErrorCode,
    /// Where, or why; may be empty.
    pub cause: String,
    /// The tree's index then; 0 when the tree was not asked.
    pub index: Index,
}

impl Error {
    /// An answer of the tree at `index`.
    pub fn new(code: ErrorCode, cause: impl Into<String>, index: Index) -> Self {
        Self { code, cause: cause.into(), index }
    }

    /// Cuts the cause of a failed comparison, which quotes the stored value, to about `bytes_max`.
    pub(crate) fn shortened(mut self, bytes_max: usize) -> Self {
        if self.code == ErrorCode::CompareFailed && self.cause.len() > bytes_max {
            let kept = (0..=bytes_max).rev().find_map(|end| self.cause.get(..end));
            self.cause = format!("{}...]", kept.unwrap_or_default());
        }
        self
    }
}

/// What etcd makes of everything its v2 API has no number for.
impl From<api::Error> for Error {
    fn from(error: api::Error) -> Self {
        Self::new(ErrorCode::RaftInternal, error.text(), Index(0))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { code, cause, index } = self;
        write!(f, "{}: {} ({cause}) [{index}]", *code as u16, code.text())
    }
}

impl std::error::Error for Error {}
