//! The conformance suite: named cases that every strategy passes on every database. A case panics
//! if it fails.

mod backorders;
mod bundles;
mod carts;
mod corrections;
mod counts;
mod faulty;
mod feed;
mod imports;
mod keys;
mod late_reports;
mod ledger;
mod lists;
mod locations;
mod orders;
mod preorders;
mod reservations;
mod returns;
mod safety_stock;
mod settlements;
mod shipments;
mod shortages;
mod totals;
mod transactions;
mod unknown;
mod unsellable;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use stanchion_kernel::{Clock, Entropy, Ids, Timestamp, Uuid};
use stanchion_store::Store;
use stanchion_store::idempotency::IdempotencyKey;

use crate::backend::StockStore;
use crate::model::{Line, Lines, Refusal, Reservation, StockRow};
use crate::{
    Adjust, Amend, Configure, Confirm, Count, Counted, Fulfill, Location, Locations, Release,
    ReservationFilter, Reserve, Return, Stock, StockConfig, StockError, Strategy, Transfer,
    UncountedSkus,
};

pub use faulty::{Fault, Faulty, Gate};

/// An empty ledger under test, opened by two servers.
#[derive(Clone, Debug)]
pub struct Subject {
    /// The store.
    pub store: Store,
    /// The stock of the first server, with the strategy to examine.
    pub stock: Stock,
    /// The stock of the second server, with connections and queues of its own.
    pub other: Stock,
}

/// A case of the suite.
#[derive(Clone, Copy)]
pub struct Case {
    /// The name, which states the guarantee under test.
    pub name: &'static str,
    /// Runs the case on an empty ledger, and panics if the guarantee is broken.
    pub examine: fn(Subject) -> Pin<Box<dyn Future<Output = ()> + Send>>,
}

