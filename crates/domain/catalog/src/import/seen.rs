use std::collections::HashMap;
use std::hash::BuildHasher as _;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::line::Reason;
use crate::EarlierLine;

/// Largest number of SKUs that all imports of a process compare at the same time. They take up to 450 MB of memory.
pub(crate) const MAX_SKUS: usize = 10_000_000;
/// Number of SKUs for which an import reserves memory at once.
const BLOCK: u32 = 1_000;

/// SKUs of an import, to find a second line with the same SKU. The parser and the writer share them. Cheap to clone.
///
/// It stores a hash of 64 bits with a secret key for each SKU. Two of ten million different SKUs have the same hash with a
/// probability of 3 in a million. The second line is then reported and not imported.
#[derive(Clone)]
pub(super) struct SeenSkus(Arc<Mutex<Skus>>);

struct Skus {
    /// First valid line with each hash, or 0 after all lines so far had errors. Two halves of a hash take less memory than an
    /// aligned `u64`.
    first_lines: HashMap<[u32; 2], u32>,
    /// Number of further SKUs that imports of this process can compare.
    free: Arc<Semaphore>,
    reserved: Vec<OwnedSemaphorePermit>,
}

impl SeenSkus {
    pub(super) fn new(free: Arc<Semaphore>) -> Self {
        Self(Arc::new(Mutex::new(Skus {
            first_lines: HashMap::new(),
            free,
            reserved: Vec::new(),
        })))
    }

    /// Adds the SKU of a line. Returns whether it is new.
    pub(super) fn add(&self, sku: &str, line: u64) -> Result<bool, Reason> {
        let mut skus = self.lock();
        let hash = skus.hash(sku);
        if skus.first_lines.contains_key(&hash) {
            return Ok(false);
        }
        if skus.first_lines.len() == skus.reserved.len() * BLOCK as usize {
            let block = Arc::clone(&skus.free).try_acquire_many_owned(BLOCK);
            skus.reserved.push(block.map_err(|_| Reason::TooManySkus)?);
        }
        skus.first_lines.insert(hash, number(line));
        Ok(true)
    }

    /// Records that the line with this SKU had errors, so that a later one can replace it.
    pub(super) fn reject(&self, sku: &str) {
        let mut skus = self.lock();
        let hash = skus.hash(sku);
        skus.first_lines.insert(hash, 0);
    }

    /// Whether a line without errors has this SKU.
    pub(super) fn contains(&self, sku: &str) -> bool {
        let skus = self.lock();
        matches!(skus.first_lines.get(&skus.hash(sku)), Some(1..))
    }

    /// Makes this line the first one with its SKU, if all earlier ones had errors.
    pub(super) fn replace(&self, sku: &str, line: u64) -> Result<(), Reason> {
        let mut skus = self.lock();
        let hash = skus.hash(sku);
        match skus.first_lines.get(&hash) {
            Some(first @ 1..) => Err(Reason::DuplicateSku(EarlierLine {
                first_line: u64::from(*first),
            })),
            _ => {
                skus.first_lines.insert(hash, number(line));
                Ok(())
            }
        }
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
            assert_eq!(first.add(&n.to_string(), u64::from(n)), Ok(true));
        }
        assert_eq!(second.add("7", 1), Ok(true));
        assert_eq!(first.add("new", 9), Err(Reason::TooManySkus));
        assert_eq!(first.add("7", 9), Ok(false));
        drop(second);
        assert_eq!(first.add("new", 9), Ok(true));
    }
}
