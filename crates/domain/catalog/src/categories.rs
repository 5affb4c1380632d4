//! The category tree in the database. Its rules are in [`Tree`]. Writes of products add their
//! missing categories.

use std::collections::{BTreeSet, HashMap, HashSet};

use rusqlite::Connection;
use serde::{Deserialize as _, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::feed::{Kind, append, append_sqlite};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Statement, Store, StoreError, Tx};

use crate::edit::translations::TranslationsEdit;
use crate::history::CategoryStep;
use crate::model::limits::MAX_CATEGORY;
use crate::model::{
    Category, CategoryEdit, CategoryLink, FieldError, SavedCategory, Translations, reject,
};
use crate::pages::Breadcrumb;
use crate::reads::visibility;
use crate::row::{read_breadcrumb, read_category};
use crate::sql::{json, statement, texts};
use crate::translating::{Entry, Outcome, translate_texts};
use crate::tree::{Tree, category_change, category_keys, first_slug, slugify, split};
use crate::{Catalog, CatalogError, MAX_FEATURED, TextOwner, Write};

static ALL: Statement = statement(
    "category_list",
    r#"SELECT key, name, slug, parent, position, description, seo_title, seo_description, in_menu, featured, rule, old_slugs, created_at,
        CAST(translations AS text) AS translations
    FROM stanchion_catalog.categories ORDER BY key
    COLLATE "C" --? postgres"#,
);
static AROUND: Statement = statement("category_around", include_str!("categories/around.sql"));
static KNOWN: Statement = statement(
    "category_known",
    "SELECT key FROM stanchion_catalog.categories WHERE key {in texts $1}",
);
static DELETE: Statement = statement(
    "category_delete",
    "DELETE FROM stanchion_catalog.categories WHERE key = $1 RETURNING key",
);
pub(crate) static PATH: Statement = statement("category_path", include_str!("categories/path.sql"));
static SAVE: Statement = statement("category_put", include_str!("categories/save.sql"));
pub(crate) static ACTIVE: Statement =
    statement("category_active", include_str!("categories/active.sql"));
pub(crate) static IN_USE: Statement =
    statement("category_in_use", include_str!("categories/in_use.sql"));

impl Catalog {
    /// Lists all categories by key, at most [`MAX_CATEGORIES`](crate::MAX_CATEGORIES). Their
    /// `featured` is as stored, so it can contain products that are deleted or not public; see
    /// [`Catalog::resolve_featured`].
    pub async fn categories(&self) -> Result<Vec<Category>, CatalogError> {
        let query = ALL.query();
        Ok(query.read(&self.store, read_category).await?)
    }

    /// Lists the categories by key. Without `any_status`, only public products are featured, and a
    /// category needs a public product in it or in a descendant. The database does not know what a
    /// rule matches, so `filled_by_rules` has the keys of the categories whose rule adds one.
    pub async fn list_categories(
        &self,
        any_status: bool,
        filled_by_rules: &BTreeSet<String>,
    ) -> Result<Vec<Category>, CatalogError> {
        let mut all = self.categories().await?;
        if !any_status {
            let active = self.active_categories().await?;
            let tree = Tree::new(all.clone(), self.store.clock().now());
            let ruled = all
                .iter()
                .filter(|category| category.rule.is_some())
                .map(|category| &category.key)
                .filter(|key| filled_by_rules.contains(*key));
            let visible = active.iter().chain(ruled).flat_map(|key| tree.lineage(key));
            let visible: HashSet<&str> = visible.map(|category| category.key.as_str()).collect();
            all.retain(|category| visible.contains(&*category.key));
        }
        self.resolve_featured(&mut all, any_status).await?;
        Ok(all)
    }

    /// Removes the deleted products from `featured`, and without `any_status` also those that are
    /// not public.
    pub async fn resolve_featured(
        &self,
        categories: &mut [Category],
        any_status: bool,
    ) -> Result<(), CatalogError> {
        let mut ids = Vec::new();
        for category in &*categories {
            ids.extend_from_slice(&category.featured);
        }
        let found = visibility(&self.store, &ids).await?;
        let is_shown = |id: &Uuid| {
            found
                .get(id)
                .is_some_and(|is_public| *is_public || any_status)
        };
        for category in categories {
            category.featured.retain(is_shown);
        }
        Ok(())
    }

    /// Lists the ancestors of a category, from the top level down to the category itself. The
    /// category is looked up by key, then by current slug, then by old slug. The list is empty if
    /// there is no such category. Concurrent calls share a query.
    pub async fn category_path(
        &self,
        key_or_slug: &str,
    ) -> Result<Vec<CategoryLink>, CatalogError> {
        let path = self.breadcrumbs(key_or_slug).await?;
        Ok(path.into_iter().map(|breadcrumb| breadcrumb.link).collect())
    }

