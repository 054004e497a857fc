//! The originator of a command: a member or a client.

use std::fmt;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::model::command::CommandError;

/// The user that a request was authenticated as on arrival.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthInfo {
    /// The user name.
    pub user: Arc<str>,
    /// The auth revision of the credential: for a JWT the revision at which it was issued, otherwise the revision at
    /// which the request was admitted. Never 0.
    pub revision: u64,
}

/// The originator of a command. Stored in the log entry, because permissions are checked again at apply time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Issued by a member itself, with no permission check. Never used for client requests.
    Member,
    /// A client; `None` if it is not authenticated.
    Client(Option<AuthInfo>),
}

const BY_MEMBER: u8 = 0;
const BY_CLIENT: u8 = 1;
const BY_USER: u8 = 2;
const USER_FIXED_BYTES: usize = 8 + 4;

impl Origin {
    /// The user, when there is one.
    pub fn user(&self) -> Option<&AuthInfo> {
        match self {
            Self::Client(user) => user.as_ref(),
            Self::Member => None,
        }
    }

    /// Encoded length in a command, in bytes.
    pub(crate) fn encoded_len(&self) -> usize {
        1 + self.user().map_or(0, |info| USER_FIXED_BYTES + info.user.len())
    }

    pub(crate) fn encode(&self, buffer: &mut BytesMut) {
        match self {
            Self::Member => buffer.put_u8(BY_MEMBER),
            Self::Client(None) => buffer.put_u8(BY_CLIENT),
            Self::Client(Some(info)) => {
                buffer.put_u8(BY_USER);
                buffer.put_u64_le(info.revision);
                let length = u32::try_from(info.user.len());
                buffer.put_u32_le(length.expect("requests are far below 4 GiB"));
                buffer.put_slice(info.user.as_bytes());
            }
        }
    }

    /// Decodes an origin from the front of `bytes` and advances past it.
    pub(crate) fn decode(bytes: &mut Bytes) -> Result<Self, CommandError> {
        let damaged = || {
            CommandError::Body("the command's origin is truncated or not valid UTF-8".to_owned())
        };
        match bytes.try_get_u8().map_err(|_| damaged())? {
            BY_MEMBER => Ok(Self::Member),
            BY_CLIENT => Ok(Self::Client(None)),
            BY_USER => {
                if bytes.remaining() < USER_FIXED_BYTES {
                    return Err(damaged());
                }
                let (revision, length) = (bytes.get_u64_le(), bytes.get_u32_le() as usize);
                if bytes.remaining() < length {
                    return Err(damaged());
                }
                let name = bytes.split_to(length);
                let user = std::str::from_utf8(&name).map_err(|_| damaged())?.into();
                Ok(Self::Client(Some(AuthInfo { user, revision })))
            }
            other => Err(CommandError::Body(format!("origin {other} is unknown"))),
        }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Member => f.write_str("a member"),
            Self::Client(None) => f.write_str("a client"),
            Self::Client(Some(info)) => f.write_str(&info.user),
        }
    }
}
