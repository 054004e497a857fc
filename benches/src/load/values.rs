//! The values that the load puts.

use bytes::Bytes;
use rand::rngs::SmallRng;
use rand::{Rng as _, SeedableRng as _};

use crate::load::objects;

/// What a value consists of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Content {
    /// One repeated byte.
    Constant,
    /// Incompressible bytes, different for each put.
    Random,
    /// Kubernetes objects, which have their own lengths.
    Objects,
}

/// Makes the values of one worker.
pub struct ValueGenerator {
    content: Content,
    constant: Bytes,
    /// Has a new seed in every run, so that a server never receives a random value twice.
    rng: SmallRng,
}

impl ValueGenerator {
    /// [`Content::Objects`] ignores `value_bytes`.
    pub fn new(content: Content, value_bytes: usize) -> Self {
        let rng = SmallRng::seed_from_u64(rand::random());
        Self { content, constant: vec![b'v'; value_bytes].into(), rng }
    }

    /// The next value for the key with this number.
    pub fn generate(&mut self, number: u64) -> Bytes {
        match self.content {
            Content::Constant => self.constant.clone(),
            Content::Random => {
                let mut value = vec![0; self.constant.len()];
                self.rng.fill_bytes(&mut value);
                value.into()
            }
            Content::Objects => objects::generate(number, &mut self.rng).into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn random_values_repeat_nothing_within_a_value_between_puts_or_between_runs() {
        let [mut one, mut other] =
            [4096; 2].map(|bytes| ValueGenerator::new(Content::Random, bytes));
        let values = [one.generate(0), one.generate(0), other.generate(0)];
        let blocks: BTreeSet<_> = values.iter().flat_map(|value| value.chunks(16)).collect();
        assert_eq!(blocks.len(), 3 * 4096 / 16);
    }
}
