//! The products that match a text, and their relevance.
//!
//! The relevance of a hit depends only on the product and the text. BM25 would also depend on deleted documents, so it would differ between
//! servers, and a cursor could not continue on another one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::model::{Plan, Query, SearchError};
use crate::schema::{FIELDS, Tag};
use crate::snapshot::{Doc, Docs, Snapshot};
use crate::terms::{Text, Wanted};

/// Number of tiers of a word: written exactly in the name, in another form, or as a prefix; then in the body in any form, or as a prefix.
const TIERS: usize = 5;

/// The visible documents that match a text, before any filter.
pub(crate) struct Matches {
    pub(crate) docs: Docs,
    pub(crate) plan: Plan,
    words: Vec<Word>,
    /// Documents whose name, SKU or barcode is the text.
    whole: Docs,
    /// For each pair of neighbors in the text, the documents that have them as neighbors in their name.
    neighbors: Vec<Docs>,
    /// Whether products that lack a word are of interest.
    is_tolerant: bool,
}

/// The visible documents that contain a word. Each tier includes the better ones.
struct Word {
    wanted: Wanted,
    tiers: [Docs; TIERS],
}

impl Word {
    /// A shopper has finished typing all words but the last, so `rain jacket` should rank `rainbow` below every `rain`.
    fn find(
        index: &Snapshot,
        wanted: Wanted,
        is_last: bool,
        visible: &Docs,
    ) -> Result<Self, SearchError> {
        let name = FIELDS.name;
        let body = FIELDS.body;
        let prefix = wanted.prefix.as_ref().filter(|_| !wanted.is_number);
        let prefixed = |field| match prefix {
            Some(prefix) => index.with_prefix(field, prefix),
            None => Ok(index.none()),
        };
        let mut tiers = [
            index.with_any(name, &wanted.exact)?,
            index.with_any(name, &wanted.forms)?,
            prefixed(name)?,
            index.with_any(body, &[&wanted.exact[..], &wanted.forms].concat())?,
            prefixed(body)?,
        ];
        for ending in &wanted.endings {
            tiers[1].union_with(&index.with_prefix(name, ending)?);
            tiers[3].union_with(&index.with_prefix(body, ending)?);
        }
        if !is_last {
            let in_name = std::mem::replace(&mut tiers[2], index.none());
            tiers[4].union_with(&in_name);
        }
        for phrase in &wanted.phrases {
            let mut in_name = visible.clone();
            let mut in_text = visible.clone();
            for terms in phrase {
                let found = index.with_any(name, terms)?;
                in_text.intersect_with(&(&found | &index.with_any(body, terms)?));
                in_name.intersect_with(&found);
            }
            tiers[1].union_with(&in_name);
            tiers[3].union_with(&in_text);
        }
        let mut better = &Docs::new();
        for tier in &mut tiers {
            tier.union_with(better);
            tier.intersect_with(visible);
            better = tier;
        }
        Ok(Self { wanted, tiers })
    }

    fn docs(&self) -> &Docs {
        &self.tiers[TIERS - 1]
    }

    fn tier(&self, doc: usize) -> Option<usize> {
        // Counting is faster than searching, because it has no branch that the CPU could mispredict.
        let lacking = self
            .tiers
            .iter()
            .map(|tier| usize::from(!tier.contains(doc)));
        Some(lacking.sum()).filter(|tier| *tier < TIERS)
    }
}

impl Matches {
    pub(crate) fn find(
        index: &Snapshot,
        query: &Query,
        visible: &Docs,
    ) -> Result<Self, SearchError> {
        let earlier = query.after.as_ref().map(|cursor| cursor.plan.clone());
        let is_first = earlier.is_none();
        let mut matches = Self::read(index, query, earlier.unwrap_or_default(), visible)?;
        if is_first && matches.is_tolerant {
            let corrected = matches.corrections(index, visible)?;
            if !corrected.is_empty() {
                matches = Self::read(
                    index,
                    query,
                    Plan {
                        corrected,
                        dropped: 0,
                    },
                    visible,
                )?;
            }
            if matches.docs.is_clear() {
                matches.plan.dropped = matches.words_to_drop(index, visible);
                matches.docs = matches.with_kept_words(index, visible);
            }
        }
        if query.text.trim().is_empty() {
            matches.docs.clone_from(visible);
        }
        Ok(matches)
    }