impl std::fmt::Debug for Case {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// Calls a macro with the list of all cases, each as `module::name`.
#[macro_export]
macro_rules! conformance_cases {
    ($callback:ident) => {
        $callback! {
            reservations::reserved_units_are_not_available,
            reservations::all_lines_are_reserved_or_none,
            reservations::a_small_request_after_a_refused_one_succeeds,
            reservations::concurrent_calls_on_two_servers_never_oversell,
            reservations::opposite_line_orders_on_two_servers_never_fail,
            reservations::a_lifetime_out_of_bounds_is_invalid,
            reservations::exhausted_attempts_return_the_current_row,
            settlements::a_confirmation_keeps_units_on_hand_and_a_release_frees_them,
            settlements::a_partial_confirmation_releases_the_rest,
            settlements::a_confirmation_cannot_exceed_the_reservation,
            settlements::a_repeated_confirmation_or_release_gets_the_same_result,
            settlements::a_late_or_repeated_payment_names_the_version_of_its_cart,
            settlements::an_expired_cart_is_confirmed_completely_or_not_at_all,
            settlements::an_expired_cart_does_not_get_another_product_with_its_sku,
            settlements::exactly_one_of_a_payment_and_the_release_of_its_cart_wins,
            settlements::an_expired_reservation_is_ended_once,
            carts::a_line_follows_its_record_when_the_switch_changes,
            carts::orders_get_their_units_when_counting_starts,
            carts::backorders_ship_without_stock_when_counting_stops,
            carts::an_amendment_moves_only_the_difference_or_nothing,
            carts::only_one_of_the_changes_that_require_a_version_succeeds,
            carts::concurrent_amendments_and_ends_keep_the_ledger_exact,
            orders::an_order_can_lose_only_unshipped_units,
            orders::a_cancellation_frees_only_unshipped_units,
            orders::an_order_moves_only_to_units_that_no_one_else_has,
            orders::an_order_follows_its_product_to_a_new_sku,
            orders::unshipped_orders_are_listed_oldest_first,
            shipments::an_order_ships_in_parts,
            shipments::only_whole_bundles_on_the_shelf_ship_without_named_lines,
            shipments::a_cart_is_confirmed_and_shipped_together_or_not_at_all,
            shipments::another_location_ships_only_its_unallocated_units,
            shipments::a_parcel_without_a_location_puts_no_unit_on_sale,
            shipments::backorders_get_free_units_before_missing_ones_do,
            shipments::concurrent_shipments_and_returns_stay_within_their_order,
            returns::a_return_cannot_exceed_the_shipped_units,
            returns::a_bundle_comes_back_with_the_components_that_it_was_sold_with,
            returns::a_return_reaches_a_renamed_product_but_not_its_successor,
            counts::a_count_includes_the_units_of_unshipped_orders,
            counts::a_late_count_gets_the_movements_since_then_at_its_location,
            counts::a_count_that_is_not_newer_than_the_last_one_is_superseded,
            counts::a_count_from_the_future_or_the_distant_past_is_refused,
            counts::a_late_count_follows_its_product_through_renames,
            counts::losing_or_shipping_more_than_there_is_ranks_as_a_count_of_zero,
            late_reports::a_report_that_a_count_has_seen_changes_only_the_order_and_the_history,
            late_reports::a_late_count_applies_what_occurred_after_it_once,
            late_reports::a_stop_at_zero_takes_its_units_only_from_earlier_deliveries,
            late_reports::reports_have_the_same_result_in_every_order,
            late_reports::each_side_of_a_late_transfer_is_judged_by_its_own_location,
            late_reports::a_shipment_that_a_count_has_seen_needs_no_units,
            late_reports::a_report_from_the_future_changes_nothing_and_can_be_corrected,
            late_reports::a_late_report_beside_the_count_that_has_seen_it_adds_nothing,
            corrections::giving_up_a_cart_never_touches_an_order,
            corrections::a_payment_beside_giving_up_its_cart_is_always_an_order,
            corrections::a_shipment_that_is_taken_back_is_confirmed_again,
            corrections::the_latest_shipment_is_taken_back_first_and_a_counted_one_adds_nothing,
            corrections::taking_back_restores_only_what_the_shipment_took,
            corrections::taking_back_a_shipment_does_not_restore_a_unit_that_was_lost_before,
            corrections::a_shipment_is_not_taken_back_to_a_deleted_location_or_product,
            shortages::a_count_below_the_promises_stops_sales_and_confirmations,
            shortages::the_first_customers_to_pay_get_the_remaining_units,
            shortages::a_short_cart_is_allocated_again_within_its_locations,
            shortages::a_short_cart_can_be_confirmed_with_the_units_that_its_refusal_offers,
            shortages::a_shortage_is_announced_when_it_begins_or_grows,
            shortages::short_orders_are_listed_newest_first_and_before_carts,
            imports::an_imported_order_is_listed_once_after_a_rename,
            imports::a_later_import_replaces_the_unshipped_orders_of_another_shop,
            imports::two_files_with_the_same_orders_do_not_double_them,
            imports::an_available_quantity_gets_the_confirmed_units_but_not_the_held_ones,
            lists::bundles_and_uncounted_skus_are_listed_in_every_state,
            lists::a_list_continues_when_its_sku_starts_to_be_counted,
            lists::a_location_lists_the_orders_that_it_has_to_ship,
            locations::a_cart_prefers_one_location_and_is_split_otherwise,
            locations::a_reservation_ends_at_its_recorded_locations,
            locations::a_changed_cart_keeps_its_allocations_and_its_list,
            locations::a_transfer_moves_only_units_on_the_shelf,
            locations::a_count_needs_its_location_once_there_are_several,
            locations::concurrent_edits_of_a_location_keep_each_others_fields,
            locations::locations_are_bounded_and_deleted_only_without_units,
            locations::only_one_of_a_delivery_and_the_deletion_of_its_location_succeeds,
            unsellable::units_at_an_unsellable_location_back_no_promise,
            unsellable::only_an_empty_location_changes_whether_it_is_sellable,
            unsellable::a_delivery_during_a_switch_follows_the_flag_that_stays,
            backorders::backorders_are_counted_up_to_their_limit,
            backorders::concurrent_backorders_on_two_servers_stay_within_the_limit,
            backorders::units_that_are_owed_are_not_sold_again_elsewhere,
            backorders::a_cart_that_moves_leaves_enough_units_for_the_confirmed_backorders,
            backorders::backordered_units_are_given_up_first,
            backorders::a_lower_limit_keeps_orders_and_stops_carts,
            backorders::nightly_counts_of_zero_do_not_renew_the_backorder_limit,
            backorders::backorders_get_their_location_when_they_ship,
            backorders::backorders_follow_a_new_sku,
            preorders::the_delivery_of_preordered_units_puts_no_more_on_sale,
            preorders::only_a_rise_of_the_sellable_total_lowers_an_allotment,
            preorders::a_late_delivery_lowers_an_allotment_by_its_units_once,
            preorders::a_late_shipment_reveals_only_the_delivery_that_a_count_has_hidden,
            preorders::a_count_under_an_earlier_allotment_does_not_spare_the_next_one,
            preorders::a_delivery_does_not_announce_a_short_allotment_again,
            safety_stock::a_cart_takes_the_safety_stock_only_on_request,
            safety_stock::concurrent_carts_on_two_servers_leave_the_safety_stock,
            safety_stock::every_payment_may_use_the_safety_stock,
            safety_stock::the_safety_stock_is_kept_from_the_total_unless_backorders_are_allowed,
            bundles::lines_that_share_a_component_are_checked_together,
            bundles::the_last_units_are_sold_once_alone_or_in_bundles,
            bundles::a_reservation_keeps_the_components_that_it_was_made_with,
            bundles::each_component_follows_its_own_settings,
            bundles::bundles_are_not_nested_and_have_no_stock,
            bundles::only_one_of_two_edits_that_would_nest_bundles_succeeds,
            bundles::a_new_sku_reaches_its_bundles,
            bundles::the_expansion_of_a_cart_is_bounded,
            keys::a_retried_key_gets_the_first_result_and_changes_nothing,
            keys::a_key_with_another_request_is_refused,
            keys::concurrent_calls_with_one_key_have_one_effect,
            keys::a_refusal_is_stored_with_its_key,
            keys::a_failed_precondition_is_not_stored_with_its_key,
            keys::an_expired_key_can_be_used_again,
            ledger::every_change_bumps_the_version,
            ledger::no_adjustment_is_lost_between_two_servers,
            ledger::a_version_detects_changes_that_restore_the_quantity,
            ledger::stock_stays_within_its_bounds,
            ledger::a_new_sku_is_created_once,
            ledger::each_count_has_its_own_result,
            feed::adjustments_and_levels_are_announced_once,
            feed::a_level_is_announced_in_the_transaction_that_reaches_it,
            feed::only_expired_reservations_are_announced,
            feed::each_step_of_an_order_is_announced_once,
            feed::carts_and_imports_are_not_announced_as_orders,
            totals::totals_include_removed_and_uncounted_lines_and_whole_bundles,
            totals::totals_keep_the_skus_with_which_they_were_confirmed,
            totals::an_import_of_fewer_orders_cancels_nothing,
            transactions::a_rollback_undoes_all_changes_of_a_shared_transaction,
            transactions::a_refused_command_leaves_a_shared_transaction_usable,
            transactions::units_are_reserved_and_sold_in_one_transaction,
            unknown::an_unknown_commit_is_looked_up_and_not_repeated,
            unknown::a_commit_that_did_not_happen_is_repeated,
            unknown::the_last_attempt_reports_an_unknown_commit,
            unknown::a_single_attempt_finds_the_outcome_of_a_known_key,
            unknown::contention_is_not_reported_if_the_effect_exists,
        }
    };
}

macro_rules! define_cases {
    ($($module:ident :: $name:ident),* $(,)?) => {
        /// All cases.
        pub const CASES: &[Case] = &[
            $(Case {
                name: stringify!($name),
                examine: |subject| Box::pin(async move {
                    let stock = subject.stock.clone();
                    $module::$name(subject).await;
                    let findings = stock.audit(10).await.expect("an audit");
                    assert!(findings.is_empty(), "{findings:?}");
                }),
            }),*
        ];
    };
}

conformance_cases!(define_cases);

/// Returns the settings for the test cases, which allow short lifetimes and have deadlines long
/// enough for a slow machine.
///
/// To make the SKU `A` uncounted, a case gives units to the SKU `~A`, so that it needs no table of
/// its own.
#[must_use]
pub fn config(strategy: Strategy) -> StockConfig {
    StockConfig {
        strategy,
        attempts: 200,
        deadline: Duration::from_secs(30),
        longest_pause: Duration::from_millis(20),
        shortest_ttl: Duration::from_micros(1),
        uncounted: Some(UncountedSkus {
            sqlite: "SELECT substr(sku, 2) AS sku FROM stanchion_stock_stock WHERE sku > '~' AND on_hand > 0",
            postgres: "SELECT substr(sku, 2) AS sku FROM stanchion_stock.stock WHERE sku > '~' AND on_hand > 0",
        }),
        ..StockConfig::default()
    }
}

/// Calls that must succeed.
impl Subject {
    async fn receive(&self, sku: &str, units: i64) -> StockRow {
        self.adjust(adjust(sku, units)).await
    }

