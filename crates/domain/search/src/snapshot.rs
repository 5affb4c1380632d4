//! An immutable state of the index. Its documents are numbered across all segments, so that one bit
//! set describes a result.

mod lookup;

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::ops::Range;
use std::sync::Arc;

use fixedbitset::{Block, FixedBitSet};
use foldhash::HashMap;
use quick_cache::sync::Cache;
use tantivy::columnar::StrColumn;
use tantivy::schema::Value as _;
use tantivy::{DocAddress, Searcher, SegmentReader, TantivyDocument};

use crate::availability::Availability;
use crate::markets::{CACHED_MARKETS, MarketCache, MarketColumns, MarketId};
use crate::model::{PriceRange, SearchError};
use crate::postings::{BITS, Postings};
use crate::rules::Rule;
use crate::schema::{
    FIELDS, NAME_KEY, NUMBERS, SharedTexts, Tag, VALUES, category_hash, value_key,
};
use crate::terms::Analyzer;

/// Largest number of ancestors of a category. It ends the walk through a damaged tree.
const MAX_DEPTH: usize = 64;
/// Number of categories whose rule's result a snapshot keeps. Each needs one bit for each variant.
const CACHED_RULES: usize = 256;

/// A set of documents of a snapshot.
pub(crate) type Docs = FixedBitSet;
/// The documents that meet a rule, by category and market.
type RuleResults = Cache<(String, Option<MarketId>), Arc<Docs>>;

/// A read-only view of the index at one point in time. Any number of threads can
/// [search](Snapshot::search) it. Cheap to clone.
#[derive(Clone)]
pub struct Snapshot {
    pub(crate) analyzer: Analyzer,
    pub(crate) availability: Availability,
    /// It is kept beside the documents, because it changes often.
    pub(crate) popularity: Arc<HashMap<u128, i64>>,
    pub(crate) segments: Arc<[Segment]>,
    /// Rules by the key of their category, and the documents that meet them in this state.
    pub(crate) rules: Arc<BTreeMap<String, Rule>>,
    pub(crate) rule_results: Arc<RuleResults>,
    /// The market of a copy from [`Snapshot::in_market`].
    pub(crate) market: Option<MarketId>,
    parents: Arc<BTreeMap<String, String>>,
    /// Documents that are not deleted, by their status.
    statuses: Arc<BTreeMap<String, Docs>>,
    searcher: Option<Searcher>,
}

#[derive(Clone)]
pub(crate) struct Segment {
    /// Number of its first document, at the start of a block of a set.
    pub(crate) base: usize,
    pub(crate) columns: Arc<Columns>,
    postings: Arc<Postings>,
    pub(crate) reader: Arc<SegmentReader>,
    /// The columns of [`Snapshot::market`].
    pub(crate) market: Option<Arc<MarketColumns>>,
    /// The columns of all markets that were searched, which snapshots share.
    pub(crate) market_cache: Arc<MarketCache>,
}

/// The fast fields of a segment, unpacked. They never change, so that snapshots share them.
pub(crate) struct Columns {
    pub(crate) rows: Vec<Row>,
    pub(crate) name_keys: Vec<String>,
    /// The values of attributes, the categories and their ancestors.
    pub(crate) values: Vec<Value>,
    /// Indexes into `values`, for one row after another.
    row_values: Vec<u32>,
    /// For each row, the first row of its product and its range of `row_values`. They are apart
    /// from `rows`, because counting the facets of a common word reads them for most of the
    /// catalog.
    facets: Vec<(u32, Range<u32>)>,
    /// The last row of each product.
    product_ends: FixedBitSet,
    /// The lowest and highest price of each block of a set.
    block_prices: Vec<PriceRange>,
}

/// A value of an attribute. A category has an empty name.
pub(crate) struct Value {
    /// The folded `name:value`.
    pub(crate) key: String,
    /// `name:value` as it is written; `None` for the union of several spellings.
    pub(crate) spelling: Option<String>,
    /// Whether no other spelling shares its key, or it is their union. Each product then counts
    /// once for the key.
    pub(crate) is_whole: bool,
    /// Its [`category_hash`], if it is a category.
    category: Option<u32>,
}

