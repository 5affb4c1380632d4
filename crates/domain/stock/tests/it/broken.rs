//! Backends with deliberate errors. For each error, one case of the conformance suite must fail.

mod wrong;

use std::sync::Arc;

use futures_util::FutureExt as _;
use stanchion_stock::Strategy;
use stanchion_stock::conformance::{CASES, Subject, config, over};

use crate::databases;
use wrong::{Broken, Memory, Wrong};

/// Whether a case rejects a wrong backend.
async fn rejects(sound: Subject, wrong: Wrong, name: &str) -> bool {
    let config = config(sound.stock.config().strategy);
    let memory = Arc::new(Memory::default());
    let broken = |stock: &stanchion_stock::Stock, is_second| {
        let backend = Broken {
            inner: stock.backend(),
            store: sound.store.clone(),
            wrong,
            is_second,
            memory: Arc::clone(&memory),
        };
        over(Arc::new(backend), config.clone())
    };
    let case = CASES.iter().find(|case| case.name == name).unwrap();
    let examination = (case.examine)(Subject {
        store: sound.store.clone(),
        stock: broken(&sound.stock, false),
        other: broken(&sound.other, true),
    });
    std::panic::AssertUnwindSafe(examination)
        .catch_unwind()
        .await
        .is_err()
}

macro_rules! rejected {
    ($(#[$mark:meta] $database:ident { $($test:ident: $strategy:ident $wrong:ident by $case:ident,)* })*) => {
        $(mod $database {
            use super::*;

            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[$mark]
            async fn $test() {
                let (sound, _database) = databases::$database(Strategy::$strategy).await;
                let case = stringify!($case);
                assert!(rejects(sound, Wrong::$wrong, case).await, "{:?} passes", Wrong::$wrong);
            })*
        })*
    };
}

rejected! {
    #[ignore = "needs PostgreSQL"]
    postgres {
        check_then_write: Pessimistic CheckThenWrite by concurrent_calls_on_two_servers_never_oversell,
        lost_updates: Pessimistic CheckThenWrite by no_adjustment_is_lost_between_two_servers,
        a_snapshot_older_than_the_lock:
            Batched SnapshotOlderThanLock by concurrent_calls_on_two_servers_never_oversell,
        locks_in_any_order: Pessimistic LocksInAnyOrder by opposite_line_orders_on_two_servers_never_fail,
        a_key_outside_of_the_transaction:
            Pessimistic KeyOutsideTheTransaction by concurrent_calls_with_one_key_have_one_effect,
        a_separate_transaction:
            Pessimistic OwnTransaction by a_rollback_undoes_all_changes_of_a_shared_transaction,
    }
    #[cfg(test)]
    sqlite {
        check_then_write: Pessimistic CheckThenWrite by concurrent_calls_on_two_servers_never_oversell,
        a_constant_version: Pessimistic VersionStays by every_change_bumps_the_version,
        a_quantity_as_version:
            Pessimistic QuantityAsVersion by a_version_detects_changes_that_restore_the_quantity,
        a_reservation_that_ends_twice:
            Pessimistic EndsTwice by exactly_one_of_commit_release_and_expiry_wins,
        a_response_that_changes: Pessimistic EndsTwice by a_repeated_commit_or_release_gets_the_same_result,
        an_unknown_commit_that_is_repeated:
            Pessimistic UnknownTakenForFailed by an_unknown_commit_is_looked_up_and_not_repeated,
        a_known_key_that_is_not_looked_up:
            Pessimistic NeverLooks by a_single_attempt_finds_the_outcome_of_a_known_key,
        contention_without_a_lookup:
            Pessimistic NeverLooks by contention_is_not_reported_if_the_effect_exists,
        a_refusal_without_its_key: Pessimistic RefusalForgotten by a_refusal_is_stored_with_its_key,
        some_of_the_lines: Pessimistic FirstLineOnly by all_lines_are_reserved_or_none,
        a_rest_that_stays_reserved: Pessimistic RestStaysHeld by a_partial_commit_releases_the_rest,
        missing_announcements: Pessimistic LevelsUnannounced by adjustments_and_levels_are_announced_once,
        too_many_announcements: Pessimistic EverythingAnnounced by adjustments_and_levels_are_announced_once,
        the_clock_of_a_server: Pessimistic ClockOfTheServer by an_expired_reservation_cannot_be_committed,
    }
}
