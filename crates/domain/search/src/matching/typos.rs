//! Corrections of typos.
//!
//! A word is corrected only to one in a name, a label or a synonym. Descriptions contain so much of
//! a language that most words have a neighbor there.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use strsim::osa_distance;
use tantivy::query::FuzzyTermQuery;

use super::word::{Tier, Word};
use crate::model::SearchError;
use crate::schema::FIELDS;
use crate::snapshot::{Docs, Snapshot};
use crate::terms::{ENDING, ending};

/// Shortest word that is corrected, in characters.
const SHORT: usize = 4;
/// Length from which few words are one edit apart, as `boat` and `boot` are.
const MEDIUM: usize = 6;
/// Length from which a word can have two typos.
const LONG: usize = 8;
/// Fewest letters that an abbreviation leaves out. `galv` is short for `galvanized`, but `rain` is
/// not short for `rainbow`.
const MIN_OMITTED: usize = 4;
/// Groups of letters that can stand for the same sound.
const SOUND_ALIKE: [&str; 5] = ["ckq", "csz", "fvw", "gj", "aeiouy"];
/// Largest number of products with a word that may be the merchant's own typo.
const MAX_MISSPELLED: usize = 3;
/// Factor by which a correction must be more common than a word that may well be right.
const FAR_MORE: usize = 5;

/// Returns the words that look like typos, each with its correction.
pub(super) fn corrections(
    index: &Snapshot,
    words: &[Word],
    visible: &Docs,
) -> Result<BTreeMap<String, String>, SearchError> {
    let mut corrected = BTreeMap::new();
    for word in words {
        let products = index.count_products(word.docs());
        if products > MAX_MISSPELLED || word.wanted.correctable.is_empty() {
            continue;
        }
        let mut context = visible.clone();
        for other in words {
            if other.wanted.text != word.wanted.text && !other.docs().is_clear() {
                context.intersect_with(other.docs());
            }
        }
        let corrector = Corrector {
            index,
            visible,
            context,
        };
        let correction = match products {
            0 => corrector.correct_unknown(word)?,
            _ if word.wanted.has_synonyms => None,
            _ => corrector.correct_rare(word, products)?,
        };
        if let Some(correction) = correction {
            corrected.insert(word.wanted.text.clone(), correction.text);
        }
    }
    Ok(corrected)
}

struct Corrector<'a> {
    index: &'a Snapshot,
    visible: &'a Docs,
    /// The documents with all other known words of the text.
    context: Docs,
}

struct Correction {
    text: String,
    /// The visible documents that have it in their name or a label.
    docs: Docs,
}