impl Value {
    fn new(spelling: String) -> Self {
        let (name, value) = spelling.split_once(':').unwrap_or_default();
        Self {
            key: value_key(name, value),
            category: name.is_empty().then(|| category_hash(value)),
            spelling: Some(spelling),
            is_whole: true,
        }
    }
}

pub(crate) struct Row {
    /// Id of its product.
    pub(crate) id: u128,
    pub(crate) sku: u64,
    /// The shop's own price. [`Doc::price`] has that of the query's market.
    pub(crate) price: i64,
    /// First row of its product. The rows of a product are adjacent.
    pub(crate) first: u32,
    pub(crate) name_length: u32,
    pub(crate) name_key: u32,
    /// The [`category_hash`] of its first category, or 0 if it has none.
    pub(crate) main_category: u32,
}

/// A document with its columns.
#[derive(Clone, Copy)]
pub(crate) struct Doc<'a> {
    pub(crate) number: usize,
    pub(crate) row: &'a Row,
    pub(crate) segment: &'a Segment,
}

impl<'a> Doc<'a> {
    /// Returns what a shopper pays.
    pub(crate) fn price(self) -> i64 {
        match &self.segment.market {
            Some(market) => market.prices[self.number - self.segment.base],
            None => self.row.price,
        }
    }

    /// Returns its product's [`Hit::for_sale`](crate::Hit::for_sale).
    pub(crate) fn variants_for_sale(self) -> Vec<usize> {
        let Some(market) = &self.segment.market else {
            return Vec::new();
        };
        self.variants()
            .filter(|doc| market.for_sale.contains(doc.number - self.segment.base))
            .map(|doc| doc.number - self.first())
            .collect()
    }

    /// Iterates over the variants of its product.
    pub(crate) fn variants(self) -> impl Iterator<Item = Doc<'a>> {
        let rest = self.first()..self.segment.base + self.segment.columns.rows.len();
        let rest = rest.map(|number| self.segment.doc(number));
        rest.take_while(move |doc| doc.first() == self.first())
    }

    /// Iterates over [`Row::main_category`] and the hashes of all categories that list it,
    /// including their ancestors.
    pub(crate) fn categories(self) -> impl Iterator<Item = u32> {
        let columns = &self.segment.columns;
        let (_, values) = columns.facets_of(self.number - self.segment.base);
        let all = values
            .iter()
            .filter_map(|at| columns.values[*at as usize].category);
        std::iter::once(self.row.main_category).chain(all)
    }

    /// Returns the number of the first document of its product.
    pub(crate) fn first(&self) -> usize {
        self.segment.base + self.row.first as usize
    }
}

impl std::fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "index of {} variants", self.variants())
    }
}

impl Snapshot {
    pub(crate) fn empty(analyzer: Analyzer) -> Self {
        Self {
            analyzer,
            availability: Availability::new(),
            popularity: Arc::default(),
            segments: Arc::default(),
            rules: Arc::default(),
            rule_results: Arc::new(Cache::new(CACHED_RULES)),
            market: None,
            parents: Arc::default(),
            statuses: Arc::default(),
            searcher: None,
        }
    }

    /// Copies the writer's state for searches. The copy has its own results of rules, because the
    /// next change can outdate them.
    pub(crate) fn freeze(&self) -> Self {
        Self {
            rule_results: Arc::new(Cache::new(CACHED_RULES)),
            ..self.clone()
        }
    }

    /// Returns the number of variants with any status.
    pub fn variants(&self) -> u64 {
        self.searcher.as_ref().map_or(0, Searcher::num_docs)
    }

