//! Compressed entries.

use super::*;
use crate::compression::tests::text;
use crate::faulty_files::Unsynced;

fn open_uncached(fs: &Faulty) -> Log {
    let options = LogOptions { segment_bytes: 32 << 10, tail_cache_bytes_max: 0, ..options() };
    Log::open_in(Arc::new(fs.clone()), options).expect("the log opens").0
}

fn texts(term: u64, indices: std::ops::Range<u64>) -> Vec<LogRecord> {
    let payload = |index: u64| text(index << 8 ^ term, 1_000).into();
    indices.map(|index| LogRecord { payload: payload(index), ..record(term, index, 0) }).collect()
}

/// For each segment, its format version and whether it has a compressed record.
fn segments(fs: &Faulty) -> Vec<(u8, bool)> {
    let describe = |bytes: Vec<u8>| {
        let mut offsets = (0..bytes.len()).step_by(format::ALIGNMENT);
        let has_frame = offsets.any(|at| crate::compression::is_frame(&bytes[at..]));
        (bytes[format::HEADER_BYTES + format::MAGIC.len()], has_frame)
    };
    fs.paths(".wal").iter().map(|path| describe(fs.contents(path))).collect()
}

#[test]
fn truncation_and_purge_may_end_inside_a_compressed_record() {
    let fs = Faulty::default();
    let log = open_uncached(&fs);
    append(&log, texts(1, 0..20)).unwrap();
    wait(|done| log.truncate_after(Some(at(1, 11)), done)).unwrap();
    assert_eq!(all(&log), texts(1, 0..12));
    append(&log, texts(2, 12..18)).unwrap();
    wait(|done| log.purge(at(1, 4), done)).unwrap();
    assert_eq!(segments(&fs), [(2, true)]);

    let expected = [texts(1, 5..12), texts(2, 12..18)].concat();
    let restarted = open_uncached(&fs.after_crash(Unsynced::Kept));
    for log in [log, restarted] {
        assert_eq!(all(&log), expected);
        assert_eq!(log.read(10, 14, u64::MAX).unwrap(), expected[5..9]);
        assert_eq!(log.read(6, u64::MAX, 2_500).unwrap(), expected[1..3], "plain bytes count");
        assert_eq!(log.position_of(12).unwrap(), Some(at(2, 12)));
        append(&log, texts(2, 18..30)).unwrap();
        assert_eq!(log.read(17, 19, u64::MAX).unwrap(), texts(2, 17..19));
    }
}

#[test]
fn segment_of_format_1_gets_no_compressed_record() {
    let fs = Faulty::default();
    open_uncached(&fs).close();
    let mut payload = format::Summary::default().encode(1);
    payload[format::MAGIC.len()] = 1;
    let (kind, position) = (format::Kind::Header, LogPosition::default());
    let mut segment = Vec::new();
    format::encode(
        &mut segment,
        1,
        0,
        0,
        &format::Draft { kind, tag: 0, position, payload: &payload },
    );
    segment.resize(32 << 10, 0);
    fs.set_contents(&fs.paths(".wal")[0], segment);

    let log = open_uncached(&fs);
    for first in (0..50).step_by(10) {
        append(&log, texts(1, first..first + 10)).unwrap();
    }
    assert_eq!(all(&log), texts(1, 0..50));
    log.close();
    assert_eq!(segments(&fs), [(1, false), (2, true)]);
}
