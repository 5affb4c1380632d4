//! Exact counts of the products with each value of an attribute.

use std::cmp::{Ordering, Reverse};
use std::collections::BTreeMap;

use foldhash::HashMap;

use crate::model::{
    Facet, FacetValue, FilterValue, MAX_FACET_VALUES, MAX_FACETS, NumberRange, Query,
};
use crate::rules::parse_number;
use crate::schema::fold_value;
use crate::searcher::{Filter, Selection};
use crate::snapshot::{Docs, Snapshot};
use crate::terms::NaturalKey;

/// Name of the facet of categories. In the index, they are the values of an attribute with an empty
/// name.
const CATEGORY: &str = "category";
/// Name that stands for the most common attributes, and their number.
const COMMON: (&str, usize) = ("*", 8);

/// The products by folded name and folded value.
type Counts<'a> = BTreeMap<&'a str, HashMap<&'a str, Tally<'a>>>;

#[derive(Default)]
struct Tally<'a> {
    products: usize,
    /// The first `name:value` that was found, and any other spellings, each with its number of
    /// products.
    first: (&'a str, usize),
    others: Vec<(&'a str, usize)>,
}

impl<'a> Tally<'a> {
    fn add(&mut self, spelling: &'a str, products: usize) {
        let mut known = std::iter::once(&mut self.first).chain(&mut self.others);
        match known.find(|(text, count)| *count == 0 || *text == spelling) {
            Some(known) => *known = (spelling, known.1 + products),
            None => self.others.push((spelling, products)),
        }
    }

    /// Returns the most common spelling of the name and the value.
    fn spelling(&self) -> (&'a str, &'a str) {
        let all = self.others.iter().chain([&self.first]);
        let best = all.min_by_key(|(text, products)| (Reverse(*products), *text));
        best.and_then(|(text, _)| text.split_once(':'))
            .unwrap_or_default()
    }
}

/// Counts the facets of a query. `total` is the number of its hits.
pub(crate) fn facets(
    index: &Snapshot,
    query: &Query,
    selection: &Selection,
    total: usize,
) -> Vec<Facet> {
    if query.facets.is_empty() {
        return Vec::new();
    }
    let mut counts = count(index, &selection.docs);
    let mut facets = Vec::new();
    for name in names(query, &counts, total) {
        let attribute = if name == CATEGORY {
            String::new()
        } else {
            fold_value(name)
        };
        let values = match selection.without(&Filter::Attribute(attribute.clone())) {
            Some(docs) => count(index, &docs).remove(&*attribute),
            None => counts.remove(&*attribute),
        };
        let mut values = values.unwrap_or_default();
        if name == CATEGORY {
            // The count of a category with a rule would lack the products that the rule adds.
            values.retain(|key, _| !index.rules.contains_key(*key));
        }
        facets.push(facet(index, query, selection, name, &values));
    }
    facets
}

/// Lists the requested names once each. `*` adds the filtered attributes, so that a shopper can
/// deselect them, and the most common ones.
fn names<'a>(query: &'a Query, counts: &Counts<'a>, total: usize) -> Vec<&'a str> {
    let mut names: Vec<&str> = Vec::new();
    for name in &query.facets {
        let mut added = vec![name.as_str()];
        if name == COMMON.0 {
            let attributes = counts
                .iter()
                .filter(|(name, _)| !["", CATEGORY].contains(name));
            let mut common: Vec<_> = attributes
                .filter_map(|(_, values)| {
                    let products = values.values().map(|tally| tally.products).sum();
                    let names = values
                        .values()
                        .map(|tally| (Reverse(tally.products), tally.spelling().0));
                    Some((Reverse(total.min(products)), values.len(), names.min()?.1))
                })
                .collect();
            common.sort_unstable();
            let common = common.into_iter().take(COMMON.1).map(|(.., name)| name);
            added = common.chain(query.filtered_attributes()).collect();
        }
        for name in added {
            if !names
                .iter()
                .any(|known| fold_value(known) == fold_value(name))
            {
                names.push(name);
            }
        }
    }
    names.truncate(MAX_FACETS);
    names
}

fn facet(
    index: &Snapshot,
    query: &Query,
    selection: &Selection,
    name: &str,
    counts: &HashMap<&str, Tally<'_>>,
) -> Facet {
    let filters = query
        .attributes
        .iter()
        .filter(|(attribute, _)| fold_value(attribute) == fold_value(name));
    let selected: BTreeMap<String, &str> = match name {
        // A category without visible products is left out, because even its key may be private.
        CATEGORY => query
            .categories
            .iter()
            .filter(|category| !index.rules.contains_key(*category))
            .filter(|category| {
                !selection
                    .unmatched
                    .contains(&FilterValue::Category((*category).clone()))
            })
            .map(|category| (category.clone(), &**category))
            .collect(),
        _ => filters
            .flat_map(|(_, values)| values)
            .map(|value| (fold_value(value), &**value))
            .collect(),
    };
    let counted = counts.iter().map(|(key, tally)| {
        (
            Reverse(tally.products),
            tally.spelling().1,
            selected.contains_key(*key),
        )
    });
    // A selected value stays without a match, so that a shopper can deselect it.
    let unmatched = selected
        .iter()
        .filter(|(key, _)| !counts.contains_key(key.as_str()));
    let mut values: Vec<_> = counted
        .chain(unmatched.map(|(_, value)| (Reverse(0), *value, true)))
        .collect();
    values.sort_unstable();
    let kept = values
        .into_iter()
        .enumerate()
        .filter(|(at, (.., is_selected))| *at < MAX_FACET_VALUES || *is_selected);
    let values = kept.map(|(_, (Reverse(count), value, is_selected))| FacetValue {
        value: value.to_owned(),
        count,
        is_selected,
    });
    Facet {
        name: name.to_owned(),
        values: match name {
            CATEGORY => values.collect(),
            _ => in_natural_order(values.collect()),
        },
        is_truncated: counts.len() > MAX_FACET_VALUES,
        range: match name {
            CATEGORY => None,
            _ => number_range(counts),
        },
    }
}

/// Returns the lowest and highest number, if most of the values are numbers.
fn number_range(counts: &HashMap<&str, Tally<'_>>) -> Option<NumberRange> {
    let numbers: Vec<f64> = counts.keys().copied().filter_map(parse_number).collect();
    (2 * numbers.len() > counts.len()).then(|| NumberRange {
        min: numbers.iter().copied().fold(f64::MAX, f64::min),
        max: numbers.iter().copied().fold(f64::MIN, f64::max),
    })
}

/// Sorts the values if most of them are sizes or numbers. The others, such as `One size`, follow in
/// their current order.
fn in_natural_order(values: Vec<FacetValue>) -> Vec<FacetValue> {
    let mut keyed: Vec<_> = values
        .into_iter()
        .map(|value| (NaturalKey::of(&value.value), value))
        .collect();
    if 2 * keyed.iter().filter(|(key, _)| key.is_some()).count() > keyed.len() {
        keyed.sort_by(|(a, _), (b, _)| {
            (a.is_none(), a)
                .partial_cmp(&(b.is_none(), b))
                .unwrap_or(Ordering::Equal)
        });
    }
    keyed.into_iter().map(|(_, value)| value).collect()
}

/// Counts all values in one pass. The variants of a product are adjacent, so it is enough to
/// remember the last product of each value.
fn count<'a>(index: &'a Snapshot, docs: &Docs) -> Counts<'a> {
    let mut counts = Counts::new();
    for segment in index.segments.iter() {
        let mut blocks = segment.blocks(docs).peekable();
        if blocks.peek().is_none() {
            continue;
        }
        // The number of products, and the last one, counted from 1.
        let mut tallies = vec![(0_u32, 0_u32); segment.columns.values.len()];
        blocks.flat_map(|(_, rows)| rows).for_each(|row| {
            let (first, values) = segment.columns.facets_of(row);
            for value in values {
                let (products, last) = &mut tallies[*value as usize];
                *products += u32::from(*last != first + 1);
                *last = first + 1;
            }
        });
        let values = segment.columns.values.iter().zip(tallies);
        for (value, (products, _)) in values.filter(|(_, (products, _))| *products > 0) {
            let (name, key) = value.key.split_once(':').unwrap_or_default();
            let tally = counts.entry(name).or_default().entry(key).or_default();
            tally.products += usize::from(value.is_whole) * products as usize;
            if let Some(spelling) = &value.spelling {
                tally.add(spelling, products as usize);
            }
        }
    }
    counts
}