    /// Moves to another commit, and unpacks the columns of its new segments.
    pub(crate) fn load(&mut self, searcher: Searcher) -> Result<(), SearchError> {
        let mut segments = Vec::new();
        let mut base = 0;
        for reader in searcher.segment_readers() {
            let mut known = self.segments.iter();
            let (columns, postings, market_cache) =
                match known.find(|segment| segment.reader.segment_id() == reader.segment_id()) {
                    Some(segment) => (
                        Arc::clone(&segment.columns),
                        Arc::clone(&segment.postings),
                        Arc::clone(&segment.market_cache),
                    ),
                    None => (
                        Arc::new(Columns::read(reader, &self.parents)?),
                        Arc::new(Postings::new(reader.clone())),
                        Arc::new(Cache::new(CACHED_MARKETS)),
                    ),
                };
            let reader = Arc::new(reader.clone());
            let end = base + columns.rows.len();
            segments.push(Segment {
                base,
                columns,
                postings,
                reader,
                market: None,
                market_cache,
            });
            base = end.next_multiple_of(BITS);
        }
        self.segments = segments.into();
        self.searcher = Some(searcher);
        let mut deleted = self.none();
        for Segment { base, reader, .. } in self
            .segments
            .iter()
            .filter(|segment| segment.reader.has_deletes())
        {
            let docs = (0..reader.max_doc()).filter(|doc| reader.is_deleted(*doc));
            deleted.extend(docs.map(|doc| base + doc as usize));
        }
        let mut statuses = BTreeMap::new();
        for segment in self.segments.iter() {
            for status in segment.postings.terms(FIELDS.tags, &Tag::Status.text(""))? {
                let term = Tag::Status.text(&status);
                let docs = statuses.entry(status).or_insert_with(|| self.none());
                segment.postings.add_terms(
                    FIELDS.tags,
                    [&term].into_iter(),
                    segment.part_of(docs),
                )?;
            }
        }
        statuses
            .values_mut()
            .for_each(|docs| docs.difference_with(&deleted));
        self.statuses = Arc::new(statuses);
        Ok(())
    }

    pub(crate) fn set_parents(
        &mut self,
        parents: BTreeMap<String, String>,
    ) -> Result<(), SearchError> {
        if *self.parents == parents {
            return Ok(());
        }
        // The columns contain the ancestors of each category.
        self.parents = Arc::new(parents);
        self.segments = Arc::default();
        self.searcher
            .take()
            .map_or(Ok(()), |searcher| self.load(searcher))
    }

    /// Returns an empty set.
    pub(crate) fn none(&self) -> Docs {
        let last = self.segments.last();
        Docs::with_capacity(last.map_or(0, |last| last.base + last.columns.rows.len()))
    }

    pub(crate) fn with_statuses(&self, statuses: &[String]) -> Docs {
        let mut docs = self.none();
        for found in statuses.iter().filter_map(|name| self.statuses.get(name)) {
            docs.union_with(found);
        }
        docs
    }

    /// Finds the documents in a category or below it, including deleted ones.
    pub(crate) fn in_category(&self, category: &str) -> Result<Docs, SearchError> {
        let is_below =
            |name: &&String| ancestors(&self.parents, name).any(|ancestor| ancestor == category);
        let below = self.parents.keys().filter(is_below).map(String::as_str);
        let names = below.chain([category]).map(|name| Tag::value("", name));
        self.with_any(FIELDS.tags, &names.collect::<Vec<_>>())
    }

    /// Finds the documents that were indexed with another shared text, among the keys that start
    /// with `prefix`.
    pub(crate) fn with_outdated_texts(
        &self,
        shared: &SharedTexts,
        prefix: &str,
    ) -> Result<Docs, SearchError> {
        let mut terms = BTreeSet::new();
        for segment in self.segments.iter() {
            let stamps = segment
                .postings
                .terms(FIELDS.tags, &Tag::Stamp.text(prefix))?;
            let outdated = stamps
                .iter()
                .map(|rest| format!("{prefix}{rest}"))
                .filter(|stamp| !shared.is_current(stamp));
            terms.extend(outdated.map(|stamp| Tag::Stamp.text(&stamp)));
        }
        let statuses: Vec<String> = self.statuses.keys().cloned().collect();
        Ok(&self.with_any(FIELDS.tags, &terms)? & &self.with_statuses(&statuses))
    }

