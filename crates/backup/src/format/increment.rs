//! The incremental backup file: the events of whole revisions, then a trailer with the state that has no revision.
//! Consecutive files may be concatenated. docs/design/formats/backup-store.md has the byte layout.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, Write};
use std::path::{Path, PathBuf};

use api::authpb;
use api::limits::Limit;
use api::mvccpb::KeyValue;
use prost::Message;
use store::{Record, RecordView, Revision, Role, RowKind, User};

use crate::format::read::{BackupFile, ReadError, Row};
use crate::format::v2::V2Changes;

const PUT: u8 = 1;
const DELETE: u8 = 2;
const TRAILER: u8 = 3;

/// A write or deletion of one key.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    /// True for a deletion, false for a put.
    pub is_deletion: bool,
    /// The key-value pair. For a deletion, only the key and revision are set.
    pub pair: KeyValue,
}

/// The end of an incremental backup: the state that a watch does not report.
#[derive(Clone, PartialEq, Message)]
pub struct Trailer {
    /// The last revision.
    #[prost(int64, tag = "1")]
    pub revision: i64,
    /// The revision of the last compaction, or 0.
    #[prost(int64, tag = "2")]
    pub compacted: i64,
    /// Every lease, and the seconds it was granted for.
    #[prost(btree_map = "int64, int64", tag = "3")]
    pub leases: std::collections::BTreeMap<i64, i64>,
    /// Users and roles, present only if they changed since the previous backup.
    #[prost(message, optional, tag = "4")]
    pub auth: Option<AuthState>,
    /// The changes of v2 data; absent if the server does not provide them.
    #[prost(message, optional, tag = "5")]
    pub v2: Option<V2Changes>,
    /// All limits, present only if they have changed and none is stored as a role.
    #[prost(message, optional, tag = "6")]
    pub limits: Option<LimitRoles>,
}

/// The limits, in the form that a snapshot file has them.
#[derive(Clone, PartialEq, Message)]
pub struct LimitRoles {
    /// One role name for each limit.
    #[prost(string, repeated, tag = "1")]
    pub names: Vec<String>,
}

impl LimitRoles {
    /// A checksum that changes when the limits do.
    pub fn checksum(&self) -> u32 {
        crc32c::crc32c(&self.encode_to_vec())
    }
}

/// All users and roles.
#[derive(Clone, PartialEq, Message)]
pub struct AuthState {
    #[prost(bool, tag = "1")]
    pub(crate) is_enabled: bool,
    #[prost(uint64, tag = "2")]
    pub(crate) revision: u64,
    #[prost(message, repeated, tag = "3")]
    pub(crate) users: Vec<authpb::User>,
    #[prost(message, repeated, tag = "4")]
    pub(crate) roles: Vec<authpb::Role>,
}

impl Change {
    /// Converts a row of a full backup. Returns `None` for a [`Row::Mark`].
    pub fn of(row: Row) -> Option<Self> {
        let Row::Version { kind, record, .. } = row else { return None };
        let pair = KeyValue::decode(bytes::Bytes::from(record)).ok()?;
        Some(Self { is_deletion: kind == RowKind::Delete, pair })
    }

    /// Appends the change to an incremental backup.
    ///
    /// # Errors
    /// When writing to `sink` fails.
    pub fn write(&self, sink: &mut impl Write) -> io::Result<()> {
        write_frame(sink, if self.is_deletion { DELETE } else { PUT }, &self.pair)
    }

    /// Extends the CRC32C `before` with this change.
    pub fn crc(&self, before: u32) -> u32 {
        if self.is_deletion {
            crc32c::crc32c_append(before, &self.pair.key)
        } else {
            crc32c::crc32c_append(before, &self.pair.encode_to_vec())
        }
    }
}

impl Trailer {
    /// Reads the trailer of an incremental backup.
    ///
    /// # Errors
    /// When the file is damaged.
    pub fn read(path: &Path) -> Result<Self, ReadError> {
        for frame in Frames::open(path)? {
            if let Frame::Trailer(trailer) = frame? {
                return Ok(trailer);
            }
        }
        Err(ReadError::content(path, "the incremental backup has no trailer"))
    }

