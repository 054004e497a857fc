//! Round-robin selection of endpoints.

use std::sync::Arc;

/// Whether an endpoint gets requests, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum EndpointState {
    /// It takes its turn.
    Active,
    /// It has refused or lost a request, and is used only when no active endpoint is left to try.
    Avoided,
    /// It accepts no connections, and is skipped.
    Inactive,
}

/// Endpoints in round-robin order.
#[derive(Debug)]
pub struct Rotation<T> {
    places: Vec<RotationEntry<T>>,
    turn: usize,
}

#[derive(Debug)]
struct RotationEntry<T> {
    endpoint: Arc<T>,
    state: EndpointState,
}

impl<T> Rotation<T> {
    /// All endpoints start active.
    pub fn new(endpoints: impl IntoIterator<Item = Arc<T>>) -> Self {
        let place = |endpoint| RotationEntry { endpoint, state: EndpointState::Active };
        Self { places: endpoints.into_iter().map(place).collect(), turn: 0 }
    }

    /// The next active endpoint that is not among `tried`, or else the next such avoided one.
    pub fn next_except(&mut self, tried: &[Arc<T>]) -> Option<Arc<T>> {
        let active = self.next_in_state(EndpointState::Active, tried);
        active.or_else(|| self.next_in_state(EndpointState::Avoided, tried))
    }

    /// Whether an active endpoint is not among `tried`.
    pub fn has_active_except(&self, tried: &[Arc<T>]) -> bool {
        let is_tried = |endpoint| tried.iter().any(|old| Arc::ptr_eq(old, endpoint));
        let mut active = self.places.iter().filter(|place| place.state == EndpointState::Active);
        active.any(|place| !is_tried(&place.endpoint))
    }

    /// All endpoints, in any state.
    pub fn all(&self) -> impl Iterator<Item = &Arc<T>> {
        self.places.iter().map(|place| &place.endpoint)
    }

    /// Replaces the endpoints. One that was there before keeps its state.
    pub fn replace(&mut self, endpoints: Vec<Arc<T>>) {
        let place = |endpoint: Arc<T>| {
            let state = self.state(&endpoint).unwrap_or(EndpointState::Active);
            RotationEntry { endpoint, state }
        };
        self.places = endpoints.into_iter().map(place).collect();
    }

    /// The state of an endpoint; `None` if it is not listed.
    pub fn state(&self, endpoint: &Arc<T>) -> Option<EndpointState> {
        let place = self.places.iter().find(|place| Arc::ptr_eq(&place.endpoint, endpoint));
        place.map(|place| place.state)
    }

    /// Moves an endpoint to `state`, unless its state is already worse. Returns whether it was active.
    pub fn demote(&mut self, endpoint: &Arc<T>, state: EndpointState) -> bool {
        let Some(place) = self.place_of(endpoint) else { return false };
        let was_active = place.state == EndpointState::Active;
        place.state = place.state.max(state);
        was_active
    }

    /// Makes an endpoint active.
    pub fn reactivate(&mut self, endpoint: &Arc<T>) {
        if let Some(place) = self.place_of(endpoint) {
            place.state = EndpointState::Active;
        }
    }

    /// The number of active endpoints.
    pub fn count(&self) -> usize {
        self.places.iter().filter(|place| place.state == EndpointState::Active).count()
    }

    fn next_in_state(&mut self, state: EndpointState, tried: &[Arc<T>]) -> Option<Arc<T>> {
        for _ in 0..self.places.len() {
            let place = &self.places[self.turn % self.places.len()];
            self.turn = self.turn.wrapping_add(1);
            let is_tried = tried.iter().any(|old| Arc::ptr_eq(old, &place.endpoint));
            if place.state == state && !is_tried {
                return Some(place.endpoint.clone());
            }
        }
        None
    }

    fn place_of(&mut self, endpoint: &Arc<T>) -> Option<&mut RotationEntry<T>> {
        self.places.iter_mut().find(|place| Arc::ptr_eq(&place.endpoint, endpoint))
    }
}

#[cfg(test)]
mod tests {
    use super::EndpointState::{Avoided, Inactive};
    use super::*;

    fn turns(rotation: &mut Rotation<&str>, count: usize) -> String {
        (0..count).map(|_| rotation.next_except(&[]).map_or("-", |name| *name)).collect()
    }

    #[test]
    fn rotation_uses_active_endpoints_and_skips_inactive_ones() {
        let [a, b, c] = ["a", "b", "c"].map(Arc::new);
        let mut rotation = Rotation::new([a.clone(), b.clone(), c.clone()]);
        assert_eq!(turns(&mut rotation, 4), "abca");
        assert!(rotation.demote(&b, Inactive) && !rotation.demote(&b, Inactive), "once");
        assert_eq!((turns(&mut rotation, 4), rotation.count()), ("caca".to_owned(), 2));
        assert!(rotation.demote(&a, Inactive) && rotation.demote(&c, Inactive));
        assert_eq!((turns(&mut rotation, 1), rotation.count()), ("-".to_owned(), 0));
        rotation.reactivate(&b);
        assert_eq!(turns(&mut rotation, 2), "bb");
        assert!(!rotation.demote(&Arc::new("b"), Inactive), "another endpoint with the same name");
    }

    #[test]
    fn an_avoided_endpoint_is_the_last_resort() {
        let [a, b] = ["a", "b"].map(Arc::new);
        let mut rotation = Rotation::new([a.clone(), b.clone()]);
        rotation.demote(&a, Avoided);
        assert_eq!(turns(&mut rotation, 3), "bbb");
        assert_eq!(rotation.next_except(std::slice::from_ref(&b)), Some(a));
        rotation.demote(&b, Inactive);
        rotation.demote(&b, Avoided);
        assert_eq!(turns(&mut rotation, 3), "aaa");
    }
}
