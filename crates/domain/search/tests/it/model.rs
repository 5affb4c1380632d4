//! Filters, products, facets and pages, compared with a naive model while the index changes and
//! merges its segments.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use stanchion_kernel::Uuid;
use stanchion_search::{
    Analyzer, Attribute, Condition, Featured, FilterValue, Location, MAX_FACET_VALUES, MAX_FILTERS,
    NumberRange, Product, Query, Rule, Snapshot, Sort, Variant, Writer,
};
use stanchion_testkit::small_or_large;

use crate::index::{all_items, broad_query, draft, index_with, items, product, query, variant};

const COLORS: &[&str] = &["red", "blue", "green"];
const SIZES: &[&str] = &["s", "m"];
const CATEGORIES: &[&str] = &["men", "men/tops", "men/tops/tees", "sale"];
/// Values of the attribute `width`, each with the number that it stands for.
const WIDTHS: &[(&str, Option<f64>)] = &[
    ("-1", Some(-1.0)),
    ("2", Some(2.0)),
    ("2.5", Some(2.5)),
    ("10", Some(10.0)),
    ("3 m", None),
];
/// The categories with a rule. One has a parent and a child.
const RULED: [&str; 2] = ["men/tops", "sale"];
/// A price from which variants are sold out.
const SOLD_OUT: i64 = 7;

/// Products by their number.
type Catalog = BTreeMap<usize, Product>;
/// Rules by the key of their category.
type Rules = BTreeMap<String, Rule>;

fn attribute(name: &str, value: &str) -> Attribute {
    Attribute {
        name: name.to_owned(),
        value: value.to_owned(),
        is_text: false,
    }
}

fn any_variant() -> impl Strategy<Value = Variant> {
    let status = select(&["active", "active", "active", "draft"][..]);
    let values = (
        subsequence(COLORS, 0..3),
        select(SIZES),
        subsequence(WIDTHS, 0..3),
    );
    (values, 0..10_i64, any::<bool>(), status).prop_map(
        |((colors, size, widths), price, is_on_sale, status)| {
            // Some variants spell the names or the values of their colors differently.
            let name = if price % 2 == 0 { "Color" } else { "color" };
            let spelled = |color: &str| {
                if price % 3 == 0 {
                    color.to_uppercase()
                } else {
                    color.to_owned()
                }
            };
            let colors = colors
                .into_iter()
                .map(|color| attribute(name, &spelled(color)));
            let widths = widths.into_iter().map(|(text, _)| attribute("width", text));
            Variant {
                attributes: colors
                    .chain(widths)
                    .chain([attribute("size", size)])
                    .collect(),
                is_on_sale,
                price,
                status: status.to_owned(),
                ..Variant::default()
            }
        },
    )
}

/// A product with its number. One without variants stands for a deletion.
fn any_product() -> impl Strategy<Value = (usize, Product)> {
    let variants = prop::collection::vec(any_variant(), 0..5);
    let parts = (0..12_usize, subsequence(CATEGORIES, 0..3), variants);
    parts.prop_map(|(number, categories, mut variants)| {
        for (position, variant) in variants.iter_mut().enumerate() {
            variant.sku = format!("{number}-{position}");
            variant.item = variant.sku.clone();
        }
        let product = Product {
            // It differs between the states of a product, so that a hit cannot combine two of them.
            item: format!("{categories:?} {} ", variants.len()),
            categories: categories.into_iter().map(str::to_owned).collect(),
            has_image: number % 3 > 0,
            variants,
            ..product(number, &number.to_string(), "Shirt", "")
        };
        (number, product)
    })
}

fn any_range() -> impl Strategy<Value = (String, NumberRange)> {
    let bound = || select(&[-1.0, 2.0, 2.5, 3.0, 10.0][..]);
    let range = prop_oneof![
        bound().prop_map(NumberRange::at_least),
        bound().prop_map(NumberRange::at_most)
    ];
    let name = select(&["width", "width", "Width", "WIDTH", "size"][..]);
    (name.prop_map(str::to_owned), range)
}

