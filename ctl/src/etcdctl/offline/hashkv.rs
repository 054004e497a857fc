//! `hashkv`

use std::path::PathBuf;

use backup::offline;
use backup::progress;
use clap::Args;

use crate::flags::number;
use crate::model::failure::Failure;
use crate::output::{Format, ROWS, field, table};
use crate::session::context::Context;

const TITLES: [&str; 3] = ["Hash", "Hash revision", "Compact revision"];

/// The offline equivalent of `endpoint hashkv`.
#[derive(Args, Debug)]
pub struct HashKv {
    /// A snapshot, an etcd database, or an etcd or Quorate data directory
    path: PathBuf,
    /// Hash up to this revision; 0 for the latest
    #[arg(long, default_value = "0", value_parser = number, value_name = "REVISION")]
    rev: i64,
}

impl HashKv {
    /// Reads all keys. Blocks.
    pub fn run(self, context: &mut Context) -> Result<(), Failure> {
        let printer = &mut context.printer;
        printer.takes(ROWS)?;
        let offline::HashKv { hash, hash_revision, compact_revision } =
            progress::during("hashing", || offline::hash_kv(&self.path, self.rev))?;
        let row = [i64::from(hash), hash_revision, compact_revision].map(|cell| cell.to_string());
        Ok(match printer.format {
            Format::Json => printer.line(&format!(
                r#"{{"hash":{hash},"hashRevision":{hash_revision},"compactRevision":{compact_revision}}}"#
            )),
            Format::Table => table(printer.out(), &TITLES, &[row.to_vec()]),
            Format::Fields => {
                TITLES.iter().zip(row).try_for_each(|(name, cell)| field(printer.out(), name, cell))
            }
            Format::Simple | Format::Protobuf => printer.line(&row.join(", ")),
        }?)
    }
}
