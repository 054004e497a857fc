//! Flips one bit of the raft log or the database.

use std::fs;
use std::path::Path;

use crate::damage::LossKind;
use crate::server::Server;
use crate::setup::pick;
use crate::trace;

const PAGE_BYTES: usize = 4096;

/// No member reads this file.
const LAUNCHER_MARKER: &str = "member/snap/db";

/// Kills the process and damages one of its files, within the part that has been written.
pub fn flip(server: &mut Server) -> LossKind {
    server.kill();
    if rand::random_bool(0.7) {
        checkpoint(&server.data_dir().join("member/snap"));
    }
    let mut image = server.image();
    // A damaged last record of the log cannot be told from a torn write.
    let (directory, loss) =
        pick(&[("member/wal", LossKind::Silent), ("member/snap", LossKind::Destroyed)]);
    let written = |bytes: &[u8]| bytes.iter().rposition(|byte| *byte != 0);
    let mut files: Vec<_> = image
        .files_mut(Path::new("member/wal"))
        .into_iter()
        .filter(|(path, bytes)| path.starts_with(directory) && written(bytes).is_some())
        .filter(|(path, _)| path != Path::new(LAUNCHER_MARKER))
        .collect();
    if files.is_empty() {
        return loss;
    }
    let (path, bytes) = files.swap_remove(rand::random_range(0..files.len()));
    let last = written(bytes).unwrap_or_default();
    let mut offset = rand::random_range(0..=last);
    // Most of a database is unused space or long values, so prefer the headers of b-tree pages, and bytes that hold data.
    let is_target = pick(&[has_rows, has_rows, is_tree_page]);
    let pages: Vec<usize> =
        (0..last).step_by(PAGE_BYTES).filter(|at| is_target(&bytes[*at..])).collect();
    if !pages.is_empty() && rand::random() {
        offset = pick(&pages) + rand::random_range(0..pick(&[5, 16]));
    }
    // Clearing a bit makes a count or a length smaller, which is harder to notice than one that is too large.
    let clears = rand::random_bool(0.7);
    if clears {
        offset += bytes[offset..].iter().position(|byte| *byte != 0).unwrap_or_default();
    }
    let is_candidate = |bit: &u8| !clears || bytes[offset] == 0 || bytes[offset] & bit != 0;
    let bits: Vec<u8> = (0..8).map(|at| 1 << at).filter(is_candidate).collect();
    bytes[offset] ^= pick(&bits);
    trace::note(format!("a bit flips at offset {offset} of {}", path.display()));
    server.replace_disk(&image);
    loss
}

/// Copies SQLite's WAL into the database, as happens sooner or later. In a short run the WAL otherwise has a newer
/// version of nearly every page, and hides the damage.
fn checkpoint(directory: &Path) {
    let paths = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    for path in paths.filter(|path| path.extension().is_some_and(|it| it == "db")) {
        // Fails if an earlier fault has damaged the database.
        let _ = rusqlite::Connection::open(path)
            .and_then(|it| it.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)"));
    }
}

/// Whether `page` begins with the header of an SQLite b-tree page: its type, two bytes, and a number of cells above 0.
fn has_rows(page: &[u8]) -> bool {
    is_tree_page(page) && page[3..5] != [0, 0]
}

fn is_tree_page(page: &[u8]) -> bool {
    page.len() >= PAGE_BYTES && [2, 5, 10, 13].contains(&page[0])
}
