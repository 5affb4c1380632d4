//! The documents of a segment that have a term.

use std::sync::Arc;

use fixedbitset::{Block, FixedBitSet};
use quick_cache::sync::Cache;
use tantivy::postings::TermInfo;
use tantivy::schema::{Field, IndexRecordOption};
use tantivy::{InvertedIndexReader, SegmentReader};

use crate::model::SearchError;

/// Number of cached sets of a segment. Each needs one bit for each variant.
const CACHED: usize = 1_024;
/// Cost of opening the list of a term, in documents.
const TERM_COST: usize = 100;
pub(crate) const BITS: usize = Block::BITS as usize;

/// The postings of a segment, with a cache for the terms and prefixes that many documents have.
/// Without it, unpacking the lists of words such as `for` and `in` would be half of the time of a
/// search. A segment never changes, so the cache needs no invalidation.
pub(crate) struct Postings {
    reader: SegmentReader,
    /// Sets by field, text, and whether the text is a prefix.
    cache: Cache<(Field, String, bool), Arc<FixedBitSet>>,
}

impl Postings {
    pub(crate) fn new(reader: SegmentReader) -> Self {
        Self {
            reader,
            cache: Cache::new(CACHED),
        }
    }

    /// Whether a document has one of the terms, even a deleted one.
    pub(crate) fn has_any(&self, field: Field, terms: &[String]) -> Result<bool, SearchError> {
        let index = self.reader.inverted_index(field)?;
        for term in terms {
            if index.terms().term_ord(term)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Sets the bits of the documents with one of the terms, including deleted ones.
    pub(crate) fn add_terms<'a>(
        &self,
        field: Field,
        terms: impl Iterator<Item = &'a String>,
        bits: &mut [Block],
    ) -> Result<(), SearchError> {
        let index = self.reader.inverted_index(field)?;
        for term in terms {
            let Some(info) = index.terms().get(term)? else {
                continue;
            };
            if self.is_costly(info.doc_freq as usize) {
                self.add_cached((field, term.clone(), false), bits, |docs| {
                    unpack(&index, &info, self.blocks_of(docs))
                })?;
            } else {
                unpack(&index, &info, bits)?;
            }
        }
        Ok(())
    }

    /// Sets the bits of the documents with a term that starts with `prefix`, including deleted
    /// ones.
    pub(crate) fn add_prefix(
        &self,
        field: Field,
        prefix: &str,
        bits: &mut [Block],
    ) -> Result<(), SearchError> {
        self.add_cached((field, prefix.to_owned(), true), bits, |docs| {
            let index = self.reader.inverted_index(field)?;
            let mut terms = index.terms().range().ge(prefix).into_stream()?;
            let mut cost = 0;
            while terms.advance() && terms.key().starts_with(prefix.as_bytes()) {
                cost += unpack(&index, terms.value(), self.blocks_of(docs))?;
            }
            Ok(cost)
        })
    }

    /// Lists the terms that start with `prefix`, without it.
    pub(crate) fn terms(&self, field: Field, prefix: &str) -> Result<Vec<String>, SearchError> {
        let index = self.reader.inverted_index(field)?;
        let mut found = Vec::new();
        let mut terms = index.terms().range().ge(prefix).into_stream()?;
        while terms.advance()
            && let Some(rest) = terms.key().strip_prefix(prefix.as_bytes())
        {
            found.push(String::from_utf8_lossy(rest).into_owned());
        }
        Ok(found)
    }

    /// Adds a set from the cache, or from `read`, which returns its cost.
    fn add_cached(
        &self,
        key: (Field, String, bool),
        bits: &mut [Block],
        read: impl FnOnce(&mut FixedBitSet) -> Result<usize, SearchError>,
    ) -> Result<(), SearchError> {
        let docs = match self.cache.get(&key) {
            Some(docs) => docs,
            None => {
                let mut docs = FixedBitSet::new();
                let cost = read(&mut docs)?;
                let docs = Arc::new(docs);
                if self.is_costly(cost) {
                    self.cache.insert(key, Arc::clone(&docs));
                }
                docs
            }
        };
        bits.iter_mut()
            .zip(docs.as_slice())
            .for_each(|(all, one)| *all |= one);
        Ok(())
    }

    /// Gives a set room for the whole segment. Most prefixes match nothing, and then their set is
    /// never allocated.
    fn blocks_of<'a>(&self, docs: &'a mut FixedBitSet) -> &'a mut [Block] {
        docs.grow(self.reader.max_doc() as usize);
        docs.as_mut_slice()
    }

    fn is_costly(&self, cost: usize) -> bool {
        cost > 1_000 + self.reader.max_doc() as usize / 32
    }
}

/// Sets the bits of the documents with a term, and returns the cost.
fn unpack(
    index: &InvertedIndexReader,
    info: &TermInfo,
    bits: &mut [Block],
) -> Result<usize, SearchError> {
    let mut blocks = index.read_block_postings_from_terminfo(info, IndexRecordOption::Basic)?;
    while !blocks.docs().is_empty() {
        for doc in blocks.docs() {
            bits[*doc as usize / BITS] |= 1 << (*doc as usize % BITS);
        }
        blocks.advance();
    }
    Ok(TERM_COST + info.doc_freq as usize)
}
