//! Power cuts, kills and failing disks.

use super::*;

/// Enough to seal, clean and remove files.
const CALLS: usize = 130;

/// Makes random calls until one fails.
fn run(fixture: &mut Fixture) -> Result<()> {
    (0..CALLS).try_for_each(|_| fixture.random_call())
}

#[test]
fn committed_rows_survive_a_crash_at_every_step() {
    for seed in 0..2 {
        let mut whole = Fixture::new(seed);
        let first_step = whole.fs.steps() + 1;
        run(&mut whole).unwrap();
        let numbers = whole.catalogue().files.iter().map(|entry| entry.number);
        assert!(numbers.max() > Some(whole.files().len() as u64), "the calls drop files");
        for step in first_step..=whole.fs.steps() {
            let mut fixture = Fixture::new(seed);
            fixture.fs.crash_at(step);
            assert!(run(&mut fixture).is_err(), "seed {seed}, step {step}");
            for unsynced in [Unsynced::Lost, Unsynced::Kept, Unsynced::Torn(step)] {
                fixture.check_crash(unsynced);
            }
        }
    }
}

#[test]
fn committed_rows_survive_repeated_crashes_and_a_crash_during_the_start() {
    for seed in 0..10 {
        let mut fixture = Fixture::new(seed);
        for _ in 0..6 {
            let step = fixture.fs.steps() + 1 + fixture.below(100) as u64;
            fixture.fs.crash_at(step);
            let _ = run(&mut fixture);
            let kinds = [Unsynced::Lost, Unsynced::Kept, Unsynced::Torn(fixture.seed)];
            let found = fixture.below(fixture.commits.len());
            let commit = fixture.commits[found].clone();
            let unsynced = kinds[fixture.below(3)];
            let fs = fixture.fs.after_crash(unsynced);
            fs.crash_at(1 + fixture.below(3) as u64);
            let _ = open(&fs, &commit.0);
            let fs = fs.after_crash(kinds[fixture.below(3)]);
            fixture = Fixture::start(&fs, &commit, fixture.seed).unwrap();
            fixture.check();
        }
    }
}

#[test]
fn nothing_is_committed_after_a_failed_sync_and_a_restart_has_every_commit() {
    for seed in 0..20 {
        let mut fixture = Fixture::new(seed);
        (0..10 + 3 * seed).for_each(|_| fixture.random_call().unwrap());
        if seed % 2 == 0 {
            fixture.fs.fail_syncs(true);
        } else {
            fixture.fs.fill_at_writeback(true);
        }
        let outcome = run(&mut fixture);
        assert!(matches!(outcome, Err(HistoryFilesError::Io { .. })), "seed {seed}: {outcome:?}");
        fixture.fs.fail_syncs(false);
        fixture.fs.fill_at_writeback(false);
        let cleaned = fixture.history.clean(CleanerMode::Normal).map(drop);
        for outcome in [fixture.commit(), fixture.put_noise(1), cleaned] {
            assert!(matches!(outcome, Err(HistoryFilesError::Poisoned(_))), "{outcome:?}");
        }
        fixture.check();
        fixture.check_crash(Unsynced::Kept);
        fixture.check_crash(Unsynced::Torn(seed));
    }
}

#[test]
fn call_that_finds_the_disk_full_changes_no_row() {
    let mut refusals = 0;
    for seed in 0..10 {
        let mut fixture = Fixture::new(seed);
        for _ in 0..CALLS {
            let free_bytes = fixture.below(1_500) as u64;
            fixture.fs.set_free_space(Some(free_bytes));
            if let Err(error) = fixture.random_call() {
                assert!(
                    matches!(error, HistoryFilesError::DiskFull { .. }),
                    "seed {seed}: {error}"
                );
                refusals += 1;
                fixture.check();
            }
        }
        fixture.commit().unwrap();
        fixture.check_crash(Unsynced::Torn(seed));
    }
    assert!(refusals > 50, "{refusals} calls found the disk full");
}
