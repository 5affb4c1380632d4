use serde_json::{Value, json};

use super::*;
use crate::PreviousMarket;

const TODAY: i64 = 200;

fn day(number: i64) -> Timestamp {
    Timestamp::from_micros(number * 86_400_000_000)
}

/// Creates the steps of prices that were each stored on a day.
fn steps(edits: &[(i64, Value)]) -> Steps {
    let mut steps = Steps::default();
    for (at, (since, prices)) in edits.iter().enumerate() {
        let until = edits.get(at + 1).map_or(TODAY, |(next, _)| *next);
        let prices = serde_json::from_value(prices.clone()).unwrap();
        steps.push(prices, &(day(*since)..day(until)));
    }
    steps
}

/// Creates the timeline of a variant that has always cost 1000 in the shop, with its entries for
/// the market.
fn timeline(entries: &[(i64, Value)]) -> PriceTimeline {
    let always = day(0)..LAST_TIME;
    let mut timeline = PriceTimeline {
        public: vec![always],
        shop: steps(&[(0, json!({"regular_price": 1000}))]),
        own: BTreeMap::from([("ch".to_owned(), steps(entries))]),
    };
    timeline.trim();
    timeline
}

/// Creates a market from the day, the status and the rate of each version.
fn market(versions: &[(i64, &str, &str)]) -> Market {
    let mut previous = Vec::new();
    for (since, status, rate) in versions {
        let fields =
            json!({"currency": "CHF", "status": status, "rate": rate, "follows_sales": true});
        previous.push(PreviousMarket {
            fields: serde_json::from_value(fields).unwrap(),
            since: day(*since),
        });
    }
    let current = previous.pop().unwrap();
    Market {
        key: "ch".to_owned(),
        fields: current.fields,
        version: 1,
        updated_at: current.since,
        previous,
    }
}

fn sale(price: i64) -> Value {
    json!({"sale": {"price": price}})
}

fn at_par(timeline: &PriceTimeline) -> Option<PriorPrice> {
    timeline.prior_price(&market(&[(0, "public", "1")]), "EUR")
}

fn complete(amount: i64) -> PriorPrice {
    PriorPrice::Complete(Money::new(amount, "CHF"))
}

fn partial(amount: i64, since: i64) -> PriorPrice {
    PriorPrice::Partial(PartialPriorPrice {
        price: Money::new(amount, "CHF"),
        since: day(since),
    })
}

#[test]
fn a_new_source_restarts_a_sale_and_a_new_rate_does_not() {
    let mut timeline = timeline(&[(0, json!({}))]);
    timeline.shop = steps(&[
        (0, json!({"regular_price": 1000})),
        (100, json!({"regular_price": 1000, "sale": {"price": 500}})),
    ]);
    let market = market(&[
        (0, "public", "0.8"),
        (70, "public", "0.94"),
        (90, "public", "0.96"),
        (101, "public", "0.9"),
    ]);
    assert_eq!(timeline.prior_price(&market, "EUR"), Some(complete(940)));

    let own = steps(&[(0, json!({})), (110, sale(500))]);
    timeline.own.insert("ch".to_owned(), own);
    assert_eq!(timeline.prior_price(&market, "EUR"), Some(complete(450)));
}

#[test]
fn a_new_rate_can_begin_a_sale() {
    let timeline = timeline(&[(0, sale(1050))]);
    assert_eq!(at_par(&timeline), None);
    let market = market(&[(0, "public", "1"), (300, "public", "1.1")]);
    assert_eq!(timeline.prior_price(&market, "EUR"), Some(complete(1000)));
}

#[test]
fn prices_count_only_while_the_market_and_the_variant_are_public() {
    let mut timeline = timeline(&[(0, json!({})), (100, sale(500))]);
    for (opened, expected) in [
        (70, Some(complete(1000))),
        (71, Some(partial(1000, 71))),
        (100, None),
    ] {
        let market = market(&[(0, "private", "0.6"), (opened, "public", "1")]);
        assert_eq!(timeline.prior_price(&market, "EUR"), expected);
    }
    let closed = market(&[(0, "public", "1"), (110, "private", "1")]);
    assert_eq!(timeline.prior_price(&closed, "EUR"), None);

    timeline.public = vec![day(90)..LAST_TIME, day(0)..day(80)];
    let market = market(&[
        (0, "public", "0.9"),
        (80, "public", "0.6"),
        (90, "public", "1"),
    ]);
    assert_eq!(timeline.prior_price(&market, "EUR"), Some(partial(900, 70)));
}

#[test]
fn only_a_pause_of_a_week_interrupts_the_30_days_or_the_sale() {
    for (start, end, expected) in [
        (80, 86, complete(1000)),
        (80, 87, partial(1000, 70)),
        (65, 71, complete(1000)),
        (64, 71, partial(1000, 71)),
        (150, 156, complete(1000)),
        (150, 157, partial(500, 127)),
    ] {
        let mut entries = [
            (0, json!({})),
            (100, sale(500)),
            (start, json!({"enabled": false, "regular_price": 1})),
            (end, if end < 100 { json!({}) } else { sale(500) }),
        ];
        entries.sort_by_key(|(since, _)| *since);
        assert_eq!(
            at_par(&timeline(&entries)),
            Some(expected),
            "{start} to {end}"
        );
    }
}

#[test]
fn a_sale_counts_only_within_its_dates() {
    let dated = |price: i64, start, end| json!({"sale": {"price": price, "starts_at": day(start), "ends_at": day(end)}});
    // The last of these was replaced before its start.
    for (start, end, lowest) in [(60, 70, 1000), (60, 71, 700), (95, 97, 1000)] {
        let timeline = timeline(&[(0, dated(700, start, end)), (90, dated(500, 100, 999))]);
        assert_eq!(at_par(&timeline), Some(complete(lowest)));
    }
    let scheduled = timeline(&[(0, dated(500, TODAY + 1, 999))]);
    assert_eq!(scheduled, timeline(&[(0, json!({}))]));
}

#[test]
fn a_timeline_that_was_cut_off_gives_a_partial_price() {
    let mut timeline = timeline(&[(0, json!({})), (100, sale(500))]);
    for edit in 0..1_000 {
        let step = (day(90).as_micros() + edit, Some(2000 + edit), None, true);
        timeline.shop.0.push(step.into());
    }
    assert_eq!(at_par(&timeline), Some(complete(1000)));
    timeline.trim();
    assert_eq!(at_par(&timeline), Some(partial(2000, 90)));
}