impl Corrector<'_> {
    fn correct_unknown(&self, word: &Word) -> Result<Option<Correction>, SearchError> {
        if let Some(completion) = self.complete(word)? {
            return Ok(Some(completion));
        }
        // The plural of a typo is two edits away from a catalog that has only the singular.
        for typo in &word.wanted.correctable {
            let max_edits = match typo.chars().count() {
                0..SHORT => continue,
                SHORT..LONG => 1,
                _ => 2,
            };
            if let Some(correction) = self.closest(typo, max_edits)? {
                return Ok(Some(correction));
            }
        }
        if let Some(synonym) = self.closest_synonym(word)? {
            return Ok(Some(synonym));
        }
        if let Some(last_part) = self.closest_last_part(word)? {
            return Ok(Some(last_part));
        }
        if let Some(completion) = self.complete_misspelled(word)? {
            return Ok(Some(completion));
        }
        self.closest_first_part(word)
    }

    /// Completes a word that has a typo and is still being typed.
    fn complete_misspelled(&self, word: &Word) -> Result<Option<Correction>, SearchError> {
        let typo = &word.wanted.text;
        if !word.wanted.is_last || typo.chars().count() < MEDIUM {
            return Ok(None);
        }
        let query = FuzzyTermQuery::new_prefix(term(typo), 1, true);
        let candidates = self.index.similar_terms("", &query)?;
        self.choose(candidates, |word| {
            is_misspelled_start(typo, word).then_some(1)
        })
    }

    /// Spells out an abbreviation if a product then has all the words. A word that lacks just its
    /// last letter is the better guess.
    fn complete(&self, word: &Word) -> Result<Option<Correction>, SearchError> {
        let start = &word.wanted.text;
        if word.wanted.is_prefix || start.chars().count() < SHORT {
            return Ok(None);
        }
        let query = FuzzyTermQuery::new_prefix(term(start), 0, true);
        let completion = self.choose(self.index.similar_terms("", &query)?, |word| {
            match word.strip_prefix(start.as_str())?.chars().count() {
                1 => Some(1),
                MIN_OMITTED.. => Some(MIN_OMITTED),
                _ => None,
            }
        })?;
        Ok(completion.filter(|completion| !completion.docs.is_disjoint(&self.context)))
    }

    /// Corrects or completes a word to one of the shop's synonyms, if that finds a product.
    fn closest_synonym(&self, word: &Word) -> Result<Option<Correction>, SearchError> {
        let typo = word.wanted.text.as_str();
        if typo.chars().count() < SHORT {
            return Ok(None);
        }
        let is_close = |known: &&String| {
            // Counting the edits for each of thousands of synonyms would be slow.
            let is_candidate = known.chars().next() == typo.chars().next()
                && known.chars().count().abs_diff(typo.chars().count()) <= 1;
            (word.wanted.is_last && known.starts_with(typo))
                || (is_candidate && edits(typo, known) == 1)
        };
        let analyzer = &self.index.analyzer;
        let closest = analyzer.synonyms.first_words().filter(is_close).min();
        closest.map_or(Ok(None), |text| self.look_up(text, Tier::Label))
    }

    /// Corrects a word to the last part of a compound, because a shop that sells a "Barhocker" may
    /// never write `Hocker` by itself.
    ///
    /// The index does not know where that part begins. It must therefore be long and keep the
    /// word's first letter, or `tasche` would find the `tsche` of "Rutsche" and the `asche` of
    /// "Flasche". A [slip](is_slip) is also corrected to a shorter part.
    fn closest_last_part(&self, word: &Word) -> Result<Option<Correction>, SearchError> {
        let typo = &word.wanted.text;
        let Some(wanted) = ending(ENDING, typo).filter(|_| may_be_part(word)) else {
            return Ok(None);
        };
        let is_close = |part: &&str| {
            part.chars().next() == typo.chars().next()
                && (part.chars().count() >= MEDIUM || is_slip(typo, part))
                && edits(typo, part) == 1
        };
        let query = FuzzyTermQuery::new_prefix(term(&wanted), 1, true);
        let mut parts = BTreeSet::new();
        for reversed in self.index.similar_terms(ENDING, &query)? {
            let compound: String = reversed.chars().rev().collect();
            let ends = compound.char_indices().map(|(at, _)| &compound[at..]);
            parts.extend(ends.filter(is_close).map(str::to_owned));
        }
        self.choose_part(&parts, Tier::Label)
    }

    /// Corrects a [slip](is_slip) in the first part of a compound: `kisen` finds a "Kissenbezug".
    fn closest_first_part(&self, word: &Word) -> Result<Option<Correction>, SearchError> {
        if !may_be_part(word) {
            return Ok(None);
        }
        let typo = &word.wanted.text;
        let query = FuzzyTermQuery::new_prefix(term(typo), 1, true);
        let mut parts = BTreeSet::new();
        for compound in self.index.similar_terms("", &query)? {
            let starts = compound.char_indices().map(|(at, _)| &compound[..at]);
            parts.extend(starts.filter(|part| is_slip(typo, part)).map(str::to_owned));
        }
        self.choose_part(&parts, Tier::LabelPrefix)
    }

    /// Chooses the part of a compound that is most common in the context.
    fn choose_part(
        &self,
        parts: &BTreeSet<String>,
        tier: Tier,
    ) -> Result<Option<Correction>, SearchError> {
        let mut corrections = Vec::new();
        for part in parts {
            corrections.extend(self.look_up(part, tier)?);
        }
        Ok(corrections
            .into_iter()
            .max_by_key(|correction| correction.docs.intersection_count(&self.context)))
    }

    /// Returns `text` as a correction, if a search for it finds a visible product in `tier` or a
    /// better one.
    fn look_up(&self, text: &str, tier: Tier) -> Result<Option<Correction>, SearchError> {
        let Some(wanted) = self
            .index
            .analyzer
            .parse(text, &BTreeMap::new())
            .words
            .pop()
        else {
            return Ok(None);
        };
        let word = Word::find(self.index, wanted, self.visible)?;
        let docs = word.up_to(tier).clone();
        let text = word.wanted.text;
        Ok((!docs.is_clear()).then_some(Correction { text, docs }))
    }

    /// Corrects a word that a few `products` contain. The shorter it is, the more likely it is
    /// right, and the more evidence is needed.
    fn correct_rare(
        &self,
        word: &Word,
        products: usize,
    ) -> Result<Option<Correction>, SearchError> {
        let typo = &word.wanted.text;
        let count_hits = |docs: &Docs| self.index.count_products(&(docs & &self.context));
        let hits = count_hits(word.docs());
        let min_products = match typo.chars().count() {
            SHORT..LONG if hits == 0 => FAR_MORE * products,
            LONG.. => products,
            _ => return Ok(None),
        };
        let min_hits = (FAR_MORE * hits).max(1);
        if self.index.count_products(&self.context) < min_hits {
            return Ok(None);
        }
        let is_convincing = |correction: &Correction| {
            self.index.count_products(&correction.docs) >= min_products
                && count_hits(&correction.docs) >= min_hits
        };
        Ok(self.closest(typo, 1)?.filter(is_convincing))
    }

    fn closest(&self, typo: &str, max_edits: u8) -> Result<Option<Correction>, SearchError> {
        let query = FuzzyTermQuery::new(term(typo), max_edits, true);
        let allowed = 1..=usize::from(max_edits);
        self.choose(self.index.similar_terms("", &query)?, |word| {
            Some(edits(typo, word)).filter(|edits| allowed.contains(edits))
        })
    }

    /// Chooses the closest word of a visible product. Of equally close ones, it prefers the one
    /// that is most common in the context.
    fn choose(
        &self,
        candidates: BTreeSet<String>,
        distance: impl Fn(&str) -> Option<usize>,
    ) -> Result<Option<Correction>, SearchError> {
        let language = self.index.analyzer.language();
        let mut best = None;
        for text in candidates {
            let Some(distance) = distance(&text).filter(|_| !language.is_stop_word(&text)) else {
                continue;
            };
            let in_name = &self.index.with_any(FIELDS.name, [&text])? & self.visible;
            let in_labels = &self.index.with_any(FIELDS.labels, [&text])? & self.visible;
            let docs = &in_name | &in_labels;
            let counts = [
                in_name.intersection_count(&self.context),
                docs.intersection_count(&self.context),
                in_name.count_ones(..),
                docs.count_ones(..),
            ];
            let rank = (distance, Reverse(counts));
            if !docs.is_clear() && best.as_ref().is_none_or(|(best, _)| rank < *best) {
                best = Some((rank, Correction { text, docs }));
            }
        }
        Ok(best.map(|(_, correction)| correction))
    }
}

