//! Reads certificate and key files, with error messages that explain common mistakes.

use std::fmt::Display;
use std::io::ErrorKind;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use crate::Error;

/// Largest file of certificates or keys that is read.
pub(crate) const FILE_BYTES_MAX: u64 = 4 << 20;

/// Largest system CA bundle; those of distributions have about 200 KiB.
const SYSTEM_CA_BYTES_MAX: u64 = 16 << 20;

/// Reads a file that is not expected to be large.
pub(crate) fn read(path: &Path, bytes_max: u64) -> Result<Vec<u8>, Error> {
    let why = |error: std::io::Error| match error.kind() {
        ErrorKind::NotFound => "no such file: check the path".to_owned(),
        ErrorKind::PermissionDenied => {
            "permission denied: make the file readable by the user that runs this program"
                .to_owned()
        }
        ErrorKind::FileTooLarge => {
            format!("larger than {bytes_max} bytes: check that it is the right file")
        }
        _ => format!("cannot be read: {error}"),
    };
    bounded::read_file(path, bytes_max).map_err(|error| at(path, why(error)))
}

/// Checks the file named by `SSL_CERT_FILE`, which the loader of the system's CA certificates reads without a limit.
///
/// # Errors
/// When that file is oversized or endless. Other problems with it are left to the loader.
pub fn check_system_ca_file() -> Result<(), Error> {
    let Some(path) = std::env::var_os("SSL_CERT_FILE") else { return Ok(()) };
    // A pipe can be read only once.
    if std::fs::metadata(&path).is_ok_and(|found| found.file_type().is_fifo()) {
        return Ok(());
    }
    match bounded::read_file(&path, SYSTEM_CA_BYTES_MAX) {
        Err(error) if bounded::is_too_large(&error) => {
            Err(at(path.as_ref(), format!("{error}: point SSL_CERT_FILE at a CA bundle")))
        }
        _ => Ok(()),
    }
}

pub(crate) fn at(path: &Path, why: impl Display) -> Error {
    Error::File { path: path.to_owned(), why: why.to_string() }
}
