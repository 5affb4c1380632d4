use std::time::Duration;

use futures_util::future::{join, join_all};
use serde_json::json;
use stanchion_kernel::Timestamp;
use stanchion_store::query::Query;

use super::{Subject, active, product_with};
use crate::backend::{Edit, Precondition};
use crate::model::{NewProduct, Sale};
use crate::query::{ListQuery, Sort};
use crate::{CatalogError, group_revision};

/// These move a date of all sales to just after their last write, as if the time had come.
const START_SALES: &str = "UPDATE stanchion_catalog.products SET sale_starts_at = updated_at + $1 WHERE sale_price IS NOT NULL";
const END_SALES: &str = "UPDATE stanchion_catalog.products SET sale_ends_at = repriced_at + $1 WHERE sale_price IS NOT NULL";

fn year(year: u32) -> Option<Timestamp> {
    format!("{year}-01-01T00:00:00Z").parse().ok()
}

fn priced(sku: &str, regular_price: i64, sale: Option<Sale>) -> NewProduct {
    product_with(sku, sku, |input| {
        input.regular_price = regular_price;
        input.sale = sale;
    })
}

fn stating(sku: &str, currency: Option<&str>) -> NewProduct {
    product_with(sku, sku, |input| {
        input.currency = currency.map(str::to_owned);
    })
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
        assert_eq!((made.sale, made.price.amount), (sale, expected), "{n}");
        assert_eq!(made.current_sale, sale.filter(|_| expected < 100), "{n}");
        assert_eq!(made.price, made.price_at(made.updated_at), "{n}");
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
    let by_price = ListQuery {
        sort: Some(Sort::Price),
        ..active()
    };
    let mut tail = subject.tail().await;
    for (pass_time, amount, version, order) in [
        (START_SALES, 40, 2, ["SALE", "PLAIN"]),
        (END_SALES, 100, 3, ["PLAIN", "SALE"]),
    ] {
        let pass = Query::new("pass_time", pass_time).bind_duration(Duration::from_micros(1));
        pass.execute(&subject.store).await.expect("changed");
        let mut late = [subject.read(read.id).await.expect("a product")];
        assert_ne!(late[0].price.amount, amount);
        catalog.update_prices(&mut late).await.expect("a time");
        assert_eq!(late[0].price.amount, amount);

        let servers = join_all((0..4).map(|_| catalog.apply_sale_dates())).await;
        let counts = servers.into_iter().map(|count| count.expect("a count"));
        assert_eq!(counts.sum::<usize>(), 1);
        let now = subject.read(read.id).await.expect("a product");
        assert_eq!((now.price.amount, now.version), (amount, version));
        assert_eq!(subject.skus(&by_price).await, order);
        let entries = tail.poll().await.expect("a page").entries;
        let versions: Vec<_> = entries.iter().map(|entry| entry.change.version).collect();
        assert_eq!(versions, [version]);
        assert_eq!(entries[0].change.key, read.id.to_string());
        assert_eq!(
            group_revision(&[now]),
            group_revision(std::slice::from_ref(&read))
        );
    }
    let form = Precondition::OneOf(vec![read.revision()]);
    let rename = |name| catalog.update(None, read.id, &form, Edit::Patch(json!({"name": name})));
    let saved = rename("First").await.expect("an open form is still valid");
    assert!(!saved.is_unedited_since(3) && saved.is_unedited_since(4));
    let again = rename("Second").await;
    assert!(matches!(again, Err(CatalogError::RevisionConflict { .. })));
}

pub(super) async fn the_history_has_each_change_once_across_pages(subject: Subject) {
    let made = subject.create(priced("A", 0, None)).await;
    let mut expected = vec![(made.created_at, 0)];
    for amount in 1..=120 {
        let patch = json!({"regular_price": amount, "cost": amount});
        let edited = subject.edit(made.id, Edit::Patch(patch)).await;
        expected.push((edited.expect("edited").updated_at, amount));
    }
    // Neither changes the price that is paid.
    for patch in [
        json!({"name": "B"}),
        json!({"sale": {"price": 1, "starts_at": year(2100)}}),
    ] {
        let edited = subject.edit(made.id, Edit::Patch(patch)).await;
        edited.expect("edited");
    }
    let history = async |cursor: Option<&str>| {
        let page = subject.catalog.price_history(made.id, cursor).await;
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
        &catalog.create(None, stating("A", None)).await
    ));
    assert_eq!(catalog.currency().await.expect("a result"), None);
    let first = subject.create(stating("A", Some("JPY"))).await;
    let second = subject.create(stating("B", None)).await;
    assert_eq!(second.price.currency, "JPY");
    let other = || stating("C", Some("EUR"));
    assert!(is_wrong_currency(&catalog.create(None, other()).await));
    assert!(is_wrong_currency(&catalog.upsert(vec![other()]).await));
    let patch = Edit::Patch(json!({"currency": "EUR"}));
    assert!(is_wrong_currency(&subject.edit(first.id, patch).await));
    let same = Edit::Replace(Box::new(stating("A", None)));
    assert_eq!(subject.edit(first.id, same).await.expect("saved"), first);

    catalog.set_currency("JPY").await.expect("no change");
    let changed = catalog.set_currency("EUR").await;
    assert!(matches!(changed, Err(CatalogError::CurrencyInUse { currency }) if currency == "JPY"));
    assert!(is_wrong_currency(&catalog.create(None, other()).await));
    subject.delete(first.id).await;
    subject.delete(second.id).await;
    assert!(is_wrong_currency(&catalog.set_currency("eur").await));
    catalog.set_currency("EUR").await.expect("an empty shop");
    let third = subject.create(stating("C", None)).await;
    assert_eq!(third.price.currency, "EUR");
}

pub(super) async fn concurrent_writers_agree_on_one_currency(subject: Subject) {
    let catalog = &subject.catalog;
    let codes = ["EUR", "USD", "CHF", "JPY"];
    for _ in 0..10 {
        let creations = codes.map(|code| catalog.create(None, stating(code, Some(code))));
        let settings = codes.map(|code| catalog.set_currency(code));
        let (created, _some_are_refused) = join(join_all(creations), join_all(settings)).await;
        let shop = catalog.currency().await.expect("a result");
        for result in created {
            match result {
                Ok(product) => {
                    assert_eq!(Some(&product.sku), shop.as_ref());
                    assert_eq!(product.price.currency, product.sku);
                    subject.delete(product.id).await;
                }
                refused => assert!(is_wrong_currency(&refused), "{refused:?}"),
            }
        }
    }
}
