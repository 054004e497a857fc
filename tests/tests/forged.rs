//! Changes a stopped member's database behind the cluster's back, with valid checksums and digests.

use quorate_tests::Member;
use storage::{Backend, BackendOptions, Batch};
use store::{Change, Options, Store};

/// Stores the changes that `make` returns for the member's state, without moving its position.
pub fn forge(member: &Member, make: impl FnOnce(&Store) -> Vec<Change>) {
    let backend =
        Backend::open(BackendOptions::new(member.data_dir().join("member/snap"))).unwrap();
    let changes = make(&backend.load(Options::default()).unwrap());
    backend.enqueue(Batch { position: backend.position().unwrap(), membership: None, changes });
    backend.close();
}
