//! The conformance suite of the catalog: one case for each promise that every backend must keep.

mod categories;
mod fields;
mod history;
mod images;
mod lists;
mod prices;
mod reads;
mod retention;
mod searches;
mod slugs;
mod variants;
mod views;
mod writes;

use std::sync::Arc;

use serde_json::{Value, json};
use stanchion_kernel::Uuid;
use stanchion_store::feed::{Change, Start, Tail};
use stanchion_store::{Store, Tx};

use crate::{
    Catalog, CatalogError, EditKind, ListQuery, Page, Precondition, Product, ProductEdit,
    ProductInput, Status, TOPIC, Write,
};

/// The catalog under test and its store; both are empty.
#[derive(Clone, Debug)]
pub struct Subject {
    /// The store.
    pub store: Store,
    /// The catalog.
    pub catalog: Catalog,
}

/// Calls `$callback!` with the list of all cases. This is the only place that lists them.
///
/// Tokens after the name of the callback come first in its input, for example
/// `conformance_cases!(define_tests open;)`.
#[macro_export]
macro_rules! conformance_cases {
    ($callback:ident $($arguments:tt)*) => {
        $callback! {
            $($arguments)*
            writes::a_product_is_read_as_it_was_written,
            writes::a_sku_belongs_to_one_live_product,
            writes::every_change_increases_version_and_time,
            writes::an_edit_without_effect_keeps_the_version,
            writes::a_stale_precondition_changes_nothing,
            writes::one_of_several_concurrent_edits_succeeds,
            writes::a_merge_patch_changes_only_its_fields,
            writes::a_deleted_product_cannot_be_read_and_has_a_new_version,
            writes::a_deleted_sku_can_be_used_again,
            retention::a_deleted_product_is_removed_after_30_days,
            retention::publications_end_with_their_products_and_variants,
            retention::pruning_is_bounded_and_skips_products_with_images,
            writes::a_rollback_undoes_all_writes_of_a_shared_transaction,
            writes::a_rejected_write_fails_its_whole_batch,
            writes::a_stale_write_is_skipped_and_the_rest_of_its_batch_is_stored,
            writes::the_second_write_of_a_product_in_a_batch_leaves_no_trace,
            writes::every_write_appears_once_in_the_feed,
            writes::a_feed_entry_names_the_pages_that_have_changed,
            slugs::products_with_the_same_name_get_different_slugs,
            slugs::concurrent_products_derive_different_slugs,
            slugs::a_derived_slug_is_always_valid,
            slugs::a_slug_belongs_to_one_live_product,
            slugs::a_previous_slug_leads_to_its_product_until_another_takes_it,
            slugs::a_cleared_slug_is_derived_again,
            variants::one_write_adds_changes_and_removes_variants,
            variants::skus_can_move_along_a_chain,
            variants::concurrent_edits_of_different_variants_all_succeed,
            variants::concurrent_variants_cannot_share_their_options,
            variants::a_new_price_leaves_the_other_variants_alone,
            variants::a_disabled_variant_is_not_public,
            variants::variants_are_found_by_id_sku_and_barcode,
            fields::every_changed_field_is_stored_with_a_new_version,
            history::a_change_is_recorded_only_with_its_write,
            history::a_run_moves_from_each_position_once,
            history::actions_expire_after_90_days,
            history::a_restore_brings_back_only_the_ready_images,
            history::a_deleted_product_keeps_its_images_for_as_long_as_it_can_be_restored,
            prices::the_database_and_the_model_agree_on_the_price,
            prices::a_sale_starts_and_ends_once_and_keeps_preconditions_valid,
            prices::a_sale_in_a_market_starts_and_ends_once,
            prices::a_sale_of_several_variants_makes_one_revision,
            prices::the_history_has_each_change_once_across_pages,
            prices::the_first_stated_currency_is_that_of_the_shop,
            prices::concurrent_writers_agree_on_one_currency,
            reads::concurrent_reads_get_their_own_products,
            reads::concurrent_lookups_get_their_own_results,
            reads::statuses_are_read_by_sku,
            reads::a_read_after_a_write_returns_the_new_version,
            reads::a_read_never_mixes_two_versions,
            reads::a_large_read_returns_a_prefix_of_its_products,
            reads::a_scan_returns_whole_products_in_order,
            lists::pages_contain_every_product_once_in_order,
            lists::equal_sort_keys_lose_no_product_between_pages,
            lists::concurrent_inserts_do_not_disturb_pages,
            lists::filters_are_exact,
            lists::lists_contain_only_the_requested_statuses,
            lists::a_cursor_of_another_query_is_rejected,
            lists::pages_of_large_products_end_early,
            lists::a_sku_selects_one_product_in_any_list,
            lists::values_of_a_filter_are_alternatives_and_filters_narrow,
            images::images_are_part_of_their_product,
            images::a_moved_image_displaces_the_others,
            images::a_product_has_each_image_once,
            images::a_link_to_an_image_edits_only_its_variant,
            images::a_new_image_list_keeps_what_jobs_have_applied,
            images::pending_images_are_listed_until_they_are_ready,
            images::images_of_a_deleted_product_are_listed_until_they_are_removed,
            images::every_change_of_an_image_appears_once_in_the_feed,
            categories::concurrent_products_create_the_ancestors_of_their_categories,
            categories::a_category_lists_all_products_in_it_and_its_descendants,
            categories::only_categories_with_active_products_are_visible,
            categories::a_product_can_reorder_and_leave_its_categories,
            categories::only_an_empty_category_can_be_deleted,
            categories::concurrent_moves_form_no_cycle,
            categories::depth_and_number_of_categories_are_bounded,
            categories::seo_texts_and_the_menu_flag_of_a_category_are_stored,
            categories::the_latest_old_slugs_lead_to_their_category,
            categories::another_category_takes_an_old_slug_only_on_request,
            searches::one_of_two_concurrent_edits_of_the_synonyms_succeeds,
            searches::misses_are_bounded_and_keep_frequent_and_new_texts,
            searches::misses_expire,
            views::the_most_viewed_products_come_first,
            views::concurrent_views_sum_up,
            views::views_are_counted_for_visible_products_only,
            views::views_expire,
            views::views_change_neither_versions_nor_the_feed,
        }
    };
}

