//! The statements of each sort order. SQL has no parameter for an order, so `all.sql` and
//! `filtered.sql` have placeholders for it.

use stanchion_store::{Dialect, Statement};

use crate::Sort;

type Placeholders = Vec<(&'static str, String)>;

/// The statements that list products in one order.
pub(super) struct Order {
    pub(super) all: Statement,
    pub(super) filtered: Statement,
}

static NEWEST: Order = Order::new(|_| {
    vec![
        (
            "{keys}",
            "'' AS name_key, CAST(0 AS bigint) AS popularity".into(),
        ),
        ("{index}", "stanchion_catalog_products_newest".into()),
        ("{after}", "p.id < $3".into()),
        ("{order}", "p.id DESC".into()),
        ("{direction}", "DESC".into()),
    ]
});
static POPULAR: Order = Order::new(|_| {
    vec![
        ("{keys}", "'' AS name_key, p.popularity".into()),
        ("{index}", "stanchion_catalog_products_by_popularity".into()),
        ("{after}", "(p.popularity, p.id) < ($5, $3)".into()),
        ("{order}", "p.popularity DESC, p.id DESC".into()),
        ("{direction}", "DESC".into()),
    ]
});
static NAME: Order = Order::new(|_| by_name(">", "ASC"));
static NAME_DESCENDING: Order = Order::new(|_| by_name("<", "DESC"));

fn by_name(comparison: &str, direction: &str) -> Placeholders {
    vec![
        (
            "{keys}",
            "p.name_key, CAST(0 AS bigint) AS popularity".into(),
        ),
        ("{index}", "stanchion_catalog_products_by_name".into()),
        (
            "{after}",
            format!("(p.name_key, p.id) {comparison} ($4, $3)"),
        ),
        (
            "{order}",
            format!("p.name_key {direction}, p.id {direction}"),
        ),
        ("{direction}", direction.into()),
    ]
}

impl Order {
    const fn new(placeholders: fn(Dialect) -> Placeholders) -> Self {
        Self {
            all: Statement::new("product_list", include_str!("all.sql"))
                .with_placeholders(placeholders),
            filtered: Statement::new("product_list", include_str!("filtered.sql"))
                .with_placeholders(placeholders),
        }
    }

    pub(super) fn of(sort: Sort) -> &'static Self {
        match sort {
            Sort::Newest => &NEWEST,
            Sort::Popular => &POPULAR,
            Sort::Name => &NAME,
            Sort::NameDescending => &NAME_DESCENDING,
        }
    }
}