    /// Iterates over a set in order, so that the variants of a product follow each other.
    pub(crate) fn docs<'a>(&'a self, docs: &Docs) -> impl Iterator<Item = Doc<'a>> {
        let mut rest = &self.segments[..];
        docs.ones().map(move |number| {
            while number >= rest[0].base + rest[0].columns.rows.len() {
                rest = &rest[1..];
            }
            rest[0].doc(number)
        })
    }

    /// Counts the products that have a variant in a set, 64 documents at a time.
    ///
    /// The bits of a product with four variants are like a binary number. Adding `0111` to its
    /// lower three bits carries into the fourth if any of them is set. So one long addition moves a
    /// bit to the last variant of each product with a match, and these bits are counted.
    pub(crate) fn count_products(&self, docs: &Docs) -> usize {
        let mut count = 0;
        let mut carry = false;
        let ends = self
            .segments
            .iter()
            .flat_map(|segment| segment.columns.product_ends.as_slice());
        for (docs, ends) in docs.as_slice().iter().zip(ends) {
            if *docs == 0 && !carry {
                continue;
            }
            let sum;
            (sum, carry) = (docs & !ends).carrying_add(!ends, carry);
            count += ((sum | docs) & ends).count_ones() as usize;
        }
        count
    }

    /// Returns the [item](crate::Hit::item) of a product whose best match is this document.
    pub(crate) fn item(&self, doc: Doc<'_>) -> Result<String, SearchError> {
        let variant = self.stored(doc.number)?;
        let first = (doc.number != doc.first()).then(|| self.stored(doc.first()));
        let first = first.transpose()?;
        let parts = [
            first
                .as_ref()
                .unwrap_or(&variant)
                .get_first(FIELDS.product_item),
            variant.get_first(FIELDS.variant_item),
        ];
        let parts = parts.map(|part| part.and_then(|text| text.as_str()).unwrap_or_default());
        Ok(parts.concat())
    }

    fn stored(&self, number: usize) -> Result<TantivyDocument, SearchError> {
        let segments = &self.segments;
        let at = segments.partition_point(|segment| segment.base <= number) - 1;
        let address = DocAddress::new(at as u32, (number - segments[at].base) as u32);
        let stored = self
            .searcher
            .as_ref()
            .map(|searcher| searcher.doc::<TantivyDocument>(address));
        Ok(stored.transpose()?.unwrap_or_default())
    }
}

impl Segment {
    /// Returns the bits of a set from the first document of this segment on.
    pub(crate) fn part_of<'a>(&self, docs: &'a mut Docs) -> &'a mut [Block] {
        &mut docs.as_mut_slice()[self.base / BITS..]
    }

    /// Iterates over the blocks of a set that have a document of this segment. Each has its number
    /// in the segment, and its rows.
    pub(crate) fn blocks(
        &self,
        docs: &Docs,
    ) -> impl Iterator<Item = (usize, impl Iterator<Item = usize>)> {
        let blocks = &docs.as_slice()[self.base / BITS..][..self.columns.block_prices.len()];
        let blocks = blocks.iter().enumerate().filter(|(_, bits)| **bits != 0);
        blocks.map(|(at, bits)| {
            let rest = successors(Some(*bits), |bits| {
                Some(bits & (bits - 1)).filter(|rest| *rest != 0)
            });
            (
                at,
                rest.map(move |bits| at * BITS + bits.trailing_zeros() as usize),
            )
        })
    }

    /// Returns the lowest and highest [`Doc::price`] of each block of a set.
    pub(crate) fn block_prices(&self) -> &[PriceRange] {
        match &self.market {
            Some(market) => &market.block_prices,
            None => &self.columns.block_prices,
        }
    }

    pub(crate) fn doc(&self, number: usize) -> Doc<'_> {
        let row = &self.columns.rows[number - self.base];
        Doc {
            number,
            row,
            segment: self,
        }
    }
}

fn ancestors<'a>(
    parents: &'a BTreeMap<String, String>,
    name: &str,
) -> impl Iterator<Item = &'a String> {
    successors(parents.get(name), |name| parents.get(*name)).take(MAX_DEPTH)
}