    /// Like [`Catalog::category_path`], with the translated names.
    pub(crate) async fn breadcrumbs(
        &self,
        key_or_slug: &str,
    ) -> Result<Vec<Breadcrumb>, CatalogError> {
        let wanted = vec![key_or_slug.to_owned()];
        let mut paths = self.reads.category_paths.read(wanted).await?;
        Ok(paths.pop().unwrap_or_default())
    }

    /// Lists the keys of the categories of public products, in any order and without their
    /// ancestors.
    pub async fn active_categories(&self) -> Result<Vec<String>, CatalogError> {
        let query = ACTIVE.query();
        Ok(query.read(&self.store, |row| row.lossy_text("key")).await?)
    }

    /// Creates or changes a category. An edit without effect writes nothing.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`], also for a cycle and for a featured product that is unknown or
    /// repeated; [`CatalogError::InvalidPatch`], [`CatalogError::TooManyCategories`], or
    /// [`CatalogError::NotFound`] for a patch.
    pub async fn put_category(
        &self,
        key: &str,
        edit: CategoryEdit,
    ) -> Result<SavedCategory, CatalogError> {
        self.check_featured(&edit).await?;
        let (CategoryEdit::Put(fields) | CategoryEdit::Patch(fields)) = &edit;
        let sent = fields.get("translations");
        let locales = match sent {
            Some(_) => self.locale_tags().await?,
            None => BTreeSet::new(),
        };
        let translate = |category: &mut Category| match sent {
            Some(sent) => TranslationsEdit::apply_to_category(category, sent, &locales),
            None => Vec::new(),
        };
        let mut tx = self.store.begin().await?;
        let tree = lock_tree_around(&mut tx, key, fields).await?;
        let mut saved = self
            .put_in_tree(&mut tx, tree, key, &edit, translate)
            .await?;
        tx.commit().await?;
        let category = std::slice::from_mut(&mut saved.category);
        self.resolve_featured(category, true).await?;
        Ok(saved)
    }

    /// Applies translators' entries to the categories with these keys, and returns the outcomes in
    /// the same order.
    pub async fn translate_categories(
        &self,
        groups: &[(&str, &[Entry])],
    ) -> Result<Vec<Vec<Outcome>>, CatalogError> {
        let mut tx = self.store.begin().await?;
        let mut tree = lock_tree(&mut tx).await?;
        let no_edit = CategoryEdit::Patch(serde_json::json!({}));
        let mut changes = Vec::new();
        let mut all_outcomes = Vec::new();
        for &(key, entries) in groups {
            let before = tree.get(key).cloned();
            let mut outcomes = Vec::new();
            let translate = |category: &mut Category| {
                (category.translations, outcomes) = translate_texts(
                    TextOwner::Category,
                    category.originals(),
                    &category.translations,
                    entries,
                );
                Vec::new()
            };
            match tree.put(key, &no_edit, translate) {
                Ok(saved) => changes.extend(before.map(|before| (before, saved.category))),
                Err(error) => outcomes = vec![Outcome::failed(&error); entries.len()],
            }
            all_outcomes.push(outcomes);
        }
        self.record_categories(&mut tx, &changes, tree.now).await?;
        save(&mut tx, tree).await?;
        tx.commit().await?;
        Ok(all_outcomes)
    }

    /// Deletes a category without products and subcategories.
    ///
    /// # Errors
    /// [`CatalogError::NotFound`] or [`CatalogError::CategoryInUse`].
    pub async fn delete_category(&self, key: &str) -> Result<(), CatalogError> {
        let mut tx = self.store.begin().await?;
        let tree = lock_tree(&mut tx).await?;
        self.delete_from_tree(&mut tx, tree, key).await?;
        Ok(tx.commit().await?)
    }

    /// Applies the undo of a category's change.
    ///
    /// # Errors
    /// Those of [`Catalog::put_category`] and [`Catalog::delete_category`], or
    /// [`StoreError::Conflict`] if the category has changed since the step was planned.
    pub async fn revert_category(
        &self,
        tx: &mut Tx,
        step: &CategoryStep,
    ) -> Result<(), CatalogError> {
        let tree = lock_tree(tx).await?;
        if tree.get(&step.key) != step.current.as_ref() {
            return Err(StoreError::Conflict("the category has changed".into()).into());
        }
        let translate = |category: &mut Category| {
            category.translations = step.translations();
            Vec::new()
        };
        match step.to_edit() {
            Some(edit) => self
                .put_in_tree(tx, tree, &step.key, &edit, translate)
                .await
                .map(drop),
            None => self.delete_from_tree(tx, tree, &step.key).await,
        }
    }