macro_rules! define_run {
    ($($module:ident :: $case:ident),* $(,)?) => {
        /// Runs the case `name` on an empty catalog.
        ///
        /// # Panics
        /// If the catalog breaks the promise that the case is named after, or if there is no such
        /// case.
        pub async fn run(name: &str, subject: Subject) {
            match name {
                $(stringify!($case) => Box::pin($module::$case(subject)).await,)*
                _ => panic!("unknown conformance case `{name}`"),
            }
        }
    };
}

conformance_cases!(define_run);

/// An active product with one variant and a price in EUR. Its slug is derived from the name.
fn product(sku: &str, name: &str) -> ProductInput {
    product_with(sku, name, json!({}))
}

/// Like [`product`], with further or other fields.
fn product_with(sku: &str, name: &str, fields: Value) -> ProductInput {
    let mut document = json!({
        "sku": sku, "name": name, "categories": ["things"], "status": "active",
        "regular_price": 100, "currency": "EUR",
    });
    let Value::Object(fields) = fields else {
        panic!("the fields must be an object");
    };
    for (name, value) in fields {
        document[name] = value;
    }
    ProductInput::from_json(document).expect("a valid product")
}

/// An active product with one variant for each SKU, which is also its `Size`.
fn product_in_sizes(name: &str, skus: &[&str]) -> ProductInput {
    let variant = |sku| json!({"sku": sku, "options": {"Size": sku}, "regular_price": 100});
    let variants: Vec<Value> = skus.iter().map(variant).collect();
    let document = json!({"name": name, "categories": ["things"], "status": "active", "currency": "EUR", "variants": variants});
    ProductInput::from_json(document).expect("a valid product")
}

/// The SKU of a product's first variant.
fn first_sku(product: &Product) -> String {
    product.variants[0].fields.sku.clone()
}

/// Reads the entries that were appended to the feed since the last call.
async fn changes(tail: &mut Tail) -> Vec<Change> {
    let mut changes = Vec::new();
    for _ in 0..10 {
        let polled = tail.poll().await.expect("polled");
        changes.extend(polled.entries.into_iter().map(|entry| entry.change));
    }
    changes
}

/// Like [`changes`], but only the entries of products.
async fn product_changes(tail: &mut Tail) -> Vec<Change> {
    let mut changes = changes(tail).await;
    changes.retain(|change| change.topic == TOPIC);
    changes
}