impl Columns {
    fn read(
        reader: &SegmentReader,
        parents: &BTreeMap<String, String>,
    ) -> Result<Self, SearchError> {
        let fields = reader.fast_fields();
        let numbers = NUMBERS.iter().map(|name| fields.u64(name));
        let numbers = numbers.collect::<Result<Vec<_>, _>>()?;
        let strings = |name| fields.str(name);
        let name_keys = strings(NAME_KEY)?;
        let values = strings(VALUES)?;
        let mut columns = Self {
            rows: Vec::with_capacity(reader.max_doc() as usize),
            name_keys: dictionary(name_keys.as_ref())?,
            values: dictionary(values.as_ref())?
                .into_iter()
                .map(Value::new)
                .collect(),
            row_values: Vec::new(),
            facets: Vec::with_capacity(reader.max_doc() as usize),
            product_ends: FixedBitSet::with_capacity(reader.max_doc() as usize),
            block_prices: Vec::new(),
        };
        let mut implied = columns.add_unions();
        implied.extend(columns.add_ancestors(parents));
        let mut first = 0;
        for doc in 0..reader.max_doc() {
            let [
                id_high,
                id_low,
                sku,
                price,
                is_first,
                name_length,
                main_category,
            ] = std::array::from_fn(|at| numbers[at].first(doc).unwrap_or_default());
            // The id cannot tell, because a product can follow its own deleted state.
            if is_first == 1 {
                first = doc;
            }
            let start = columns.row_values.len() as u32;
            for value in values.iter().flat_map(|column| column.term_ords(doc)) {
                columns.row_values.push(value as u32);
                columns
                    .row_values
                    .extend(implied.get(&value).into_iter().flatten());
            }
            let name_key = name_keys.as_ref().and_then(|keys| keys.ords().first(doc));
            columns.rows.push(Row {
                id: u128::from(id_high) << 64 | u128::from(id_low),
                sku,
                price: price.cast_signed(),
                first,
                name_length: name_length as u32,
                name_key: name_key.unwrap_or_default() as u32,
                main_category: main_category as u32,
            });
            columns
                .facets
                .push((first, start..columns.row_values.len() as u32));
        }
        columns.summarize();
        Ok(columns)
    }

    fn summarize(&mut self) {
        for rows in self.rows.chunk_by(|one, next| one.first == next.first) {
            self.product_ends
                .insert(rows[0].first as usize + rows.len() - 1);
        }
        let prices = self.rows.chunks(BITS).map(|rows| {
            let prices = rows.iter().map(|row| row.price);
            prices.fold(PriceRange::of(rows[0].price), PriceRange::including)
        });
        self.block_prices = prices.collect();
    }

    /// Returns the first row of a row's product, and the row's indexes into [`Columns::values`].
    pub(crate) fn facets_of(&self, row: usize) -> (u32, &[u32]) {
        let (first, values) = &self.facets[row];
        (
            *first,
            &self.row_values[values.start as usize..values.end as usize],
        )
    }

    /// Adds a value for each key with several spellings, such as `L` and `l`. Returns its index by
    /// the index of each spelling.
    fn add_unions(&mut self) -> HashMap<u64, Vec<u32>> {
        let mut spellings = HashMap::<String, Vec<usize>>::default();
        for (at, value) in self.values.iter().enumerate() {
            spellings.entry(value.key.clone()).or_default().push(at);
        }
        let mut implied = HashMap::default();
        for (key, indexes) in spellings
            .into_iter()
            .filter(|(_, indexes)| indexes.len() > 1)
        {
            for at in indexes {
                self.values[at].is_whole = false;
                implied.insert(at as u64, vec![self.values.len() as u32]);
            }
            self.values.push(Value {
                key,
                category: None,
                spelling: None,
                is_whole: true,
            });
        }
        implied
    }

    /// Adds the ancestors of all categories to `values`. Returns their indexes by the index of each
    /// category.
    fn add_ancestors(&mut self, parents: &BTreeMap<String, String>) -> HashMap<u64, Vec<u32>> {
        let values = self.values.iter().zip(0..);
        let categories =
            values.filter_map(|(value, at)| Some((value.key.strip_prefix(':')?.to_owned(), at)));
        let mut indexes: HashMap<String, u32> = categories.collect();
        let mut implied = HashMap::<u64, Vec<u32>>::default();
        for (category, at) in indexes.clone() {
            for ancestor in ancestors(parents, &category) {
                let index = indexes.entry(ancestor.clone()).or_insert_with(|| {
                    self.values.push(Value::new(format!(":{ancestor}")));
                    self.values.len() as u32 - 1
                });
                implied.entry(at.into()).or_default().push(*index);
            }
        }
        implied
    }
}

/// Reads the different strings of a column, in the order of their numbers.
fn dictionary(column: Option<&StrColumn>) -> Result<Vec<String>, SearchError> {
    let mut strings = Vec::new();
    if let Some(column) = column {
        let mut stream = column.dictionary().stream()?;
        while stream.advance() {
            strings.push(String::from_utf8_lossy(stream.key()).into_owned());
        }
    }
    Ok(strings)
}
