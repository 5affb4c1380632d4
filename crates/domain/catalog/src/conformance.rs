//! The conformance suite of the catalog: one case for each promise that every backend must keep.

mod categories;
mod fields;
mod groups;
mod images;
mod imports;
mod lists;
mod prices;
mod reads;
mod views;
mod writes;

use serde::de::DeserializeOwned;
use stanchion_kernel::Uuid;
use stanchion_store::Store;
use stanchion_store::feed::{Start, Tail};

use crate::backend::{Edit, Precondition};
use crate::model::{NewProduct, Product, ProductInput, Revision, Status};
use crate::query::{ListQuery, Page};
use crate::{Catalog, CatalogError};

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
/// Tokens after the name of the callback come first in its input, for example `conformance_cases!(define_tests open;)`.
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
            writes::a_rollback_undoes_all_writes_of_a_shared_transaction,
            writes::a_rejected_write_leaves_a_shared_transaction_usable,
            writes::every_write_appears_once_in_the_feed,
            fields::every_changed_field_is_stored_with_a_new_version,
            prices::the_database_and_the_model_agree_on_the_price,
            prices::a_sale_starts_and_ends_once_and_keeps_preconditions_valid,
            prices::the_history_has_each_change_once_across_pages,
            prices::the_first_stated_currency_is_that_of_the_shop,
            prices::concurrent_writers_agree_on_one_currency,
            reads::concurrent_reads_get_their_own_products,
            reads::statuses_are_read_by_sku,
            reads::a_read_after_a_write_returns_the_new_version,
            lists::pages_contain_every_product_once_in_order,
            lists::equal_sort_keys_lose_no_product_between_pages,
            lists::concurrent_inserts_do_not_disturb_pages,
            lists::filters_are_exact,
            lists::lists_contain_only_the_requested_statuses,
            lists::a_cursor_of_another_query_is_rejected,
            lists::pages_of_large_products_end_early,
            lists::a_sku_selects_one_product_in_any_list,
            groups::option_values_are_unique_within_a_slug,
            groups::only_the_line_with_duplicate_options_fails,
            groups::a_slug_has_a_bounded_number_of_variants,
            groups::a_scan_returns_whole_groups_in_order,
            imports::all_errors_of_a_line_are_reported,
            imports::a_complete_product_can_be_imported,
            imports::a_repeated_import_changes_nothing,
            imports::an_invalid_line_is_reported_and_skipped,
            imports::a_line_changes_only_its_fields,
            imports::a_line_with_a_new_sku_must_be_complete,
            imports::the_first_new_product_decides_the_currency,
            imports::a_replacing_import_resets_missing_fields,
            imports::a_second_line_with_a_sku_is_reported,
            imports::a_valid_line_replaces_earlier_ones_with_errors,
            imports::errors_name_fields_and_types_of_json,
            imports::the_last_of_several_allowed_lines_with_a_sku_wins,
            imports::an_upsert_skips_products_that_have_changed_since_they_were_read,
            imports::an_import_keeps_concurrent_edits,
            imports::export_import_export_is_byte_identical,
            images::images_are_part_of_their_product,
            images::a_moved_image_displaces_the_others,
            images::a_product_has_each_image_once,
            images::pending_images_are_listed_until_they_are_ready,
            images::images_of_a_deleted_product_are_listed_until_they_are_removed,
            images::every_change_of_an_image_appears_once_in_the_feed,
            categories::concurrent_products_create_the_ancestors_of_their_categories,
            categories::a_category_lists_its_descendants_and_collections,
            categories::only_categories_with_active_products_are_visible,
            categories::only_an_empty_category_can_be_deleted,
            categories::concurrent_moves_form_no_cycle,
            categories::depth_and_number_of_categories_are_bounded,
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
        /// If the catalog breaks the promise that the case is named after, or if there is no such case.
        pub async fn run(name: &str, subject: Subject) {
            match name {
                $(stringify!($case) => Box::pin($module::$case(subject)).await,)*
                _ => panic!("unknown conformance case `{name}`"),
            }
        }
    };
}

conformance_cases!(define_run);

/// An active product with a price in EUR.
fn product(sku: &str, name: &str) -> NewProduct {
    product_with(sku, name, |_| ())
}

fn product_with(sku: &str, name: &str, change: impl FnOnce(&mut ProductInput)) -> NewProduct {
    let mut input: ProductInput = serde_json::from_value(serde_json::json!({
        "sku": sku, "name": name, "category": "things", "status": "active",
        "regular_price": 100, "currency": "EUR",
    }))
    .expect("a product's JSON");
    change(&mut input);
    input.check().expect("a valid product")
}

fn replacement(sku: &str, name: &str) -> Edit {
    Edit::Replace(Box::new(product(sku, name)))
}

fn attributes<A: DeserializeOwned>(json: serde_json::Value) -> A {
    serde_json::from_value(json).expect("valid attributes")
}

impl Subject {
    async fn create(&self, new: NewProduct) -> Product {
        self.catalog.create(None, new).await.expect("created")
    }

    async fn add(&self, sku: &str, name: &str) -> Product {
        self.create(product(sku, name)).await
    }

    async fn read(&self, id: Uuid) -> Option<Product> {
        self.catalog.product(id).await.expect("a result")
    }

    async fn edit(&self, id: Uuid, edit: Edit) -> Result<Product, CatalogError> {
        let update = self.catalog.update(None, id, &Precondition::Exists, edit);
        update.await
    }

    async fn delete(&self, id: Uuid) -> Revision {
        let deleted = self.catalog.delete(None, id, &Precondition::Exists).await;
        deleted.expect("deleted")
    }

    async fn page(&self, query: &ListQuery) -> Page {
        self.catalog.list(query).await.expect("a page")
    }

    async fn tail(&self) -> Tail {
        let tail = self.store.tail("conformance", Start::Now).await;
        tail.expect("a tail")
    }

    /// Lists the SKUs of all pages of a query.
    async fn skus(&self, query: &ListQuery) -> Vec<String> {
        let mut query = query.clone();
        let mut skus = Vec::new();
        for _ in 0..1_000 {
            let page = self.page(&query).await;
            skus.extend(page.items.into_iter().map(|product| product.sku));
            match page.next_cursor {
                Some(cursor) => query.cursor = Some(cursor),
                None => return skus,
            }
        }
        panic!("the list has no last page");
    }

    /// Lists the SKUs of the active products with this name, newest first.
    async fn named(&self, name: &str) -> Vec<String> {
        let products = self.page(&active()).await.items.into_iter();
        products
            .filter(|product| product.name == name)
            .map(|product| product.sku)
            .collect()
    }
}

/// A query for all active products.
fn active() -> ListQuery {
    ListQuery {
        statuses: vec![Status::Active],
        ..ListQuery::default()
    }
}