fn any_condition() -> impl Strategy<Value = Condition> {
    let color =
        |color: &str| Condition::Has(FilterValue::Attribute("color".to_owned(), color.to_owned()));
    let category = |key: &str| Condition::Has(FilterValue::Category(key.to_owned()));
    prop_oneof![
        1 => select(COLORS).prop_map(color),
        1 => select(CATEGORIES).prop_map(category),
        3 => any_range().prop_map(|(name, range)| Condition::Range(name, range)),
        1 => (0..10_i64).prop_map(Condition::PriceMin),
        1 => (0..10_i64).prop_map(Condition::PriceMax),
        1 => any::<bool>().prop_map(Condition::InStock),
        1 => any::<bool>().prop_map(Condition::HasImage),
        1 => any::<bool>().prop_map(Condition::OnSale),
    ]
}

fn any_rule() -> impl Strategy<Value = Rule> {
    let list = || prop::collection::vec(any_condition(), 0..3);
    (list(), list(), list()).prop_map(|(all, any, none)| Rule { all, any, none })
}

fn any_rules() -> impl Strategy<Value = Rules> {
    let key = select(&RULED[..]).prop_map(str::to_owned);
    prop::collection::vec((key, any_rule()), 0..3).prop_map(|rules| rules.into_iter().collect())
}

/// A query with the filters of [`any_query`] or without them, because all filters together would
/// rarely match anything.
fn any_query_with_conditions() -> impl Strategy<Value = Query> {
    use proptest::option::weighted;
    let plain = Query {
        sort: Sort::Price,
        ..query("")
    };
    let base = prop_oneof![any_query(), Just(plain)];
    let ranges =
        prop::collection::vec(any_range(), 0..3).prop_map(|ranges| ranges.into_iter().collect());
    (
        base,
        ranges,
        weighted(0.3, any::<bool>()),
        weighted(0.4, any_rule()),
    )
        .prop_map(|(base, ranges, on_sale, rule)| Query {
            on_sale,
            ranges,
            rule,
            ..base
        })
}

fn any_query() -> impl Strategy<Value = Query> {
    use proptest::option::of;
    let attributes = (subsequence(COLORS, 0..3), subsequence(SIZES, 0..2));
    let filters = (
        subsequence(CATEGORIES, 0..3),
        of(0..5_i64),
        of(any::<bool>()),
    );
    (attributes, filters, 1..5_usize).prop_map(
        |((colors, sizes), (categories, price_min, in_stock), limit)| {
            let attributes = [("color", colors), ("size", sizes)]
                .into_iter()
                .filter(|(_, values)| !values.is_empty());
            let owned = |(name, values): (&str, Vec<&str>)| {
                (
                    name.to_owned(),
                    values.into_iter().map(str::to_owned).collect(),
                )
            };
            Query {
                attributes: attributes.map(owned).collect(),
                categories: categories.into_iter().map(str::to_owned).collect(),
                price_min,
                in_stock,
                sort: Sort::Price,
                limit,
                ..query("")
            }
        },
    )
}

fn is_in(product: &Product, category: &str) -> bool {
    product
        .categories
        .iter()
        .any(|own| own.starts_with(category))
}

fn active(product: &Product) -> impl Iterator<Item = &Variant> {
    let variants = product.variants.iter();
    variants.filter(|variant| variant.status == "active")
}

fn width_of(value: &str) -> Option<f64> {
    WIDTHS.iter().find(|(text, _)| *text == value)?.1
}

/// Whether one of the variant's widths is in all the ranges. No other attribute has numbers.
fn is_in_ranges(variant: &Variant, ranges: &[(String, NumberRange)]) -> bool {
    let mut widths = variant
        .attributes
        .iter()
        .filter_map(|own| width_of(&own.value));
    ranges.is_empty()
        || widths.any(|width| {
            ranges.iter().all(|(name, range)| {
                name.eq_ignore_ascii_case("width") && range.min <= width && width <= range.max
            })
        })
}

