//! Maps server-chosen lease IDs, which differ between the two servers, to aliases that the sequence uses.

use quorate_tests::pb;

/// The alias of the first server-chosen lease; later ones count up. No server chooses an ID this small, and no sequence
/// requests one this large.
pub const FIRST_ALIAS: i64 = 1_000_000;

/// The ids one server has chosen so far, in order.
#[derive(Debug, Default)]
pub struct Leases {
    chosen: Vec<i64>,
}

impl Leases {
    /// Remembers an id the server chose.
    pub fn chose(&mut self, id: i64) {
        self.chosen.push(id);
    }

    /// This server's lease ID for the alias `name`.
    pub fn id(&self, name: i64) -> i64 {
        let number = usize::try_from(name - FIRST_ALIAS).ok();
        number.and_then(|number| self.chosen.get(number)).copied().unwrap_or(name)
    }

    /// The alias for this server's lease `id`.
    pub fn name(&self, id: i64) -> i64 {
        match self.chosen.iter().position(|&chosen| chosen == id) {
            Some(number) => FIRST_ALIAS + number as i64,
            None => id,
        }
    }

    /// The transaction with the ids of this server.
    pub fn in_txn(&self, mut txn: pb::TxnRequest) -> pb::TxnRequest {
        for compare in &mut txn.compare {
            if let Some(pb::CompareWith::Lease(lease)) = &mut compare.with {
                *lease = self.id(*lease);
            }
        }
        for op in txn.success.iter_mut().chain(&mut txn.failure) {
            op.request = op.request.take().map(|request| match request {
                pb::Request::Put(put) => pb::Request::Put(self.in_put(put)),
                pb::Request::Txn(nested) => pb::Request::Txn(self.in_txn(nested)),
                other => other,
            });
        }
        txn
    }

    /// The put with the id of this server.
    pub fn in_put(&self, put: pb::PutRequest) -> pb::PutRequest {
        pb::PutRequest { lease: self.id(put.lease), ..put }
    }
}
