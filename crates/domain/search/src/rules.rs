//! Conditions on variants, and the rules that combine them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Serialize;

use crate::markets::Market;
use crate::model::{FilterValue, NumberRange, SearchError};
use crate::schema::{FIELDS, Tag, fold_value};
use crate::snapshot::{Docs, Snapshot};

/// A filter that combines conditions on variants, for example to fill a category automatically. An
/// empty list of conditions is ignored.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Rule {
    /// A variant must meet all of these. If several ranges name the same attribute, a single value
    /// must lie in all of them.
    pub all: Vec<Condition>,
    /// It must meet at least one of these.
    pub any: Vec<Condition>,
    /// It must meet none of these.
    pub none: Vec<Condition>,
}

/// A test of a variant.
#[derive(Clone, Debug, Serialize)]
pub enum Condition {
    /// It has this SKU, slug, category or attribute value. For a category, only assigned products
    /// count and its own rule is ignored, so rules cannot form a cycle.
    Has(FilterValue),
    /// The attribute with this name has a number in the range.
    Range(String, NumberRange),
    /// It costs at least this much in the base currency, even when searching in a market.
    PriceMin(i64),
    /// It costs at most this much in the base currency, even when searching in a market.
    PriceMax(i64),
    /// Whether its availability is above 0.
    InStock(bool),
    /// Whether its product has an image.
    HasImage(bool),
    /// Whether it is on sale.
    OnSale(bool),
}

impl Rule {
    /// Iterates over `all`, `any` and `none`.
    pub fn conditions(&self) -> impl Iterator<Item = &Condition> {
        self.all.iter().chain(&self.any).chain(&self.none)
    }

    /// Iterates over the categories in the conditions, so that the caller can replace slugs with
    /// keys.
    pub fn categories_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let conditions = self
            .all
            .iter_mut()
            .chain(&mut self.any)
            .chain(&mut self.none);
        conditions.filter_map(|condition| match condition {
            Condition::Has(FilterValue::Category(category)) => Some(category),
            _ => None,
        })
    }
}

impl Condition {
    /// Returns the value that this condition looks for, if any, in the form in which
    /// [`Results::unmatched`](crate::Results::unmatched) would report it.
    pub fn value(&self) -> Option<FilterValue> {
        match self {
            Self::Has(value) => Some(value.clone()),
            Self::Range(name, _) => Some(FilterValue::AnyNumber(name.clone())),
            _ => None,
        }
    }

    /// Whether a variant can meet it in a market, but not in the shop.
    fn depends_on_market(&self) -> bool {
        matches!(self, Self::HasImage(_) | Self::OnSale(_))
    }

    /// Whether it is tested on one variant after another, instead of being looked up.
    fn needs_scan(&self) -> bool {
        !matches!(self, Self::Has(_) | Self::HasImage(_) | Self::OnSale(_))
    }
}

impl Snapshot {
    /// Lists the categories whose rule matches a variant with this status, in the shop or in one of
    /// the markets. It evaluates every rule, so call it on a thread that may block.
    ///
    /// # Errors
    /// If the index is damaged.
    pub fn matching_rules(
        &self,
        status: &str,
        markets: &[Market],
    ) -> Result<BTreeSet<String>, SearchError> {
        let visible = self.with_statuses(&[status.to_owned()]);
        let mut matching = BTreeSet::new();
        for category in self.rules.keys() {
            if self.adds_any(category, &visible)? {
                matching.insert(category.clone());
            }
        }
        for market in markets {
            let open: Vec<_> = self
                .rules
                .iter()
                .filter(|(category, _)| !matching.contains(*category))
                .filter(|(_, rule)| rule.conditions().any(Condition::depends_on_market))
                .map(|(category, _)| category)
                .collect();
            if open.is_empty() {
                break;
            }
            let index = self.in_market(market)?;
            let for_sale = index.in_market_set(|market| &market.for_sale, true, visible.clone());
            for category in open {
                if index.adds_any(category, &for_sale)? {
                    matching.insert(category.clone());
                }
            }
        }
        Ok(matching)
    }

    /// Whether a category has a rule that adds one of these documents.
    fn adds_any(&self, category: &str, docs: &Docs) -> Result<bool, SearchError> {
        let added = self.added_by_rule(category)?;
        Ok(added.is_some_and(|added| !added.is_disjoint(docs)))
    }

    /// Finds the documents that a category's rule adds, including deleted ones; `None` if it has no
    /// rule.
    ///
    /// A rule can need several passes over the catalog. A snapshot never changes, so its searches
    /// share the result.
    pub(crate) fn added_by_rule(&self, category: &str) -> Result<Option<Arc<Docs>>, SearchError> {
        let Some(rule) = self.rules.get(category) else {
            return Ok(None);
        };
        let evaluate = || {
            let mut all = self.none();
            for segment in self.segments.iter() {
                all.insert_range(segment.base..segment.base + segment.columns.rows.len());
            }
            self.meeting_rule(rule, all).map(Arc::new)
        };
        self.rule_results
            .get_or_insert_with(&(category.to_owned(), self.market.clone()), evaluate)
            .map(Some)
    }

    /// Keeps the documents that meet a rule.
    pub(crate) fn meeting_rule(&self, rule: &Rule, mut docs: Docs) -> Result<Docs, SearchError> {
        // Lookups come first, which leaves fewer documents to scan.
        let mut all: Vec<_> = rule.all.iter().collect();
        all.sort_by_key(|condition| condition.needs_scan());
        let mut ranges = Vec::new();
        for condition in all {
            match condition {
                Condition::Range(name, range) => ranges.push((name, range)),
                _ => docs = self.meeting(condition, &docs)?,
            }
        }
        for (name, range) in join_ranges(ranges) {
            docs = self.in_range(&name, range, &docs);
        }
        docs = self.meeting_none(&rule.none, docs)?;
        if !rule.any.is_empty() {
            docs.difference_with(&self.meeting_none(&rule.any, docs.clone())?);
        }
        Ok(docs)
    }