    async fn adjust(&self, adjust: Adjust) -> StockRow {
        self.stock.adjust(adjust, None).await.expect("adjusted")
    }

    async fn receive_at(&self, sku: &str, location: &str, units: i64) {
        let location = Some(location.to_owned());
        self.adjust(Adjust {
            location,
            ..adjust(sku, units)
        })
        .await;
    }

    /// Creates locations, or reorders them. They follow the default one.
    async fn open(&self, codes: &[&str]) {
        for (code, priority) in codes.iter().zip(1..) {
            let name = code.to_uppercase();
            let code = (*code).to_owned();
            let location = Location {
                code,
                name,
                priority,
                sellable: true,
                public: false,
            };
            Locations::new(&self.store)
                .put(&location)
                .await
                .expect("stored");
        }
    }

    async fn set_sellable(&self, code: &str, sellable: bool) -> Result<bool, StockError> {
        let location = Location {
            code: code.to_owned(),
            name: code.to_uppercase(),
            priority: -1,
            sellable,
            public: false,
        };
        let (_, is_new) = Locations::new(&self.store).put(&location).await?;
        Ok(is_new)
    }

    async fn allow_backorders(&self, sku: &str, limit: i64) {
        let configure = Configure {
            sku: sku.to_owned(),
            backorder_limit: Some(limit),
            ..Configure::default()
        };
        self.stock.configure(configure, None).await.expect("set");
    }

