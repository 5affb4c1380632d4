use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use stanchion_catalog::Status;
use stanchion_kernel::Clock;

/// Time for which a status is cached.
const MAX_AGE: Duration = Duration::from_millis(500);
/// Largest number of cached SKUs. The cache is emptied when it is full.
const MAX_SKUS: usize = 10_000;

/// Cache of variant statuses by SKU, so that a popular product does not need a catalog query for
/// each reservation. Only variants that are for sale are cached, so that one can be sold as soon as
/// it is created, enabled or activated.
#[derive(Debug)]
pub struct StatusCache {
    clock: Clock,
    by_sku: Mutex<HashMap<String, (Duration, Status)>>,
}

impl StatusCache {
    pub(crate) fn new(clock: Clock) -> Self {
        let by_sku = Mutex::default();
        Self { clock, by_sku }
    }

    /// Returns the statuses if all of them are cached.
    pub fn get(&self, skus: &[&str]) -> Option<Vec<Option<Status>>> {
        let now = self.clock.monotonic();
        let by_sku = self.by_sku.lock().unwrap_or_else(PoisonError::into_inner);
        let cached = skus.iter().map(|sku| {
            let (cached_at, status) = by_sku.get(*sku)?;
            (now.saturating_sub(*cached_at) < MAX_AGE).then_some(Some(*status))
        });
        cached.collect()
    }

    /// Removes SKUs whose product has changed.
    pub fn remove<'a>(&self, skus: impl Iterator<Item = &'a str>) {
        let mut by_sku = self.by_sku.lock().unwrap_or_else(PoisonError::into_inner);
        for sku in skus {
            by_sku.remove(sku);
        }
    }

    /// Remembers the SKUs that are for sale. `statuses` has the order of `skus`.
    pub fn put(&self, skus: &[&str], statuses: &[Option<Status>]) {
        let now = self.clock.monotonic();
        let mut by_sku = self.by_sku.lock().unwrap_or_else(PoisonError::into_inner);
        if by_sku.len() + skus.len() > MAX_SKUS {
            by_sku.clear();
        }
        for (sku, status) in skus.iter().zip(statuses) {
            if let Some(status @ Status::Active) = status {
                by_sku.insert((*sku).to_owned(), (now, *status));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use stanchion_kernel::Timestamp;

    #[test]
    fn statuses_expire_and_their_number_is_bounded() {
        let (clock, hand) = Clock::manual(Timestamp::default());
        let cache = StatusCache::new(clock);
        let active = Some(Status::Active);
        let draft = Some(Status::Draft);
        cache.put(&["a", "b", "c"], &[active, draft, None]);
        assert_eq!(cache.get(&["a"]), Some(vec![active]));
        assert_eq!(cache.get(&["b", "a"]), None, "`b` may be active by now");
        assert_eq!(cache.get(&["a", "c"]), None, "no variant has the SKU `c`");
        hand.advance(MAX_AGE);
        assert_eq!(cache.get(&["a"]), None);
        for n in 0..=MAX_SKUS {
            cache.put(&[n.to_string().as_str()], &[active]);
        }
        assert!(cache.by_sku.lock().unwrap().len() <= MAX_SKUS);
    }
}
