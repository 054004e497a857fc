//! A read-only view of the model for other threads.

use std::sync::{Arc, Mutex};

use super::Model;
use crate::server::lock;
use crate::state::{Bag, State};

/// Reads relation data while hooks run, as the units of a related application do.
#[derive(Clone, Debug)]
pub struct Observer(Arc<Mutex<State>>);

impl Model {
    /// A view that can be moved to another thread.
    pub fn observer(&self) -> Observer {
        Observer(Arc::clone(&self.state))
    }
}

impl Observer {
    /// The committed databags of `app`'s units in its first relation at `endpoint`, by unit number.
    pub fn unit_databags(&self, app: &str, endpoint: &str) -> Vec<Bag> {
        let state = lock(&self.0);
        let mut relations = state.relations.values().filter(|one| !one.is_gone);
        let relation =
            relations.find(|one| one.end(app).is_some_and(|end| end.endpoint == endpoint));
        let bag = |unit: &String| Some(relation?.bags.get(unit)?.values.clone());
        state.units_of(app).iter().filter_map(bag).collect()
    }
}
