//! Filters, groups, facets and pages, compared with a naive model while the index changes and merges its segments.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use stanchion_search::{
    Analyzer, Attribute, Featured, FilterValue, Location, MAX_FACET_VALUES, Mode, Query, Snapshot,
    Sort, Variant, Writer,
};

use crate::index::{all_items, index_with, items, query, variant};

const COLORS: &[&str] = &["red", "blue", "green"];
const SIZES: &[&str] = &["s", "m"];
const CATEGORIES: &[&str] = &["men", "men/tops", "men/tops/tees", "sale"];
/// A price from which variants are sold out.
const SOLD_OUT: i64 = 7;

/// Variants by the number of their group.
type Catalog = BTreeMap<usize, Vec<Variant>>;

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
        subsequence(CATEGORIES, 1..3),
    );
    (values, 0..10_i64, status).prop_map(|((colors, size, categories), price, status)| {
        // Some variants spell their colors differently.
        let spelled = |color: &str| {
            if price % 3 == 0 {
                color.to_uppercase()
            } else {
                color.to_owned()
            }
        };
        let colors = colors
            .into_iter()
            .map(|color| attribute("color", &spelled(color)));
        Variant {
            attributes: colors.chain([attribute("size", size)]).collect(),
            categories: categories.into_iter().map(str::to_owned).collect(),
            price,
            status: status.to_owned(),
            ..variant(0, "", "Shirt", "")
        }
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
                ..query(Mode::Storefront, "")
            }
        },
    )
}

fn is_in(variant: &Variant, category: &str) -> bool {
    variant
        .categories
        .iter()
        .any(|own| own.starts_with(category))
}

/// Returns the values of filters that no active variant has.
fn unmatched(catalog: &Catalog, query: &Query) -> BTreeSet<FilterValue> {
    let active = || {
        catalog
            .values()
            .flatten()
            .filter(|variant| variant.status == "active")
    };
    let mut unmatched = BTreeSet::new();
    for category in &query.categories {
        if !active().any(|variant| is_in(variant, category)) {
            unmatched.insert(FilterValue::Category(category.clone()));
        }
    }
    for (name, values) in &query.attributes {
        for value in values {
            let mut attributes = active().flat_map(|variant| &variant.attributes);
            if !attributes.any(|own| own.name == *name && own.value.eq_ignore_ascii_case(value)) {
                unmatched.insert(FilterValue::Attribute(name.clone(), value.clone()));
            }
        }
    }
    unmatched
}

/// Returns the cheapest matching variant of each group, cheapest first.
fn expected(catalog: &Catalog, query: &Query) -> Vec<String> {
    let is_match = |variant: &&Variant| {
        let has = |(name, values): (&String, &BTreeSet<String>)| {
            variant
                .attributes
                .iter()
                .any(|own| own.name == *name && values.contains(&own.value.to_lowercase()))
        };
        variant.status == "active"
            && query.attributes.iter().all(has)
            && (query.categories.is_empty()
                || query.categories.iter().any(|wanted| is_in(variant, wanted)))
            && query.price_min.is_none_or(|min| variant.price >= min)
            && query
                .in_stock
                .is_none_or(|wanted| wanted == (variant.price < SOLD_OUT))
    };
    let best = catalog.values().filter_map(|group| {
        group
            .iter()
            .filter(is_match)
            .min_by_key(|variant| (variant.price, variant.position))
    });
    let mut best: Vec<&Variant> = best.collect();
    best.sort_by_key(|variant| (variant.price, variant.id));
    best.into_iter()
        .map(|variant| variant.sku.clone())
        .collect()
}

/// Replaces a group, or removes only its second variant if there are no new ones.
fn change(writer: &mut Writer, catalog: &mut Catalog, group: usize, mut variants: Vec<Variant>) {
    let slug = group.to_string();
    let old = catalog.entry(group).or_default();
    if variants.is_empty() && old.len() > 1 {
        return writer.remove(old.remove(1).id);
    }
    for (position, member) in variants.iter_mut().enumerate() {
        let named = variant(
            group * 10 + position,
            &format!("{group}-{position}"),
            "",
            "",
        );
        (member.id, member.sku, member.item, member.position) =
            (named.id, named.sku, named.item, position as i64);
        writer.set_availability(&member.sku, u8::from(member.price < SOLD_OUT));
    }
    writer.remove_group(&slug);
    writer.add(Some(&slug), &variants).unwrap();
    *old = variants;
}

