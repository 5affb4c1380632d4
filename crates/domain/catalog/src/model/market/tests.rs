use serde_json::{Value, from_value, json};

use super::*;

fn market(fields: Value) -> MarketFields {
    from_value(fields).unwrap()
}

fn switzerland(follows_sales: bool) -> MarketFields {
    let rounding = json!({"step": 100, "ending": 90});
    market(
        json!({"currency": "CHF", "rate": "0.94", "rounding": rounding, "follows_sales": follows_sales}),
    )
}

/// Returns the regular price and the amount to pay in 2027, for a variant that the shop has reduced
/// from 29.00 to 19.00 EUR.
fn prices(market: &MarketFields, own: Value) -> Option<(i64, i64)> {
    let shop = ShopPrice {
        regular_price: 2900,
        sale: from_value(json!({"price": 1900})).unwrap(),
        currency: "EUR",
    };
    let own: MarketEntry = from_value(own).unwrap();
    let now = from_value(json!("2027-01-01T00:00:00Z")).unwrap();
    let price = market.price(shop, own.at(now))?;
    Some((price.regular_price, price.amount()))
}

#[test]
fn own_values_come_before_converted_ones() {
    let ended = json!({"price": 900, "ends_at": "2026-01-01T00:00:00Z"});
    for (own, expected) in [
        (json!({}), Some((2790, 1690))),
        (json!({"regular_price": 3500}), Some((3500, 3500))),
        (json!({"sale": {"price": 2500}}), Some((2790, 2500))),
        (json!({"sale": {"price": 2790}}), Some((2790, 1690))),
        (json!({"sale": ended}), Some((2790, 1690))),
        (json!({"regular_price": 3500, "enabled": false}), None),
    ] {
        assert_eq!(prices(&switzerland(true), own.clone()), expected, "{own}");
    }
    assert_eq!(prices(&switzerland(false), json!({})), Some((2790, 2790)));
    let without_rate = market(json!({"currency": "USD"}));
    assert_eq!(prices(&without_rate, json!({"sale": {"price": 900}})), None);
}

#[test]
fn a_conversion_rounds_half_up_but_never_to_zero() {
    for (amount, from, rate, to, expected) in [
        (2900, "EUR", "163.5", "JPY", Some(4742)),
        (100, "EUR", "1.005", "USD", Some(101)),
        (4742, "JPY", "0.002", "KWD", Some(9484)),
        (1, "KWD", "0.1", "JPY", Some(1)),
        (0, "EUR", "163.5", "JPY", Some(0)),
        (100_001, "JPY", "10000000", "KWD", None),
        (i64::MAX, "JPY", "10000000", "KWD", None),
    ] {
        let market = market(json!({"currency": to, "rate": rate}));
        assert_eq!(market.convert_regular_price(amount, from), expected);
    }
}

#[test]
fn an_ending_moves_a_price_by_at_most_a_tenth() {
    let rounding = Rounding {
        step: 100,
        ending: 90,
    };
    for (amount, up, down) in [
        (900, 990, 890),
        (899, 899, 890),
        (990, 990, 990),
        (85, 90, 85),
        (0, 0, 0),
    ] {
        assert_eq!((rounding.up(amount), rounding.down(amount)), (up, down));
    }
}

#[test]
fn a_rate_is_a_plain_positive_decimal() {
    for text in ["0.94", "100", "10000000", "0.000000000001"] {
        assert_eq!(text.parse::<Rate>().unwrap().to_string(), text);
    }
    for text in [
        "",
        "0",
        "-1",
        "+1",
        "0,94",
        "1e2",
        ".5",
        "1.",
        "10000000.1",
        "0.0000000000001",
    ] {
        assert!(text.parse::<Rate>().is_err(), "{text}");
    }
}
