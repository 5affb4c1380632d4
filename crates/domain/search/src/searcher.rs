//! A search: text, filters, the best variant of each group, and a page of them.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use stanchion_kernel::Uuid;

use crate::facets::facets;
use crate::matching::Matches;
use crate::model::{
    Cursor, Hit, Key, MAX_FACETS, MAX_FILTERS, Mode, PriceRange, Query, Results, SearchError, Sort,
};
use crate::schema::{ALWAYS_AVAILABLE, FIELDS, Tag, fold_value, pack_currency, unpack_currency};
use crate::snapshot::{Doc, Docs, Snapshot};

/// Number of candidates beyond the page from which the worse ones are discarded.
const SPARE: usize = 1_024;

/// A filter that a part of the results ignores.
#[derive(PartialEq, Eq)]
pub(crate) enum Filter {
    /// An attribute by its folded name, or the category if the name is empty.
    Attribute(String),
    Price,
}

/// The documents that a query selects.
pub(crate) struct Selection {
    pub(crate) visible: Docs,
    /// Documents that meet all conditions.
    pub(crate) docs: Docs,
    /// Documents that meet all conditions other than `filters`.
    unfiltered: Docs,
    filters: Vec<(Filter, Docs)>,
}

impl Selection {
    /// Returns the documents that meet all other conditions; `None` if the query does not have this filter.
    pub(crate) fn without(&self, ignored: &Filter) -> Option<Docs> {
        self.filters.iter().find(|(filter, _)| filter == ignored)?;
        let others = self.filters.iter().filter(|(filter, _)| filter != ignored);
        Some(others.fold(self.unfiltered.clone(), |all, (_, docs)| &all & docs))
    }
}

impl Snapshot {
    /// Searches. It blocks for about a millisecond for each 100,000 variants.
    ///
    /// # Errors
    /// [`SearchError::InvalidQuery`] for too many filters or facets, an unknown facet, or a price range without the currency that it
    /// needs. No text is invalid. [`SearchError::Index`] if a file is damaged, which can also cause a panic.
    pub fn search(&self, query: &Query) -> Result<Results, SearchError> {
        let visible = self.with_statuses(&query.statuses);
        self.check(query, &visible)?;
        let matches = Matches::find(self, query, &visible)?;
        let selection = self.select(query, visible, matches.docs.clone())?;
        let total = self.count(query, &selection.docs);
        let starts_with_the_best = query.sort == Sort::Relevance && query.after.is_none();
        let wanted = query.offset + query.limit + 1;
        let leaders = (starts_with_the_best && total > wanted)
            .then(|| matches.leaders(self, &selection.docs, wanted));
        let candidates = leaders
            .as_ref()
            .and_then(Option::as_ref)
            .unwrap_or(&selection.docs);
        let mut page = self.page(query, candidates, |doc| matches.relevance(doc));
        let has_more = page.len() > query.limit;
        page.truncate(query.limit);
        let next = page.last().filter(|_| has_more).map(|(key, _)| Cursor {
            plan: matches.plan.clone(),
            last: key.with_name(key.name.to_owned()),
        });
        let hits = page.iter().map(|(_, doc)| self.hit(*doc, &selection.docs));
        let any_price = selection.without(&Filter::Price);
        Ok(Results {
            hits: hits.collect::<Result<_, _>>()?,
            total,
            similar: self.similar(query, &matches, &selection, &page)?,
            has_category: selection.filters.iter().any(|(filter, docs)| {
                *filter == Filter::Attribute(String::new()) && !docs.is_disjoint(&selection.visible)
            }),
            facets: facets(self, query, &selection, total)?,
            prices: self.prices(any_price.as_ref().unwrap_or(&selection.docs)),
            dropped: matches.dropped_words(),
            corrected: matches.plan.corrected,
            next,
        })
    }

