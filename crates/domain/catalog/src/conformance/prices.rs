use std::time::Duration;

use futures_util::future::{join, join_all};
use serde_json::json;
use stanchion_kernel::Timestamp;
use stanchion_store::query::Query;

use super::{Subject, product, product_changes, product_in_sizes, product_with};
use crate::{CatalogError, MarketEntry, Precondition, ProductInput, ProductState, Sale};

/// These move a date of all sales to just after their last write, as if the time had come.
const START_SALES: &str = "UPDATE stanchion_catalog.variants SET sale_starts_at = updated_at + $1 WHERE sale_price IS NOT NULL";
const END_SALES: &str = "UPDATE stanchion_catalog.variants SET sale_ends_at = repriced_at + $1 WHERE sale_price IS NOT NULL";

fn year(year: u32) -> Option<Timestamp> {
    format!("{year}-01-01T00:00:00Z").parse().ok()
}

fn priced(sku: &str, regular_price: i64, sale: Option<Sale>) -> ProductInput {
    let fields = json!({"regular_price": regular_price, "sale": sale});
    product_with(sku, sku, fields)
}

fn stating(sku: &str, currency: Option<&str>) -> ProductInput {
    ProductInput {
        currency: currency.map(str::to_owned),
        ..product(sku, sku)
    }
}

async fn pass_time(subject: &Subject, statement: &'static str) {
    let pass = Query::new("pass_time", statement).bind_duration(Duration::from_micros(1));
    pass.execute(&subject.store).await.expect("changed");
}

fn is_wrong_currency<T>(result: &Result<T, CatalogError>) -> bool {
    matches!(result, Err(CatalogError::Invalid(errors)) if errors[0].pointer == "/currency")
}

pub(super) async fn the_database_and_the_model_agree_on_the_price(subject: Subject) {
    let cases = [
        (60, None, None, 60),
        (60, year(2000), None, 60),
        (60, year(2000), year(2150), 60),
        (60, None, year(2150), 60),
        (60, year(2100), None, 100),
        (60, year(2100), year(2150), 100),
        (60, None, year(2001), 100),
        (60, year(2000), year(2001), 100),
        (100, None, None, 100),
        (120, year(2000), year(2150), 100),
    ];
    for (n, (price, starts_at, ends_at, expected)) in cases.into_iter().enumerate() {
        let sale = Some(Sale {
            price,
            starts_at,
            ends_at,
        });
        let made = subject.create(priced(&format!("P-{n}"), 100, sale)).await;
        let read = subject.read(made.id).await.expect("a product");
        assert_eq!(read, made, "{n}");
        let variant = &read.variants[0];
        assert_eq!(
            (variant.fields.sale, variant.price.amount),
            (sale, expected),
            "{n}"
        );
        assert_eq!(
            variant.current_sale(),
            sale.filter(|_| expected < 100),
            "{n}"
        );
    }
    let due = subject.catalog.apply_sale_dates().await;
    assert_eq!(due.expect("a count"), 0);
}

pub(super) async fn a_sale_starts_and_ends_once_and_keeps_preconditions_valid(subject: Subject) {
    let catalog = &subject.catalog;
    let sale = Sale {
        price: 40,
        starts_at: year(2100),
        ends_at: year(2150),
    };
    let read = subject.create(priced("SALE", 100, Some(sale))).await;
    subject.create(priced("PLAIN", 50, None)).await;
    let mut tail = subject.tail().await;
    for (statement, amount, version) in [(START_SALES, 40, 2), (END_SALES, 100, 3)] {
        pass_time(&subject, statement).await;
        let mut late = subject.read(read.id).await.expect("a product").variants;
        assert_ne!(late[0].price.amount, amount);
        catalog
            .update_prices(late.iter_mut())
            .await
            .expect("a time");
        assert_eq!(late[0].price.amount, amount);

        let servers = join_all((0..4).map(|_| catalog.apply_sale_dates())).await;
        let counts = servers.into_iter().map(|count| count.expect("a count"));
        assert_eq!(counts.sum::<usize>(), 1);
        let now = subject.read(read.id).await.expect("a product");
        let variant = &now.variants[0];
        assert_eq!(
            (variant.price.amount, now.revision.version),
            (amount, version)
        );
        // Once the sale has ended, readers no longer need the database's time.
        let next_change = sale.ends_at.filter(|_| amount == sale.price);
        assert_eq!(variant.price_changes_at, next_change);
        let entries = product_changes(&mut tail).await;
        let versions: Vec<_> = entries.iter().map(|change| change.version).collect();
        assert_eq!(versions, [version]);
        assert_eq!(entries[0].key, read.id.to_string());
        assert_eq!((now.edited, variant.edited), (read.revision, read.revision));
    }
    let form = Precondition::Read(vec![read.revision]);
    let save = |name: &str| subject.edit_if(read.id, &form, json!({"name": name, "cost": 1}));
    let saved = save("First").await.expect("an open form is still valid");
    assert_eq!(
        (saved.edited.version, saved.variants[0].edited.version),
        (4, 4)
    );
    let again = save("Second").await;
    assert!(matches!(again, Err(CatalogError::Changed { version: 4 })));
}

