//! All cases for the default strategy on both databases. The strategies share their decisions and
//! differ in their locks and retries, so the other ones run the cases with concurrent or repeated
//! calls. `.ci/release` runs all cases for them too.

use stanchion_stock::Strategy;
use stanchion_stock::conformance::CASES;
use stanchion_testkit::DatabaseKind;

macro_rules! concurrency_cases {
    ($callback:ident) => {
        $callback! {
            reservations::concurrent_calls_on_two_servers_never_oversell,
            reservations::opposite_line_orders_on_two_servers_never_fail,
            reservations::exhausted_attempts_return_the_current_row,
            settlements::exactly_one_of_a_payment_and_the_release_of_its_cart_wins,
            shipments::concurrent_shipments_and_returns_stay_within_their_order,
            late_reports::a_late_report_beside_the_count_that_has_seen_it_adds_nothing,
            corrections::a_payment_beside_giving_up_its_cart_is_always_an_order,
            shortages::the_first_customers_to_pay_get_the_remaining_units,
            unsellable::a_delivery_during_a_switch_follows_the_flag_that_stays,
            carts::a_line_follows_its_record_when_the_switch_changes,
            carts::concurrent_amendments_and_ends_keep_the_ledger_exact,
            carts::only_one_of_the_changes_that_require_a_version_succeeds,
            locations::only_one_of_a_delivery_and_the_deletion_of_its_location_succeeds,
            backorders::concurrent_backorders_on_two_servers_stay_within_the_limit,
            safety_stock::concurrent_carts_on_two_servers_leave_the_safety_stock,
            preorders::the_delivery_of_preordered_units_puts_no_more_on_sale,
            bundles::the_last_units_are_sold_once_alone_or_in_bundles,
            bundles::only_one_of_two_edits_that_would_nest_bundles_succeeds,
            keys::concurrent_calls_with_one_key_have_one_effect,
            ledger::no_adjustment_is_lost_between_two_servers,
            ledger::a_new_sku_is_created_once,
            unknown::an_unknown_commit_is_looked_up_and_not_repeated,
            unknown::a_commit_that_did_not_happen_is_repeated,
        }
    };
}

/// Defines tests on both databases for the `STRATEGY` of the calling module.
macro_rules! tests {
    ($($module:ident :: $name:ident),* $(,)?) => {
        stanchion_testkit::on_both_databases! { $($name)* }

        $(fn $name(kind: super::DatabaseKind) -> impl Future<Output = ()> {
            super::run(stringify!($name), STRATEGY, kind)
        })*
    };
}

macro_rules! suite {
    ($module:ident $strategy:ident $($cases:ident)::+) => {
        mod $module {
            const STRATEGY: super::Strategy = super::Strategy::$strategy;
            $($cases)::+!(tests);
        }
    };
}

suite!(batched Batched stanchion_stock::conformance_cases);
suite!(optimistic Optimistic concurrency_cases);
suite!(pessimistic Pessimistic concurrency_cases);
suite!(atomic Atomic concurrency_cases);

/// Runs the case `name` on an empty ledger.
async fn run(name: &'static str, strategy: Strategy, kind: DatabaseKind) {
    let case = CASES.iter().find(|case| case.name == name).unwrap();
    let (subject, _database) = crate::databases::on(kind, strategy).await;
    (case.examine)(subject).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn slow_the_other_strategies_pass_all_cases() {
    for strategy in [
        Strategy::Optimistic,
        Strategy::Pessimistic,
        Strategy::Atomic,
    ] {
        for case in CASES {
            eprintln!("{strategy:?}: {}", case.name);
            run(case.name, strategy, DatabaseKind::Sqlite).await;
            run(case.name, strategy, DatabaseKind::Postgres).await;
        }
    }
}
