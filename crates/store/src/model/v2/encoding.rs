//! Requests, nodes and events as bytes, for the log, the database and snapshots (docs/design/formats/command.md,
//! "v2").
//!
//! Numbers are little endian; a text starts with its length in 4 bytes, an optional part with a byte 0 or 1.

use std::sync::Arc;

use bytes::{Buf, BufMut};
use thiserror::Error;

use super::event::{Action, Event};
use super::ids::{Index, UnixNanos};
use super::node::{Content, Node};
use super::path::Path;
use super::request::{DeleteScope, Expected, New, Request, Write};

/// Bytes from the log, the database or a snapshot do not have the documented form.
#[derive(Clone, Copy, Debug, Error, PartialEq, Eq)]
#[error("corrupt v2 API data: {0}")]
pub struct Malformed(&'static str);

impl Malformed {
    pub(crate) const PATH: Self = Self("invalid path");
    pub(crate) const INDEX: Self = Self("the index is out of range");
    pub(crate) const GAP: Self = Self("an event is missing");
}

type Result<T> = std::result::Result<T, Malformed>;

/// Something with a documented encoding.
trait Part: Sized {
    /// Appends the encoding to `to`.
    fn put(&self, to: &mut Vec<u8>);
    /// Decodes a value from the front of `from` and advances past it.
    fn take(from: &mut &[u8]) -> Result<Self>;
}

macro_rules! stored {
    ($($type:ty)*) => {$(
        impl $type {
            /// The bytes to store.
            pub fn to_bytes(&self) -> Vec<u8> {
                let mut bytes = Vec::new();
                self.put(&mut bytes);
                bytes
            }

            /// Reads what [`Self::to_bytes`] wrote.
            ///
            /// # Errors
            /// When the bytes are malformed or followed by trailing data.
            pub fn from_bytes(mut bytes: &[u8]) -> Result<Self> {
                let value = Self::take(&mut bytes)?;
                if bytes.is_empty() { Ok(value) } else { Err(Malformed("trailing bytes")) }
            }
        }
    )*};
}

stored! { Request Node Event }

fn cut<E>(_: E) -> Malformed {
    Malformed("truncated input")
}

impl Part for u8 {
    fn put(&self, to: &mut Vec<u8>) {
        to.put_u8(*self);
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        from.try_get_u8().map_err(cut)
    }
}

impl Part for u32 {
    fn put(&self, to: &mut Vec<u8>) {
        to.put_u32_le(*self);
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        from.try_get_u32_le().map_err(cut)
    }
}

impl Part for bool {
    fn put(&self, to: &mut Vec<u8>) {
        to.put_u8(u8::from(*self));
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        match u8::take(from)? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(Malformed("a flag is neither 0 nor 1")),
        }
    }
}

impl Part for Index {
    fn put(&self, to: &mut Vec<u8>) {
        to.put_u64_le(self.0);
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        from.try_get_u64_le().map(Self).map_err(cut)
    }
}

impl Part for UnixNanos {
    fn put(&self, to: &mut Vec<u8>) {
        to.put_i64_le(self.0);
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        from.try_get_i64_le().map(Self).map_err(cut)
    }
}

impl Part for Arc<str> {
    fn put(&self, to: &mut Vec<u8>) {
        to.put_u32_le(u32::try_from(self.len()).expect("requests are far below 4 GiB"));
        to.put_slice(self.as_bytes());
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        let length = from.try_get_u32_le().map_err(cut)? as usize;
        let (text, rest) = from.split_at_checked(length).ok_or_else(|| cut(()))?;
        *from = rest;
        std::str::from_utf8(text)
            .map(Self::from)
            .map_err(|_| Malformed("a string is not valid UTF-8"))
    }
}

impl<T: Part> Part for Option<T> {
    fn put(&self, to: &mut Vec<u8>) {
        self.is_some().put(to);
        if let Some(value) = self {
            value.put(to);
        }
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        if bool::take(from)? { T::take(from).map(Some) } else { Ok(None) }
    }
}

impl Part for Path {
    fn put(&self, to: &mut Vec<u8>) {
        self.text().put(to);
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        Self::from_stored(Arc::take(from)?).ok_or(Malformed::PATH)
    }
}

impl Part for Content {
    fn put(&self, to: &mut Vec<u8>) {
        let value: Option<Arc<str>> = match self {
            Self::File(value) => Some(value.clone()),
            Self::Directory => None,
        };
        value.put(to);
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        let value: Option<Arc<str>> = Part::take(from)?;
        Ok(value.map_or(Self::Directory, Self::File))
    }
}

impl Part for Action {
    fn put(&self, to: &mut Vec<u8>) {
        to.put_u8(*self as u8);
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        Self::from_byte(u8::take(from)?).ok_or(Malformed("unknown action"))
    }
}

impl Part for DeleteScope {
    fn put(&self, to: &mut Vec<u8>) {
        to.put_u8(match self {
            Self::File => 0,
            Self::EmptyDirectory => 1,
            Self::Subtree => 2,
        });
    }
    fn take(from: &mut &[u8]) -> Result<Self> {
        match u8::take(from)? {
            0 => Ok(Self::File),
            1 => Ok(Self::EmptyDirectory),
            2 => Ok(Self::Subtree),
            _ => Err(Malformed("unknown delete scope")),
        }
    }
}

/// Implements `Part` for structs by encoding their fields in the documented order.
macro_rules! parts {
    ($($type:ident { $($field:ident)* })*) => {$(
        impl Part for $type {
            fn put(&self, to: &mut Vec<u8>) {
                $(self.$field.put(to);)*
            }
            fn take(from: &mut &[u8]) -> Result<Self> {
                Ok(Self { $($field: Part::take(from)?,)* })
            }
        }
    )*};
}

parts! {
    Node { created modified expires content }
    New { directory refresh expires value }
    Expected { modified value }
    Event { action is_refresh at path node previous }
    Request { at write }
}

/// Implements `Part` for `Write`, with the tag byte that each kind has in the log. Numbers are never reused.
macro_rules! writes {
    ($($name:ident = $number:literal ($($part:ident)*);)*) => {
        impl Part for Write {
            fn put(&self, to: &mut Vec<u8>) {
                match self {
                    $(Self::$name($($part),*) => {
                        to.put_u8($number);
                        $($part.put(to);)*
                    })*
                }
            }
            fn take(from: &mut &[u8]) -> Result<Self> {
                match u8::take(from)? {
                    $($number => {
                        $(let $part = Part::take(from)?;)*
                        Ok(Self::$name($($part),*))
                    })*
                    _ => Err(Malformed("unknown write kind")),
                }
            }
        }
    };
}

writes! {
    Set = 1 (path new);
    Create = 2 (path new);
    CreateInOrder = 3 (path new);
    Update = 4 (path new);
    CompareAndSwap = 5 (path expected new);
    Delete = 6 (path reach);
    CompareAndDelete = 7 (path expected);
    Expire = 8 (count_max);
}
