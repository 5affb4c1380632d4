//! Rules of the category tree, without I/O.
//!
//! A backend lets one transaction at a time read all categories into a [`Tree`], change it and write the changed rows. So concurrent
//! changes cannot form a cycle, share a slug or exceed a bound together.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use serde_json::{Value, json};
use stanchion_kernel::{Timestamp, json};
use stanchion_store::feed::{Change, Kind};
use unicode_normalization::char::is_combining_mark;

use crate::backend::category_change;
use crate::model::{
    Category, CategoryEdit, CategoryInput, FieldError, MAX_CATEGORY, SavedCategory, check_line,
    check_text, reject,
};
use crate::row::Prepared;
use crate::{Catalog, CatalogError};

/// Largest number of categories.
pub const MAX_CATEGORIES: usize = 10_000;
/// Largest number of levels of the category tree.
pub const MAX_CATEGORY_DEPTH: usize = 8;
/// Largest number of featured products of a category.
pub const MAX_FEATURED: usize = 500;
/// Largest number of featured products of all categories together, which the list of categories contains.
const MAX_ALL_FEATURED: usize = 50_000;
/// Largest length of a description, in characters.
const MAX_DESCRIPTION: usize = 10_000;
const MAX_POSITION: i64 = 1_000_000;
/// Largest length of a derived slug, which leaves room for a number.
const MAX_DERIVED_SLUG: usize = MAX_CATEGORY - 10;

/// All categories of a catalog.
pub(crate) struct Tree {
    categories: BTreeMap<String, Category>,
    /// Name of the category with each slug.
    slugs: HashMap<String, String>,
    now: Timestamp,
    /// New and changed categories, which the backend must write.
    pub(crate) changed: Vec<Category>,
    /// Their entries for the change feed.
    pub(crate) changes: Vec<Change>,
}

impl Tree {
    pub(crate) fn new(all: Vec<Category>, now: Timestamp) -> Self {
        let slugs = all
            .iter()
            .map(|category| (category.slug.clone(), category.name.clone()));
        Self {
            slugs: slugs.collect(),
            categories: all
                .into_iter()
                .map(|category| (category.name.clone(), category))
                .collect(),
            now,
            changed: Vec::new(),
            changes: Vec::new(),
        }
    }

    /// Adds a category of a product with its ancestors, unless it exists.
    pub(crate) fn add(&mut self, name: &str) -> Result<(), CatalogError> {
        if self.categories.contains_key(name) {
            return Ok(());
        }
        let (mut parent, label) = split(name);
        if let Some(wanted) = parent {
            self.add(wanted)?;
            // A deep name must not reject a product, so the category stays at the lowest level.
            if self.lineage(wanted).count() >= MAX_CATEGORY_DEPTH {
                parent = self.categories[wanted].parent.as_deref();
            }
        }
        self.insert(Category {
            name: name.to_owned(),
            label: label.to_owned(),
            slug: self.free_slug(name),
            parent: parent.map(str::to_owned),
            position: 0,
            description: String::new(),
            featured: Vec::new(),
            created_at: self.now,
        })
    }

    /// Creates or changes a category.
    pub(crate) fn put(
        &mut self,
        name: &str,
        edit: &CategoryEdit,
    ) -> Result<SavedCategory, CatalogError> {
        let current = self.categories.get(name).cloned();
        let (named_parent, label) = split(name);
        let (mut document, patch) = match edit {
            CategoryEdit::Replace(fields) => (json!({"parent": named_parent}), fields),
            CategoryEdit::Patch(patch) => (
                json!(current.as_ref().ok_or(CatalogError::NotFound)?),
                patch,
            ),
        };
        json_patch::merge(&mut document, patch);
        let mut errors = Vec::new();
        check_line(&mut errors, "/name", name, MAX_CATEGORY);
        let sent_name = document.get("name").map(Value::as_str);
        if sent_name.is_some_and(|sent| sent != Some(name)) {
            reject(&mut errors, "/name", "cannot be changed; set `label`");
        }
        let document = json::without(document, &["name", "created_at"]);
        let input: CategoryInput = json::from_value(&document)?;
        if let Some(parent) = named_parent
            && errors.is_empty()
            && input.parent.as_deref() == named_parent
        {
            self.add(parent)?;
        }
        let category = Category {
            name: name.to_owned(),
            label: input.label.unwrap_or_else(|| label.to_owned()),
            slug: input.slug.unwrap_or_else(|| self.free_slug(name)),
            parent: input.parent,
            position: input.position.unwrap_or_default(),
            description: input.description.unwrap_or_default(),
            featured: input.featured.unwrap_or_default(),
            created_at: current
                .as_ref()
                .map_or(self.now, |category| category.created_at),
        };
        self.check(&mut errors, &category);
        if !errors.is_empty() {
            return Err(CatalogError::Invalid(errors));
        }
        if current.as_ref() != Some(&category) {
            self.insert(category.clone())?;
        }
        let is_new = current.is_none();
        Ok(SavedCategory { category, is_new })
    }

