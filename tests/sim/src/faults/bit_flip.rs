//! Flips one bit of the raft log or the database.

use crate::damage::LossKind;
use crate::server::Server;
use crate::setup::pick;
use crate::trace;

/// Kills the process and damages one of its files, within the part that has been written.
pub fn flip(server: &mut Server) -> LossKind {
    server.kill();
    let mut image = server.image();
    // A damaged last record of the log cannot be told from a torn write.
    let (directory, loss) =
        pick(&[("member/wal", LossKind::Silent), ("member/snap", LossKind::Destroyed)]);
    let written = |bytes: &[u8]| bytes.iter().rposition(|byte| *byte != 0);
    let mut files: Vec<_> = image
        .files_mut()
        .filter(|(path, bytes)| path.starts_with(directory) && written(bytes).is_some())
        .collect();
    if files.is_empty() {
        return loss;
    }
    let (path, bytes) = files.swap_remove(rand::random_range(0..files.len()));
    let last = written(bytes).unwrap_or_default();
    let mut offset = rand::random_range(0..=last);
    // Most of a database page is unused, so prefer its header and the bytes that hold data.
    match rand::random_range(0..3) {
        0 => offset = (offset - offset % 4096 + rand::random_range(0..16)).min(last),
        _ => offset += bytes[offset..].iter().position(|byte| *byte != 0).unwrap_or_default(),
    }
    bytes[offset] ^= 1 << rand::random_range(0..8);
    trace::note(format!("a bit flips at offset {offset} of {}", path.display()));
    server.replace_disk(&image);
    loss
}
