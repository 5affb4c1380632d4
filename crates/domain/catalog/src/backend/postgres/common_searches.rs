use std::collections::HashMap;
use std::hash::{BuildHasher as _, Hash, RandomState};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Searches with too many matches to sort. The next search reads the index of the sort order directly.
///
/// This affects only the speed, not the result. An entry is used a limited number of times, because the data changes.
#[derive(Debug, Default)]
pub(super) struct CommonSearches {
    hasher: RandomState,
    uses_left: Mutex<HashMap<u64, u32>>,
}

/// Largest number of entries.
const MAX_ENTRIES: usize = 4_096;
/// Number of uses of an entry.
const USES: u32 = 64;

impl CommonSearches {
    /// Whether a search is common. Counts as a use.
    pub(super) fn contains(&self, search: &impl Hash) -> bool {
        let search = self.hasher.hash_one(search);
        let mut uses_left = self.lock();
        match uses_left.get_mut(&search) {
            Some(0) => {
                uses_left.remove(&search);
                false
            }
            Some(times) => {
                *times -= 1;
                true
            }
            None => false,
        }
    }

    /// Adds a common search.
    pub(super) fn insert(&self, search: &impl Hash) {
        let search = self.hasher.hash_one(search);
        let mut uses_left = self.lock();
        if uses_left.len() >= MAX_ENTRIES {
            uses_left.clear();
        }
        uses_left.insert(search, USES);
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<u64, u32>> {
        self.uses_left
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_expires_after_its_uses() {
        let common = CommonSearches::default();
        assert!(!common.contains(&"lamp"));
        common.insert(&"lamp");
        assert!((0..USES).all(|_| common.contains(&"lamp")));
        assert!(!common.contains(&"lamp") && !common.contains(&"tent"));
    }

    #[test]
    fn the_number_of_entries_is_bounded() {
        let common = CommonSearches::default();
        for search in 0..2 * MAX_ENTRIES {
            common.insert(&search);
        }
        assert!(common.lock().len() <= MAX_ENTRIES && common.contains(&(2 * MAX_ENTRIES - 1)));
    }
}
