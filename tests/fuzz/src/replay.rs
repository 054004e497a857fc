//! Runs every target without libFuzzer.

use std::path::Path;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::Target;

/// Mutated seeds for each target. Few, because they only show that the target survives rejected input.
const MUTATIONS: usize = 32;

/// Runs the seeds, mutations of them, and the files in `regressions/NAME`.
fn replay(name: &str, target: &Target) {
    let seeds = (target.seeds)();
    for (number, seed) in seeds.iter().enumerate() {
        assert!((target.run)(seed), "seed {number} is rejected: {}", seed.escape_ascii());
    }
    let mut random = StdRng::seed_from_u64(1);
    for seed in seeds.iter().cycle().take(MUTATIONS) {
        let mut input = seed.clone();
        input[random.random_range(..seed.len())] = random.random();
        (target.run)(&input);
    }
    let regressions = Path::new(env!("CARGO_MANIFEST_DIR")).join("regressions").join(name);
    for file in regressions.read_dir().into_iter().flatten() {
        let path = file.unwrap().path();
        println!("replaying {}", path.display());
        (target.run)(&std::fs::read(path).unwrap());
    }
}

macro_rules! replay {
    ($($name:ident)*) => {$(
        #[test]
        fn $name() {
            replay(stringify!($name), &crate::$name::TARGET);
        }
    )*};
}

replay! { bolt_file etcd_wal history_file http2 json_gateway peer_frames raft_log snapshot v2_requests }
