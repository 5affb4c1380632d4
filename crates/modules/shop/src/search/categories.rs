//! The categories that the index keeps in memory, so that a category page needs no database.

use std::collections::{BTreeMap, HashMap, HashSet};

use stanchion_catalog::{Catalog, CatalogError, Category, MAX_CATEGORY_DEPTH};
use stanchion_search::Featured;

#[derive(Debug, Default)]
pub(crate) struct Categories {
    by_name: HashMap<String, (Category, Featured)>,
    /// The name for each slug.
    names: HashMap<String, String>,
    /// The slugs of all featured products.
    featured: HashSet<String>,
}

impl Categories {
    pub(super) async fn read(catalog: &Catalog) -> Result<Self, CatalogError> {
        let all = catalog.categories().await?;
        let slugs = all
            .iter()
            .flat_map(|it| &it.featured)
            .map(String::as_str)
            .collect();
        let (present, mut categories) =
            (catalog.present_slugs(slugs, true).await?, Self::default());
        for mut category in all {
            // A slug without a product stays, because the product may be created again.
            let slugs = std::mem::take(&mut category.featured).into_iter();
            let slugs =
                Vec::from_iter(slugs.map(|slug| present.get(&slug).cloned().unwrap_or(slug)));
            categories
                .names
                .insert(category.slug.clone(), category.name.clone());
            categories
                .by_name
                .insert(category.name.clone(), (category, Featured::new(&slugs)));
            categories.featured.extend(slugs);
        }
        Ok(categories)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Category> {
        self.by_name.get(name).map(|(category, _)| category)
    }

    /// Finds the category with a name, or else with a slug.
    pub(crate) fn find(&self, name_or_slug: &str) -> Option<&(Category, Featured)> {
        let by_slug = || self.by_name.get(self.names.get(name_or_slug)?);
        self.by_name.get(name_or_slug).or_else(by_slug)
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
        all.filter_map(|(it, _)| Some((it.name.clone(), it.parent.clone()?)))
            .collect()
    }

    pub(super) fn is_featured(&self, slug: &str) -> bool {
        self.featured.contains(slug)
    }
}