fn has(product: &Product, variant: &Variant, wanted: &FilterValue) -> bool {
    let mut attributes = variant.attributes.iter();
    match wanted {
        FilterValue::Sku(sku) => variant.sku == *sku,
        FilterValue::Slug(slug) => product.slug == *slug,
        FilterValue::Category(key) => is_in(product, key),
        FilterValue::Attribute(name, value) => attributes.any(|own| {
            own.name.eq_ignore_ascii_case(name) && own.value.eq_ignore_ascii_case(value)
        }),
        FilterValue::AnyNumber(name) => attributes
            .any(|own| own.name.eq_ignore_ascii_case(name) && width_of(&own.value).is_some()),
    }
}

fn meets(product: &Product, variant: &Variant, rule: &Rule) -> bool {
    let is_met = |condition: &Condition| match condition {
        Condition::Has(value) => has(product, variant, value),
        Condition::Range(name, range) => is_in_ranges(variant, &[(name.clone(), *range)]),
        Condition::PriceMin(min) => variant.price >= *min,
        Condition::PriceMax(max) => variant.price <= *max,
        Condition::InStock(wanted) => *wanted == (variant.price < SOLD_OUT),
        Condition::HasImage(wanted) => *wanted == product.has_image,
        Condition::OnSale(wanted) => *wanted == variant.is_on_sale,
    };
    let ranges = rule.all.iter().filter_map(|condition| match condition {
        Condition::Range(name, range) => Some((name.clone(), *range)),
        _ => None,
    });
    rule.all.iter().all(is_met)
        && is_in_ranges(variant, &ranges.collect::<Vec<_>>())
        && (rule.any.is_empty() || rule.any.iter().any(is_met))
        && !rule.none.iter().any(is_met)
}

/// Returns the values of filters that no active variant has.
fn unmatched(catalog: &Catalog, rules: &Rules, query: &Query) -> BTreeSet<FilterValue> {
    let adds_any = |rule: &Rule| {
        let mut products = catalog.values();
        products.any(|product| active(product).any(|variant| meets(product, variant, rule)))
    };
    let unfilled = query
        .categories
        .iter()
        .filter(|key| !rules.get(*key).is_some_and(adds_any));
    let mut wanted: BTreeSet<_> = unfilled.cloned().map(FilterValue::Category).collect();
    for (name, values) in &query.attributes {
        for value in values {
            wanted.insert(FilterValue::Attribute(name.clone(), value.clone()));
        }
    }
    for name in query.ranges.keys() {
        wanted.insert(FilterValue::AnyNumber(name.clone()));
    }
    if let Some(Rule { all, any, none }) = &query.rule {
        wanted.extend(
            all.iter()
                .chain(any)
                .chain(none)
                .filter_map(Condition::value),
        );
    }
    for product in catalog.values() {
        wanted.retain(|value| !active(product).any(|variant| has(product, variant, value)));
    }
    wanted
}

/// Returns the cheapest matching variant of each product, cheapest first.
fn expected(catalog: &Catalog, rules: &Rules, query: &Query) -> Vec<String> {
    let ranges: Vec<_> = query.ranges.clone().into_iter().collect();
    let is_match = |product: &Product, variant: &Variant| {
        let has = |(name, values): (&String, &BTreeSet<String>)| {
            variant.attributes.iter().any(|own| {
                own.name.eq_ignore_ascii_case(name) && values.contains(&own.value.to_lowercase())
            })
        };
        let is_met = |rule: &Rule| meets(product, variant, rule);
        let is_listed = |key: &String| is_in(product, key) || rules.get(key).is_some_and(is_met);
        query.attributes.iter().all(has)
            && (query.categories.is_empty() || query.categories.iter().any(is_listed))
            && query.rule.as_ref().is_none_or(is_met)
            && is_in_ranges(variant, &ranges)
            && query
                .on_sale
                .is_none_or(|wanted| wanted == variant.is_on_sale)
            && query.price_min.is_none_or(|min| variant.price >= min)
            && query
                .in_stock
                .is_none_or(|wanted| wanted == (variant.price < SOLD_OUT))
    };
    let best = catalog.values().filter_map(|product| {
        let matches = active(product).filter(|variant| is_match(product, variant));
        let best = matches.min_by_key(|variant| variant.price)?;
        Some((best.price, product.id, product.item.clone() + &best.item))
    });
    let best: BTreeSet<_> = best.collect();
    best.into_iter().map(|(.., item)| item).collect()
}

