//! A search: text, filters, the best variant of each product, and a page of them.

use std::collections::{BTreeMap, BTreeSet};

use stanchion_kernel::Uuid;

use crate::facets::facets;
use crate::matching::Matches;
use crate::model::{
    Cursor, FilterValue, Hit, Key, MAX_FACETS, MAX_FILTERS, NumberRange, PriceRange, Query,
    Results, SearchError, Sort,
};
use crate::rules::{Condition, join_ranges};
use crate::schema::{ALWAYS_AVAILABLE, fold_value};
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
    /// Documents that meet all conditions.
    pub(crate) docs: Docs,
    /// The values of filters that no visible document has.
    pub(crate) unmatched: BTreeSet<FilterValue>,
    /// Documents that meet all conditions other than `filters`.
    unfiltered: Docs,
    filters: Vec<(Filter, Docs)>,
}

impl Selection {
    /// Returns the documents that meet all other conditions; `None` if the query does not have this
    /// filter.
    pub(crate) fn without(&self, ignored: &Filter) -> Option<Docs> {
        self.filters.iter().find(|(filter, _)| filter == ignored)?;
        let others = self.filters.iter().filter(|(filter, _)| filter != ignored);
        Some(others.fold(self.unfiltered.clone(), |all, (_, docs)| &all & docs))
    }
}

impl Snapshot {
    /// Runs a search. It blocks for about a millisecond per 100,000 variants.
    ///
    /// # Errors
    /// [`SearchError::InvalidQuery`] for too many filters or facets. Neither the text nor the
    /// contents of the index make a query invalid. [`SearchError::Index`] if a file is damaged,
    /// which can also cause a panic.
    pub fn search(&self, query: &Query) -> Result<Results, SearchError> {
        check(query)?;
        let visible = self.with_statuses(&query.statuses);
        let Some(market) = &query.market else {
            return self.search_among(query, &visible);
        };
        let index = self.in_market(market)?;
        let for_sale = index.in_market_set(|market| &market.for_sale, true, visible);
        index.search_among(query, &for_sale)
    }

