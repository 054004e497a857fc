//! Pairs the manifests and data objects of a store's listing.

use std::collections::BTreeMap;

use super::encoding::Encoding;
use super::entry::Entry;
use crate::stores::catalog::Objects;

/// The objects seen so far. The keys have the plain encoding, because a manifest's name shows none.
#[derive(Default)]
pub struct Listing(BTreeMap<Entry, (Objects, Encoding)>);

impl Listing {
    /// Adds an object of `bytes` bytes, unless it is not part of a backup.
    pub fn add(&mut self, name: &str, bytes: u64) {
        let Some(entry) = Entry::parse(name) else { return };
        let key = Entry { encoding: Encoding::Plain, ..entry };
        let (objects, encoding) = self.0.entry(key).or_default();
        if name.ends_with(".json") {
            objects.has_manifest = true;
        } else if objects.data_bytes != Some(entry.bytes) {
            // `unzstd` and `age` leave their output beside the original, which is the one with the right size.
            (objects.data_bytes, *encoding) = (Some(bytes), entry.encoding);
        }
    }

    /// The backups, each with the encoding of its data.
    pub fn finish(self) -> BTreeMap<Entry, Objects> {
        let pairs = self.0.into_iter();
        pairs.map(|(entry, (objects, encoding))| (Entry { encoding, ..entry }, objects)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decoded_copy_does_not_replace_the_data_object() {
        let stem = "0000000001-0000000000000007/0000000000000000002-0000000001-20260131T120000.000Z-9-full-\
                    00000000000000ab";
        let mut objects =
            [(".db", 90), (".db.zst", 5), (".db.zst.age", 9), (".json", 1), (".json.zst", 9)];
        for _ in 0..objects.len() {
            let mut listing = Listing::default();
            objects.iter().for_each(|(end, bytes)| listing.add(&format!("{stem}{end}"), *bytes));
            let listed = Vec::from_iter(listing.finish());
            let [(entry, found)] = listed[..] else { panic!("{listed:?}") };
            assert_eq!(entry.data_name(), format!("{stem}.db.zst.age"));
            assert!(found.has_manifest && found.data_bytes == Some(9));
            objects.rotate_left(1);
        }
    }
}