fn replace(writer: &mut Writer, product: &Product) {
    writer.remove(product.id);
    for variant in &product.variants {
        writer.set_availability(&variant.sku, u8::from(variant.price < SOLD_OUT));
    }
    if !product.variants.is_empty() {
        writer.add(product).unwrap();
    }
}

fn check(index: &Snapshot, catalog: &Catalog, rules: &Rules, query: &Query) {
    let all = expected(catalog, rules, query);
    assert_eq!(all_items(index, query.clone()), all);
    let facets = ["category", "*"].map(str::to_owned).into();
    let results = index
        .search(&Query {
            facets,
            offset: 1,
            ..query.clone()
        })
        .unwrap();
    assert_eq!(results.total, all.len());
    assert_eq!(results.unmatched, unmatched(catalog, rules, query));
    assert!(
        items(&results)
            .iter()
            .eq(all.iter().skip(1).take(query.limit))
    );
    let widths: Vec<_> = WIDTHS.iter().map(|(text, _)| *text).collect();
    for (name, values) in [
        ("category", CATEGORIES),
        ("color", COLORS),
        ("size", SIZES),
        ("width", &widths),
    ] {
        let total = |value: &&str| {
            let mut only = query.clone();
            only.ranges
                .retain(|ranged, _| !ranged.eq_ignore_ascii_case(name));
            let value = (*value).to_owned();
            let was_selected = match name {
                "category" if rules.contains_key(&value) => return None,
                "category" => {
                    only.categories = [value.clone()].into();
                    query.categories.contains(&value)
                        && !results
                            .unmatched
                            .contains(&FilterValue::Category(value.clone()))
                }
                _ => only
                    .attributes
                    .insert(name.to_owned(), [value.clone()].into())
                    .is_some_and(|old_values| old_values.contains(&value)),
            };
            Some((value, expected(catalog, rules, &only).len()))
                .filter(|(_, total)| *total > 0 || was_selected)
        };
        let facets = results
            .facets
            .iter()
            .filter(|facet| facet.name.eq_ignore_ascii_case(name));
        let range = facets.clone().find_map(|facet| facet.range);
        let counted: BTreeMap<_, _> = facets
            .flat_map(|facet| &facet.values)
            .map(|value| (value.value.to_lowercase(), value.count))
            .collect();
        assert_eq!(counted, values.iter().filter_map(total).collect(), "{name}");
        let mut numbers: Vec<_> = counted.keys().filter_map(|value| width_of(value)).collect();
        numbers.sort_by(f64::total_cmp);
        let ends =
            (2 * numbers.len() > counted.len()).then(|| (numbers[0], numbers[numbers.len() - 1]));
        assert_eq!(range.map(|range| (range.min, range.max)), ends, "{name}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(small_or_large(2, 8)))]

    /// Twelve commits cause several merges, after which the variants of a product must still be
    /// adjacent.
    #[test]
    fn hits_and_facets_agree_with_a_naive_model(
        commits in prop::collection::vec((prop::collection::vec(any_product(), 1..5), any_rules()), 12),
        queries in prop::collection::vec(prop_oneof![any_query(), any_query_with_conditions()], 40),
    ) {
        let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
        let parents = CATEGORIES.iter().filter_map(|name| Some(((*name).to_owned(), name.rsplit_once('/')?.0.to_owned())));
        writer.set_parents(parents.collect()).unwrap();
        let mut catalog = Catalog::new();
        for (changes, rules) in commits {
            for (number, product) in changes {
                replace(&mut writer, &product);
                catalog.insert(number, product);
            }
            writer.commit("").unwrap();
            writer.set_rules(rules.clone());
            let index = writer.snapshot();
            queries.iter().for_each(|query| check(&index, &catalog, &rules, query));
        }
    }
}

#[test]
fn a_rule_follows_the_stock_without_a_commit() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    writer.add(&product(1, "mug", "Mug", "")).unwrap();
    writer.commit("").unwrap();
    let rule = Rule {
        all: vec![Condition::InStock(true)],
        ..Rule::default()
    };
    writer.set_rules([("ready".to_owned(), rule)].into());
    let ready = Query {
        categories: ["ready".to_owned()].into(),
        ..query("")
    };
    for (availability, total) in [(0, 0), (1, 1), (0, 0)] {
        writer.set_availability("mug", availability);
        assert_eq!(writer.snapshot().search(&ready).unwrap().total, total);
    }
}

#[test]
fn a_query_keeps_its_fingerprint_so_that_cursors_survive_an_upgrade() {
    let released = concat!(
        r#"{"text":"mug","includes_weak_matches":false,"statuses":["active"],"skus":[],"slugs":[],"categories":[],"attributes":{},"#,
        r#""price_min":null,"price_max":null,"in_stock":null,"has_image":null,"sort":"Relevance"}"#,
    );
    assert_eq!(
        query("mug").fingerprint(),
        blake3::hash(released.as_bytes()).as_bytes()[..16]
    );
}

#[test]
fn many_values_are_cut_and_many_hits_are_paged() {
    let numbered = |id: usize| Product {
        attributes: vec![attribute("serial", &format!("{id:04}"))],
        ..product(
            id * 7_919 % 3_000,
            &(id * 7_919 % 3_000).to_string(),
            "Nail",
            "",
        )
    };
    let index = index_with(
        Analyzer::default(),
        &(0..3_000).map(numbered).collect::<Vec<_>>(),
    );
    let all = Query {
        limit: 200,
        ..query("")
    };
    assert!(
        all_items(&index, all.clone())
            .into_iter()
            .eq((0..3_000).rev().map(|id| id.to_string()))
    );
    let query = Query {
        facets: vec!["serial".to_owned()],
        attributes: [("serial".to_owned(), ["2999".to_owned()].into())].into(),
        ..all
    };
    let facet = index.search(&query).unwrap().facets.remove(0);
    assert_eq!(
        (facet.values.len(), facet.is_truncated),
        (MAX_FACET_VALUES + 1, true)
    );
    assert_eq!(
        facet.range,
        Some(NumberRange {
            min: 0.0,
            max: 2999.0
        })
    );
    let last = &facet.values[MAX_FACET_VALUES];
    assert_eq!(
        (&*last.value, last.count, last.is_selected),
        ("2999", 1, true)
    );
}

#[test]
fn a_facet_shows_the_most_common_spelling_and_orders_sizes() {
    let sizes = [
        "l", "L", "L", "One size", "One size", "One size", "One size", "XL", "s", "M", "m", "m",
    ];
    let shirt = |(id, size): (usize, &&str)| Product {
        attributes: vec![attribute(if id == 0 { "size" } else { "Size" }, size)],
        ..product(id, size, "Shirt", "")
    };
    let mut shirts: Vec<_> = sizes.iter().enumerate().map(shirt).collect();
    shirts.extend((20..25).map(|id| draft(shirt((id, &"xl")))));
    let query = Query {
        facets: vec!["*".to_owned()],
        attributes: [("SIZE".to_owned(), ["l".to_owned()].into())].into(),
        ..query("")
    };
    let results = index_with(Analyzer::default(), &shirts)
        .search(&query)
        .unwrap();
    let [facet] = &results.facets[..] else {
        panic!("{results:?}")
    };
    let values = facet.values.iter().map(|value| {
        format!(
            "{} {}{}",
            value.value,
            value.count,
            if value.is_selected { "!" } else { "" }
        )
    });
    assert_eq!(
        values.collect::<Vec<_>>(),
        ["s 1", "m 3", "L 3!", "XL 1", "One size 4"]
    );
    assert_eq!((&*facet.name, results.total), ("Size", 3));
}

#[test]
fn the_spellings_of_a_name_are_one_filter_and_one_facet() {
    let shirt = |id: usize, name: &str, value: &str| Product {
        attributes: vec![attribute(name, value)],
        ..product(id, value, "Shirt", "")
    };
    let shirts = [
        shirt(1, "Größe", "M"),
        shirt(2, "größe", "L"),
        shirt(3, "Größe", "XL"),
    ];
    let filters = [("größe", "m"), ("GRÖße", "l"), ("Größe", "xs")];
    let mut query = Query {
        attributes: filters
            .map(|(name, value)| (name.to_owned(), [value.to_owned()].into()))
            .into(),
        facets: vec!["größe".to_owned(), "Größe".to_owned()],
        ..query("")
    };
    let index = index_with(Analyzer::default(), &shirts);
    let results = index.search(&query).unwrap();
    assert_eq!(items(&results), ["L", "M"]);
    let missing = FilterValue::Attribute("Größe".to_owned(), "xs".to_owned());
    assert_eq!(results.unmatched, [missing].into());
    let [facet] = &results.facets[..] else {
        panic!("{results:?}")
    };
    let values = facet
        .values
        .iter()
        .map(|value| (&*value.value, value.count, value.is_selected));
    assert_eq!(
        values.collect::<Vec<_>>(),
        [
            ("xs", 0, true),
            ("M", 1, true),
            ("L", 1, true),
            ("XL", 1, false)
        ]
    );

    for names in 2..=MAX_FILTERS + 1 {
        query
            .attributes
            .insert(format!("other {names}"), ["yes".to_owned()].into());
        assert_eq!(index.search(&query).is_ok(), names <= MAX_FILTERS);
    }
}

#[test]
fn featured_products_come_first_on_all_pages_and_obey_filters() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    for (id, slug) in ["a", "b", "c", "d", "e"].into_iter().enumerate() {
        let mut mug = product(id, slug, "Mug", "");
        mug.variants[0].price = id as i64;
        writer.add(&mug).unwrap();
    }
    writer.commit("").unwrap();
    for (price_min, expected) in [(None, "caedb"), (Some(1), "cedb")] {
        let query = Query {
            sort: Sort::Featured,
            featured: Featured::new(&[2, 99, 0].map(Uuid::from_u128)),
            price_min,
            limit: 1,
            ..query("")
        };
        assert_eq!(all_items(&writer.snapshot(), query).concat(), expected);
    }
}

