//! Relevance of the search. Both databases give the same order, so that SQLite is enough.

use stanchion_catalog::{Catalog, ListQuery, NewProduct};
use stanchion_kernel::{Clock, Entropy, Ids};
use stanchion_testkit::relevance::{Shop, Success, own_shops, real_shops};

use crate::database::migrated;
use crate::report::Report;

pub(super) async fn measure(report: &mut Report) -> anyhow::Result<()> {
    for shop in own_shops().into_iter().chain(real_shops()?) {
        let Success { at_1, at_10, .. } = search(&shop).await?;
        let queries = shop.queries.len();
        report.note(
            &format!("relevance, {}", shop.name),
            format!("success at 1: {at_1} of {queries}, at 10: {at_10} of {queries}"),
            format!("{} products", shop.products.len()),
        );
    }
    Ok(())
}

async fn search(shop: &Shop) -> anyhow::Result<Success> {
    let directory = tempfile::tempdir()?;
    let url = format!("sqlite:{}", directory.path().join("shop.db").display());
    let store = migrated(&url, stanchion_catalog::MIGRATIONS).await?;
    let ids = Ids::new(Clock::system(), Entropy::system());
    let language = serde_json::from_value(shop.language.into())?;
    let catalog = Catalog::with_language(&store, ids, language);
    // Invalid products are skipped, as in an import.
    let products = shop.products.iter().cloned().map(NewProduct::from_json);
    catalog.upsert(products.flatten().collect()).await?;
    let search = async |text: &str| {
        let query = ListQuery {
            search: Some(text.to_owned()),
            ..ListQuery::default()
        };
        let page = catalog.list(&query).await?;
        Ok(page.items.into_iter().map(|product| product.name).collect())
    };
    shop.measure(search).await
}
