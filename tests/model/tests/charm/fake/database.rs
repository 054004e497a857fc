//! The files of a database and of its conversion. Only tests of the conversion have any.

use std::fs;
use std::path::Path;

use super::{CONVERTS_BUT_NEVER_READY, CONVERTS_SLOWLY, WRITES_BUT_NEVER_READY};

const OLD: &str = "member/snap/state-00000001.db";
const NEW: &str = "member/snap/state-00000000.db";
const HISTORY: &str = "member/snap/history-00000000";

/// A slow conversion writes one byte in each tick, so it takes at least two minutes.
const SLOW_BYTES: usize = 300;

/// Writes a database of release 0.6.
pub fn write_old(data_dir: &Path) {
    fs::create_dir_all(data_dir.join("member/snap")).unwrap();
    fs::write(data_dir.join(OLD), "").unwrap();
}

/// Leaves the files that a member has after its first write to a converted database.
pub fn write_converted(data_dir: &Path) {
    convert(data_dir);
    let _ = fs::remove_file(data_dir.join(OLD));
}

/// Does one tick's work of a starting member with this executable. Returns whether its database is open.
pub(super) fn open(program: &str, data_dir: &Path) -> bool {
    match program {
        CONVERTS_BUT_NEVER_READY => convert(data_dir),
        WRITES_BUT_NEVER_READY => write_converted(data_dir),
        CONVERTS_SLOWLY => {
            fs::create_dir_all(data_dir.join(HISTORY)).unwrap();
            let file = data_dir.join(HISTORY).join("1.rows");
            let rows = fs::read_to_string(&file).unwrap_or_default() + "x";
            fs::write(file, &rows).unwrap();
            if rows.len() < SLOW_BYTES {
                return false;
            }
            write_converted(data_dir);
        }
        _ => {}
    }
    true
}

fn convert(data_dir: &Path) {
    fs::create_dir_all(data_dir.join(HISTORY)).unwrap();
    fs::write(data_dir.join(NEW), "").unwrap();
}
