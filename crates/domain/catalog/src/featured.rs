//! The featured products of a category, which keep their place when their slugs change.
//!
//! A slug alone cannot identify a group over time: after a merchant has swapped the slugs of two jackets, both slugs still exist. So a
//! category stores each slug with the ids of its first and its last variant, as `SLUG ID ID`, and readers look up where these are now.

use std::collections::{HashMap, HashSet};

use serde_json::Value;
use stanchion_kernel::Uuid;

use crate::model::reject;
use crate::{Catalog, CatalogError, Category};

/// Number of groups whose variants are read at once.
const GROUPS: usize = 20;
/// Number of ids that are looked up at once.
const IDS: usize = 1_000;

/// Splits a stored entry into its slug and its ids.
fn parse(entry: &str) -> (&str, impl Iterator<Item = Uuid>) {
    let mut words = entry.split(' ');
    (
        words.next().unwrap_or_default(),
        words.filter_map(|id| id.parse().ok()),
    )
}

/// Returns the slug that an entry has now. It follows its variants only if all have left, so splitting one off does not move it.
fn follow<'a>(entry: &'a str, slugs: &'a HashMap<Uuid, String>) -> &'a str {
    let (saved, ids) = parse(entry);
    let now: Vec<_> = ids.filter_map(|id| slugs.get(&id)).collect();
    match now.first() {
        Some(first) if now.iter().all(|slug| *slug != saved) => first,
        _ => saved,
    }
}

impl Catalog {
    /// Replaces the slugs that a client has sent by entries to store.
    pub(crate) async fn pin_featured(&self, items: &mut [Value]) -> Result<(), CatalogError> {
        let sent: Vec<_> = items.iter().filter_map(Value::as_str).collect();
        let present = self.present_slugs(sent, true).await?;
        let mut entries = HashMap::new();
        for slugs in present
            .values()
            .map(String::as_str)
            .collect::<Vec<_>>()
            .chunks(GROUPS)
        {
            let variants = self.variants(slugs).await?;
            for group in variants.chunk_by(|one, next| one.slug == next.slug) {
                let first = &group[0];
                let last = &group[group.len() - 1];
                let slug = first.slug.clone().unwrap_or_default();
                let entry = format!("{slug} {} {}", first.id, last.id);
                entries.insert(slug, entry);
            }
        }
        let mut errors = Vec::new();
        let mut seen = HashSet::new();
        for (at, item) in items.iter_mut().enumerate() {
            let pointer = format!("/featured/{at}");
            match item
                .as_str()
                .and_then(|slug| entries.get(present.get(slug)?))
            {
                Some(entry) if seen.insert(entry) => *item = entry.clone().into(),
                Some(_) => reject(&mut errors, &pointer, "must not repeat an earlier product"),
                None => reject(&mut errors, &pointer, "must be the slug of a product"),
            }
        }
        if errors.is_empty() {
            Ok(())
        } else {
            Err(CatalogError::Invalid(errors))
        }
    }

    /// Replaces the stored entries of [`categories`](crate::backend::CategoryStore::categories) by their present slugs, and removes those
    /// without a product. Without `any_status`, only active products count.
    ///
    /// # Errors
    /// [`CatalogError::Store`].
    pub async fn resolve_featured(
        &self,
        categories: &mut [Category],
        any_status: bool,
    ) -> Result<(), CatalogError> {
        let entries = || categories.iter().flat_map(|category| &category.featured);
        let ids: HashSet<Uuid> = entries().flat_map(|entry| parse(entry).1).collect();
        let mut slugs = HashMap::new();
        for ids in ids.into_iter().collect::<Vec<_>>().chunks(IDS) {
            slugs.extend(self.slugs_of_products(ids).await?);
        }
        let followed = entries().map(|entry| follow(entry, &slugs));
        let mut present = self.present_slugs(followed.collect(), true).await?;
        if !any_status {
            // The slug of a draft can also be the old slug of an active product, which must not take its place.
            let wanted = present.values().map(String::as_str).collect();
            let active = self.present_slugs(wanted, false).await?;
            present.retain(|_, slug| active.get(slug) == Some(slug));
        }
        for category in categories {
            let entries = category.featured.iter();
            let mut seen = HashSet::new();
            let found = entries.filter_map(|entry| present.get(follow(entry, &slugs)));
            category.featured = found.filter(|slug| seen.insert(*slug)).cloned().collect();
        }
        Ok(())
    }
}
