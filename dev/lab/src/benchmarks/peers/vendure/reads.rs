//! The same reads for both systems, and a client that checks each response. wrk would not do:
//! GraphQL reports errors with status 200.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use stanchion_kernel::{Clock, Entropy};

use super::{Product, Variant};
use crate::connection::{Connection, request};
use crate::load::number;

pub(super) const CLIENTS: usize = 8;
const PAGE_SIZE: usize = 24;
const WORDS: [&str; 6] = ["Hoodie", "Jacket", "Pant", "Short", "Tank", "Tee"];
const FACETS: [&str; 5] = ["category", "climate", "color", "material", "size"];
const TIMEOUT: Duration = Duration::from_mins(5);

// The aliases give Vendure's fields our names, so that one check serves both systems.
const PAGE: &str = "query ($slug: String) { result: product(slug: $slug) {
    id slug name description facetValues { name facet { name } } optionGroups { name options { name } }
    variants { id sku regular_price: price currencyCode availability: stockLevel options { name } }
} }";
const SEARCH: &str = "query ($input: SearchInput!) { result: search(input: $input) {
    total: totalItems
    items { productId slug productName inStock currencyCode price { ... on PriceRange { min max } } }
    facets: facetValues { count facetValue { id name facet { name } } }
} }";

/// Equivalent requests for both systems.
#[derive(Default)]
pub(super) struct Workload {
    pub ours: Vec<Read>,
    pub theirs: Vec<Read>,
}

pub(super) struct Read {
    request: Vec<u8>,
    expected: Expected,
    /// The last correct response. An identical one is not parsed again, which leaves the CPUs to
    /// the servers.
    verified: RefCell<Option<Vec<u8>>>,
}

#[derive(Clone, Debug)]
enum Expected {
    /// A product with these SKUs and prices, all in stock.
    Variants(Vec<(String, u64)>),
    /// A page of results with all facets, and a total in this range.
    Results(std::ops::RangeInclusive<usize>),
}

impl Workload {
    /// Reads each product by its slug.
    pub(super) fn pages(products: &[Product], key: &str) -> Self {
        let mut workload = Self::default();
        for Product { slug, variants, .. } in products {
            let prices = variants
                .iter()
                .map(|variant| (variant.sku.clone(), variant.regular_price));
            workload.add(
                request("GET", &format!("/v1/products/{slug}"), key, ""),
                graphql(PAGE, json!({"slug": slug})),
                Expected::Variants(prices.collect()),
            );
        }
        workload
    }

    /// Filters by each color. Vendure filters by ids, which are looked up at `address`.
    pub(super) async fn colors(
        products: &[Product],
        key: &str,
        address: &str,
    ) -> anyhow::Result<Self> {
        let mut connection = Connection::open(address).await?;
        let everything = parse(connection.send(&their_search(json!({}))).await?)?;
        let values = list(&everything["facets"])
            .iter()
            .map(|facet| &facet["facetValue"]);
        let mut workload = Self::default();
        for value in values.filter(|value| value["facet"]["name"] == "color") {
            let color = value["name"].as_str().context("a color has no name")?;
            let has_color = |variant: &Variant| variant.options["Color"] == color;
            let total = products
                .iter()
                .filter(|product| product.variants.iter().any(has_color))
                .count();
            workload.add(
                our_search(&format!("attribute=color:{color}"), key),
                their_search(json!({"facetValueFilters": [{"and": value["id"]}]})),
                Expected::Results(total..=total),
            );
        }
        Ok(workload)
    }

    /// Searches for types of products. Each system decides for itself which matches outside the
    /// name count.
    pub(super) fn words(products: &[Product], key: &str) -> Self {
        let mut workload = Self::default();
        for word in WORDS {
            let named = products
                .iter()
                .filter(|product| product.name.ends_with(word));
            workload.add(
                our_search(&format!("q={word}"), key),
                their_search(json!({"term": word})),
                Expected::Results(named.count()..=products.len() / 2),
            );
        }
        workload
    }

    fn add(&mut self, ours: Vec<u8>, theirs: Vec<u8>, expected: Expected) {
        let read = |request| Read {
            request,
            expected: expected.clone(),
            verified: RefCell::default(),
        };
        self.ours.push(read(ours));
        self.theirs.push(read(theirs));
    }
}

fn our_search(condition: &str, key: &str) -> Vec<u8> {
    let facets = FACETS.join("&facet=");
    let path = format!("/v1/search?{condition}&limit={PAGE_SIZE}&facet={facets}");
    request("GET", &path, key, "")
}