    /// Fills the remaining places of a first page with other groups that have some of the words.
    fn similar(
        &self,
        query: &Query,
        matches: &Matches,
        selection: &Selection,
        page: &[(Key<&str>, Doc<'_>)],
    ) -> Result<Vec<Hit>, SearchError> {
        let limit = query.limit - page.len();
        let is_first = query.after.is_none() && query.offset == 0;
        let partial = (is_first && limit > 0).then(|| matches.partial(self, &selection.visible));
        let Some((sets, rank)) = partial.flatten() else {
            return Ok(Vec::new());
        };
        let mut docs = self.none();
        for mut set in sets.into_iter().filter(|set| !set.is_clear()) {
            for variant in page.iter().flat_map(|(_, hit)| hit.variants()) {
                set.remove(variant.number);
            }
            docs = self.select(query, Docs::new(), set)?.docs;
            if self.groups(&docs) >= limit {
                break;
            }
        }
        let by_relevance = Query {
            limit,
            ..Query::default()
        };
        let best = self
            .page(&by_relevance, &docs, rank)
            .into_iter()
            .take(limit);
        best.map(|(_, doc)| self.hit(doc, &docs)).collect()
    }

    fn check(&self, query: &Query, visible: &Docs) -> Result<(), SearchError> {
        let has_range = query.price_min.or(query.price_max).is_some();
        let reason = if query.attributes.len() > MAX_FILTERS {
            format!("at most {MAX_FILTERS} attribute filters are allowed")
        } else if query.facets.len() > MAX_FACETS {
            format!("at most {MAX_FACETS} facets are allowed")
        } else if has_range
            && query.currency.is_none()
            && !visible.is_clear()
            && self.prices(visible).is_none()
        {
            "a price range needs `currency`, because the catalog has several currencies".to_owned()
        } else {
            return Ok(());
        };
        Err(SearchError::InvalidQuery(reason))
    }

    fn select(
        &self,
        query: &Query,
        visible: Docs,
        mut unfiltered: Docs,
    ) -> Result<Selection, SearchError> {
        if let Some(sku) = &query.sku {
            unfiltered.intersect_with(&self.with_any(FIELDS.tags, &[Tag::Sku.text(sku)])?);
        }
        if let Some(has_image) = query.has_image {
            let term = Tag::HasImage.text(&has_image.to_string());
            unfiltered.intersect_with(&self.with_any(FIELDS.tags, &[term])?);
        }
        if let Some(currency) = query.currency.as_deref().map(pack_currency) {
            unfiltered = self.filter(&unfiltered, |doc| doc.row.currency == currency);
        }
        if let Some(in_stock) = query.in_stock {
            unfiltered = self.filter(&unfiltered, |doc| (self.availability(doc) > 0) == in_stock);
        }
        let mut filters = Vec::new();
        if let Some(category) = &query.category {
            filters.push((
                Filter::Attribute(String::new()),
                self.in_category(category)?,
            ));
        }
        let mut terms = BTreeMap::<String, Vec<String>>::new();
        for (name, values) in &query.attributes {
            let values = values.iter().map(|value| Tag::value(name, value));
            terms.entry(fold_value(name)).or_default().extend(values);
        }
        for (name, terms) in terms {
            filters.push((Filter::Attribute(name), self.with_any(FIELDS.tags, &terms)?));
        }
        if query.price_min.or(query.price_max).is_some() {
            let range = query.price_min.unwrap_or(i64::MIN)..=query.price_max.unwrap_or(i64::MAX);
            filters.push((
                Filter::Price,
                self.filter(&unfiltered, |doc| range.contains(&doc.row.price)),
            ));
        }
        Ok(Selection {
            visible,
            docs: filters
                .iter()
                .fold(unfiltered.clone(), |all, (_, docs)| &all & docs),
            unfiltered,
            filters,
        })
    }

    fn filter(&self, docs: &Docs, accepts: impl Fn(Doc<'_>) -> bool) -> Docs {
        let mut accepted = self.none();
        accepted.extend(
            self.docs(docs)
                .filter(|doc| accepts(*doc))
                .map(|doc| doc.number),
        );
        accepted
    }

    /// Counts the hits.
    fn count(&self, query: &Query, docs: &Docs) -> usize {
        match query.mode {
            Mode::Storefront => self.groups(docs),
            Mode::Exact => docs.count_ones(..),
        }
    }

    /// Returns the range of the prices; `None` if there are none, or they have several currencies. It skips
    /// the blocks of documents that cannot widen the range.
    fn prices(&self, docs: &Docs) -> Option<PriceRange> {
        let first = self.docs(docs).next()?.row;
        let mut min = first.price;
        let mut max = first.price;
        for segment in self.segments.iter() {
            for (block, rows) in segment.blocks(docs) {
                let known = segment.columns.block_prices[block];
                if known.is_some_and(|(currency, low, high)| {
                    currency == first.currency && min <= low && high <= max
                }) {
                    continue;
                }
                for row in rows.map(|row| &segment.columns.rows[row]) {
                    if row.currency != first.currency {
                        return None;
                    }
                    min = min.min(row.price);
                    max = max.max(row.price);
                }
            }
        }
        let currency = unpack_currency(first.currency);
        Some(PriceRange { min, max, currency })
    }

    /// Returns the hits of the page and one more.
    fn page<'a>(
        &'a self,
        query: &Query,
        docs: &Docs,
        relevance: impl Fn(Doc<'_>) -> i64,
    ) -> Vec<(Key<&'a str>, Doc<'a>)> {
        let is_ascending = matches!(query.sort, Sort::Name | Sort::Price);
        let order = |one: &Key<&str>, other: &Key<&str>| {
            if is_ascending {
                one.cmp(other)
            } else {
                other.cmp(one)
            }
        };
        let after = query
            .after
            .as_ref()
            .map(|cursor| cursor.last.with_name(cursor.last.name.as_str()));
        let wanted = query.offset + query.limit + 1;
        let mut page = Vec::new();
        let mut worst = None;
        let mut docs = self
            .docs(docs)
            .map(|doc| (self.key(query, doc, &relevance), doc))
            .peekable();
        while let Some(mut best) = docs.next() {
            let group = Some(best.1.group()).filter(|_| query.mode == Mode::Storefront);
            while let Some(other) = docs.next_if(|(_, doc)| Some(doc.group()) == group) {
                let by_value = order(
                    &Key {
                        id: best.0.id,
                        ..other.0
                    },
                    &best.0,
                );
                let place = |doc: Doc<'_>| (doc.row.position, doc.row.id);
                if by_value.then_with(|| place(other.1).cmp(&place(best.1))) == Ordering::Less {
                    best = other;
                }
            }
            let is_after = after.is_none_or(|after| order(&after, &best.0).is_lt());
            if is_after && worst.is_none_or(|worst| order(&best.0, &worst).is_lt()) {
                page.push(best);
            }
            if page.len() == wanted + SPARE {
                worst = Some(
                    page.select_nth_unstable_by(wanted, |a, b| order(&a.0, &b.0))
                        .1
                        .0,
                );
                page.truncate(wanted);
            }
        }
        if page.len() > wanted {
            page.select_nth_unstable_by(wanted, |a, b| order(&a.0, &b.0));
            page.truncate(wanted);
        }
        page.sort_unstable_by(|a, b| order(&a.0, &b.0));
        page.split_off(query.offset.min(page.len()))
    }

    fn key<'a>(
        &self,
        query: &Query,
        doc: Doc<'a>,
        relevance: impl Fn(Doc<'_>) -> i64,
    ) -> Key<&'a str> {
        let row = doc.row;
        let (currency, number, name) = match query.sort {
            Sort::Relevance => (0, relevance(doc), ""),
            Sort::Featured => (0, query.featured.rank(row.slug), ""),
            Sort::Newest => (0, 0, ""),
            Sort::Popular => (0, self.popularity.get(&row.id).copied().unwrap_or(0), ""),
            Sort::Price | Sort::PriceDescending => (row.currency, row.price, ""),
            Sort::Name | Sort::NameDescending => (
                0,
                0,
                doc.segment.columns.name_keys[row.name_key as usize].as_str(),
            ),
        };
        Key {
            currency,
            number,
            name,
            id: row.id,
        }
    }

    fn hit(&self, best: Doc<'_>, docs: &Docs) -> Result<Hit, SearchError> {
        let variants = || best.variants().filter(|doc| docs.contains(doc.number));
        let comparable = variants().filter(|doc| doc.row.currency == best.row.currency);
        let widen =
            |(min, max): (i64, i64), doc: Doc<'_>| (min.min(doc.row.price), max.max(doc.row.price));
        let (min, max) = comparable.fold((best.row.price, best.row.price), widen);
        let currency = unpack_currency(best.row.currency);
        Ok(Hit {
            id: Uuid::from_u128(best.row.id),
            item: self.item(best)?,
            prices: PriceRange { min, max, currency },
            availability: variants()
                .map(|doc| self.availability(doc))
                .max()
                .unwrap_or(0),
        })
    }

    fn availability(&self, doc: Doc<'_>) -> u8 {
        match doc.row.sku {
            ALWAYS_AVAILABLE => u8::MAX,
            sku => self.availability.get(&sku).copied().unwrap_or(0),
        }
    }
}

impl<Name> Key<Name> {
    fn with_name<Other>(&self, name: Other) -> Key<Other> {
        Key {
            currency: self.currency,
            number: self.number,
            name,
            id: self.id,
        }
    }
}
