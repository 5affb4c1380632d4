//! Rules of the category tree, without I/O.
//!
//! Only one transaction at a time reads categories into a [`Tree`], changes it and writes the
//! changed rows. So concurrent changes cannot form a cycle, share a slug or exceed a bound
//! together.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde_json::{Value, json};
use stanchion_kernel::{Timestamp, json};
use stanchion_store::feed::{Change, Kind};
use unicode_normalization::char::is_combining_mark;

use crate::edit::unknown;
use crate::model::check_texts::{TextOwner, check_translations, translated_bytes};
use crate::model::limits::{MAX_CATEGORY, MAX_CATEGORY_DESCRIPTION, MAX_SEO_DESCRIPTION};
use crate::model::{
    Category, CategoryEdit, CategoryInput, CategoryRule, FieldError, SavedCategory, Translations,
    check_line, check_text, reject,
};
use crate::{CATEGORY_TOPIC, CatalogError, SAME_BREADCRUMBS, Write};

/// Largest number of categories.
pub const MAX_CATEGORIES: usize = 10_000;
/// Largest number of levels of the category tree.
pub const MAX_CATEGORY_DEPTH: usize = 8;
/// Largest number of featured products of a category.
pub const MAX_FEATURED: usize = 500;
/// Largest number of featured products of all categories together, which the list of categories
/// contains.
const MAX_ALL_FEATURED: usize = 50_000;
/// Largest size of the translations of all categories together, because the tree is always read as
/// a whole.
const MAX_ALL_TRANSLATED_BYTES: usize = 64 << 20;
/// Largest length of a title for search engines, in characters.
const MAX_SEO_TITLE: usize = 200;
/// Largest number of old slugs of a category. The oldest one stops working first.
pub(crate) const MAX_OLD_SLUGS: usize = 20;
const MAX_POSITION: i64 = 1_000_000;
/// Largest length of a derived slug, which leaves room for a suffix.
const MAX_DERIVED_SLUG: usize = MAX_CATEGORY - 10;

/// All categories of a catalog, or those that one change depends on.
pub(crate) struct Tree {
    categories: BTreeMap<String, Category>,
    /// Number of the categories that were not read.
    unread: usize,
    /// Key of the category that each current or old slug leads to.
    slugs: HashMap<String, String>,
    /// Highest position below each parent.
    last_positions: HashMap<Option<String>, i64>,
    pub(crate) now: Timestamp,
    /// New and changed categories, which must be written.
    pub(crate) changed: Vec<Category>,
    /// Entries for the change feed.
    pub(crate) changes: Vec<Change>,
}

/// Whether a category still has the values that [`Tree::add`] gives it, apart from the position,
/// which depends on its siblings.
pub(crate) fn is_automatic(category: &Category) -> bool {
    let mut alone = Tree::new(Vec::new(), category.created_at);
    let first = Category {
        position: 0,
        ..category.clone()
    };
    alone.add(&category.key).is_ok() && alone.get(&category.key) == Some(&first)
}

impl Tree {
    pub(crate) fn new(all: Vec<Category>, now: Timestamp) -> Self {
        let mut slugs = HashMap::new();
        let mut last_positions = HashMap::new();
        for category in &all {
            note_position(&mut last_positions, category);
            for slug in category.old_slugs.iter().chain([&category.slug]) {
                slugs.insert(slug.clone(), category.key.clone());
            }
        }
        Self {
            unread: 0,
            slugs,
            last_positions,
            categories: all
                .into_iter()
                .map(|category| (category.key.clone(), category))
                .collect(),
            now,
            changed: Vec::new(),
            changes: Vec::new(),
        }
    }

