//! The categories that the index keeps in memory, so that a category page needs no database.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use stanchion_catalog::{Catalog, CatalogError, Category, MAX_CATEGORY_DEPTH};
use stanchion_search::Featured;

#[derive(Debug, Default)]
pub(crate) struct Categories {
    by_name: HashMap<String, (Category, Featured)>,
    /// The name for each slug.
    names: HashMap<String, String>,
    /// Number of featured products that are stored, and of those that exist.
    stored_featured: usize,
    found_featured: usize,
}

impl Categories {
    pub(super) async fn read(catalog: &Catalog) -> Result<Self, CatalogError> {
        let count = |all: &[Category]| all.iter().map(|category| category.featured.len()).sum();
        let mut all = catalog.categories().await?;
        let stored_featured = count(&all);
        catalog.resolve_featured(&mut all, true).await?;
        let mut categories = Self {
            stored_featured,
            found_featured: count(&all),
            ..Self::default()
        };
        for mut category in all {
            let featured = Featured::new(&std::mem::take(&mut category.featured));
            categories
                .names
                .insert(category.slug.clone(), category.name.clone());
            categories
                .by_name
                .insert(category.name.clone(), (category, featured));
        }
        Ok(categories)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Category> {
        self.by_name.get(name).map(|(category, _)| category)
    }

    /// Finds the category with a name, or else with a slug.
    fn find(&self, name_or_slug: &str) -> Option<&(Category, Featured)> {
        let by_slug = || self.by_name.get(self.names.get(name_or_slug)?);
        self.by_name.get(name_or_slug).or_else(by_slug)
    }

    /// Finds the category of a query that has exactly one. Only such a query has a heading and featured products.
    pub(crate) fn find_only(&self, requested: &BTreeSet<String>) -> Option<&(Category, Featured)> {
        self.find(requested.first().filter(|_| requested.len() == 1)?)
    }

    /// Returns the name of a category. An unknown one stays as it is, and matches nothing.
    pub(super) fn name_of<'a>(&'a self, name_or_slug: &'a str) -> &'a str {
        self.find(name_or_slug)
            .map_or(name_or_slug, |(category, _)| &category.name)
    }

    /// Iterates over the ancestors of a category, from its parent upward.
    pub(crate) fn ancestors<'a>(
        &'a self,
        category: &'a Category,
    ) -> impl Iterator<Item = &'a Category> {
        let parent = |child: &&Category| self.get(child.parent.as_ref()?);
        std::iter::successors(parent(&category), parent).take(MAX_CATEGORY_DEPTH)
    }

    pub(super) fn parents(&self) -> BTreeMap<String, String> {
        let all = self.by_name.values();
        all.filter_map(|(category, _)| Some((category.name.clone(), category.parent.clone()?)))
            .collect()
    }

    /// Whether the featured products may have changed because a product had the slug `old` and now has `new`.
    pub(super) fn depend_on(&self, old: Option<&String>, new: Option<&String>) -> bool {
        match old {
            _ if old == new => false,
            Some(_) => self.stored_featured > 0,
            None => self.stored_featured > self.found_featured,
        }
    }
}
