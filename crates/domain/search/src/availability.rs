//! The availability of each SKU, which changes too often to be stored in the documents.

use std::sync::Arc;

use foldhash::HashMap;

const SHARDS: usize = 256;

/// Availability by the hash of the SKU. Cheap to clone.
///
/// Snapshots share the shards, and a change copies only its own. As a single map, a million
/// variants would take a copy of 35 MB whenever one of them sells out.
#[derive(Clone)]
pub(crate) struct Availability(Arc<[Arc<HashMap<u64, u8>>; SHARDS]>);

impl Availability {
    pub(crate) fn new() -> Self {
        Self(Arc::new(std::array::from_fn(|_| Arc::default())))
    }

    /// Returns 0 for an unknown SKU.
    pub(crate) fn get(&self, sku: u64) -> u8 {
        self.0[shard_of(sku)].get(&sku).copied().unwrap_or(0)
    }

    pub(crate) fn set(&mut self, sku: u64, availability: u8) {
        let shards = Arc::make_mut(&mut self.0);
        Arc::make_mut(&mut shards[shard_of(sku)]).insert(sku, availability);
    }
}

fn shard_of(sku: u64) -> usize {
    (sku % SHARDS as u64) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_copies_one_shard_and_leaves_older_snapshots_as_they_were() {
        let mut current = Availability::new();
        for sku in 0..1_000 {
            current.set(sku, 2);
        }
        let older = current.clone();
        current.set(7, 1);

        assert_eq!((current.get(7), older.get(7)), (1, 2));
        assert_eq!(current.get(1_000), 0);
        let shards = current.0.iter().zip(older.0.iter());
        let copied = shards.filter(|(new, old)| !Arc::ptr_eq(new, old));
        assert_eq!(copied.count(), 1);
    }
}