    async fn count(&self, count: Count) -> Counted {
        self.stock
            .count(&[count], None, None)
            .await
            .expect("counted")
            .remove(0)
    }

    async fn bundle(&self, sku: &str, components: &[(&str, i64)]) -> Result<StockRow, StockError> {
        self.stock
            .set_components(sku, components.iter().map(line).collect(), None)
            .await
    }

    async fn rename(&self, from: &str, to: Option<&str>) -> Result<(), StockError> {
        let mut tx = self.store.begin().await?;
        let renamed = self.stock.rename(from, to, &mut tx).await;
        tx.commit().await?;
        renamed.map(drop)
    }

    /// The units on hand and the reserved units by location, as in `default 3/1, berlin 2/0`.
    async fn levels(&self, sku: &str) -> String {
        let row = self.row(sku).await;
        let levels = row
            .locations()
            .map(|(code, level)| format!("{code} {}/{}", level.on_hand, level.reserved));
        levels.collect::<Vec<_>>().join(", ")
    }

    async fn hold(&self, lines: &[(&str, i64)]) -> Reservation {
        self.reserve(reserve(lines)).await
    }

    async fn reserve(&self, reserve: Reserve) -> Reservation {
        self.stock.reserve(reserve, None).await.expect("reserved")
    }

    async fn amend(&self, id: Uuid, to: &[(&str, i64)]) -> Reservation {
        self.stock
            .amend(id, amend(to), None)
            .await
            .expect("amended")
    }

