//! Defragments one member after another, as a maintenance job does. The other clients and the state checks judge the result.

use std::rc::Rc;

use tokio::time::sleep;

use crate::clients::{Clients, Shared, held};
use crate::machine::clock::seconds_between;
use crate::trace;

const PAUSE_MAX_S: f64 = 12.0;

pub fn start(clients: &Clients) {
    drop(clients.process.spawn(run(clients.shared.clone())));
}

async fn run(shared: Rc<Shared>) {
    while !shared.is_read_only.get() {
        let connection = shared.connect().await;
        if connection.unary::<()>("Maintenance/Defragment", &()).await.is_ok() {
            held::note_defragmentation(connection.server);
            trace::count("client defragmentation");
        }
        drop(connection);
        sleep(seconds_between(0.0, PAUSE_MAX_S)).await;
    }
}
