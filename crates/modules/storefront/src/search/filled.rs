//! The categories that are public because a rule adds a product to them.
//!
//! Only the index knows what a rule matches, and that changes with each sale and each delivery. So
//! the rules are evaluated on demand, by one request at a time, and the others share its result.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use stanchion_catalog::{MarketStatus, Status};
use stanchion_search::SearchError;

use super::{Index, Latest, Search, markets};

/// Time for which a result serves callers who do not need the latest changes.
const MAX_AGE: Duration = Duration::from_millis(500);

/// The result of evaluating all rules.
#[derive(Debug)]
pub(super) struct Evaluation {
    /// Monotonic time at which its state of the index was the newest one.
    started_at: Duration,
    keys: Arc<BTreeSet<String>>,
}

impl Search {
    /// Returns the keys of the categories whose rule matches an active product, in the shop or in a
    /// public market, and those of their ancestors. Without a usable index, there are none.
    pub(crate) async fn filled_by_rules(&self, latest: Latest) -> Arc<BTreeSet<String>> {
        let original = &self.0.original;
        // Only a caller who needs the latest changes waits for a shop's first rule.
        let may_have_rules = original
            .index()
            .is_some_and(|index| index.categories.has_rules() || latest == Latest::Required);
        if !may_have_rules {
            return Arc::default();
        }
        let mut max_age = MAX_AGE;
        if latest != Latest::Optional {
            // The menu must outlast an outage of the search.
            let _older_state_serves = self.choose(None, latest).await;
            max_age = Duration::ZERO;
        }
        let clock = &self.0.shop.host().clock;
        let asked_at = clock.monotonic();
        let mut last = Arc::clone(&self.0.rule_evaluation).lock_owned().await;
        if let Some(evaluation) = &*last
            && evaluation.started_at + max_age > asked_at
        {
            return Arc::clone(&evaluation.keys);
        }
        let started_at = clock.monotonic();
        let index = original.index();
        let Some(index) = index.filter(|index| index.categories.has_rules()) else {
            return Arc::default();
        };
        // The lock belongs to the work, which continues if the request ends.
        let evaluate = move || {
            let keys = Arc::new(index.filled_by_rules().unwrap_or_else(|error| {
                index.report_damage(&error.to_string());
                BTreeSet::new()
            }));
            *last = Some(Evaluation {
                started_at,
                keys: Arc::clone(&keys),
            });
            keys
        };
        let evaluated = tokio::task::spawn_blocking(evaluate).await;
        evaluated.unwrap_or_default()
    }
}

impl Index {
    fn filled_by_rules(&self) -> Result<BTreeSet<String>, SearchError> {
        let public_markets: Vec<_> = self
            .markets
            .iter()
            .filter(|market| market.fields.status == MarketStatus::Public)
            .map(|market| markets::to_indexed(Arc::clone(market), self.currency.clone()))
            .collect();
        let matching = self
            .snapshot
            .matching_rules(Status::Active.as_str(), &public_markets)?;
        let categories = matching.iter().filter_map(|key| self.categories.get(key));
        Ok(categories
            .flat_map(|category| self.categories.ancestors(category).chain([category]))
            .map(|category| category.key.clone())
            .collect())
    }
}