    async fn pay(&self, id: Uuid) -> Reservation {
        self.confirm(id, Confirm::default())
            .await
            .expect("confirmed")
    }

    async fn release(&self, id: Uuid) -> Reservation {
        self.stock
            .release(id, Release::default(), None)
            .await
            .expect("released")
    }

    /// Confirms a cart if necessary, and ships all that is on the shelf.
    async fn ship(&self, id: Uuid) -> Reservation {
        self.fulfill(id, Fulfill::default()).await.expect("shipped")
    }

    /// Reserves and confirms lines.
    async fn order(&self, lines: &[(&str, i64)]) -> Uuid {
        self.pay(self.hold(lines).await.id).await.id
    }

    /// Reserves and ships lines.
    async fn sell(&self, lines: &[(&str, i64)]) -> Uuid {
        self.ship(self.hold(lines).await.id).await.id
    }

    /// Makes a reservation, and waits until its time is over. It is still held then.
    async fn abandon(&self, lines: &[(&str, i64)]) -> Uuid {
        let cart = self
            .reserve(reserve_for(lines, Duration::from_micros(1)))
            .await;
        self.passes(cart.expires_at).await;
        cart.id
    }

    /// Counts a location, or the SKU without one, and expects that to change the row.
    async fn find(&self, sku: &str, location: Option<&str>, on_hand: i64) {
        let counted = self.count(count(sku, location, on_hand)).await;
        assert!(matches!(counted, Counted::Changed(_)), "{counted:?}");
    }

    async fn confirm(&self, id: Uuid, confirm: Confirm) -> Result<Reservation, StockError> {
        self.stock.confirm(id, confirm, None).await
    }

    async fn fulfill(&self, id: Uuid, fulfill: Fulfill) -> Result<Reservation, StockError> {
        self.stock.fulfill(id, fulfill, None).await
    }

    async fn take_back(
        &self,
        id: Uuid,
        returned: &[(&str, i64)],
        location: Option<&str>,
    ) -> Result<Reservation, StockError> {
        let request = Return {
            lines: lines(returned),
            location: location.map(str::to_owned),
            occurred_at: None,
            if_version: None,
            key: None,
        };
        self.stock.take_return(id, request, None).await
    }

    async fn is_sold_out(&self, sku: &str) -> bool {
        is_short(&self.stock.reserve(reserve(&[(sku, 1)]), None).await)
    }

    /// The ids of a whole list, read in pages of one.
    async fn list(&self, filter: ReservationFilter) -> Vec<Uuid> {
        let mut ids = Vec::new();
        let mut cursor = None;
        loop {
            let page = self
                .stock
                .reservations(&filter, cursor, 1)
                .await
                .expect("a page");
            ids.extend(page.items.iter().map(|found| found.id));
            cursor = page.next;
            if cursor.is_none() {
                return ids;
            }
        }
    }

    /// Returns a time after all earlier changes and before all later ones.
    async fn moment(&self) -> Timestamp {
        let now = self.stock.now().await.expect("a clock");
        let moment = now.saturating_add(Duration::from_micros(1));
        self.passes(moment).await;
        moment
    }

    async fn row(&self, sku: &str) -> StockRow {
        let row = self.stock.row(sku).await.expect("a result");
        row.expect("a row")
    }

    async fn reservation(&self, id: Uuid) -> Option<Reservation> {
        self.stock.reservation(id).await.expect("a result")
    }

    /// The quantity on hand and the reserved quantity.
    async fn counts(&self, sku: &str) -> (i64, i64) {
        let row = self.row(sku).await;
        (row.on_hand, row.reserved)
    }

