//! The products that match a text, and their relevance.
//!
//! The relevance of a hit depends only on the product, the text and the [`Plan`] in the cursor.
//! BM25 would also depend on deleted documents, so it would differ between servers, and a cursor
//! could not continue on another one.

mod types;
mod typos;
mod word;

use std::cmp::Reverse;

use self::word::{TIERS, Tier, Word};
use crate::model::{Plan, Query, Scope, SearchError};
use crate::schema::{FIELDS, Tag};
use crate::snapshot::{Doc, Docs, Snapshot};
use crate::terms::possible_codes;

/// Size of the result of [`Matches::quality`].
const QUALITY_BITS: u32 = 40;

/// The visible documents that match a text, before any filter.
#[derive(Default)]
pub(crate) struct Matches {
    pub(crate) docs: Docs,
    pub(crate) plan: Plan,
    words: Vec<Word>,
    /// Documents whose name, SKU or barcode is the text.
    whole: Docs,
    /// For each pair of neighbors in the text, the documents that have them as neighbors in their
    /// name. A name that completes a trailing stop word counts like one more pair.
    neighbors: Vec<Docs>,
    /// For each stop word of the text, the documents that have it in their name.
    stop_words: Vec<Docs>,
    /// Indexes of the words that can name a type of product, the most likely one first.
    possible_types: Vec<usize>,
    /// Documents that have [`Plan::type_word`] as the head of their name.
    heads: Docs,
    /// Documents whose name has a corrected word as it was typed. It may have been right after all.
    as_typed: Docs,
    /// Whether products that lack a word are of interest.
    is_tolerant: bool,
}

impl Matches {
    pub(crate) fn find(
        index: &Snapshot,
        query: &Query,
        visible: &Docs,
    ) -> Result<Self, SearchError> {
        if query.text.trim().is_empty() {
            return Ok(Self {
                docs: visible.clone(),
                ..Self::default()
            });
        }
        let mut matches = match &query.after {
            Some(cursor) => Self::read(index, query, cursor.plan.clone(), visible)?,
            None => Self::read_and_plan(index, query, visible)?,
        };
        let mut docs = matches.with_kept_words(index, matches.plan.scope);
        matches.apply_type_rule(index, &mut docs)?;
        docs.union_with(&matches.whole);
        matches.docs = docs;
        Ok(matches)
    }

    /// Makes the decisions of a first page: it corrects typos, drops words if it must, and keeps
    /// only the best kind of match.
    fn read_and_plan(index: &Snapshot, query: &Query, visible: &Docs) -> Result<Self, SearchError> {
        let mut matches = Self::read(index, query, Plan::default(), visible)?;
        if matches.whole.is_clear() {
            let plan = Plan {
                corrected: typos::corrections(index, &matches.words, visible)?,
                ..Plan::default()
            };
            if !plan.corrected.is_empty() {
                matches = Self::read(index, query, plan, visible)?;
            }
        }
        matches.choose_type_word(index)?;
        if !query.includes_weak_matches {
            matches.decide_on_tags(index)?;
        }
        if matches.whole.is_clear() {
            matches.drop_words(index, query, visible)?;
        }
        if query.includes_weak_matches {
            return Ok(matches);
        }
        for scope in Scope::ALL {
            let docs = matches.with_kept_words(index, scope);
            let is_premature = scope == Scope::Descriptions && matches.is_unfinished(index, &docs);
            if !docs.is_clear() && !is_premature {
                matches.plan.scope = scope;
                matches.plan.type_rule = matches.choose_type_rule(index, &docs);
                break;
            }
        }
        Ok(matches)
    }

    /// Whether `docs` have the last word only in their description, while it starts a word in
    /// another match's name or labels. Any prose has the `be` of `black belt`.
    fn is_unfinished(&self, index: &Snapshot, docs: &Docs) -> bool {
        let Some(last) = self.words(false).last() else {
            return false;
        };
        let all = self.with_kept_words(index, Scope::Everything);
        docs.is_disjoint(last.up_to(Tier::Label)) && !all.is_disjoint(last.up_to(Tier::LabelPrefix))
    }