    fn search_among(&self, query: &Query, visible: &Docs) -> Result<Results, SearchError> {
        let matches = Matches::find(self, query, visible)?;
        let mut docs = matches.docs.clone();
        if query.excludes_strong_matches {
            docs.difference_with(&self.strong_products(query, visible)?);
        }
        let selection = self.select(query, visible, docs)?;
        let total = self.count_products(&selection.docs);
        let starts_with_the_best = query.sort == Sort::Relevance && query.after.is_none();
        let wanted = query.offset + query.limit + 1;
        let leaders = (starts_with_the_best && total > wanted)
            .then(|| matches.leaders(self, &selection.docs, wanted));
        let candidates = leaders
            .as_ref()
            .and_then(Option::as_ref)
            .unwrap_or(&selection.docs);
        let mut page = match query.sort {
            Sort::Stock => self.page_by_stock(query, candidates, i64::MAX),
            Sort::StockDescending => self.page_by_stock(query, candidates, i64::MIN),
            _ => self.page(query, candidates, |doc| matches.relevance(doc)),
        };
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
            similar: self.similar(query, &matches, visible, &page)?,
            facets: facets(self, query, &selection, total),
            prices: self.prices(any_price.as_ref().unwrap_or(&selection.docs)),
            unmatched: selection.unmatched,
            is_text_unmatched: matches.docs.is_clear(),
            dropped: matches.dropped_words(),
            corrected: matches.plan.corrected,
            next,
        })
    }

    /// Finds all variants of the products that are hits without weak matches.
    fn strong_products(&self, query: &Query, visible: &Docs) -> Result<Docs, SearchError> {
        let strict = Query {
            includes_weak_matches: false,
            after: None,
            ..query.clone()
        };
        let matches = Matches::find(self, &strict, visible)?;
        let hits = self.select(&strict, visible, matches.docs)?.docs;
        let mut variants = self.none();
        for hit in self.docs(&hits) {
            if !variants.contains(hit.number) {
                variants.extend(hit.variants().map(|variant| variant.number));
            }
        }
        Ok(variants)
    }

    /// Fills the remaining places of a first page with other products that match weakly or have
    /// only some of the words.
    fn similar(
        &self,
        query: &Query,
        matches: &Matches,
        visible: &Docs,
        page: &[(Key<&str>, Doc<'_>)],
    ) -> Result<Vec<Hit>, SearchError> {
        let limit = query.limit - page.len();
        let is_first = query.after.is_none() && query.offset == 0;
        let partial = (is_first && limit > 0).then(|| matches.partial(self, visible));
        let Some((sets, rank)) = partial.flatten() else {
            return Ok(Vec::new());
        };
        let mut docs = self.none();
        for mut set in sets.into_iter().filter(|set| !set.is_clear()) {
            for variant in page.iter().flat_map(|(_, hit)| hit.variants()) {
                set.remove(variant.number);
            }
            docs = self.select(query, visible, set)?.docs;
            if self.count_products(&docs) >= limit {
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

    fn select(
        &self,
        query: &Query,
        visible: &Docs,
        mut unfiltered: Docs,
    ) -> Result<Selection, SearchError> {
        let mut unmatched = BTreeSet::new();
        if !query.skus.is_empty() {
            let skus = query.skus.iter().cloned().map(FilterValue::Sku);
            unfiltered.intersect_with(&self.with_any_value(skus, visible, &mut unmatched)?);
        }
        if !query.slugs.is_empty() {
            let slugs = query.slugs.iter().cloned().map(FilterValue::Slug);
            unfiltered.intersect_with(&self.with_any_value(slugs, visible, &mut unmatched)?);
        }
        let conditions = [
            query.has_image.map(Condition::HasImage),
            query.on_sale.map(Condition::OnSale),
            query.in_stock.map(Condition::InStock),
        ];
        for condition in conditions.iter().flatten() {
            unfiltered = self.meeting(condition, &unfiltered)?;
        }
        if let Some(rule) = &query.rule {
            unfiltered = self.meeting_rule(rule, unfiltered)?;
            unmatched.extend(self.unmatched_in(rule, visible)?);
        }
        let mut filters = Vec::new();
        if !query.categories.is_empty() {
            let docs = self.in_any_category(query, &mut unmatched)?;
            filters.push((Filter::Attribute(String::new()), docs));
        }
        for (name, range) in join_ranges(&query.ranges) {
            let docs = self.in_range(&name, range, &unfiltered);
            if docs.is_clear() && self.in_range(&name, NumberRange::ALL, visible).is_clear() {
                let spellings = query
                    .ranges
                    .iter()
                    .filter(|(sent, _)| fold_value(sent) == name);
                unmatched.extend(spellings.map(|(sent, _)| FilterValue::AnyNumber(sent.clone())));
            }
            filters.push((Filter::Attribute(name), docs));
        }
        let mut attributes = BTreeMap::<String, Vec<FilterValue>>::new();
        for (name, values) in &query.attributes {
            let values = values
                .iter()
                .map(|value| FilterValue::Attribute(name.clone(), value.clone()));
            attributes
                .entry(fold_value(name))
                .or_default()
                .extend(values);
        }
        for (name, values) in attributes {
            let docs = self.with_any_value(values, visible, &mut unmatched)?;
            filters.push((Filter::Attribute(name), docs));
        }
        if query.price_min.or(query.price_max).is_some() {
            let range = query.price_min.unwrap_or(i64::MIN)..=query.price_max.unwrap_or(i64::MAX);
            filters.push((
                Filter::Price,
                self.filter(&unfiltered, |doc| range.contains(&doc.price())),
            ));
        }
        Ok(Selection {
            unmatched,
            docs: filters
                .iter()
                .fold(unfiltered.clone(), |all, (_, docs)| &all & docs),
            unfiltered,
            filters,
        })
    }

    /// Finds the documents in one of the query's categories. One is unmatched if no visible product
    /// is assigned to it or meets its rule. The rule's values stay private.
    fn in_any_category(
        &self,
        query: &Query,
        unmatched: &mut BTreeSet<FilterValue>,
    ) -> Result<Docs, SearchError> {
        // A category exists even in a market that sells none of its products, because all markets
        // share the menu.
        let visible = self.with_statuses(&query.statuses);
        let mut docs = self.none();
        for key in &query.categories {
            let assigned = self.in_category(key)?;
            let mut is_empty = assigned.is_disjoint(&visible);
            if !query.ignores_category_rules
                && let Some(added) = self.added_by_rule(key)?
            {
                is_empty &= added.is_disjoint(&visible);
                match &query.public_status {
                    Some(status) if !query.includes_weak_matches => {
                        let public = self.with_statuses(std::slice::from_ref(status));
                        docs.union_with(&(&*added & &public));
                    }
                    _ => docs.union_with(&added),
                }
            }
            if is_empty {
                unmatched.insert(FilterValue::Category(key.clone()));
            }
            docs.union_with(&assigned);
        }
        Ok(docs)
    }

    /// Finds the documents with one of the values. Adds the values that no visible document has to
    /// `unmatched`.
    fn with_any_value(
        &self,
        values: impl IntoIterator<Item = FilterValue>,
        visible: &Docs,
        unmatched: &mut BTreeSet<FilterValue>,
    ) -> Result<Docs, SearchError> {
        let mut all: Option<Docs> = None;
        for value in values {
            let docs = self.having(&value, visible)?;
            if docs.is_clear() {
                unmatched.insert(value);
            } else if let Some(all) = &mut all {
                all.union_with(&docs);
            } else {
                all = Some(docs);
            }
        }
        Ok(all.unwrap_or_else(|| self.none()))
    }

    pub(crate) fn filter(&self, docs: &Docs, accepts: impl Fn(Doc<'_>) -> bool) -> Docs {
        let mut accepted = self.none();
        accepted.extend(
            self.docs(docs)
                .filter(|doc| accepts(*doc))
                .map(|doc| doc.number),
        );
        accepted
    }

    /// Returns the range of the prices; `None` if there are none. It skips the blocks of documents
    /// that cannot widen the range.
    fn prices(&self, docs: &Docs) -> Option<PriceRange> {
        let mut range = PriceRange::of(self.docs(docs).next()?.price());
        for segment in self.segments.iter() {
            for (block, rows) in segment.blocks(docs) {
                let known = segment.block_prices()[block];
                if known.min < range.min || range.max < known.max {
                    let prices = rows.map(|row| segment.doc(segment.base + row).price());
                    range = prices.fold(range, PriceRange::including);
                }
            }
        }
        Some(range)
    }

    /// Like [`Snapshot::page`]. A product whose units are not counted is placed as if it had
    /// `uncounted`.
    fn page_by_stock(
        &self,
        query: &Query,
        docs: &Docs,
        uncounted: i64,
    ) -> Vec<(Key<&str>, Doc<'_>)> {
        let units = query.units.by_product(self, docs);
        self.page(query, docs, |doc| units[&doc.row.id].unwrap_or(uncounted))
    }

    /// Returns the hits of the page and one more. `rank` has the number for an order by relevance
    /// or by stock.
    fn page<'a>(
        &'a self,
        query: &Query,
        docs: &Docs,
        rank: impl Fn(Doc<'_>) -> i64,
    ) -> Vec<(Key<&'a str>, Doc<'a>)> {
        let is_ascending = matches!(query.sort, Sort::Name | Sort::Price | Sort::Stock);
        let is_by_name = matches!(query.sort, Sort::Name | Sort::NameDescending);
        let order = |one: &Key<&str>, other: &Key<&str>| {
            // Comparing even empty names calls `memcmp`, which would take much of a listing's time.
            let order = if is_by_name {
                one.cmp(other)
            } else {
                (one.number, one.id).cmp(&(other.number, other.id))
            };
            if is_ascending { order } else { order.reverse() }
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
            .map(|doc| (self.key(query, doc, &rank), doc))
            .peekable();
        while let Some(mut best) = docs.next() {
            let first = best.1.first();
            while let Some(other) = docs.next_if(|(_, doc)| doc.first() == first) {
                if order(&other.0, &best.0).is_lt() {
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

    fn key<'a>(&self, query: &Query, doc: Doc<'a>, rank: impl Fn(Doc<'_>) -> i64) -> Key<&'a str> {
        let row = doc.row;
        let (number, name) = match query.sort {
            Sort::Relevance | Sort::Stock | Sort::StockDescending => (rank(doc), ""),
            Sort::Featured => (query.featured.rank(row.id), ""),
            Sort::Newest => (0, ""),
            Sort::Popular => (self.popularity.get(&row.id).copied().unwrap_or(0), ""),
            Sort::Price | Sort::PriceDescending => (doc.price(), ""),
            Sort::Name | Sort::NameDescending => (
                0,
                doc.segment.columns.name_keys[row.name_key as usize].as_str(),
            ),
        };
        Key {
            number,
            name,
            id: row.id,
        }
    }

    fn hit(&self, best: Doc<'_>, docs: &Docs) -> Result<Hit, SearchError> {
        let variants = || best.variants().filter(|doc| docs.contains(doc.number));
        let prices = variants().map(Doc::price);
        Ok(Hit {
            id: Uuid::from_u128(best.row.id),
            item: self.item(best)?,
            prices: prices.fold(PriceRange::of(best.price()), PriceRange::including),
            availability: variants()
                .map(|doc| self.availability(doc))
                .max()
                .unwrap_or(0),
            for_sale: best.variants_for_sale(),
        })
    }

    pub(crate) fn availability(&self, doc: Doc<'_>) -> u8 {
        match doc.row.sku {
            ALWAYS_AVAILABLE => u8::MAX,
            sku => self.availability.get(sku),
        }
    }
}

fn check(query: &Query) -> Result<(), SearchError> {
    let names = query.filtered_attributes().map(fold_value);
    let reason = if names.collect::<BTreeSet<_>>().len() > MAX_FILTERS {
        format!("at most {MAX_FILTERS} attribute filters are allowed")
    } else if query.facets.len() > MAX_FACETS {
        format!("at most {MAX_FACETS} facets are allowed")
    } else if query.excludes_strong_matches && !query.facets.is_empty() {
        "facets cannot be counted for weak matches alone".to_owned()
    } else {
        return Ok(());
    };
    Err(SearchError::InvalidQuery(reason))
}

impl<Name> Key<Name> {
    fn with_name<Other>(&self, name: Other) -> Key<Other> {
        Key {
            number: self.number,
            name,
            id: self.id,
        }
    }
}