    /// The stock of each server in turn.
    fn server(&self, n: usize) -> Stock {
        [&self.stock, &self.other][n % 2].clone()
    }

    /// Waits until the database's clock has passed a time.
    async fn passes(&self, at: Timestamp) {
        for _ in 0..1_000_000 {
            if self.stock.now().await.expect("a clock") > at {
                return;
            }
        }
        panic!("the database's clock stands still");
    }
}

/// Creates a [`Stock`] on any backend, with the system's clock and entropy.
pub fn over(backend: Arc<dyn StockStore>, config: StockConfig) -> Stock {
    let clock = Clock::system();
    let entropy = Entropy::system();
    let ids = Ids::new(clock.clone(), entropy.clone());
    Stock::over(backend, ids, clock, entropy, config)
}

fn adjust(sku: &str, delta: i64) -> Adjust {
    Adjust::new(sku, delta)
}

fn reserve(lines: &[(&str, i64)]) -> Reserve {
    Reserve::new(self::lines(lines))
}

fn reserve_for(lines: &[(&str, i64)], ttl: Duration) -> Reserve {
    Reserve {
        ttl: Some(ttl),
        ..reserve(lines)
    }
}

fn reserve_from(locations: &[&str], lines: &[(&str, i64)]) -> Reserve {
    Reserve {
        locations: locations.iter().map(|code| (*code).to_owned()).collect(),
        ..reserve(lines)
    }
}

fn transfer(sku: &str, from: &str, to: &str, quantity: i64) -> Transfer {
    let [sku, from, to] = [sku, from, to].map(str::to_owned);
    Transfer {
        sku,
        from,
        to,
        quantity,
        ..Transfer::default()
    }
}

fn reserve_with(key: Option<IdempotencyKey>, lines: &[(&str, i64)]) -> Reserve {
    Reserve {
        key,
        ..reserve(lines)
    }
}

fn count(sku: &str, location: Option<&str>, on_hand: i64) -> Count {
    Count {
        sku: sku.to_owned(),
        location: location.map(str::to_owned),
        on_hand,
        ..Count::default()
    }
}

fn paid(paid: &[(&str, i64)]) -> Confirm {
    Confirm {
        lines: Some(lines(paid)),
        ..Confirm::default()
    }
}

fn parcel(shipped: &[(&str, i64)]) -> Fulfill {
    Fulfill {
        lines: Some(lines(shipped)),
        ..Fulfill::default()
    }
}

fn from(location: &str) -> Fulfill {
    Fulfill {
        location: Some(location.to_owned()),
        ..Fulfill::default()
    }
}

fn move_to(locations: &[&str]) -> Amend {
    Amend {
        locations: Some(locations.iter().map(|code| (*code).to_owned()).collect()),
        ..Amend::default()
    }
}

fn amend(to: &[(&str, i64)]) -> Amend {
    let lines = Some(lines(to));
    Amend {
        lines,
        ..Amend::default()
    }
}

fn lines(lines: &[(&str, i64)]) -> Lines {
    Lines::new(lines.iter().map(line).collect()).expect("lines")
}

fn line((sku, quantity): &(&str, i64)) -> Line {
    Line {
        sku: (*sku).to_owned(),
        quantity: *quantity,
    }
}

fn key(name: &str, body: u8) -> Option<IdempotencyKey> {
    Some(IdempotencyKey {
        caller: "shop".to_owned(),
        route: "POST /v1/reservations".to_owned(),
        key: name.to_owned(),
        fingerprint: [body; 32],
    })
}

fn refusal<T: std::fmt::Debug>(result: Result<T, StockError>) -> Refusal {
    match result {
        Err(StockError::Refused(refusal)) => refusal,
        other => panic!("expected a refusal, got {other:?}"),
    }
}

fn is_short<T>(result: &Result<T, StockError>) -> bool {
    use Refusal::Insufficient;
    matches!(result, Err(StockError::Refused(Insufficient { .. })))
}