    /// Creates a tree with some of the `total` categories.
    pub(crate) fn part(some: Vec<Category>, total: usize, now: Timestamp) -> Self {
        Self {
            unread: total.saturating_sub(some.len()),
            ..Self::new(some, now)
        }
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Category> {
        self.categories.get(key)
    }

    /// Adds a category of a product with its ancestors, unless it exists. Each comes after its
    /// siblings in the menu.
    pub(crate) fn add(&mut self, key: &str) -> Result<(), CatalogError> {
        if self.categories.contains_key(key) {
            return Ok(());
        }
        let (mut parent, name) = split(key);
        if let Some(wanted) = parent {
            self.add(wanted)?;
            // A deep key must not reject a product, so the category stays at the lowest level.
            if self.lineage(wanted).count() >= MAX_CATEGORY_DEPTH {
                parent = self.categories[wanted].parent.as_deref();
            }
        }
        let parent = parent.map(str::to_owned);
        let last = self.last_positions.get(&parent);
        let position = last.map_or(0, |last| last.saturating_add(1).min(MAX_POSITION));
        self.insert(Category {
            key: key.to_owned(),
            name: name.to_owned(),
            slug: self.free_slug(key),
            parent,
            position,
            description: String::new(),
            seo_title: None,
            seo_description: None,
            in_menu: true,
            featured: Vec::new(),
            rule: None,
            created_at: self.now,
            old_slugs: Vec::new(),
            translations: Translations::new(),
        })
    }

    /// Creates or changes a category. `translate` changes its translations once it has its new
    /// originals, and returns the invalid fields.
    pub(crate) fn put(
        &mut self,
        key: &str,
        edit: &CategoryEdit,
        translate: impl FnOnce(&mut Category) -> Vec<FieldError>,
    ) -> Result<SavedCategory, CatalogError> {
        let current = self.categories.get(key).cloned();
        let (implied_parent, name) = split(key);
        let mut document = match (&current, edit) {
            (Some(current), _) => json!(current),
            (None, CategoryEdit::Put(_)) => json!({"parent": implied_parent}),
            (None, CategoryEdit::Patch(_)) => return Err(CatalogError::NotFound),
        };
        let (CategoryEdit::Put(patch) | CategoryEdit::Patch(patch)) = edit;
        merge(&mut document, patch)?;
        let mut errors = Vec::new();
        check_line(&mut errors, "/key", key, MAX_CATEGORY);
        let sent_key = document.get("key").filter(|sent| !sent.is_null());
        if sent_key.is_some_and(|sent| sent != key) {
            reject(&mut errors, "/key", "cannot be changed; set `name`");
        }
        let document = json::without(document, &["key", "created_at", "translations"]);
        let input: CategoryInput = json::from_value(&document)?;
        if let Some(parent) = implied_parent
            && errors.is_empty()
            && input.parent.as_deref() == implied_parent
        {
            self.add(parent)?;
        }
        let slug = input.slug.unwrap_or_else(|| self.free_slug(key));
        let old_slugs = current
            .as_ref()
            .map(|category| old_slugs_after(category, &slug))
            .unwrap_or_default();
        let stored_translations = current.as_ref().map(|category| &category.translations);
        let mut category = Category {
            key: key.to_owned(),
            name: input.name.unwrap_or_else(|| name.to_owned()),
            slug,
            parent: input.parent,
            position: input.position.unwrap_or_default(),
            description: input.description.unwrap_or_default(),
            seo_title: input.seo_title,
            seo_description: input.seo_description,
            in_menu: input.in_menu.unwrap_or(true),
            featured: input.featured.unwrap_or_default(),
            rule: input.rule,
            created_at: current
                .as_ref()
                .map_or(self.now, |category| category.created_at),
            old_slugs,
            translations: stored_translations.cloned().unwrap_or_default(),
        };
        errors.extend(translate(&mut category));
        check_translations(
            &mut errors,
            &mut category.translations,
            TextOwner::Category,
            stored_translations,
        );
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
        check_line(errors, "/name", &new.name, MAX_CATEGORY);
        check_line(errors, "/slug", &new.slug, MAX_CATEGORY);
        if new.slug != slugify(&new.slug) {
            let rule =
                "must consist of lowercase letters and digits, with single hyphens between them";
            reject(errors, "/slug", rule);
        } else if let Some(other) = self.slugs.get(&new.slug)
            && *other != new.key
            && self.categories[other].slug == new.slug
        {
            reject(errors, "/slug", &format!("belongs to `{other}`"));
        }
        if !(0..=MAX_POSITION).contains(&new.position) {
            reject(errors, "/position", "must be from 0 to 1,000,000");
        }
        check_text(
            errors,
            "/description",
            &new.description,
            MAX_CATEGORY_DESCRIPTION,
        );
        if let Some(title) = &new.seo_title {
            check_line(errors, "/seo_title", title, MAX_SEO_TITLE);
        }
        if let Some(summary) = &new.seo_description {
            check_line(errors, "/seo_description", summary, MAX_SEO_DESCRIPTION);
        }
        if let Some(rule) = &new.rule
            && let Err(invalid) = rule.parse()
        {
            errors.extend(invalid);
        }
        let others = self
            .categories
            .values()
            .filter(|category| category.key != new.key);
        let translated: usize = others
            .clone()
            .chain([new])
            .map(|category| translated_bytes(&category.translations))
            .sum();
        if translated > MAX_ALL_TRANSLATED_BYTES {
            reject(
                errors,
                "/translations",
                "would bring the translations of all categories above 64 MiB",
            );
        }
        if new.featured.len() > MAX_FEATURED {
            reject(errors, "/featured", "must have at most 500 products");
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
        let distance = |key: &String| {
            self.lineage(key)
                .position(|ancestor| ancestor.key == new.key)
        };
        let levels = 1 + self
            .categories
            .keys()
            .filter_map(distance)
            .max()
            .unwrap_or(0);
        if *parent == new.key || distance(parent).is_some() {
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
        let total = self.categories.len() + self.unread;
        if total >= MAX_CATEGORIES && !self.categories.contains_key(&new.key) {
            return Err(CatalogError::TooManyCategories);
        }
        if let Some(owner) = self.slugs.insert(new.slug.clone(), new.key.clone())
            && owner != new.key
            && let Some(previous) = self.categories.get_mut(&owner)
        {
            // Clients do not see old slugs, so the previous owner needs no entry in the change
            // feed.
            previous.old_slugs.retain(|slug| *slug != new.slug);
            self.changed.push(previous.clone());
        }
        note_position(&mut self.last_positions, &new);
        let old = self.categories.insert(new.key.clone(), new.clone());
        let kind = old.as_ref().map_or(Kind::Created, |_| Kind::Updated);
        let mut change = category_change(&new.key, kind, self.now);
        if old.is_some_and(|old| {
            old.name == new.name
                && old.slug == new.slug
                && old.parent == new.parent
                && translated_names(&old).eq(translated_names(&new))
        }) {
            change.state = Some(SAME_BREADCRUMBS.into());
        }
        self.changes.push(change);
        self.changed.push(new);
        Ok(())
    }

    /// Iterates over a category and its ancestors. It also ends in a cycle that someone has written
    /// to the database.
    pub(crate) fn lineage(&self, key: &str) -> impl Iterator<Item = &Category> {
        let parent = |child: &&Category| self.categories.get(child.parent.as_ref()?);
        std::iter::successors(self.categories.get(key), parent).take(MAX_CATEGORY_DEPTH)
    }

    /// Derives a slug from a key, with a number if it is a current or old slug of another category.
    fn free_slug(&self, key: &str) -> String {
        let stem = first_slug(key);
        let mut slug = stem.clone();
        let mut number = 1;
        while self.slugs.get(&slug).is_some_and(|owner| owner != key) {
            number += 1;
            slug = format!("{stem}-{number}");
        }
        slug
    }
}

/// Returns the slug that a key gets unless another category has it.
pub(crate) fn first_slug(key: &str) -> String {
    match slug_stem(key) {
        stem if stem.is_empty() => "category".to_owned(),
        stem => stem,
    }
}

/// Applies a JSON Merge Patch to the document of a category.
fn merge(document: &mut Value, patch: &Value) -> Result<(), FieldError> {
    // A rule is replaced as a whole. Merging it with the old lists would publish other products
    // than its preview has shown.
    if patch.get("rule").is_some() {
        document["rule"] = Value::Null;
    }
    json_patch::merge(document, patch);
    if let Value::Object(sent) = patch {
        unknown::reject_view(sent)?;
        unknown::restore_nulls::<CategoryInput>(document, sent);
    }
    if let Value::Object(sent) = &patch["rule"] {
        unknown::restore_nulls::<CategoryRule>(&mut document["rule"], sent);
    }
    Ok(())
}

fn note_position(last_positions: &mut HashMap<Option<String>, i64>, category: &Category) {
    let last = last_positions.entry(category.parent.clone()).or_default();
    *last = category.position.max(*last);
}

/// Iterates over the locales in which a category has a name, and those names.
fn translated_names(category: &Category) -> impl Iterator<Item = (&String, &String)> {
    category
        .translations
        .iter()
        .filter_map(|(tag, translation)| Some((tag, translation.texts.name.as_ref()?)))
}

/// Returns the old slugs that a category has once its slug is `new_slug`.
fn old_slugs_after(category: &Category, new_slug: &str) -> Vec<String> {
    let known = category.old_slugs.iter().chain([&category.slug]);
    let mut slugs: Vec<String> = known.filter(|slug| *slug != new_slug).cloned().collect();
    slugs.split_off(slugs.len().saturating_sub(MAX_OLD_SLUGS))
}

/// Splits a key into the key of its parent and its last part. A slash is part of the text at either
/// end, next to a space or another slash, and between digits, as in `1/2 inch`.
pub(crate) fn split(key: &str) -> (Option<&str>, &str) {
    let is_text = |c: char| c != '/' && !c.is_whitespace();
    let is_digit = |c: char| c.is_ascii_digit();
    let slashes = key.rmatch_indices('/');
    let mut splits = slashes.map(|(at, _)| (&key[..at], &key[at + 1..]));
    let split = splits.find(|(left, right)| {
        let is_fraction = left.ends_with(is_digit) && right.starts_with(is_digit);
        left.ends_with(is_text) && right.starts_with(is_text) && !is_fraction
    });
    split.map_or((None, key), |(parent, last)| (Some(parent), last))
}

/// Derives the start of a slug from a name or a key. It is empty if the text has no letters or
/// digits.
pub(crate) fn slug_stem(text: &str) -> String {
    let start: String = slugify(text).chars().take(MAX_DERIVED_SLUG).collect();
    start.trim_end_matches('-').to_owned()
}

/// Joins the words of a text with `-`, in lowercase.
pub fn slugify(text: &str) -> String {
    let lower = text.to_lowercase();
    let words = lower.split(|c: char| !c.is_alphanumeric() && !is_combining_mark(c));
    let mut words = words.filter(|word| !word.is_empty());
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |slug, word| slug + "-" + word)
}

/// Lists the keys of the categories that writes may add to their products, each once.
pub(crate) fn category_keys<'a>(writes: impl IntoIterator<Item = &'a Write>) -> Vec<&'a str> {
    let changing = writes.into_iter().filter(|write| write.changes_fields);
    let keys = changing.flat_map(|write| &write.fields.categories);
    let unique_keys: BTreeSet<_> = keys.map(String::as_str).collect();
    unique_keys.into_iter().collect()
}

