//! How fast a backup becomes a data directory, and how much memory that takes.
//! `cargo run --profile dist -p quorate-backup --example restore_bench -- FILE DIRECTORY`

use std::error::Error;
use std::path::PathBuf;
use std::time::Instant;

use backup::{BackupFile, InitialCluster, Restore};

const URL: &str = "http://localhost:2380";

fn main() -> Result<(), Box<dyn Error>> {
    let mut args = std::env::args().skip(1).map(PathBuf::from);
    let (Some(file), Some(data_dir)) = (args.next(), args.next()) else {
        return Err(
            "expected two arguments: the snapshot file and the data directory to create".into()
        );
    };
    let begin = Instant::now();
    let source = BackupFile::open(&file)?;
    source.sum(false)?;
    println!("sum: {:?}", begin.elapsed());
    let begin = Instant::now();
    let rows = source.rows()?.filter(Result::is_ok).count();
    println!("{rows} rows read: {:?}", begin.elapsed());

    let initial_members = InitialCluster::parse("m", &format!("m={URL}"), "t", URL)?;
    let restore = Restore {
        file,
        data_dir,
        wal_dir: None,
        initial_members,
        skip_hash_check: false,
        bump_revision: None,
    };
    let begin = Instant::now();
    let restored = restore.run()?;
    println!("{restored:?}: {:?}", begin.elapsed());
    let status = std::fs::read_to_string("/proc/self/status")?;
    println!("{}", status.lines().find(|line| line.starts_with("VmHWM")).unwrap_or_default());
    Ok(())
}