    /// Looks up the words of the text.
    fn read(
        index: &Snapshot,
        query: &Query,
        plan: Plan,
        visible: &Docs,
    ) -> Result<Self, SearchError> {
        let Text {
            whole,
            words,
            neighbors,
        } = index.analyzer.parse(&query.text, &plan.corrected);
        let tagged = |tag: Tag| index.with_any(FIELDS.tags, &[tag.text(&whole)]);
        let code = &tagged(Tag::Code)? & visible;
        let count = words.len();
        let words = words.into_iter().zip(1..);
        let words =
            words.map(|(wanted, number)| Word::find(index, wanted, number == count, visible));
        let neighbors = neighbors
            .iter()
            .map(|terms| index.with_any(FIELDS.name, terms));
        let mut matches = Self {
            docs: Docs::new(),
            plan,
            words: words.collect::<Result<_, _>>()?,
            whole: &(&tagged(Tag::Name)? & visible) | &code,
            neighbors: neighbors.collect::<Result<_, _>>()?,
            // A SKU or a barcode names one product, so similar ones would only be in the way.
            is_tolerant: code.is_clear(),
        };
        matches.neighbors.retain(|docs| !docs.is_clear());
        matches.docs = matches.with_kept_words(index, visible);
        Ok(matches)
    }

    /// Iterates over the words that are dropped, or over those that are not.
    fn words(&self, are_dropped: bool) -> impl Iterator<Item = &Word> {
        let words = self.words.iter().enumerate();
        words
            .filter(move |(at, _)| (self.plan.dropped >> at & 1 == 1) == are_dropped)
            .map(|(_, word)| word)
    }

    pub(crate) fn dropped_words(&self) -> Vec<String> {
        self.words(true)
            .map(|word| word.wanted.text.clone())
            .collect()
    }

    fn with_kept_words(&self, index: &Snapshot, visible: &Docs) -> Docs {
        let mut docs = match self.words(false).next() {
            Some(_) => visible.clone(),
            None => index.none(),
        };
        self.words(false)
            .for_each(|word| docs.intersect_with(word.docs()));
        docs.union_with(&self.whole);
        docs
    }

    /// Chooses the words that the best products lack, if no product has all words. It drops as few as it can, and keeps the rare ones:
    /// `trex board` finds what the shop has from Trex, and not its cutting boards.
    fn words_to_drop(&self, index: &Snapshot, visible: &Docs) -> u16 {
        let at_least = self.at_least(index, visible);
        let Some(best) = at_least.iter().skip(1).rfind(|docs| !docs.is_clear()) else {
            return 0;
        };
        // Each round removes all documents with the same words, and few combinations occur.
        let mut rest = best.clone();
        let mut choices = Vec::new();
        let rarities = self.rarities(index);
        while let Some(doc) = rest.minimum() {
            let mut same = rest.clone();
            let mut dropped = 0;
            for (at, word) in self.words.iter().enumerate() {
                if word.docs().contains(doc) {
                    same.intersect_with(word.docs());
                } else {
                    dropped |= 1 << at;
                }
            }
            rest.difference_with(&same);
            choices.push((self.coverage(doc, &rarities), dropped, same));
            // Only ties are kept, so that there are few sets.
            let best = choices.iter().map(|(coverage, ..)| *coverage).max();
            choices.retain(|(coverage, ..)| Some(*coverage) == best);
        }
        let best_quality = |docs: &Docs| index.docs(docs).map(|doc| self.quality(doc)).max();
        let best = match &choices[..] {
            [only] => Some(only),
            ties => ties
                .iter()
                .max_by_key(|(_, dropped, docs)| (best_quality(docs), *dropped)),
        };
        best.map_or(0, |(_, dropped, _)| *dropped)
    }

    /// Returns a weight for each word that is higher if fewer visible products contain it: its inverse document frequency.
    fn rarities(&self, index: &Snapshot) -> Vec<u32> {
        let rarity = |products: usize| (16.0 * (1e9 / products.max(1) as f64).log2()) as u32;
        self.words
            .iter()
            .map(|word| rarity(index.count_products(word.docs())))
            .collect()
    }

    /// Rates the words that a document has by their number, by the number of meaningful ones, and by their rarity.
    fn coverage(&self, doc: usize, rarities: &[u32]) -> u32 {
        let found = self
            .words
            .iter()
            .zip(rarities)
            .filter(|(word, _)| word.docs().contains(doc));
        found
            .map(|(word, rarity)| 1 << 21 | u32::from(!word.wanted.is_stop_word) << 16 | rarity)
            .sum()
    }

    /// Returns the sets of products that lack words, each larger and worse than the one before, and a function that ranks them.
    pub(crate) fn partial(
        &self,
        index: &Snapshot,
        visible: &Docs,
    ) -> Option<(Vec<Docs>, impl Fn(Doc<'_>) -> i64)> {
        let kept =
            Some(self.words(false).count()).filter(|_| self.is_tolerant && self.words.len() > 1)?;
        let mut sets = self.at_least(index, visible);
        let rarities = self.rarities(index);
        // Most products have only one of the words, and the rarest word is often enough.
        let with_one = sets[1].clone();
        let mut docs = sets[2].clone();
        sets = sets.into_iter().take(kept + 1).skip(2).rev().collect();
        let mut by_rarity: Vec<_> = self.words.iter().zip(&rarities).collect();
        by_rarity.sort_by_key(|(word, rarity)| (word.wanted.is_stop_word, Reverse(**rarity)));
        for (word, _) in by_rarity {
            docs.union_with(&(word.docs() & &with_one));
            sets.push(docs.clone());
        }
        sets.iter_mut()
            .for_each(|docs| docs.difference_with(&self.docs));
        let rank = move |doc: Doc<'_>| {
            i64::from(self.coverage(doc.number, &rarities)) << 36 | self.quality(doc)
        };
        Some((sets, rank))
    }

