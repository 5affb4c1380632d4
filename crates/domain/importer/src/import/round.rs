//! Collects the writes of one attempt, with at most one for each product.
//!
//! A price list has a draft for each variant. These form a *chain*: each is planned on the result
//! of the one before it, and the product is written once. A write that creates a product, changes
//! its slug or reaches the stock is never part of a chain.

use std::collections::{HashMap, HashSet};

use stanchion_catalog::{Catalog, Product, Saved, Write};
use stanchion_kernel::{Timestamp, Uuid};

use super::outcome::Planned;
use crate::plan::Stored;
use crate::withdrawn;

#[derive(Default)]
pub(super) struct Round {
    /// The hashes of the keys and products whose further drafts must wait for the next attempt.
    pub blocked: HashSet<u64>,
    /// Plans that need no write.
    pub unwritten: Vec<Planned>,
    /// Writes for one transaction, each with the plans that depend on it.
    pub bulk: Vec<(Vec<Planned>, Write)>,
    /// Writes that reach the stock.
    pub singles: Vec<(Planned, Write)>,
    /// For each chain, its index in `bulk` and the product as it was read.
    chains: HashMap<Uuid, (usize, Product)>,
}

impl Round {
    /// Adds a plan without a write. If its product has a chain, the plan is valid only once that is
    /// written.
    pub(super) fn add_unwritten(&mut self, planned: Planned, owners: &[Uuid]) {
        let mut ids = planned.product.iter().chain(owners);
        match ids.find_map(|id| Some(self.chains.get(id)?.0)) {
            Some(at) => self.bulk[at].0.push(planned),
            None => self.unwritten.push(planned),
        }
    }

    /// Adds a write, unless it must wait for a chain. Returns whether `stored` has its result, so
    /// that further drafts can follow.
    pub(super) fn add(
        &mut self,
        planned: Planned,
        write: Write,
        stored: &mut Stored,
        now: Timestamp,
    ) -> bool {
        let chain = self.chains.get(&write.id).map(|(at, _)| *at);
        let can_chain =
            |product: &&Product| !write.reaches_stock() && product.fields.slug == write.fields.slug;
        let Some(current) = stored.with_id(write.id).filter(can_chain).cloned() else {
            match chain {
                Some(_) => {}
                None if write.reaches_stock() => self.singles.push((planned, write)),
                None => self.bulk.push((vec![planned], write)),
            }
            return false;
        };
        let saved = Saved {
            slug: current.fields.slug.clone(),
            currency: current.currency().to_owned(),
            updated_at: now,
        };
        if let Some(at) = chain {
            stored.insert(write.applied_to(Some(current), saved));
            self.bulk[at].0.push(planned);
        } else {
            stored.insert(write.applied_to(Some(current.clone()), saved));
            self.chains.insert(write.id, (self.bulk.len(), current));
            self.bulk.push((vec![planned], write));
        }
        true
    }

    /// Turns each chain into one write, and gives `stored` the products back as they were read.
    pub(super) fn merge_chains(&mut self, catalog: &Catalog, stored: &mut Stored) {
        for (plans, first) in std::mem::take(&mut self.bulk) {
            let original = self.chains.remove(&first.id).map(|(_, product)| product);
            let merged = match (&original, stored.with_id(first.id)) {
                (Some(original), Some(result)) if plans.len() > 1 => {
                    let mut merged = catalog.prepare(Some(original), result.to_input());
                    if let Ok(Some(write)) = &mut merged {
                        withdrawn::renew(original, write);
                    }
                    merged
                }
                _ => Ok(Some(first)),
            };
            match merged {
                Ok(Some(write)) => self.bulk.push((plans, write)),
                Ok(None) => self.unwritten.extend(plans),
                // The drafts stay open, and later attempts take fewer of them.
                Err(_) => {}
            }
            if let Some(original) = original {
                stored.insert(original);
            }
        }
    }
}
