use std::sync::{Arc, Mutex, PoisonError};

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

/// Random numbers of the operating system, or a reproducible sequence from a seed.
///
/// Cheap to clone. Clones of a seeded source share its sequence.
#[derive(Clone, Debug)]
pub struct Entropy(Source);

#[derive(Clone, Debug)]
enum Source {
    System,
    Seeded(Arc<Mutex<StdRng>>),
}

impl Entropy {
    /// Returns the generator of the operating system, which is safe for secrets.
    pub fn system() -> Self {
        Self(Source::System)
    }

    /// Creates a sequence that depends only on the seed. Never use it for secrets.
    pub fn seeded(seed: u64) -> Self {
        Self(Source::Seeded(Arc::new(Mutex::new(StdRng::seed_from_u64(
            seed,
        )))))
    }

    /// Fills `bytes` with random values.
    ///
    /// # Panics
    /// If the generator of the operating system fails, because no secret would be safe.
    #[expect(clippy::disallowed_methods, reason = "this type replaces them")]
    pub fn fill(&self, bytes: &mut [u8]) {
        match &self.0 {
            Source::System => {
                if let Err(error) = getrandom::fill(bytes) {
                    panic!("the random number generator of the system failed: {error}");
                }
            }
            Source::Seeded(stream) => {
                stream
                    .lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .fill_bytes(bytes);
            }
        }
    }

    /// Returns `N` random bytes.
    pub fn bytes<const N: usize>(&self) -> [u8; N] {
        let mut bytes = [0; N];
        self.fill(&mut bytes);
        bytes
    }

    /// Returns a number in `0..bound`, or 0 if `bound` is 0. The bias is at most `bound / 2^64`.
    pub fn below(&self, bound: u64) -> u64 {
        let wide = u128::from(u64::from_le_bytes(self.bytes()));
        u64::try_from((wide * u128::from(bound)) >> 64).unwrap_or_default()
    }
}