pub(super) async fn a_sale_in_a_market_starts_and_ends_once(subject: Subject) {
    const MOVE_DATE: &str = "UPDATE stanchion_catalog.variants SET
        markets = $1::text::json,
        markets_change_at = coalesce(repriced_at, updated_at) + $2";
    const NEXT_DATE: &str = "SELECT markets_change_at FROM stanchion_catalog.variants";
    const TICK: Duration = Duration::from_micros(1);
    let catalog = &subject.catalog;
    // It is above the shop's price, but a rate can make it a reduction.
    let mut sale = Sale {
        price: 400,
        starts_at: year(2100),
        ends_at: year(2150),
    };
    let mut input = priced("SALE", 100, None);
    let entry = MarketEntry {
        sale: Some(sale),
        ..MarketEntry::default()
    };
    input.variants[0]
        .fields
        .markets
        .insert("us".to_owned(), entry);
    let mut read = subject.create(input).await;
    let mut tail = subject.tail().await;
    for is_start in [true, false] {
        let date = if is_start {
            &mut sale.starts_at
        } else {
            &mut sale.ends_at
        };
        let next = Query::new("next_date", NEXT_DATE)
            .read(&subject.store, |row| row.optional_time("markets_change_at"));
        assert_eq!(next.await.expect("a date"), [*date]);
        *date = Some(read.variants[0].priced_at.saturating_add(TICK));
        let moved = json!({"us": {"sale": sale}}).to_string();
        let pass = Query::new("pass_time", MOVE_DATE)
            .bind(moved)
            .bind_duration(TICK);
        pass.execute(&subject.store).await.expect("changed");

        let expected = is_start.then_some(sale);
        let mut late = subject.read(read.id).await.expect("a product").variants;
        assert_ne!(late[0].market_entry("us").sale, expected);
        catalog
            .update_prices(late.iter_mut())
            .await
            .expect("a time");
        assert_eq!(late[0].market_entry("us").sale, expected);

        for count in join_all((0..4).map(|_| catalog.apply_sale_dates())).await {
            count.expect("a count");
        }
        assert_eq!(catalog.apply_sale_dates().await.expect("a count"), 0);
        assert_eq!(product_changes(&mut tail).await.len(), 1);
        read = subject.read(read.id).await.expect("a product");
        assert_eq!(read.variants[0].market_entry("us").sale, expected);
        assert_eq!(read.variants[0].edited.version, 1);
    }
}

pub(super) async fn a_sale_of_several_variants_makes_one_revision(subject: Subject) {
    let mut shirt = product_in_sizes("Shirt", &["S", "M", "L", "XL"]);
    for variant in &mut shirt.variants[..3] {
        variant.fields.sale = Some(Sale {
            price: 40,
            starts_at: year(2100),
            ends_at: None,
        });
    }
    let before = subject.create(shirt).await;
    let stale = subject.prepare(&before, json!({"name": "Tee"}));
    let mut tail = subject.tail().await;
    pass_time(&subject, START_SALES).await;
    let catalog = &subject.catalog;
    assert_eq!(catalog.apply_sale_dates().await.expect("a count"), 1);
    assert_eq!(catalog.apply_sale_dates().await.expect("a count"), 0);

    let after = subject.read(before.id).await.expect("a product");
    let amounts: Vec<_> = after
        .variants
        .iter()
        .map(|variant| variant.price.amount)
        .collect();
    assert_eq!(
        (amounts, after.revision.version),
        (vec![40, 40, 40, 100], 2)
    );
    let entries = product_changes(&mut tail).await;
    let states: Vec<_> = entries.iter().map(ProductState::of).collect();
    assert_eq!(states, [Some(ProductState::kept("shirt".to_owned(), true))]);
    let history = catalog.price_history(before.variants[2].id, None).await;
    let changes = history.expect("a page").items;
    let amounts: Vec<_> = changes.iter().map(|change| change.price.amount).collect();
    assert_eq!(amounts, [40, 100]);
    // Otherwise two different changes would have the same version.
    let saved = catalog.write(None, [stale].into()).await;
    assert_eq!(saved.expect("skipped"), [None]);
}