    async fn put_in_tree(
        &self,
        tx: &mut Tx,
        mut tree: Tree,
        key: &str,
        edit: &CategoryEdit,
        translate: impl FnOnce(&mut Category) -> Vec<FieldError>,
    ) -> Result<SavedCategory, CatalogError> {
        let before = tree.get(key).cloned();
        let saved = tree.put(key, edit, translate)?;
        self.record_category(tx, before.as_ref(), Some(&saved.category), tree.now)
            .await?;
        save(tx, tree).await?;
        Ok(saved)
    }

    async fn delete_from_tree(
        &self,
        tx: &mut Tx,
        tree: Tree,
        key: &str,
    ) -> Result<(), CatalogError> {
        self.check_unused(tx, key).await?;
        // The deletion waits for writers of products in this category, which can in turn wait for
        // the tree.
        tx.shorten_lock_timeout().await?;
        let delete = DELETE.query().bind(key.to_owned());
        if delete.run_in(tx, |_| Ok(())).await?.is_empty() {
            return Err(CatalogError::NotFound);
        }
        self.check_unused(tx, key).await?;
        self.record_category(tx, tree.get(key), None, tree.now)
            .await?;
        Ok(append(tx, vec![category_change(key, Kind::Deleted, tree.now)]).await?)
    }

    /// Creates the missing categories of writes in a transaction of their own, so that an import's
    /// batch does not lock the tree.
    ///
    /// # Errors
    /// [`CatalogError::TooManyCategories`].
    pub async fn add_categories(&self, writes: &[Write]) -> Result<(), CatalogError> {
        let keys = category_keys(writes);
        if keys.is_empty() {
            return Ok(());
        }
        let known = KNOWN.query().bind(texts(&keys));
        if known.read(&self.store, |_| Ok(())).await?.len() == keys.len() {
            return Ok(());
        }
        let mut tx = self.store.begin().await?;
        add(&mut tx, &keys).await?;
        Ok(tx.commit().await?)
    }

    /// Checks that the products exist that an edit features. [`Tree::put`] rejects a malformed or
    /// overlong list.
    async fn check_featured(&self, edit: &CategoryEdit) -> Result<(), CatalogError> {
        let (CategoryEdit::Put(fields) | CategoryEdit::Patch(fields)) = edit;
        let ids = Vec::<Uuid>::deserialize(&fields["featured"]).unwrap_or_default();
        if ids.len() > MAX_FEATURED {
            return Ok(());
        }
        let found = visibility(&self.store, &ids).await?;
        let mut errors = Vec::new();
        for (at, id) in ids.iter().enumerate() {
            let pointer = format!("/featured/{at}");
            if !found.contains_key(id) {
                reject(&mut errors, &pointer, "must be the id of a product");
            } else if ids[..at].contains(id) {
                reject(&mut errors, &pointer, "must not repeat an earlier product");
            }
        }
        FieldError::none_in(errors)
    }

    async fn check_unused(&self, tx: &mut Tx, key: &str) -> Result<(), CatalogError> {
        let query = IN_USE.query().bind(key.to_owned());
        let is_used = query.run_in(tx, |row| row.get::<bool>("is_used")).await?;
        if is_used.contains(&true) {
            return Err(CatalogError::CategoryInUse);
        }
        Ok(())
    }
}

/// Creates those of these categories that are missing.
pub(crate) async fn add(tx: &mut Tx, keys: &[&str]) -> Result<(), CatalogError> {
    let mut tree = lock_tree(tx).await?;
    for key in keys {
        tree.add(key)?;
    }
    Ok(save(tx, tree).await?)
}

/// Like [`add`], on SQLite's writer thread. It reads the tree only if a category is missing.
pub(crate) fn add_on_sqlite(
    connection: &Connection,
    now: Timestamp,
    keys: &[&str],
) -> Result<(), CatalogError> {
    if keys.is_empty() || KNOWN.rows(connection, [texts(keys)], |_| Ok(()))?.len() == keys.len() {
        return Ok(());
    }
    let mut tree = Tree::new(ALL.rows(connection, [], read_category)?, now);
    for key in keys {
        tree.add(key)?;
    }
    SAVE.execute(connection, (changed_rows(&tree), now.as_micros()))?;
    Ok(append_sqlite(connection, now, &tree.changes)?)
}