fn check(index: &Snapshot, catalog: &Catalog, query: &Query) {
    let all = expected(catalog, query);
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
    assert_eq!(results.unmatched, unmatched(catalog, query));
    assert!(
        items(&results)
            .iter()
            .eq(all.iter().skip(1).take(query.limit))
    );
    for (name, values) in [("category", CATEGORIES), ("color", COLORS), ("size", SIZES)] {
        let total = |value: &&str| {
            let mut only = query.clone();
            let value = (*value).to_owned();
            let was_selected = match name {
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
            Some((value, expected(catalog, &only).len()))
                .filter(|(_, total)| *total > 0 || was_selected)
        };
        let facets = results.facets.iter().filter(|facet| facet.name == name);
        let counted: BTreeMap<_, _> = facets
            .flat_map(|facet| &facet.values)
            .map(|value| (value.value.to_lowercase(), value.count))
            .collect();
        assert_eq!(counted, values.iter().filter_map(total).collect(), "{name}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(8))]

    /// Twelve commits cause several merges, after which the variants of a group must still be adjacent.
    #[test]
    fn hits_and_facets_agree_with_a_naive_model(
        commits in prop::collection::vec(prop::collection::vec((0..12_usize, prop::collection::vec(any_variant(), 0..5)), 1..5), 12),
        queries in prop::collection::vec(any_query(), 20),
    ) {
        let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
        let parents = CATEGORIES.iter().filter_map(|name| Some(((*name).to_owned(), name.rsplit_once('/')?.0.to_owned())));
        writer.set_parents(parents.collect()).unwrap();
        let mut catalog = Catalog::new();
        for changes in commits {
            for (group, variants) in changes {
                change(&mut writer, &mut catalog, group, variants);
            }
            writer.commit("").unwrap();
            queries.iter().for_each(|query| check(&writer.snapshot(), &catalog, query));
        }
    }
}

#[test]
fn many_values_are_cut_and_many_hits_are_paged() {
    let numbered = |id: usize| Variant {
        attributes: vec![attribute("serial", &format!("{id:04}"))],
        ..variant(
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
        ..query(Mode::Storefront, "")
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
    let shirt = |(id, size): (usize, &&str)| Variant {
        attributes: vec![attribute(if id == 0 { "size" } else { "Size" }, size)],
        ..variant(id, size, "Shirt", "")
    };
    let mut shirts: Vec<_> = sizes.iter().enumerate().map(shirt).collect();
    shirts.extend((20..25).map(|id| Variant {
        status: "draft".to_owned(),
        ..shirt((id, &"xl"))
    }));
    let query = Query {
        facets: vec!["*".to_owned()],
        attributes: [("SIZE".to_owned(), ["l".to_owned()].into())].into(),
        ..query(Mode::Storefront, "")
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
fn featured_groups_come_first_on_all_pages_and_obey_filters() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    for (id, slug) in ["a", "b", "c", "d", "e"].into_iter().enumerate() {
        let product = Variant {
            price: id as i64,
            ..variant(id, slug, "Mug", "")
        };
        writer.add(Some(slug), &[product]).unwrap();
    }
    writer.commit("").unwrap();
    for (price_min, expected) in [(None, "caedb"), (Some(1), "cedb")] {
        let query = Query {
            sort: Sort::Featured,
            featured: Featured::new(&["c", "gone", "a"].map(str::to_owned)),
            price_min,
            limit: 1,
            ..query(Mode::Storefront, "")
        };
        assert_eq!(all_items(&writer.snapshot(), query).concat(), expected);
    }
}

#[test]
fn a_draft_is_like_a_product_that_does_not_exist() {
    let index = |slugs: &[&str]| {
        let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
        for (id, slug) in slugs.iter().copied().enumerate() {
            let status = if slug == "secret" { "draft" } else { "active" };
            let product = Variant {
                status: status.to_owned(),
                categories: vec![slug.to_owned()],
                attributes: vec![attribute(slug, "yes"), attribute("kind", slug)],
                ..variant(id, slug, "Mug", "")
            };
            writer.add(Some(slug), &[product]).unwrap();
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
        ..query(Mode::Storefront, "")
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
                FilterValue::Attribute(name, _) => {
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

/// Counts and price ranges work on blocks of 64 variants, and a first page ranks only the best matches.
#[test]
fn shortcuts_for_large_results_agree_with_a_naive_model() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    let mut ids = 1..;
    let mut lamps = Vec::new();
    for group in 0..60_usize {
        let variants = ids.by_ref().take(group * 37 % 150 + 1).map(|id: usize| {
            let (name, description) = match id * 7_919 % 211 {
                0 => ("Lamp", ""),
                1 => ("Lamps", ""),
                2..6 => ("Shade", "For a lamp"),
                _ => ("Chair", ""),
            };
            Variant {
                price: (id * 104_729 % 9_973) as i64,
                ..variant(id, &id.to_string(), &format!("Old {name}"), description)
            }
        });
        let variants: Vec<_> = variants.collect();
        let found = variants
            .iter()
            .filter(|variant| variant.name != "Old Chair");
        lamps.extend(found.map(|variant| (group, variant.price)));
        writer.add(Some(&group.to_string()), &variants).unwrap();
        if group % 25 == 9 {
            writer.commit("").unwrap();
        }
    }
    let index = writer.snapshot();
    let search = |limit| {
        index
            .search(&Query {
                limit,
                ..query(Mode::Storefront, "lamp")
            })
            .unwrap()
    };
    let all = search(100);
    let groups: BTreeSet<_> = lamps.iter().map(|(group, _)| group).collect();
    assert_eq!((all.total, all.hits.len()), (groups.len(), groups.len()));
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
