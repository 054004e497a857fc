//! Listening Unix sockets. The socket file appears atomically with its final mode, never replaces a socket in use, and
//! is removed when its owner is dropped.

use std::ffi::OsString;
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rustix::fs::{FlockOperation, flock};
use tokio::net::{UnixListener, UnixSocket, UnixStream};

/// Timeout for probing an existing socket. A socket that times out is considered in use.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long another process that opens a socket in the same directory is waited for.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_RETRY: Duration = Duration::from_millis(20);

/// What a socket is for.
#[derive(Clone, Copy, Debug)]
pub struct Purpose {
    /// The socket's name in error messages.
    pub name: &'static str,
    /// The flag that sets the socket's path.
    pub flag: &'static str,
    /// Who may connect, as the mode of the file; `None` leaves that to the process's umask.
    pub mode: Option<u32>,
    /// Connections the kernel may hold for us.
    pub backlog: u32,
}

/// The file of an open socket; removed with this value, unless another process has put its own
/// there meanwhile.
#[derive(Debug)]
pub struct SocketFile {
    path: PathBuf,
    inode: (u64, u64),
}

impl SocketFile {
    /// The path of the socket file.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for SocketFile {
    fn drop(&mut self) {
        if fs::symlink_metadata(&self.path).is_ok_and(|found| inode(&found) == self.inode) {
            // A failure is harmless: the next start replaces a socket that nobody listens on.
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Listens at a path.
///
/// The socket is bound under another name in the same directory, gets its mode before it listens, and is then renamed,
/// because changing the umask would affect all threads of the process. Two processes at once take turns by a lock on
/// the directory, so neither takes the other's socket for a stale one.
///
/// # Errors
/// One line that names the path and what to do.
pub async fn listen(path: &Path, purpose: Purpose) -> io::Result<(UnixListener, SocketFile)> {
    attempt(path, purpose).await.map_err(|error| {
        let text = format!("cannot open {} {}: {error}", purpose.name, path.display());
        io::Error::new(error.kind(), text)
    })
}

async fn attempt(path: &Path, purpose: Purpose) -> io::Result<(UnixListener, SocketFile)> {
    let (directory, draft) = draft(path)?;
    let _lock = lock(directory).await?;
    check_free(path, purpose.flag).await?;
    // Remove a leftover of a killed process with the same PID. The directory lock rules out a live owner.
    let _ = fs::remove_file(&draft);
    let socket = UnixSocket::new_stream()?;
    socket.bind(&draft)?;
    let opened = set_mode(&draft, purpose.mode)
        .and_then(|()| socket.listen(purpose.backlog))
        .and_then(|listener| fs::rename(&draft, path).map(|()| listener));
    if opened.is_err() {
        let _ = fs::remove_file(&draft);
    }
    let listener = opened?;
    let inode = inode(&fs::symlink_metadata(path)?);
    Ok((listener, SocketFile { path: path.to_owned(), inode }))
}

fn set_mode(path: &Path, mode: Option<u32>) -> io::Result<()> {
    match mode {
        Some(mode) => fs::set_permissions(path, Permissions::from_mode(mode)),
        None => Ok(()),
    }
}

/// Returns the socket's directory and the temporary path under which it is bound first.
fn draft(path: &Path) -> io::Result<(&Path, PathBuf)> {
    let name = path.file_name().ok_or_else(|| invalid("expected a file path"))?;
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    let directory = directory.unwrap_or(Path::new("."));
    let mut draft = OsString::from(".");
    draft.push(name);
    draft.push(format!(".{}", std::process::id()));
    Ok((directory, directory.join(draft)))
}

async fn lock(directory: &Path) -> io::Result<File> {
    let file = File::open(directory)?;
    let deadline = Instant::now() + LOCK_TIMEOUT;
    loop {
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => return Ok(file),
            Err(rustix::io::Errno::WOULDBLOCK) if Instant::now() < deadline => {
                tokio::time::sleep(LOCK_RETRY).await;
            }
            Err(error @ rustix::io::Errno::WOULDBLOCK) => return Err(error.into()),
            // The file system cannot lock a directory. The lock only orders two processes that start at once.
            Err(_) => return Ok(file),
        }
    }
}

/// Succeeds if nothing is at `path`, or only a stale socket that no process listens on.
async fn check_free(path: &Path, flag: &str) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(found) if found.file_type().is_socket() => {}
        Ok(_) => return Err(invalid("the path exists and is not a socket; choose another path")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    }
    match tokio::time::timeout(PROBE_TIMEOUT, UnixStream::connect(path)).await {
        Ok(Err(error)) if error.kind() == io::ErrorKind::ConnectionRefused => Ok(()),
        Ok(Err(error)) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Ok(Err(error)) if error.kind() == io::ErrorKind::PermissionDenied => Err(error),
        Ok(_) | Err(_) => Err(io::Error::new(
            io::ErrorKind::AddrInUse,
            format!("another process listens there: stop it or choose another {flag}"),
        )),
    }
}

fn inode(found: &Metadata) -> (u64, u64) {
    (found.dev(), found.ino())
}

fn invalid(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MODE: u32 = 0o600;

    async fn listen(path: &Path) -> io::Result<(UnixListener, SocketFile)> {
        let (name, flag) = ("the socket", "--socket");
        super::listen(path, Purpose { name, flag, mode: Some(MODE), backlog: 4 }).await
    }

    fn names(directory: &Path) -> Vec<OsString> {
        let entries = fs::read_dir(directory).unwrap();
        entries.map(|entry| entry.unwrap().file_name()).collect()
    }

    #[tokio::test]
    async fn socket_is_private_and_removed_on_drop() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("it.sock");
        let (listener, file) = listen(&path).await.unwrap();
        assert_eq!(names(directory.path()), ["it.sock"]);
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, MODE);
        let (connected, accepted) = tokio::join!(UnixStream::connect(&path), listener.accept());
        connected.unwrap();
        accepted.unwrap();
        drop(file);
        assert!(names(directory.path()).is_empty());
    }

    #[tokio::test]
    async fn a_socket_in_use_is_left_alone_and_a_stale_one_is_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("it.sock");
        let (listener, file) = listen(&path).await.unwrap();
        let error = listen(&path).await.unwrap_err();
        let reason = "another process listens there: stop it or choose another --socket";
        let line = format!("cannot open the socket {}: {reason}", path.display());
        assert_eq!(error.to_string(), line);
        // A process that was killed closes its socket and leaves the file.
        drop(listener);
        let (_listener, successor) = listen(&path).await.unwrap();
        drop(file);
        assert!(path.exists(), "the file is the successor's now");
        drop(successor);
        assert!(!path.exists());
    }

    #[tokio::test]
    async fn only_one_concurrent_listener_gets_the_socket() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("it.sock");
        let (one, other) = tokio::join!(listen(&path), listen(&path));
        assert!(one.is_ok() != other.is_ok(), "{one:?} {other:?}");
    }

    #[tokio::test]
    async fn non_socket_file_is_left_in_place() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("notes");
        fs::write(&path, "text").unwrap();
        assert!(listen(&path).await.unwrap_err().to_string().contains("not a socket"));
        assert_eq!(fs::read_to_string(&path).unwrap(), "text");
        let nowhere = directory.path().join("missing/it.sock");
        assert_eq!(listen(&nowhere).await.unwrap_err().kind(), io::ErrorKind::NotFound);
    }
}