    fn check(&self, errors: &mut Vec<FieldError>, new: &Category) {
        check_line(errors, "/label", &new.label, MAX_CATEGORY);
        check_line(errors, "/slug", &new.slug, MAX_CATEGORY);
        if new.slug != slugify(&new.slug) {
            let rule =
                "must consist of lowercase letters and digits, with single hyphens between them";
            reject(errors, "/slug", rule);
        } else if let Some(other) = self
            .slugs
            .get(&new.slug)
            .filter(|owner| **owner != new.name)
        {
            reject(errors, "/slug", &format!("belongs to `{other}`"));
        }
        if !(0..=MAX_POSITION).contains(&new.position) {
            reject(errors, "/position", "must be from 0 to 1,000,000");
        }
        check_text(errors, "/description", &new.description, MAX_DESCRIPTION);
        let others = self
            .categories
            .values()
            .filter(|category| category.name != new.name);
        if new.featured.len() > MAX_FEATURED {
            reject(errors, "/featured", "must have at most 500 slugs");
        } else if new.featured.len()
            + others
                .map(|category| category.featured.len())
                .sum::<usize>()
            > MAX_ALL_FEATURED
        {
            reject(
                errors,
                "/featured",
                "would bring the total of featured products in all categories above 50,000",
            );
        }
        let Some(parent) = &new.parent else { return };
        let distance = |name: &String| {
            self.lineage(name)
                .position(|ancestor| ancestor.name == new.name)
        };
        let levels = 1 + self
            .categories
            .keys()
            .filter_map(distance)
            .max()
            .unwrap_or(0);
        if *parent == new.name || distance(parent).is_some() {
            let reason =
                "would form a cycle, because it is this category or one of its descendants";
            reject(errors, "/parent", reason);
        } else if !self.categories.contains_key(parent) {
            reject(errors, "/parent", "is not a category; create it first");
        } else if self.lineage(parent).count() + levels > MAX_CATEGORY_DEPTH {
            reject(errors, "/parent", "would give the tree more than 8 levels");
        }
    }

    fn insert(&mut self, new: Category) -> Result<(), CatalogError> {
        if self.categories.len() >= MAX_CATEGORIES && !self.categories.contains_key(&new.name) {
            return Err(CatalogError::TooManyCategories);
        }
        self.slugs.insert(new.slug.clone(), new.name.clone());
        let old = self.categories.insert(new.name.clone(), new.clone());
        let kind = old.map_or(Kind::Created, |_| Kind::Updated);
        self.changes
            .push(category_change(&new.name, kind, self.now));
        self.changed.push(new);
        Ok(())
    }

    /// Iterates over a category and its ancestors. It also ends in a cycle that someone has written to the database.
    fn lineage(&self, name: &str) -> impl Iterator<Item = &Category> {
        let parent = |child: &&Category| self.categories.get(child.parent.as_ref()?);
        std::iter::successors(self.categories.get(name), parent).take(MAX_CATEGORY_DEPTH)
    }

    /// Derives a slug from a name, with a number if another category has it.
    fn free_slug(&self, name: &str) -> String {
        let start: String = slugify(name).chars().take(MAX_DERIVED_SLUG).collect();
        let stem = match start.trim_end_matches('-') {
            "" => "category",
            stem => stem,
        };
        let mut slug = stem.to_owned();
        let mut number = 1;
        while self.slugs.get(&slug).is_some_and(|owner| owner != name) {
            number += 1;
            slug = format!("{stem}-{number}");
        }
        slug
    }
}