    fn meeting_none(&self, conditions: &[Condition], mut docs: Docs) -> Result<Docs, SearchError> {
        for condition in conditions {
            docs.difference_with(&self.meeting(condition, &docs)?);
        }
        Ok(docs)
    }

    /// Returns those of the documents that meet a condition.
    pub(crate) fn meeting(&self, condition: &Condition, docs: &Docs) -> Result<Docs, SearchError> {
        Ok(match condition {
            Condition::Has(value) => self.having(value, docs)?,
            Condition::Range(name, range) => self.in_range(name, *range, docs),
            Condition::PriceMin(min) => self.filter(docs, |doc| doc.row.price >= *min),
            Condition::PriceMax(max) => self.filter(docs, |doc| doc.row.price <= *max),
            Condition::InStock(wanted) => {
                self.filter(docs, |doc| (self.availability(doc) > 0) == *wanted)
            }
            Condition::HasImage(wanted) if self.market.is_some() => {
                self.in_market_set(|market| &market.with_image, *wanted, docs.clone())
            }
            Condition::OnSale(wanted) if self.market.is_some() => {
                self.in_market_set(|market| &market.on_sale, *wanted, docs.clone())
            }
            Condition::HasImage(wanted) => {
                self.tagged(Tag::HasImage.text(&wanted.to_string()), docs)?
            }
            Condition::OnSale(wanted) => {
                self.tagged(Tag::OnSale.text(&wanted.to_string()), docs)?
            }
        })
    }

    /// Returns those of the documents that have a value.
    pub(crate) fn having(&self, value: &FilterValue, docs: &Docs) -> Result<Docs, SearchError> {
        match value {
            FilterValue::Sku(sku) => self.tagged(Tag::Sku.text(sku), docs),
            FilterValue::Slug(slug) => self.tagged(Tag::Slug.text(slug), docs),
            FilterValue::Category(key) => Ok(&self.in_category(key)? & docs),
            FilterValue::Attribute(name, value) => self.tagged(Tag::value(name, value), docs),
            FilterValue::AnyNumber(name) => Ok(self.in_range(name, NumberRange::ALL, docs)),
        }
    }

    fn tagged(&self, term: String, docs: &Docs) -> Result<Docs, SearchError> {
        let mut found = self.with_any(FIELDS.tags, &[term])?;
        found.intersect_with(docs);
        Ok(found)
    }

    /// Returns those of the documents whose attribute has a number in the range.
    pub(crate) fn in_range(&self, name: &str, range: NumberRange, docs: &Docs) -> Docs {
        let prefix = fold_value(name) + ":";
        let is_in_range = |key: &str| {
            let number = key.strip_prefix(&prefix).and_then(parse_number);
            number.is_some_and(|number| range.contains(number))
        };
        let mut found = self.none();
        for segment in self.segments.iter() {
            let values = segment.columns.values.iter();
            let accepted: Vec<bool> = values.map(|value| is_in_range(&value.key)).collect();
            if !accepted.contains(&true) {
                continue;
            }
            for row in segment.blocks(docs).flat_map(|(_, rows)| rows) {
                let (_, values) = segment.columns.facets_of(row);
                if values.iter().any(|value| accepted[*value as usize]) {
                    found.insert(segment.base + row);
                }
            }
        }
        found
    }

    /// Lists the values in a rule that no visible document has.
    pub(crate) fn unmatched_in(
        &self,
        rule: &Rule,
        visible: &Docs,
    ) -> Result<BTreeSet<FilterValue>, SearchError> {
        let mut unmatched = BTreeSet::new();
        for value in rule.conditions().filter_map(Condition::value) {
            if self.having(&value, visible)?.is_clear() {
                unmatched.insert(value);
            }
        }
        Ok(unmatched)
    }
}

/// Returns one range for each folded name. Otherwise, a table with the widths 60 and 140 would be
/// both "at least 80" and "at most 120".
pub(crate) fn join_ranges<'a>(
    ranges: impl IntoIterator<Item = (&'a String, &'a NumberRange)>,
) -> BTreeMap<String, NumberRange> {
    let mut joined = BTreeMap::new();
    for (name, range) in ranges {
        let known = joined.entry(fold_value(name)).or_insert(NumberRange::ALL);
        known.narrow(*range);
    }
    joined
}

/// Reads an attribute's value as a decimal number. Rust alone would also accept the model `4e1` and
/// the brand `infinity`.
pub(crate) fn parse_number(value: &str) -> Option<f64> {
    if value.bytes().any(|byte| byte.is_ascii_alphabetic()) {
        return None;
    }
    value.parse().ok().filter(|number: &f64| number.is_finite())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_decimals_are_numbers() {
        for (text, number) in [
            ("80", 80.0),
            ("080.50", 80.5),
            ("-5", -5.0),
            ("+1.25", 1.25),
        ] {
            assert_eq!(parse_number(text), Some(number));
        }
        for text in [
            "",
            "-",
            "80 cm",
            "1,5",
            "1/2",
            "4e1",
            "infinity",
            "nan",
            &"9".repeat(400),
        ] {
            assert_eq!(parse_number(text), None, "{text}");
        }
    }
}
