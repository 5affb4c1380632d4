use std::collections::HashMap;
use std::hash::BuildHasher as _;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::line::Reason;
use crate::EarlierLine;

/// Largest number of SKUs that all imports of a process compare at the same time. They take up to
/// 450 MB of memory.
pub(super) const MAX_SKUS: usize = 10_000_000;
/// Number of SKUs for which an import reserves memory at once.
const BLOCK: u32 = 1_000;

/// SKUs of an import, to find a second line with the same SKU.
///
/// It stores a hash of 64 bits with a secret key for each SKU. Two of ten million different SKUs
/// have the same hash with a probability of 3 in a million. The second line is then reported and
/// not imported.
pub(crate) struct SeenSkus(Mutex<Skus>);

struct Skus {
    /// The line that has claimed each hash. Two halves of a hash take less memory than an aligned
    /// `u64`.
    first_lines: HashMap<[u32; 2], u32>,
    /// Number of further SKUs that imports of this process can compare.
    free: Arc<Semaphore>,
    reserved: Vec<OwnedSemaphorePermit>,
}

impl SeenSkus {
    pub(super) fn new(free: Arc<Semaphore>) -> Self {
        Self(Mutex::new(Skus {
            first_lines: HashMap::new(),
            free,
            reserved: Vec::new(),
        }))
    }

    /// Claims a SKU for a line, unless another line has it.
    pub(crate) fn claim(&self, sku: &str, line: u64) -> Result<(), Reason> {
        let mut skus = self.lock();
        let hash = skus.hash(sku);
        if let Some(&first) = skus.first_lines.get(&hash) {
            if first == number(line) {
                return Ok(());
            }
            let first_line = first.into();
            return Err(Reason::DuplicateSku(EarlierLine { first_line }));
        }
        if skus.first_lines.len() == skus.reserved.len() * BLOCK as usize {
            let block = Arc::clone(&skus.free).try_acquire_many_owned(BLOCK);
            skus.reserved.push(block.map_err(|_| Reason::TooManySkus)?);
        }
        skus.first_lines.insert(hash, number(line));
        Ok(())
    }

    /// Gives up the claim of a line that had errors, so that a later one can replace it.
    pub(super) fn release(&self, sku: &str, line: u64) {
        let mut skus = self.lock();
        let hash = skus.hash(sku);
        if skus.first_lines.get(&hash) == Some(&number(line)) {
            skus.first_lines.remove(&hash);
        }
    }

    /// Whether a line without errors has this SKU.
    pub(super) fn contains(&self, sku: &str) -> bool {
        let skus = self.lock();
        skus.first_lines.contains_key(&skus.hash(sku))
    }

    fn lock(&self) -> MutexGuard<'_, Skus> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Skus {
    #[expect(clippy::cast_possible_truncation, reason = "both halves are kept")]
    fn hash(&self, sku: &str) -> [u32; 2] {
        let hash = self.first_lines.hasher().hash_one(sku);
        [(hash >> 32) as u32, hash as u32]
    }
}

fn number(line: u64) -> u32 {
    u32::try_from(line).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_skus_of_all_imports_together_are_bounded() {
        let free = Arc::new(Semaphore::new(2 * BLOCK as usize));
        let first = SeenSkus::new(Arc::clone(&free));
        let second = SeenSkus::new(Arc::clone(&free));
        for n in 0..BLOCK {
            assert_eq!(first.claim(&n.to_string(), u64::from(n)), Ok(()));
        }
        assert_eq!(second.claim("7", 1), Ok(()));
        assert_eq!(first.claim("new", 9), Err(Reason::TooManySkus));
        let duplicate = Reason::DuplicateSku(EarlierLine { first_line: 7 });
        assert_eq!(first.claim("7", 9), Err(duplicate));
        drop(second);
        assert_eq!(first.claim("new", 9), Ok(()));
    }
}