#[test]
fn a_draft_is_like_a_product_that_does_not_exist() {
    let index = |slugs: &[&str]| {
        let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
        for (id, slug) in slugs.iter().copied().enumerate() {
            let mug = Product {
                categories: vec![slug.to_owned()],
                attributes: vec![attribute(slug, "yes"), attribute("kind", slug)],
                ..product(id, slug, "Mug", "")
            };
            let mug = if slug == "secret" { draft(mug) } else { mug };
            writer.add(&mug).unwrap();
        }
        writer.commit("").unwrap();
        writer.snapshot()
    };
    let with_draft = index(&["a", "b", "c", "secret"]);
    let without_draft = index(&["a", "b", "c"]);
    let all = Query {
        facets: ["secret", "kind", "category", "*"]
            .map(str::to_owned)
            .into(),
        ..query("")
    };
    let results = with_draft.search(&all).unwrap();
    assert_eq!(items(&results), ["c", "b", "a"]);
    assert_eq!(
        (&*results.facets[0].name, results.facets[0].values.len()),
        ("secret", 0)
    );

    for (values, expected) in [
        (&["secret"][..], &[][..]),
        (&["a", "c", "secret"], &["c", "a"]),
    ] {
        let values: BTreeSet<String> = values.iter().map(|value| (*value).to_owned()).collect();
        let secret = || "secret".to_owned();
        for unmatched in [
            FilterValue::Sku(secret()),
            FilterValue::Slug(secret()),
            FilterValue::Category(secret()),
            FilterValue::Attribute("kind".to_owned(), secret()),
        ] {
            let mut query = all.clone();
            let filter = match &unmatched {
                FilterValue::Sku(_) => &mut query.skus,
                FilterValue::Slug(_) => &mut query.slugs,
                FilterValue::Category(_) => &mut query.categories,
                FilterValue::Attribute(name, _) | FilterValue::AnyNumber(name) => {
                    query.attributes.entry(name.clone()).or_default()
                }
            };
            filter.clone_from(&values);
            let results = with_draft.search(&query).unwrap();
            assert_eq!(items(&results), expected, "{unmatched:?}");
            assert_eq!(results.unmatched, [unmatched].into());
            assert_eq!(results, without_draft.search(&query).unwrap());
        }
    }
}

