//! The error codes of the v2 API. Clients depend on the numbers, texts and HTTP statuses. Codes used only by etcd
//! before 3.0 are omitted.

use std::fmt;

use super::ids::Index;

macro_rules! table {
    ($($name:ident = $code:literal, $status:literal, $text:literal;)*) => {
        /// A v2 error code, with etcd's number.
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

            /// The HTTP status of a response with this code.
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

/// A v2 error response. The failed request changed nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    /// The `errorCode` of the response.
    pub code: ErrorCode,
    /// The path concerned, or the reason; may be empty.
    pub cause: String,
    /// The tree's index at the time of the error; 0 if the request never reached the tree.
    pub index: Index,
}

impl Error {
    /// An error that occurred at tree index `index`.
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

/// As in etcd, errors without a v2 code become `RaftInternal`.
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
