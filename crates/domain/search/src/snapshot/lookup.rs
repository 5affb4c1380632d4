//! Looks up terms in all segments. The results include deleted documents.
//!
//! A set of 100,000 variants has 12 kB, so clearing or merging one takes longer than looking up a
//! term. A German word has dozens of possible forms and parts, which is why they are added to one
//! set instead of each getting its own.

use std::collections::BTreeSet;

use tantivy::query::FuzzyTermQuery;
use tantivy::schema::Field;

use super::{Docs, Snapshot};
use crate::model::SearchError;
use crate::schema::FIELDS;

impl Snapshot {
    /// Whether any document has one of the terms in one of the fields.
    pub(crate) fn has_any(&self, fields: &[Field], terms: &[String]) -> Result<bool, SearchError> {
        for segment in self.segments.iter() {
            for field in fields {
                if segment.postings.has_any(*field, terms)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Finds the documents with one of the terms.
    pub(crate) fn with_any<'a>(
        &self,
        field: Field,
        terms: impl IntoIterator<Item = &'a String, IntoIter: Clone>,
    ) -> Result<Docs, SearchError> {
        let mut docs = self.none();
        self.add_any(field, terms, &mut docs)?;
        Ok(docs)
    }

    /// Adds the documents with one of the terms to a set that is as large as [`Snapshot::none`].
    pub(crate) fn add_any<'a>(
        &self,
        field: Field,
        terms: impl IntoIterator<Item = &'a String, IntoIter: Clone>,
        docs: &mut Docs,
    ) -> Result<(), SearchError> {
        let terms = terms.into_iter();
        for segment in self.segments.iter() {
            segment
                .postings
                .add_terms(field, terms.clone(), segment.part_of(docs))?;
        }
        Ok(())
    }

    /// Finds the documents with a term that starts with `prefix`.
    pub(crate) fn with_prefix(&self, field: Field, prefix: &str) -> Result<Docs, SearchError> {
        let mut docs = self.none();
        self.add_prefix(field, prefix, &mut docs)?;
        Ok(docs)
    }

    /// Adds the documents with a term that starts with `prefix`, like [`Snapshot::add_any`].
    pub(crate) fn add_prefix(
        &self,
        field: Field,
        prefix: &str,
        docs: &mut Docs,
    ) -> Result<(), SearchError> {
        for segment in self.segments.iter() {
            segment
                .postings
                .add_prefix(field, prefix, segment.part_of(docs))?;
        }
        Ok(())
    }

    /// Lists the alphabetic terms of names and labels that a fuzzy query accepts.
    /// They must start with `mark`, which is empty for plain words, and are returned without it.
    pub(crate) fn similar_terms(
        &self,
        mark: &str,
        query: &FuzzyTermQuery,
    ) -> Result<BTreeSet<String>, SearchError> {
        let automaton = query.automaton()?;
        let mut found = BTreeSet::new();
        for segment in self.segments.iter() {
            for field in [FIELDS.name, FIELDS.labels] {
                let index = segment.reader.inverted_index(field)?;
                let mut terms = index.terms().search(&automaton).into_stream()?;
                while terms.advance() {
                    let term = String::from_utf8_lossy(terms.key());
                    if let Some(digit) = term.find(|c: char| c.is_ascii_digit()) {
                        // A million SKUs can start with the same letters. A colon sorts right after
                        // the digits, so this skips them all.
                        let next = format!("{}:", &term[..digit]);
                        terms = index.terms().search(&automaton).ge(next).into_stream()?;
                    } else if let Some(word) = term.strip_prefix(mark)
                        && word.chars().all(char::is_alphabetic)
                    {
                        found.insert(word.to_owned());
                    }
                }
            }
        }
        Ok(found)
    }
}