/// Returns the entry of the change feed for a category.
pub(crate) fn category_change(key: &str, kind: Kind, now: Timestamp) -> Change {
    Change {
        topic: CATEGORY_TOPIC.into(),
        key: key.to_owned(),
        version: now.as_micros(),
        kind,
        state: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edit::translations::TranslationsEdit;

    #[test]
    fn only_a_slash_between_words_separates_levels() {
        for key in ["A//B", "/A", "A/", "/", "A / B", "1/2 inch", "2024/25"] {
            assert_eq!(split(key), (None, key));
        }
        assert_eq!(split("Pipes/1/2 inch"), (Some("Pipes"), "1/2 inch"));
        assert_eq!(split("服/上着/T"), (Some("服/上着"), "T"));
    }

    #[test]
    fn an_entry_says_whether_breadcrumbs_stay_the_same() {
        let mut tree = Tree::new(Vec::new(), Timestamp::from_micros(0));
        tree.add("a/b").unwrap();
        for (patch, expected) in [
            (json!({"position": 1}), Some(SAME_BREADCRUMBS)),
            (json!({"name": "New"}), None),
            (json!({"slug": "new"}), None),
            (json!({"parent": null}), None),
            (
                json!({"translations": {"fr": {"seo_title": "Neuf"}}}),
                Some(SAME_BREADCRUMBS),
            ),
            (json!({"translations": {"fr": {"name": "Neuf"}}}), None),
        ] {
            tree.changes.clear();
            let translate = |category: &mut Category| {
                TranslationsEdit::apply_to_category(
                    category,
                    &patch["translations"],
                    &BTreeSet::from(["fr".to_owned()]),
                )
            };
            tree.put("a/b", &CategoryEdit::Patch(patch.clone()), translate)
                .unwrap();
            assert_eq!(tree.changes[0].state.as_deref(), expected);
        }
    }

    #[test]
    fn any_key_gives_a_valid_category_with_its_own_slug() {
        let mut tree = Tree::new(Vec::new(), Timestamp::from_micros(0));
        let long = "İ ".repeat(99) + "x";
        let deep = "a/".repeat(99) + "a";
        for key in ["C", "C++", "c 2", "+", "/", "เสื้อ", &long, &deep] {
            tree.add(key).unwrap();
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