    /// Looks up the words of the text.
    fn read(
        index: &Snapshot,
        query: &Query,
        plan: Plan,
        visible: &Docs,
    ) -> Result<Self, SearchError> {
        let text = index.analyzer.parse(&query.text, &plan.corrected);
        let tagged = |tag: Tag| index.with_any(FIELDS.tags, &[tag.text(&text.whole)]);
        let code = &tagged(Tag::Code)? & visible;
        let words = text.words.into_iter();
        let words = words.map(|wanted| Word::find(index, wanted, visible));
        let in_names = |lists: &[Vec<String>]| {
            let sets = lists.iter().map(|terms| index.with_any(FIELDS.name, terms));
            sets.filter(|docs| !docs.as_ref().is_ok_and(Docs::is_clear))
                .collect::<Result<_, _>>()
        };
        let mut matches = Self {
            docs: Docs::new(),
            as_typed: index.with_any(FIELDS.name, plan.corrected.keys())?,
            plan,
            words: words.collect::<Result<_, _>>()?,
            whole: &(&tagged(Tag::Name)? & visible) | &code,
            neighbors: in_names(&text.neighbors)?,
            stop_words: in_names(&text.stop_words)?,
            possible_types: text.possible_heads,
            heads: Docs::new(),
            // A SKU or a barcode names one product, so similar ones would only be in the way.
            is_tolerant: code.is_clear(),
        };
        if let Some(start) = &text.trailing_stop_word {
            let completing = index.with_prefix(FIELDS.name, start)?;
            matches.neighbors.push(completing);
        }
        if let Some(at) = matches.plan.ignores_tags_for
            && let Some(word) = matches.words.get_mut(at)
        {
            word.ignore_tags(index, word.find_trusted(index)?)?;
        }
        if let Some(word) = matches.type_word() {
            matches.heads = word.find_heads(index)?;
        }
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

    fn with_kept_words(&self, index: &Snapshot, scope: Scope) -> Docs {
        let mut sets = self.words(false).map(|word| word.within(scope));
        let mut docs = sets.next().cloned().unwrap_or_else(|| index.none());
        sets.for_each(|set| docs.intersect_with(set));
        if let Some(word) = self.type_word() {
            docs.difference_with(&word.only_tagged);
        }
        docs.union_with(&self.whole);
        docs
    }

    /// Drops words if no product of the wanted type has them all. It keeps a SKU or a barcode, or
    /// else the type.
    fn drop_words(
        &mut self,
        index: &Snapshot,
        query: &Query,
        visible: &Docs,
    ) -> Result<(), SearchError> {
        let tier = if query.includes_weak_matches || self.is_type_isolated() {
            Tier::DescriptionPrefix
        } else {
            Tier::LabelPrefix
        };
        let of_type = self.type_word().map_or(visible, |word| word.up_to(tier));
        let complete = self.with_kept_words(index, Scope::Everything);
        if !complete.is_disjoint(of_type) {
            return Ok(());
        }
        let codes: Vec<_> = possible_codes(&query.text)
            .iter()
            .map(|code| Tag::Code.text(code))
            .collect();
        let with_code = &index.with_any(FIELDS.tags, &codes)? & visible;
        let candidates = if with_code.is_clear() {
            self.reconsider_type_word(index, tier)?;
            self.type_word().map_or(visible, |word| word.up_to(tier))
        } else {
            self.plan.type_word = None;
            self.heads.clear();
            &with_code
        };
        self.plan.dropped = self.words_to_drop(index, candidates);
        Ok(())
    }

    /// Chooses the words that the best of the `candidates` lack. It drops as few as it can, and
    /// prefers to keep the rare ones.
    fn words_to_drop(&self, index: &Snapshot, candidates: &Docs) -> u16 {
        let at_least = self.at_least(index, candidates);
        let Some(best) = at_least.iter().skip(1).rfind(|docs| !docs.is_clear()) else {
            return 0;
        };
        // Each round removes all documents with the same words, and few combinations occur.
        let mut rest = best.clone();
        let mut choices = Vec::new();
        let weights = self.weights(index);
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
            choices.push((self.coverage(doc, &weights), dropped, same));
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

    /// Returns a weight for each word. Their sum rates a set of words by its size, then by whether
    /// it has the type of product, and then by its inverse document frequencies.
    fn weights(&self, index: &Snapshot) -> Vec<u32> {
        let weight = |(at, word): (usize, &Word)| {
            let products = index.count_products(word.docs()).max(1);
            let rarity = (16.0 * (1e9 / products as f64).log2()) as u32;
            1 << 17 | u32::from(self.plan.type_word == Some(at)) << 16 | rarity
        };
        self.words.iter().enumerate().map(weight).collect()
    }

    /// Adds up the weights of the words that a document has.
    fn coverage(&self, doc: usize, weights: &[u32]) -> u32 {
        let words = self.words.iter().zip(weights);
        words
            .filter(|(word, _)| word.docs().contains(doc))
            .map(|(_, weight)| weight)
            .sum()
    }

    /// Returns sets of products that match weakly or lack words, each larger and worse than the one
    /// before, and a function that ranks them.
    pub(crate) fn partial(
        &self,
        index: &Snapshot,
        visible: &Docs,
    ) -> Option<(Vec<Docs>, impl Fn(Doc<'_>) -> i64)> {
        if !self.is_tolerant {
            return None;
        }
        let at_least = self.at_least(index, visible);
        let mut sets: Vec<Docs> = at_least.into_iter().skip(2).rev().collect();
        // Most products have only one of the words, and the weightiest word is often enough.
        let weights = self.weights(index);
        let mut by_weight: Vec<_> = self.words.iter().zip(&weights).collect();
        by_weight.sort_by_key(|(_, weight)| Reverse(**weight));
        let mut docs = sets.last().cloned().unwrap_or_default();
        for (word, _) in by_weight {
            docs.union_with(word.docs());
            sets.push(docs.clone());
        }
        sets.iter_mut()
            .for_each(|docs| docs.difference_with(&self.docs));
        let rank = move |doc: Doc<'_>| {
            i64::from(self.coverage(doc.number, &weights)) << QUALITY_BITS | self.quality(doc)
        };
        Some((sets, rank))
    }

    /// Returns those of `docs` that contain at least 0, 1, 2 and so on of the words.
    fn at_least(&self, index: &Snapshot, docs: &Docs) -> Vec<Docs> {
        let mut at_least = vec![docs.clone()];
        for word in &self.words {
            at_least.push(index.none());
            for count in (1..at_least.len()).rev() {
                let with_word = &at_least[count - 1] & word.docs();
                at_least[count].union_with(&with_word);
            }
        }
        at_least
    }

    /// Returns a part of `docs` that has at least `count` products and is more relevant than all
    /// the rest, so that only it must be ranked. For example, if enough products have all words in
    /// their name, those that have one only in a label cannot be on the page.
    pub(crate) fn leaders(&self, index: &Snapshot, docs: &Docs, count: usize) -> Option<Docs> {
        if self.words.is_empty() {
            return None;
        }
        // A dropped word affects the relevance of a hit that has it.
        if self.words(true).any(|word| !word.docs().is_disjoint(docs)) {
            return None;
        }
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
        i64::from(self.whole.contains(doc.number)) << QUALITY_BITS | self.quality(doc)
    }

    /// Rates how a document contains its words.
    fn quality(&self, doc: Doc<'_>) -> i64 {
        let tiers = self.words.iter().filter_map(|word| word.tier(doc.number));
        let (worst, sum) = tiers.fold((0, 0), |(worst, sum), tier| (tier.max(worst), sum + tier));
        let count = |sets: &[Docs]| sets.iter().filter(|docs| docs.contains(doc.number)).count();
        let is_of_type = self.heads.contains(doc.number);
        let criteria = [
            255 - worst,
            255 - sum,
            usize::from(self.as_typed.contains(doc.number)) << 7 | count(&self.neighbors),
            usize::from(is_of_type) << 7 | count(&self.stop_words),
            255_usize.saturating_sub(doc.row.name_length as usize),
        ];
        criteria
            .into_iter()
            .fold(0, |score, byte| score << 8 | byte as i64)
    }
}
