//! Products and queries that measure the relevance of a search.
//!
//! The file of a shop has lines `name | category | description`, an empty line, and lines
//! `query | expected name | …`.

use std::path::Path;

use serde_json::{Value, json};

/// Largest number of products of a real shop that queries are made for.
const SAMPLE: usize = 250;

/// Products with queries.
#[derive(Clone, Debug)]
pub struct Shop {
    /// Name for reports.
    pub name: String,
    /// Value of `catalog.language`.
    pub language: &'static str,
    /// Products as in an import, oldest first.
    pub products: Vec<Value>,
    /// Search queries with the names of their expected products.
    pub queries: Vec<(String, Vec<String>)>,
}

/// Result of the queries of a shop.
#[derive(Clone, Debug, Default)]
pub struct Success {
    /// Number of queries with an expected product in the first place.
    pub at_1: usize,
    /// Number of queries with an expected product among the first ten.
    pub at_10: usize,
    /// Queries without an expected product in the first place.
    pub misses: Vec<String>,
}

impl Shop {
    /// Runs all queries. `search` returns the names of the matches in order.
    ///
    /// # Errors
    /// The first error of `search`.
    pub async fn measure<E>(
        &self,
        search: impl AsyncFn(&str) -> Result<Vec<String>, E>,
    ) -> Result<Success, E> {
        let mut success = Success::default();
        for (text, expected) in &self.queries {
            let found = search(text).await?;
            let rank = found
                .iter()
                .take(10)
                .position(|name| expected.contains(name));
            success.at_10 += usize::from(rank.is_some());
            match rank {
                Some(0) => success.at_1 += 1,
                _ => success.misses.push(text.clone()),
            }
        }
        Ok(success)
    }
}

/// Returns the shops of this project: 40 products and 20 queries in each of five languages.
///
/// # Panics
/// If a file is malformed.
pub fn own_shops() -> [Shop; 5] {
    [
        parse("English", "en", include_str!("relevance/en.txt")),
        parse("German", "de", include_str!("relevance/de.txt")),
        parse("Spanish", "es", include_str!("relevance/es.txt")),
        parse("French", "fr", include_str!("relevance/fr.txt")),
        parse("Japanese", "none", include_str!("relevance/ja.txt")),
    ]
}

fn parse(name: &str, language: &'static str, file: &str) -> Shop {
    let (products, queries) = file.split_once("\n\n").expect("the file has two parts");
    let products = products.lines().enumerate().map(|(number, line)| {
        let fields: Vec<&str> = line.split(" | ").collect();
        json!({
            "name": fields[0], "categories": [fields[1]], "description": fields[2], "currency": "EUR", "status": "active",
            "variants": [{"sku": format!("P{number:03}"), "regular_price": 100}],
        })
    });
    let products: Vec<Value> = products.collect();
    let queries = queries.lines().map(|line| {
        let (text, names) = line.split_once(" | ").expect("a query has a product");
        let exists = |name| products.iter().any(|product| product["name"] == name);
        assert!(names.split(" | ").all(exists), "unknown product: {line}");
        (
            text.to_owned(),
            names.split(" | ").map(str::to_owned).collect(),
        )
    });
    Shop {
        name: name.to_owned(),
        language,
        queries: queries.collect(),
        products,
    }
}

/// Returns a shop for each NDJSON file in `$STANCHION_DATA/products/nested`, if this directory
/// exists.
///
/// A sample of the products has two queries each: its name, and its name with a final `s` added or
/// removed.
///
/// # Errors
/// If a file cannot be read or parsed.
pub fn real_shops() -> std::io::Result<Vec<Shop>> {
    let directory =
        std::env::var_os("STANCHION_DATA").map(|data| Path::new(&data).join("products/nested"));
    let Some(directory) = directory.filter(|directory| directory.is_dir()) else {
        return Ok(Vec::new());
    };
    let mut shops = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if !name.ends_with(".ndjson") {
            continue;
        }
        let lines = crate::data::read_products(&entry.path())?;
        let products: Vec<Value> = serde_json::Deserializer::from_slice(&lines)
            .into_iter()
            .collect::<Result<_, _>>()?;
        let sample = products.iter().step_by(products.len() / SAMPLE + 1);
        let names = sample.filter_map(|product| product["name"].as_str());
        let queries = names.flat_map(|name| {
            let other = name
                .strip_suffix('s')
                .map_or(format!("{name}s"), str::to_owned);
            [name.to_owned(), other].map(|text| (text, vec![name.to_owned()]))
        });
        shops.push(Shop {
            name,
            language: "en",
            queries: queries.collect(),
            products,
        });
    }
    shops.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(shops)
}
