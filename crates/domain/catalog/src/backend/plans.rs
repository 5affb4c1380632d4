//! Lists and their indexes, for tests of query plans. The tables are large enough to make the planner use an index.

use serde_json::json;

use crate::backend::View;
use crate::model::{ProductInput, Status};
use crate::query::{CheckedQuery, ListQuery, Sort};
use crate::row::Prepared;
use crate::{Catalog, MIGRATIONS};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_store::Store;

const PRODUCTS: usize = 20_000;

/// Creates a catalog with [`PRODUCTS`] products, each with a view.
pub(crate) async fn filled(url: &str) -> (Store, Catalog) {
    let store = Store::connect(url).await.unwrap();
    store.prepare(MIGRATIONS, true).await.unwrap();
    let catalog = Catalog::new(&store, Ids::new(Clock::system(), Entropy::system()));
    let all: Vec<Prepared> = (0..PRODUCTS).map(|n| catalog.prepare(product(n))).collect();
    for batch in all.chunks(2_000) {
        catalog
            .backend()
            .upsert(batch.to_vec(), None)
            .await
            .unwrap();
    }
    let views = all.iter().map(|new| View {
        product: new.id,
        can_read_inactive: true,
    });
    let views: Vec<View> = views.collect();
    catalog.count_views(1, &views).await.unwrap();
    (store, catalog)
}

fn product(n: usize) -> crate::NewProduct {
    let input: ProductInput = serde_json::from_value(json!({
        "sku": format!("S-{n}"),
        "name": format!("Thing {} of {}", n * 7_919 % PRODUCTS, n % 97),
        "description": format!("word{} word{}", n % 50, n % 1_000),
        "category": format!("category {}", n % 40),
        "collections": if n.is_multiple_of(3) { vec![format!("collection {}", n % 100)] } else { Vec::new() },
        "regular_price": n * 31 % 10_000,
        "currency": "EUR",
        "attributes": {"color": format!("color {}", n % 500)},
        "slug": n.is_multiple_of(2).then(|| format!("thing-{}", n / 10)),
        "status": if n.is_multiple_of(5) { "active" } else { "archived" },
    }))
    .unwrap();
    input.check().unwrap()
}

fn list(sort: Sort) -> ListQuery {
    ListQuery {
        sort: Some(sort),
        statuses: vec![Status::Active],
        ..ListQuery::default()
    }
}

/// Lists that use the index of their sort order, with the end of its name.
pub(crate) fn ordered() -> Vec<(CheckedQuery, &'static str)> {
    let in_category = |sort| ListQuery {
        category: Some("category 7".to_owned()),
        ..list(sort)
    };
    [
        (list(Sort::Newest), "products_newest"),
        (list(Sort::Name), "products_by_name"),
        (list(Sort::NameDescending), "products_by_name"),
        (list(Sort::Price), "products_by_price"),
        (list(Sort::PriceDescending), "products_by_price"),
        (list(Sort::Popular), "products_by_popularity"),
        (in_category(Sort::Newest), "products_newest_in_category"),
        (in_category(Sort::Name), "products_by_name_in_category"),
        (
            in_category(Sort::PriceDescending),
            "products_by_price_in_category",
        ),
        (
            in_category(Sort::Popular),
            "products_by_popularity_in_category",
        ),
    ]
    .map(|(query, index)| (query.check().unwrap(), index))
    .into()
}