impl Subject {
    /// Creates products in one batch.
    ///
    /// # Errors
    /// Those of [`Catalog::prepare`] and [`Catalog::write`].
    pub async fn create_all(
        &self,
        tx: Option<&mut Tx>,
        inputs: Vec<ProductInput>,
    ) -> Result<Vec<Product>, CatalogError> {
        let mut writes = Vec::new();
        for input in inputs {
            writes.extend(self.catalog.prepare(None, input)?);
        }
        let writes: Arc<[Write]> = writes.into();
        let saved = self.catalog.write(tx, Arc::clone(&writes)).await?;
        let mut products = Vec::new();
        for (write, saved) in writes.iter().zip(saved) {
            products.push(write.applied_to(None, saved.expect("a new product is not stale")));
        }
        Ok(products)
    }

    /// Creates a product.
    ///
    /// # Panics
    /// If that fails.
    pub async fn create(&self, input: ProductInput) -> Product {
        self.try_create(input).await.expect("created")
    }

    /// Applies a merge patch to a product, and starts again if another write comes first.
    ///
    /// # Errors
    /// Those of [`ProductEdit::apply`], [`Catalog::prepare`] and [`Catalog::write`].
    pub async fn edit(&self, id: Uuid, patch: Value) -> Result<Product, CatalogError> {
        self.edit_if(id, &Precondition::Any, patch).await
    }

    /// Deletes a product.
    ///
    /// # Errors
    /// Those of [`Catalog::lock_product`] and [`Catalog::delete`].
    pub async fn try_delete(&self, id: Uuid) -> Result<(), CatalogError> {
        let mut tx = self.store.begin().await?;
        let product = self.catalog.lock_product(&mut tx, id).await?;
        self.catalog.delete(&mut tx, &product).await?;
        Ok(tx.commit().await?)
    }

    async fn try_create(&self, input: ProductInput) -> Result<Product, CatalogError> {
        Ok(self.create_all(None, vec![input]).await?.remove(0))
    }

    async fn add(&self, sku: &str, name: &str) -> Product {
        self.create(product(sku, name)).await
    }

    async fn read(&self, id: Uuid) -> Option<Product> {
        self.catalog.product(id).await.expect("a result")
    }

    async fn edit_if(
        &self,
        id: Uuid,
        precondition: &Precondition,
        patch: Value,
    ) -> Result<Product, CatalogError> {
        let edit = ProductEdit::parse(patch, EditKind::Patch)?;
        self.apply(id, precondition, &edit).await
    }

    async fn apply(
        &self,
        id: Uuid,
        precondition: &Precondition,
        edit: &ProductEdit,
    ) -> Result<Product, CatalogError> {
        loop {
            let current = self.catalog.stored_product(id).await?;
            let current = current.ok_or(CatalogError::NotFound)?;
            let input = edit.apply(Some(&current), precondition, self.store.clock().now())?;
            let Some(write) = self.catalog.prepare(Some(&current), input)? else {
                return Ok(current);
            };
            let mut saved = self.catalog.write(None, Arc::from([write.clone()])).await?;
            if let Some(saved) = saved.remove(0) {
                return Ok(write.applied_to(Some(current), saved));
            }
        }
    }

    /// Prepares a merge patch that changes something.
    fn prepare(&self, current: &Product, patch: Value) -> Write {
        let edit = ProductEdit::parse(patch, EditKind::Patch).expect("a patch");
        let input = edit.apply(Some(current), &Precondition::Any, self.store.clock().now());
        let write = self.catalog.prepare(Some(current), input.expect("applied"));
        write.expect("prepared").expect("a change")
    }

    async fn delete(&self, id: Uuid) {
        self.try_delete(id).await.expect("deleted");
    }

    async fn page(&self, query: &ListQuery) -> Page<Product> {
        self.catalog.list(query).await.expect("a page")
    }

    async fn tail(&self) -> Tail {
        let tail = self.store.tail("conformance", Start::Now).await;
        tail.expect("a tail")
    }

    /// Lists the first SKU of each product on all pages of a query.
    async fn skus(&self, query: &ListQuery) -> Vec<String> {
        let mut query = query.clone();
        let mut skus = Vec::new();
        for _ in 0..1_000 {
            let page = self.page(&query).await;
            skus.extend(page.items.iter().map(first_sku));
            match page.next_cursor {
                Some(cursor) => query.cursor = Some(cursor),
                None => return skus,
            }
        }
        panic!("the list has no last page");
    }
}

/// A query for all active products.
fn active() -> ListQuery {
    ListQuery {
        statuses: vec![Status::Active],
        ..ListQuery::default()
    }
}
