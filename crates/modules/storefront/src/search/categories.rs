//! The categories that the index keeps in memory, so that a category page needs no database.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use stanchion_catalog::{
    Catalog, CatalogError, Category, Fallbacks, MAX_CATEGORY_DEPTH, TextField,
};
use stanchion_search::{Featured, Rule};

use super::parse_rule;

#[derive(Debug, Default)]
pub(crate) struct Categories {
    by_key: HashMap<String, (Category, Featured)>,
    /// The key for each current or old slug.
    keys: HashMap<String, String>,
    /// Keys of the categories with a rule, and of their ancestors.
    with_rule_within: HashSet<String>,
}

/// Finds the best translation of a category's text.
pub(crate) fn category_translation<'a>(
    category: &'a Category,
    field: TextField,
    fallbacks: Option<&Fallbacks>,
) -> Option<&'a str> {
    fallbacks?
        .locales()
        .iter()
        .filter_map(|locale| category.translations.get(locale.tag.as_str()))
        .find_map(|translation| translation.texts.get(field))
}

pub(crate) fn category_name<'a>(category: &'a Category, fallbacks: Option<&Fallbacks>) -> &'a str {
    category_translation(category, TextField::Name, fallbacks).unwrap_or(&category.name)
}

impl Categories {
    pub(super) async fn read(catalog: &Catalog) -> Result<Self, CatalogError> {
        let mut categories = Self::default();
        for mut category in catalog.categories().await? {
            let featured = Featured::new(&std::mem::take(&mut category.featured));
            for slug in category.old_slugs.iter().chain([&category.slug]) {
                categories.keys.insert(slug.clone(), category.key.clone());
            }
            categories
                .by_key
                .insert(category.key.clone(), (category, featured));
        }
        let all = categories.by_key.values().map(|(category, _)| category);
        categories.with_rule_within = all
            .filter(|category| category.rule.is_some())
            .flat_map(|category| categories.ancestors(category).chain([category]))
            .map(|category| category.key.clone())
            .collect();
        Ok(categories)
    }

    pub(super) fn has_rules(&self) -> bool {
        !self.with_rule_within.is_empty()
    }

    /// Whether a category or one of its descendants has a rule.
    pub(super) fn has_rule_within(&self, key: &str) -> bool {
        self.with_rule_within.contains(key)
    }

    /// Returns the rules by the key of their category. A damaged one adds no products.
    pub(super) fn rules(&self) -> BTreeMap<String, Rule> {
        let mut rules = BTreeMap::new();
        for (key, (category, _)) in &self.by_key {
            match category.rule.as_ref().map(parse_rule) {
                Some(Ok(mut rule)) => {
                    self.resolve_slugs(&mut rule);
                    rules.insert(key.clone(), rule);
                }
                Some(Err(_)) => tracing::warn!(
                    category = key,
                    "a category's rule is invalid and has no effect; replace it"
                ),
                None => {}
            }
        }
        rules
    }

    /// Replaces the categories in a rule with their keys, and returns them as they were written.
    pub(super) fn resolve_slugs(&self, rule: &mut Rule) -> Vec<String> {
        let mut written = Vec::new();
        for category in rule.categories_mut() {
            let key = self.key_of(category).to_owned();
            written.push(std::mem::replace(category, key));
        }
        written
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Category> {
        self.by_key.get(key).map(|(category, _)| category)
    }

    /// Finds the category with a key, or else with a current or old slug.
    fn find(&self, key_or_slug: &str) -> Option<&(Category, Featured)> {
        let by_slug = || self.by_key.get(self.keys.get(key_or_slug)?);
        self.by_key.get(key_or_slug).or_else(by_slug)
    }

    /// Finds the category of a query that has exactly one. Only such a query has a heading and
    /// featured products.
    pub(crate) fn find_only(&self, requested: &BTreeSet<String>) -> Option<&(Category, Featured)> {
        self.find(requested.first().filter(|_| requested.len() == 1)?)
    }

    /// Returns the key of a category. An unknown one stays as it is, and matches nothing.
    pub(super) fn key_of<'a>(&'a self, key_or_slug: &'a str) -> &'a str {
        self.find(key_or_slug)
            .map_or(key_or_slug, |(category, _)| &category.key)
    }

    /// Iterates over the ancestors of a category, from its parent upward.
    pub(crate) fn ancestors<'a>(
        &'a self,
        category: &'a Category,
    ) -> impl Iterator<Item = &'a Category> {
        let parent = |child: &&Category| self.get(child.parent.as_ref()?);
        std::iter::successors(parent(&category), parent).take(MAX_CATEGORY_DEPTH)
    }

    /// Returns the names from the top level down to each category, such as `Men/Tops`, by its key.
    pub(super) fn paths(&self, fallbacks: Option<&Fallbacks>) -> BTreeMap<String, String> {
        let mut paths = BTreeMap::new();
        for (key, (category, _)) in &self.by_key {
            let mut names = vec![category_name(category, fallbacks)];
            names.extend(
                self.ancestors(category)
                    .map(|ancestor| category_name(ancestor, fallbacks)),
            );
            names.reverse();
            paths.insert(key.clone(), names.join("/"));
        }
        paths
    }

    pub(super) fn parents(&self) -> BTreeMap<String, String> {
        let all = self.by_key.values();
        all.filter_map(|(category, _)| Some((category.key.clone(), category.parent.clone()?)))
            .collect()
    }
}