pub(super) async fn the_history_has_each_change_once_across_pages(subject: Subject) {
    let made = subject.create(priced("A", 0, None)).await;
    let mut expected = vec![(made.created_at, 0)];
    for amount in 1..=120 {
        let patch = json!({"regular_price": amount, "cost": amount});
        let edited = subject.edit(made.id, patch).await;
        expected.push((edited.expect("edited").revision.updated_at, amount));
    }
    // Neither changes the price that is paid.
    for patch in [
        json!({"name": "B"}),
        json!({"sale": {"price": 1, "starts_at": year(2100)}}),
    ] {
        let edited = subject.edit(made.id, patch).await;
        edited.expect("edited");
    }
    let history = async |cursor: Option<&str>| {
        let page = subject
            .catalog
            .price_history(made.variants[0].id, cursor)
            .await;
        page.expect("a page")
    };
    let first = history(None).await;
    let second = history(Some(&first.next_cursor.expect("a second page"))).await;
    assert_eq!(second.next_cursor, None);
    let changes = first.items.iter().chain(&second.items).rev();
    let changes = changes.map(|change| (change.changed_at, change.price.amount));
    assert_eq!(changes.collect::<Vec<_>>(), expected);
}

pub(super) async fn the_first_stated_currency_is_that_of_the_shop(subject: Subject) {
    let catalog = &subject.catalog;
    assert!(is_wrong_currency(
        &subject.try_create(stating("A", None)).await
    ));
    assert_eq!(catalog.currency().await.expect("a result"), None);
    let first = subject.create(stating("A", Some("JPY"))).await;
    let second = subject.create(stating("B", None)).await;
    assert_eq!(second.currency(), "JPY");
    let other = || stating("C", Some("EUR"));
    assert!(is_wrong_currency(&subject.try_create(other()).await));
    let batch = vec![stating("D", None), other()];
    assert!(is_wrong_currency(&subject.create_all(None, batch).await));
    let patch = json!({"currency": "EUR"});
    assert!(is_wrong_currency(&subject.edit(first.id, patch).await));
    let same = json!({"currency": "JPY", "regular_price": 100});
    assert_eq!(subject.edit(first.id, same).await.expect("saved"), first);

    catalog.set_currency("JPY").await.expect("no change");
    let changed = catalog.set_currency("EUR").await;
    assert!(matches!(changed, Err(CatalogError::CurrencyInUse { currency }) if currency == "JPY"));
    assert!(is_wrong_currency(&subject.try_create(other()).await));
    subject.delete(first.id).await;
    subject.delete(second.id).await;
    assert!(is_wrong_currency(&catalog.set_currency("eur").await));
    catalog.set_currency("EUR").await.expect("an empty shop");
    let third = subject.create(stating("C", None)).await;
    assert_eq!(third.currency(), "EUR");
}

pub(super) async fn concurrent_writers_agree_on_one_currency(subject: Subject) {
    let catalog = &subject.catalog;
    let codes = ["EUR", "USD", "CHF", "JPY"];
    for _ in 0..10 {
        let creations = codes.map(|code| subject.try_create(stating(code, Some(code))));
        let settings = codes.map(|code| catalog.set_currency(code));
        let (created, _some_are_refused) = join(join_all(creations), join_all(settings)).await;
        let shop = catalog.currency().await.expect("a result");
        for result in created {
            match result {
                Ok(product) => {
                    assert_eq!(Some(&product.fields.name), shop.as_ref());
                    assert_eq!(product.currency(), product.fields.name);
                    subject.delete(product.id).await;
                }
                refused => assert!(is_wrong_currency(&refused), "{refused:?}"),
            }
        }
    }
}