fn their_search(mut input: Value) -> Vec<u8> {
    input["groupByProduct"] = json!(true);
    input["take"] = json!(PAGE_SIZE);
    graphql(SEARCH, json!({"input": input}))
}

/// Writes a request without a token, so that Vendure has nothing to look up.
fn graphql(query: &str, variables: Value) -> Vec<u8> {
    let body = json!({"query": query, "variables": variables}).to_string();
    let head = "POST /shop-api HTTP/1.1\r\nhost: lab\r\ncontent-type: application/json";
    format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).into_bytes()
}

/// Parses a response of either system, without the envelope of GraphQL.
fn parse(body: &[u8]) -> anyhow::Result<Value> {
    let mut response: Value = serde_json::from_slice(body)?;
    ensure!(response["errors"].is_null(), "{response}");
    let result = response.pointer_mut("/data/result").map(Value::take);
    Ok(result.unwrap_or(response))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

impl Expected {
    fn check(&self, response: &Value) -> anyhow::Result<()> {
        match self {
            Self::Variants(prices) => {
                let variants = list(&response["variants"]);
                ensure!(variants.len() == prices.len());
                for (sku, price) in prices {
                    let variant = variants.iter().find(|variant| variant["sku"] == *sku);
                    let variant = variant.with_context(|| format!("{sku} is missing"))?;
                    ensure!(variant["regular_price"] == *price);
                    let availability = variant["availability"].as_str();
                    ensure!(matches!(availability, Some("in_stock" | "IN_STOCK")));
                }
            }
            Self::Results(totals) => {
                let total: usize = serde_json::from_value(response["total"].clone())?;
                ensure!(totals.contains(&total));
                ensure!(list(&response["items"]).len() == total.min(PAGE_SIZE));
                let facets: BTreeSet<&str> = list(&response["facets"])
                    .iter()
                    .map(|facet| facet.pointer("/facetValue/facet").unwrap_or(facet))
                    .filter_map(|facet| facet["name"].as_str())
                    .collect();
                ensure!(facets == BTreeSet::from(FACETS));
            }
        }
        Ok(())
    }
}

impl Read {
    async fn send(&self, connection: &mut Connection) -> anyhow::Result<()> {
        let body = connection.send(&self.request).await?;
        if self.verified.borrow().as_deref() != Some(body) {
            let response = parse(body)?;
            let checked = self.expected.check(&response);
            checked.with_context(|| format!("expected {:?}, got {response}", self.expected))?;
            self.verified.replace(Some(body.to_vec()));
        }
        Ok(())
    }
}

/// Sends random reads, with the clients spread over the servers, and returns the responses per
/// second. Requests that are still running after `seconds` are awaited and counted, because
/// dropping them would penalize the slower system.
pub(super) async fn rate(servers: &[&str], reads: &[Read], seconds: u32) -> anyhow::Result<f64> {
    ensure!(!reads.is_empty(), "there is nothing to read");
    let duration = Duration::from_secs(seconds.into());
    let clock = Clock::system();
    let random = Entropy::seeded(0);
    let responses = Cell::new(0);
    let began = clock.monotonic();
    let client = async |index: usize| {
        let mut connection = Connection::open(servers[index % servers.len()]).await?;
        while clock.monotonic() - began < duration {
            let read = &reads[usize::from_le_bytes(random.bytes()) % reads.len()];
            read.send(&mut connection).await?;
            responses.set(responses.get() + 1);
        }
        anyhow::Ok(())
    };
    let clients = try_join_all((0..CLIENTS).map(&client));
    let finished = tokio::time::timeout(duration + TIMEOUT, clients).await;
    finished.context("a server does not respond")??;
    Ok(number(responses.get()) / (clock.monotonic() - began).as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_response_with_status_200_is_rejected() {
        let expected = Expected::Variants(vec![("A".to_owned(), 100)]);
        let check = |body: &str| expected.check(&parse(body.as_bytes())?);
        let page = r#"{"data":{"result":{"variants":[{"sku":"A","regular_price":100,"availability":"IN_STOCK"}]}}}"#;
        check(page).unwrap();
        assert!(check(&page.replace("100", "101")).is_err());
        assert!(check(&page.replacen('{', r#"{"errors":[{}],"#, 1)).is_err());
        assert!(check(r#"{"data":{"result":null}}"#).is_err());
    }
}
