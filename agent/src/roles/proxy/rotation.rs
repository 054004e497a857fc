//! Round-robin selection of endpoints.

use std::sync::Arc;

/// Endpoints in round-robin order. A deactivated one is skipped until it is reactivated.
#[derive(Debug)]
pub struct Rotation<T> {
    places: Vec<RotationEntry<T>>,
    turn: usize,
}

#[derive(Debug)]
struct RotationEntry<T> {
    endpoint: Arc<T>,
    is_inactive: bool,
}

impl<T> Rotation<T> {
    /// All endpoints start active.
    pub fn new(endpoints: impl IntoIterator<Item = Arc<T>>) -> Self {
        let place = |endpoint| RotationEntry { endpoint, is_inactive: false };
        Self { places: endpoints.into_iter().map(place).collect(), turn: 0 }
    }

    /// The next active endpoint, if there is one.
    pub fn next(&mut self) -> Option<Arc<T>> {
        for _ in 0..self.places.len() {
            let place = &self.places[self.turn % self.places.len()];
            self.turn = self.turn.wrapping_add(1);
            if !place.is_inactive {
                return Some(place.endpoint.clone());
            }
        }
        None
    }

    /// All endpoints, including deactivated ones.
    pub fn all(&self) -> impl Iterator<Item = &Arc<T>> {
        self.places.iter().map(|place| &place.endpoint)
    }

    /// Replaces the endpoints. One that was there before keeps its state.
    pub fn replace(&mut self, endpoints: Vec<Arc<T>>) {
        let place = |endpoint: Arc<T>| {
            let is_it = |place: &RotationEntry<T>| Arc::ptr_eq(&place.endpoint, &endpoint);
            let is_inactive = self.places.iter().any(|place| is_it(place) && place.is_inactive);
            RotationEntry { endpoint, is_inactive }
        };
        self.places = endpoints.into_iter().map(place).collect();
    }

    /// Deactivates an endpoint. Returns false if it was already inactive.
    pub fn deactivate(&mut self, endpoint: &Arc<T>) -> bool {
        self.set(endpoint, true)
    }

    /// Reactivates an endpoint. Returns false if it was already active.
    pub fn reactivate(&mut self, endpoint: &Arc<T>) -> bool {
        self.set(endpoint, false)
    }

    /// The number of active endpoints.
    pub fn count(&self) -> usize {
        self.places.iter().filter(|place| !place.is_inactive).count()
    }

    fn set(&mut self, endpoint: &Arc<T>, is_inactive: bool) -> bool {
        let mut places = self.places.iter_mut();
        let place = places.find(|place| Arc::ptr_eq(&place.endpoint, endpoint));
        place.is_some_and(|place| {
            std::mem::replace(&mut place.is_inactive, is_inactive) != is_inactive
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn turns(rotation: &mut Rotation<&str>, count: usize) -> String {
        let names = (0..count).map(|_| rotation.next().map_or("-".into(), |name| name.to_string()));
        names.collect()
    }

    #[test]
    fn rotation_uses_active_endpoints_and_skips_inactive_ones() {
        let [a, b, c] = ["a", "b", "c"].map(Arc::new);
        let mut rotation = Rotation::new([a.clone(), b.clone(), c.clone()]);
        assert_eq!(turns(&mut rotation, 4), "abca");
        assert!(rotation.deactivate(&b) && !rotation.deactivate(&b), "once");
        assert_eq!((turns(&mut rotation, 4), rotation.count()), ("caca".to_owned(), 2));
        assert!(rotation.deactivate(&a) && rotation.deactivate(&c));
        assert_eq!((turns(&mut rotation, 1), rotation.count()), ("-".to_owned(), 0));
        assert!(rotation.reactivate(&b) && !rotation.reactivate(&b), "once");
        assert_eq!(turns(&mut rotation, 2), "bb");
        assert!(!rotation.deactivate(&Arc::new("a")), "a different endpoint with the same name");
    }
}
