//! Exact counts of the groups with each value of an attribute.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use foldhash::HashMap;

use crate::model::{Facet, MAX_FACET_VALUES, MAX_FACETS, Query, SearchError};
use crate::schema::FIELDS;
use crate::searcher::{Filter, Selection};
use crate::snapshot::{Docs, Snapshot};

/// Name of the facet of categories. In the index, they are the values of an attribute with an empty name.
const CATEGORY: &str = "category";
/// Name that stands for the most common attributes, and their number.
const COMMON: (&str, usize) = ("*", 8);

/// Number of groups by attribute and value.
type Counts<'a> = BTreeMap<&'a str, HashMap<&'a str, usize>>;

/// Counts the facets of a query. `total` is the number of its hits.
pub(crate) fn facets(
    index: &Snapshot,
    query: &Query,
    selection: &Selection<'_>,
    total: usize,
) -> Result<Vec<Facet>, SearchError> {
    if query.facets.is_empty() {
        return Ok(Vec::new());
    }
    let mut counts = count(index, &selection.docs);
    let mut facets = Vec::new();
    for name in names(query, &counts, total) {
        let attribute = if name == CATEGORY { "" } else { name };
        let values = match selection.without(Filter::Attribute(attribute)) {
            Some(docs) => count(index, &docs).remove(attribute),
            None => counts.remove(attribute),
        };
        if values.is_none() && !attribute.is_empty() && query.facets.iter().any(|it| it == name) {
            let docs = index.with_prefix(FIELDS.values, &format!("{name}:"))?;
            if name.contains(':') || docs.is_disjoint(&selection.visible) {
                let reason = format!("unknown facet `{name}`: no product has this attribute");
                return Err(SearchError::InvalidQuery(reason));
            }
        }
        facets.push(facet(query, name, values.unwrap_or_default()));
    }
    Ok(facets)
}

/// Lists the requested names once each. `*` adds the filtered attributes, so that a shopper can deselect them, and the most common ones.
fn names<'a>(query: &'a Query, counts: &Counts<'a>, total: usize) -> Vec<&'a str> {
    let mut names: Vec<&str> = Vec::new();
    for name in &query.facets {
        let mut added = vec![name.as_str()];
        if name == COMMON.0 {
            let attributes = counts
                .iter()
                .filter(|(name, _)| !["", CATEGORY].contains(name));
            let mut common: Vec<_> = attributes
                .map(|(name, values)| {
                    (
                        Reverse(total.min(values.values().sum())),
                        values.len(),
                        *name,
                    )
                })
                .collect();
            common.sort_unstable();
            let common = common.into_iter().take(COMMON.1).map(|(.., name)| name);
            added = common
                .chain(query.attributes.keys().map(String::as_str))
                .collect();
        }
        for name in added {
            if !names.contains(&name) {
                names.push(name);
            }
        }
    }
    names.truncate(MAX_FACETS);
    names
}

fn facet<'a>(query: &'a Query, name: &str, mut counts: HashMap<&'a str, usize>) -> Facet {
    let selected: Vec<&str> = match name {
        CATEGORY => query.category.as_deref().into_iter().collect(),
        _ => query
            .attributes
            .get(name)
            .into_iter()
            .flatten()
            .map(String::as_str)
            .collect(),
    };
    let is_truncated = counts.len() > MAX_FACET_VALUES;
    // A selected value stays without a match, so that a shopper can deselect it.
    for value in &selected {
        counts.entry(value).or_default();
    }
    let mut values: Vec<_> = counts.into_iter().collect();
    values.sort_unstable_by_key(|(value, count)| (Reverse(*count), *value));
    let kept = values.iter().enumerate();
    let kept = kept.filter(|(at, (value, _))| *at < MAX_FACET_VALUES || selected.contains(value));
    Facet {
        name: name.to_owned(),
        values: kept
            .map(|(_, (value, count))| ((*value).to_owned(), *count))
            .collect(),
        is_truncated,
    }
}

/// Counts all values in one pass. The variants of a group are adjacent, so it is enough to remember the last group of each value.
fn count<'a>(index: &'a Snapshot, docs: &Docs) -> Counts<'a> {
    let mut counts = Counts::new();
    for segment in index.segments.iter() {
        let mut blocks = segment.blocks(docs).peekable();
        if blocks.peek().is_none() {
            continue;
        }
        // The number of groups, and the last one, counted from 1.
        let mut tallies = vec![(0_u32, 0_u32); segment.columns.values.len()];
        blocks.flat_map(|(_, rows)| rows).for_each(|row| {
            let (group, values) = segment.columns.facets_of(row);
            for value in values {
                let (groups, last) = &mut tallies[*value as usize];
                *groups += u32::from(*last != group + 1);
                *last = group + 1;
            }
        });
        let values = segment.columns.values.iter().zip(tallies);
        for (text, (groups, _)) in values.filter(|(_, (groups, _))| *groups > 0) {
            let (name, value) = text.split_once(':').unwrap_or_default();
            *counts.entry(name).or_default().entry(value).or_default() += groups as usize;
        }
    }
    counts
}