fn term(text: &str) -> tantivy::Term {
    tantivy::Term::from_field_text(FIELDS.name, text)
}

/// Counts the edits between two words. Swapping two letters is one. A rhyme counts as two, because
/// people rarely get the first letter wrong: a `toaster` is no `coaster`. The exception is a longer
/// word that is spelled by ear, such as `kabinet`.
fn edits(typo: &str, word: &str) -> usize {
    let is_rhyme = typo != word && typo.chars().skip(1).eq(word.chars().skip(1));
    let starts_both = |letters: &&str| {
        let is_member = |letter: char| letters.contains(letter);
        typo.starts_with(is_member) && word.starts_with(is_member)
    };
    let is_by_ear = typo.chars().count() >= MEDIUM && SOUND_ALIKE.iter().any(starts_both);
    osa_distance(typo, word) + usize::from(is_rhyme && !is_by_ear)
}

/// Whether a word may be corrected to a part of a compound.
fn may_be_part(word: &Word) -> bool {
    !word.wanted.endings.is_empty() && word.wanted.text.chars().count() > SHORT
}

/// Whether `typo` is `part` with two letters swapped, or with a double letter for a single one or
/// the reverse. Unlike other edits, these rarely give another word, except in the shortest parts:
/// `lied` is not the `leid` of "Kleid".
fn is_slip(typo: &str, part: &str) -> bool {
    let [mut typed, mut meant] = [typo, part].map(|text| text.chars().collect::<Vec<_>>());
    if meant.len() <= SHORT || edits(typo, part) != 1 {
        return false;
    }
    if typed.len() == meant.len() {
        typed.sort_unstable();
        meant.sort_unstable();
    } else {
        typed.dedup();
        meant.dedup();
    }
    typed == meant
}

/// Whether `typo` is the start of `word` with one edit. Its last letter must be right, or `curtain`
/// would become `curtailed`.
fn is_misspelled_start(typo: &str, word: &str) -> bool {
    let starts = word.char_indices().map(|(at, _)| &word[..at]);
    starts
        .filter(|start| start.chars().next_back() == typo.chars().next_back())
        .any(|start| edits(typo, start) == 1)
}