/// Counts and price ranges work on blocks of 64 variants, and a first page ranks only the best
/// matches.
#[test]
fn shortcuts_for_large_results_agree_with_a_naive_model() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    let mut ids = 1..;
    let mut lamps = Vec::new();
    for number in 0..60_usize {
        // A SKU ranks like the name, so the variants of one product are in different tiers.
        let variants = ids.by_ref().take(number * 37 % 150 + 1).map(|id: usize| {
            let (word, description) = match id * 7_919 % 211 {
                0 => ("lamp", ""),
                1 => ("lamps", ""),
                2..6 => ("shade", "For a lamp"),
                _ => ("chair", ""),
            };
            Variant {
                price: (id * 104_729 % 9_973) as i64,
                description: description.to_owned(),
                ..variant(&format!("{word} {id}"))
            }
        });
        let old = Product {
            variants: variants.collect(),
            ..product(number, "", "Old", "")
        };
        let variants = old.variants.iter();
        let found = variants.filter(|variant| !variant.sku.starts_with("chair"));
        lamps.extend(found.map(|variant| (number, variant.price)));
        writer.add(&old).unwrap();
        if number % 25 == 9 {
            writer.commit("").unwrap();
        }
    }
    let index = writer.snapshot();
    let search = |limit| {
        index
            .search(&Query {
                limit,
                ..broad_query("lamp")
            })
            .unwrap()
    };
    let all = search(100);
    let products: BTreeSet<_> = lamps.iter().map(|(number, _)| number).collect();
    assert_eq!(
        (all.total, all.hits.len()),
        (products.len(), products.len())
    );
    let prices: BTreeSet<_> = lamps.iter().map(|(_, price)| *price).collect();
    let range = all.prices.as_ref().unwrap();
    assert_eq!(
        (prices.first(), prices.last()),
        (Some(&range.min), Some(&range.max))
    );
    for limit in 1..all.total {
        assert_eq!(items(&search(limit)), items(&all)[..limit]);
    }
}

#[test]
fn a_product_that_is_replaced_before_a_commit_has_only_its_new_item() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    for item in ["old ", "new "] {
        let shirt = Product {
            item: item.to_owned(),
            variants: vec![variant("S"), variant("M")],
            ..product(1, "shirt", "Shirt", "")
        };
        replace(&mut writer, &shirt);
    }
    writer.commit("").unwrap();
    for (text, item) in [("shirt", "new S"), ("M", "new M")] {
        assert_eq!(all_items(&writer.snapshot(), query(text)), [item]);
    }
}