/// Keeps others from changing the tree until the transaction ends, and returns the time.
async fn lock(tx: &mut Tx) -> Result<Timestamp, StoreError> {
    let mut times = Query::advisory_lock("category_lock", "stanchion categories")
        .run_in(tx, |row| row.time("locked_at"))
        .await?;
    Ok(times.pop().unwrap_or_default())
}

async fn lock_tree(tx: &mut Tx) -> Result<Tree, StoreError> {
    let now = lock(tx).await?;
    let all = ALL.query().run_in(tx, read_category).await?;
    Ok(Tree::new(all, now))
}

/// Like [`lock_tree`], but reads only what [`Tree::put`] needs to give a category these `fields`.
async fn lock_tree_around(
    tx: &mut Tx,
    key: &str,
    fields: &serde_json::Value,
) -> Result<Tree, StoreError> {
    let (implied_parent, _) = split(key);
    let keys = [Some(key), implied_parent, fields["parent"].as_str()];
    let keys: Vec<&str> = keys.into_iter().flatten().collect();
    let slug = fields["slug"]
        .as_str()
        .map_or_else(|| first_slug(key), str::to_owned);
    // The database cannot search for some invalid texts. The tree reports them.
    let is_slug = slug.chars().count() <= MAX_CATEGORY && slug == slugify(&slug);
    if !is_slug || keys.iter().any(|key| key.contains('\0')) {
        return lock_tree(tx).await;
    }
    let now = lock(tx).await?;
    let may_grow = !fields["featured"].is_null() || !fields["translations"].is_null();
    let around = AROUND.query().bind(key.to_owned()).bind(texts(&keys));
    let read = |row: &Row<'_>| Ok((read_category(row)?, row.get::<i64>("total")?));
    let rows = around.bind(slug).bind(may_grow).run_in(tx, read).await?;
    let total = rows.first().map_or(0, |(_, total)| *total);
    let categories = rows.into_iter().map(|(category, _)| category).collect();
    let tree = Tree::part(categories, usize::try_from(total).unwrap_or(0), now);
    match implied_parent {
        // A new parent needs a slug and a position of its own.
        Some(parent) if tree.get(parent).is_none() => lock_tree(tx).await,
        _ => Ok(tree),
    }
}

async fn save(tx: &mut Tx, tree: Tree) -> Result<(), StoreError> {
    if tree.changed.is_empty() {
        return Ok(());
    }
    let save = SAVE.query().bind(changed_rows(&tree));
    let save = save.bind(tree.now.as_micros());
    save.run_in(tx, |_| Ok(())).await?;
    append(tx, tree.changes).await
}

/// Returns the changed categories as JSON for [`SAVE`], which also needs the fields that responses
/// leave out.
fn changed_rows(tree: &Tree) -> String {
    #[derive(Serialize)]
    struct CategoryRow<'a> {
        #[serde(flatten)]
        category: &'a Category,
        #[serde(skip_serializing_if = "<[String]>::is_empty")]
        old_slugs: &'a [String],
        #[serde(skip_serializing_if = "Translations::is_empty")]
        translations: &'a Translations,
    }
    let rows = tree.changed.iter().map(|category| CategoryRow {
        category,
        old_slugs: &category.old_slugs,
        translations: &category.translations,
    });
    json(&rows.collect::<Vec<_>>())
}

/// Runs the query of [`Catalog::category_path`].
pub(crate) async fn paths(
    store: Store,
    wanted: Vec<String>,
) -> Result<Vec<Vec<Breadcrumb>>, StoreError> {
    let mut unique = wanted.clone();
    unique.sort_unstable();
    unique.dedup();
    let query = PATH.query().bind(texts(&unique));
    let paths = group_links(query.read(&store, read_link).await?);
    let path = |key_or_slug| paths.get(key_or_slug).cloned().unwrap_or_default();
    Ok(wanted.iter().map(path).collect())
}

/// Reads a row of [`PATH`]: the wanted key or slug, and one category of its path.
pub(crate) fn read_link(row: &Row<'_>) -> Result<(String, Breadcrumb), StoreError> {
    Ok((row.get("wanted")?, read_breadcrumb(row)?))
}

/// Returns the path of each wanted key or slug.
pub(crate) fn group_links(links: Vec<(String, Breadcrumb)>) -> HashMap<String, Vec<Breadcrumb>> {
    let mut paths: HashMap<String, Vec<Breadcrumb>> = HashMap::new();
    for (key_or_slug, link) in links {
        paths.entry(key_or_slug).or_default().push(link);
    }
    paths
}
