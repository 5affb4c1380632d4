use std::collections::BTreeMap;

use stanchion_sim::stock::{
    Change, Event, History, LOCKED_SKU, Request, Response, Simulation, check,
};
use stanchion_stock::command::Step;
use stanchion_stock::{Counted, StockError};

use crate::seeds::{assert_no_breach, on_each, seeds};

#[test]
fn a_row_that_another_client_has_locked_delays_only_its_own_sku() {
    on_each(seeds(6, 30), |seed| {
        let history = Simulation { seed, wrong: None }.run_beside_a_locked_row();
        assert_no_breach(check(&history));
        let mut requests = BTreeMap::new();
        let mut rejected = 0;
        for event in &history.events {
            match event {
                Event::Requested { call, request, .. } => drop(requests.insert(call, request)),
                Event::Answered { call, response } => match response {
                    Response::Row(_) | Response::Reservation(_) => {}
                    // Counts are requested in descending order, so the locked SKU is the last one.
                    Response::Counts(results)
                        if locked(results)
                            == needs(&history, requests[call]).then_some(results.len() - 1) => {}
                    Response::Error(StockError::Refused(_)) => {}
                    Response::Error(StockError::Busy { .. }) if needs(&history, requests[call]) => {
                        rejected += 1;
                    }
                    other => panic!("seed {seed}: {:?} got {other:?}", requests[call]),
                },
                _ => {}
            }
        }
        assert!(rejected > 0, "seed {seed}: no request for the locked row");
    });
}

fn locked(results: &[Counted]) -> Option<usize> {
    results.iter().position(|result| *result == Counted::Locked)
}

/// Whether a request needs the locked row.
fn needs(history: &History, request: &Request) -> bool {
    match &request.change {
        Change::Reserve { lines, .. } => lines.skus().any(|sku| sku == LOCKED_SKU),
        Change::Count(counts) => counts.iter().any(|count| count.sku == LOCKED_SKU),
        Change::Update {
            step: Step::Amend {
                lines: Some(lines), ..
            },
            ..
        } if lines.quantity_of(LOCKED_SKU) > 0 => true,
        Change::Update { id, .. } => {
            let mut reservations = history.left.reservations.iter();
            let reservation = reservations.find(|one| one.id == *id);
            reservation.is_some_and(|one| one.lines.iter().any(|line| line.sku == LOCKED_SKU))
        }
        Change::Adjust(adjust) => adjust.sku == LOCKED_SKU,
        Change::Configure(configure) => configure.sku == LOCKED_SKU,
        Change::Transfer(_) | Change::SetComponents(..) => {
            unreachable!("the shop has one location and no bundles")
        }
    }
}