    /// Appends the trailer, which ends an incremental backup.
    ///
    /// # Errors
    /// When writing to `sink` fails.
    pub fn write(&self, sink: &mut impl Write) -> io::Result<()> {
        write_frame(sink, TRAILER, self)
    }
}

impl AuthState {
    pub(crate) fn replace_limits(&mut self, limits: LimitRoles) {
        let is_limit = |name: &str| Limit::from_role_name(name).is_ok();
        self.roles.retain(|role| !str::from_utf8(&role.name).is_ok_and(is_limit));
        let role = |name: String| authpb::Role { name: name.into(), key_permission: Vec::new() };
        self.roles.extend(limits.names.into_iter().map(role));
    }

    /// Reads the auth state from a full backup.
    ///
    /// # Errors
    /// When it is damaged.
    pub fn of(file: &BackupFile) -> Result<Self, ReadError> {
        let auth = file.auth()?;
        Ok(Self {
            is_enabled: auth.is_enabled,
            revision: auth.revision,
            users: file.users()?.iter().map(User::to_message).collect(),
            roles: file.roles()?.iter().map(Role::to_message).collect(),
        })
    }
}

fn write_frame(sink: &mut impl Write, kind: u8, message: &impl Message) -> io::Result<()> {
    let body = message.encode_to_vec();
    sink.write_all(&[kind])?;
    sink.write_all(&u32::try_from(body.len()).map_err(io::Error::other)?.to_be_bytes())?;
    sink.write_all(&body)
}

/// One record of an incremental backup file.
pub(crate) enum Frame {
    Row(Row),
    Trailer(Trailer),
}

/// The frames of a file, one in memory at a time.
pub(crate) struct Frames {
    path: PathBuf,
    file: BufReader<File>,
    last: Option<Revision>,
}

impl Frames {
    pub(crate) fn open(path: &Path) -> Result<Self, ReadError> {
        let file = File::open(path).map_err(|error| ReadError::io("opening", path, error))?;
        Ok(Self { path: path.to_owned(), file: BufReader::new(file), last: None })
    }

    /// Reads an open file from its start. Moves the offset of `file`.
    pub(crate) fn reread(mut file: &File, path: &Path) -> Result<Self, ReadError> {
        let file = file.rewind().and_then(|()| file.try_clone());
        let file = file.map_err(|error| ReadError::io("reading", path, error))?;
        Ok(Self { path: path.to_owned(), file: BufReader::new(file), last: None })
    }

    fn read(&mut self) -> io::Result<Option<Frame>> {
        if self.file.fill_buf()?.is_empty() {
            return Ok(None);
        }
        let mut head = [0; 5];
        self.file.read_exact(&mut head)?;
        let [kind, length @ ..] = head;
        let (length, mut body) = (u64::from(u32::from_be_bytes(length)), Vec::new());
        if (&mut self.file).take(length).read_to_end(&mut body)? as u64 != length {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(Some(match kind {
            PUT => Frame::Row(self.row(RowKind::Put, body)?),
            DELETE => Frame::Row(self.row(RowKind::Delete, body)?),
            TRAILER => Frame::Trailer(Trailer::decode(&body[..])?),
            _ => return Err(io::Error::other(format!("unknown frame kind {kind}"))),
        }))
    }

    fn row(&mut self, kind: RowKind, body: Vec<u8>) -> io::Result<Row> {
        let view = RecordView::parse(&body).map_err(|_| io::Error::other("a frame has no key"))?;
        let main = view.mod_revision;
        let revision = match self.last {
            Some(last) if last.main == main => Revision::new(main, last.sub + 1),
            Some(last) if last.main + 1 != main => {
                return Err(io::Error::other(format!(
                    "revisions are out of order: {main} follows {}",
                    last.main
                )));
            }
            _ => Revision::new(main, 0),
        };
        self.last = Some(revision);
        let record = match kind {
            RowKind::Put => body,
            RowKind::Delete => Record::tombstone(view.key, main).as_bytes().to_vec(),
        };
        Ok(Row::Version { revision, kind, record })
    }
}

impl Iterator for Frames {
    type Item = Result<Frame, ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read().map_err(|error| ReadError::io("reading", &self.path, error)).transpose()
    }
}
