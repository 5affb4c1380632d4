//! The relevance set of the project, and real products.

use std::convert::Infallible;
use std::path::PathBuf;

use serde_json::Value;
use stanchion_search::{Analyzer, Attribute, Product, Query, Sort};
use stanchion_testkit::data::{Source, retail_products};
use stanchion_testkit::{relevance, small_or_large};

use crate::index::{all_items, found, index_with, items, product, query, similar};

/// Successful queries of each shop at rank 1 and up to rank 10. Raise the numbers when the search
/// improves.
const REACHED: [(usize, usize); 5] = [(18, 19), (18, 18), (20, 20), (20, 20), (19, 20)];
/// Share of the cheapest hits that are of the type that was searched for.
const RIGHT_TYPE_PERCENT: usize = 85;

/// Converts the lines of an import. The item of each product is its name.
fn convert(lines: &[Value]) -> Vec<Product> {
    let convert_line = |(id, line): (usize, &Value)| {
        let text = |field: &str| line[field].as_str().unwrap();
        let sku = line["variants"][0]["sku"].as_str().unwrap();
        let mut new = product(id, sku, text("name"), text("description"));
        new.categories = vec![line["categories"][0].as_str().unwrap().to_owned()];
        new.variants[0].item = text("name").into();
        new
    };
    lines.iter().enumerate().map(convert_line).collect()
}

#[tokio::test]
async fn relevance_does_not_fall() {
    for (shop, (at_1, at_10)) in relevance::own_shops().into_iter().zip(REACHED) {
        assert_eq!((shop.products.len(), shop.queries.len()), (40, 20));
        let language = serde_json::from_value(shop.language.into()).unwrap();
        let index = index_with(Analyzer::new(language), &convert(&shop.products));
        let search = async |text: &str| {
            let results = index.search(&query(text)).unwrap();
            Ok::<_, Infallible>([items(&results), similar(&results)].concat())
        };
        let Ok(success) = shop.measure(search).await;
        assert!(
            success.at_1 >= at_1 && success.at_10 >= at_10,
            "{}: {success:?}",
            shop.name
        );
    }
}

/// Lists searches for a type of product, each with the attribute `style` of a right hit.
fn type_searches(source: Source) -> String {
    if source == Source::Generated {
        return "table\ttable\nchairs\tchair\nring\tring\npen\tpen".to_owned();
    }
    let directory = PathBuf::from(std::env::var_os("STANCHION_DATA").unwrap());
    std::fs::read_to_string(directory.join("products/types.txt")).unwrap()
}

/// Tags every tenth product with a type that it merely goes with, as real shops do.
fn add_marketing_tags(products: &mut [Product], searches: &str) {
    let types = searches.lines().filter_map(|line| line.split('\t').next());
    let tags = types.flat_map(|text| {
        [
            ("tags", text.to_owned()),
            ("tags", format!("weekend {text}")),
            ("tags", format!("{text} and a nice gift")),
            (
                "product_category",
                format!("Home/{text} & Gift Accessories"),
            ),
        ]
    });
    for (product, (name, value)) in products.iter_mut().step_by(10).zip(tags.cycle()) {
        product.attributes.push(Attribute {
            name: name.to_owned(),
            value,
            is_text: true,
        });
    }
}

/// Sorting by price shows every wrong hit that relevance would hide. The index does not get the
/// attribute `style`.
#[test]
fn the_cheapest_hits_are_of_the_right_type() {
    let (source, bytes) = retail_products();
    let lines = serde_json::Deserializer::from_slice(&bytes).into_iter();
    let lines = lines.collect::<Result<Vec<Value>, _>>().unwrap();
    let mut products = convert(&lines);
    for (product, line) in products.iter_mut().zip(&lines) {
        product.variants[0].price = line["variants"][0]["regular_price"].as_i64().unwrap();
        let attributes = line["attributes"].as_object().unwrap().iter();
        let attributes = attributes.filter(|(name, _)| *name != "style");
        product
            .attributes
            .extend(attributes.map(|(name, value)| Attribute {
                name: name.clone(),
                value: value.to_string(),
                is_text: true,
            }));
    }
    let searches = type_searches(source);
    add_marketing_tags(&mut products, &searches);
    let index = index_with(Analyzer::default(), &products);
    let mut right = 0;
    let mut all = 0;
    for search in searches.lines() {
        let (text, style) = search.split_once('\t').unwrap();
        let cheapest = Query {
            sort: Sort::Price,
            limit: 10,
            ..query(text)
        };
        let hits = index.search(&cheapest).unwrap().hits;
        assert!(hits.len() >= 4, "{text}");
        let found = hits.iter().map(|hit| &lines[hit.id.as_u128() as usize]);
        let of_type = found
            .filter(|line| line["attributes"]["style"] == style)
            .count();
        eprintln!("{text}: {of_type} of {}", hits.len());
        right += of_type;
        all += hits.len();
    }
    eprintln!("{right} of {all} hits are of the right type");
    assert!(100 * right >= RIGHT_TYPE_PERCENT * all, "{right} of {all}");
}

fn real_products() -> Vec<Product> {
    let (_source, bytes) = retail_products();
    let lines = serde_json::Deserializer::from_slice(&bytes).into_iter();
    let lines = lines.take(small_or_large(500, usize::MAX));
    convert(&lines.collect::<Result<Vec<Value>, _>>().unwrap())
}

#[test]
fn searches_of_real_products_agree_with_a_plain_scan() {
    let products = real_products();
    let index = index_with(Analyzer::default(), &products);
    // The second one is a word of most descriptions.
    for word in [
        &products[0].name.rsplit(' ').next().unwrap().to_lowercase(),
        "this",
    ] {
        let has_word = |product: &&Product| {
            let text = [
                &*product.variants[0].sku,
                &product.name,
                &product.description,
                &product.categories[0],
            ]
            .join(" ");
            let text = text.to_lowercase();
            text.split(|c: char| !c.is_alphanumeric())
                .any(|other| other.starts_with(word))
        };
        assert_eq!(
            found(&index, word).len(),
            products.iter().filter(has_word).count(),
            "{word}"
        );
    }
}

/// The last two words of a real name describe few products, and each of them alone describes many.
#[test]
fn searches_of_real_products_count_and_sort_only_complete_matches() {
    let products = real_products();
    let index = index_with(Analyzer::default(), &products);
    let mut filled = 0;
    for product in products.iter().step_by(products.len() / 100) {
        let words: Vec<_> = product
            .name
            .split(' ')
            .filter(|word| word.chars().all(char::is_alphabetic))
            .collect();
        let text = words[words.len().saturating_sub(2)..].join(" ");
        let by_name = Query {
            sort: Sort::Name,
            limit: 24,
            ..query(&text)
        };
        let storefront = index.search(&by_name).unwrap();
        let lowercase = |names: Vec<String>| -> Vec<String> {
            names.iter().map(|name| name.to_lowercase()).collect()
        };
        let mut complete = lowercase(all_items(&index, query(&text)));
        complete.sort();
        assert_eq!(storefront.total, complete.len(), "{text}");
        complete.truncate(24);
        assert_eq!(lowercase(items(&storefront)), complete, "{text}");
        assert!(
            storefront.dropped.is_empty() && storefront.hits.len() + storefront.similar.len() <= 24,
            "{text}"
        );
        filled += usize::from(!storefront.similar.is_empty());
    }
    assert!(filled > 0);
}