    /// Returns the documents that contain at least 0, 1, 2 and so on of the words. Words such as `for` are no match by themselves.
    fn at_least(&self, index: &Snapshot, visible: &Docs) -> Vec<Docs> {
        let mut relevant = index.none();
        let mut meaningful = self
            .words
            .iter()
            .filter(|word| !word.wanted.is_stop_word)
            .peekable();
        if meaningful.peek().is_none() {
            relevant.union_with(visible);
        }
        meaningful.for_each(|word| relevant.union_with(word.docs()));
        let mut at_least = vec![relevant];
        for word in &self.words {
            at_least.push(index.none());
            for count in (1..at_least.len()).rev() {
                let with_word = &at_least[count - 1] & word.docs();
                at_least[count].union_with(&with_word);
            }
        }
        at_least
    }

    /// Corrects the words that no visible product contains.
    fn corrections(
        &self,
        index: &Snapshot,
        visible: &Docs,
    ) -> Result<BTreeMap<String, String>, SearchError> {
        let (unknown, known): (Vec<&Word>, Vec<&Word>) =
            self.words.iter().partition(|word| word.docs().is_clear());
        let mut context = visible.clone();
        known
            .iter()
            .for_each(|word| context.intersect_with(word.docs()));
        let mut corrected = BTreeMap::new();
        for Word { wanted, .. } in unknown {
            // The plural of a typo is two edits away from a catalog that has only the singular.
            for spelling in &wanted.correctable {
                if let Some(word) = correct(index, spelling, &context, visible)? {
                    corrected.insert(wanted.text.clone(), word);
                    break;
                }
            }
        }
        Ok(corrected)
    }

    /// Returns a part of `docs` that has at least `count` products and is more relevant than all the rest, so that only it must be ranked.
    /// For example, if enough products have all words in their name, those that have one only in the description cannot be on the page.
    pub(crate) fn leaders(&self, index: &Snapshot, docs: &Docs, count: usize) -> Option<Docs> {
        let whole = &self.whole & docs;
        let with_all_words = |tier: usize| {
            let mut leaders = docs.clone();
            self.words(false)
                .for_each(|word| leaders.intersect_with(&word.tiers[tier]));
            leaders.union_with(&whole);
            leaders
        };
        // The last tier has all of `docs`.
        (0..TIERS - 1)
            .map(with_all_words)
            .find(|leaders| index.count_products(leaders) >= count)
    }

    /// Returns a number that is higher for a better match, and 0 without a text.
    pub(crate) fn relevance(&self, doc: Doc<'_>) -> i64 {
        if self.words.is_empty() {
            return 0;
        }
        i64::from(self.whole.contains(doc.number)) << 36 | self.quality(doc)
    }

    /// Rates how a document contains its words, in 32 bits.
    fn quality(&self, doc: Doc<'_>) -> i64 {
        let tiers = self.words.iter().filter_map(|word| word.tier(doc.number));
        let (worst, sum) = tiers.fold((0, 0), |(worst, sum), tier| (tier.max(worst), sum + tier));
        let neighbors = self
            .neighbors
            .iter()
            .filter(|docs| docs.contains(doc.number))
            .count();
        let shortness = 255_usize.saturating_sub(doc.row.name_length as usize);
        let criteria = [255 - worst, 255 - sum, neighbors, shortness];
        criteria
            .into_iter()
            .fold(0, |score, byte| score << 8 | byte as i64)
    }
}

/// Finds the closest word of a visible product. Of equally close ones, it prefers the one that most products in `context` contain.
fn correct(
    index: &Snapshot,
    typo: &str,
    context: &Docs,
    visible: &Docs,
) -> Result<Option<String>, SearchError> {
    let edits = match typo.chars().count() {
        0..4 => return Ok(None),
        4..8 => 1,
        _ => 2,
    };
    let mut candidates = Vec::new();
    let similar: BTreeSet<String> = index.similar_terms(typo, edits)?.into_iter().collect();
    for word in similar
        .into_iter()
        .filter(|word| word.chars().all(char::is_alphabetic))
    {
        let terms = std::slice::from_ref(&word);
        let in_name = &index.with_any(FIELDS.name, terms)? & visible;
        let anywhere = &in_name | &(&index.with_any(FIELDS.body, terms)? & visible);
        let counts = [
            in_name.intersection_count(context),
            anywhere.intersection_count(context),
            in_name.count_ones(..),
            anywhere.count_ones(..),
        ];
        if !anywhere.is_clear() {
            candidates.push((strsim::osa_distance(typo, &word), Reverse(counts), word));
        }
    }
    Ok(candidates.into_iter().min().map(|(_, _, word)| word))
}