/// Splits a name into the name of its parent and its last part. A slash is part of the text at either end, next to a space or another
/// slash, and between digits, as in `1/2 inch`.
fn split(name: &str) -> (Option<&str>, &str) {
    let is_text = |c: char| c != '/' && !c.is_whitespace();
    let is_digit = |c: char| c.is_ascii_digit();
    let slashes = name.rmatch_indices('/');
    let mut splits = slashes.map(|(at, _)| (&name[..at], &name[at + 1..]));
    let split = splits.find(|(left, right)| {
        let is_fraction = left.ends_with(is_digit) && right.starts_with(is_digit);
        left.ends_with(is_text) && right.starts_with(is_text) && !is_fraction
    });
    split.map_or((None, name), |(parent, last)| (Some(parent), last))
}

pub(crate) fn slugify(text: &str) -> String {
    let lower = text.to_lowercase();
    let words = lower.split(|c: char| !c.is_alphanumeric() && !is_combining_mark(c));
    let mut words = words.filter(|word| !word.is_empty());
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |slug, word| slug + "-" + word)
}

/// Lists the categories and collections of products, each once.
pub(crate) fn names(products: &[Prepared]) -> Vec<&str> {
    let names = products.iter().flat_map(|new| new.product.categories());
    let unique_names: BTreeSet<_> = names.collect();
    unique_names.into_iter().collect()
}

impl Catalog {
    /// Lists the categories by name, with the present slugs of their featured products. Without `any_status`, only active products are
    /// featured, and a category needs an active product, in it or in a descendant.
    pub async fn list_categories(&self, any_status: bool) -> Result<Vec<Category>, CatalogError> {
        let mut all = self.categories().await?;
        if !any_status {
            let active = self.active_categories().await?;
            let tree = Tree::new(all.clone(), self.clock.now());
            let visible = active.iter().flat_map(|name| tree.lineage(name));
            let visible: HashSet<&str> = visible.map(|category| category.name.as_str()).collect();
            all.retain(|category| visible.contains(&*category.name));
        }
        self.resolve_featured(&mut all, any_status).await?;
        Ok(all)
    }

    /// Creates or changes a category like [`put_category`](crate::backend::CategoryStore::put_category), after checking that the products
    /// which it features exist.
    ///
    /// # Errors
    /// Those of `put_category`, and [`CatalogError::Invalid`] for a slug that is unknown or repeated.
    pub async fn save_category(
        &self,
        name: &str,
        mut edit: CategoryEdit,
    ) -> Result<SavedCategory, CatalogError> {
        let (CategoryEdit::Replace(fields) | CategoryEdit::Patch(fields)) = &mut edit;
        if let Some(Value::Array(items)) = fields.get_mut("featured")
            && items.len() <= MAX_FEATURED
        {
            self.pin_featured(items).await?;
        }
        let mut saved = self.put_category(name, edit).await?;
        self.resolve_featured(std::slice::from_mut(&mut saved.category), true)
            .await?;
        Ok(saved)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_slash_between_words_separates_levels() {
        for name in ["A//B", "/A", "A/", "/", "A / B", "1/2 inch", "2024/25"] {
            assert_eq!(split(name), (None, name));
        }
        assert_eq!(split("Pipes/1/2 inch"), (Some("Pipes"), "1/2 inch"));
        assert_eq!(split("服/上着/T"), (Some("服/上着"), "T"));
    }

    #[test]
    fn any_name_gives_a_valid_category_with_its_own_slug() {
        let mut tree = Tree::new(Vec::new(), Timestamp::from_micros(0));
        let long = "İ ".repeat(99) + "x";
        let deep = "a/".repeat(99) + "a";
        for name in ["C", "C++", "c 2", "+", "/", "เสื้อ", &long, &deep] {
            tree.add(name).unwrap();
        }
        let slugs: Vec<&str> = tree
            .changed
            .iter()
            .map(|category| category.slug.as_str())
            .collect();
        let expected = ["c", "c-2", "c-2-2", "category", "category-2", "เสื้อ"];
        assert_eq!(slugs[..6], expected);
        let mut errors = Vec::new();
        for category in &tree.changed {
            tree.check(&mut errors, category);
        }
        assert_eq!(errors, []);
    }
}
