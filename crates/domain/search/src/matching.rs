//! The products that match a text, and their relevance.
//!
//! The relevance depends only on the product and the text. BM25 would also depend on deleted documents, so it would differ between
//! servers, and a cursor could not continue on another one.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::model::{Mode, Plan, Query, SearchError};
use crate::schema::{FIELDS, Tag};
use crate::snapshot::{Doc, Docs, Snapshot};
use crate::terms::{Text, Wanted};

/// Number of products that a search should find. With fewer, it requires one word less.
const ENOUGH: usize = 10;
/// Number of tiers of a word: written exactly in the name, in another form, or as a prefix; then in the body in any form, or as a prefix.
const TIERS: usize = 5;

/// The visible documents that match a text, before any filter.
pub(crate) struct Matches {
    pub(crate) docs: Docs,
    /// Those of them that contain all words; `None` if all do.
    pub(crate) complete: Option<Docs>,
    pub(crate) plan: Plan,
    words: Vec<Word>,
    /// Documents whose name, SKU or barcode is the text.
    whole: Docs,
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
        is_finished: bool,
        visible: &Docs,
    ) -> Result<Self, SearchError> {
        let (name, body) = (FIELDS.name, FIELDS.body);
        let prefixed = |field| match &wanted.prefix {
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
        if is_finished {
            let in_name = std::mem::replace(&mut tiers[2], index.none());
            tiers[4].union_with(&in_name);
        }
        for phrase in &wanted.phrases {
            let (mut in_name, mut in_text) = (visible.clone(), visible.clone());
            for terms in phrase {
                let found = index.with_any(name, terms)?;
                in_text.intersect_with(&(&found | &index.with_any(body, terms)?));
                in_name.intersect_with(&found);
            }
            tiers[1].union_with(&in_name);
            tiers[3].union_with(&in_text);
        }
        let mut all = index.none();
        for tier in &mut tiers {
            all.union_with(tier);
            *tier = &all & visible;
        }
        Ok(Self { wanted, tiers })
    }

    fn docs(&self) -> &Docs {
        &self.tiers[TIERS - 1]
    }

    fn tier(&self, doc: usize) -> Option<usize> {
        self.tiers.iter().position(|tier| tier.contains(doc))
    }
}

impl Matches {
    pub(crate) fn find(
        index: &Snapshot,
        query: &Query,
        visible: &Docs,
    ) -> Result<Self, SearchError> {
        let earlier = query.after.as_ref().map(|cursor| &cursor.plan);
        let corrected = earlier.map(|plan| plan.corrected.clone());
        let (mut matches, is_code) =
            Self::read(index, query, corrected.unwrap_or_default(), visible)?;
        // A SKU or a barcode names one product, so similar ones would only be in the way.
        let is_tolerant = query.mode == Mode::Storefront && !is_code && earlier.is_none();
        if is_tolerant {
            let corrected = matches.corrections(index, visible)?;
            if !corrected.is_empty() {
                (matches, _) = Self::read(index, query, corrected, visible)?;
            }
        }
        let at_least = matches.at_least(index, visible);
        let all = matches.words.len();
        let is_enough = |count: &usize| index.groups(&at_least[*count]) >= ENOUGH;
        let required = match earlier {
            Some(plan) => plan.required.min(all),
            None if is_tolerant => (1..=all).rev().find(is_enough).unwrap_or(all.min(1)),
            None => all,
        };
        if required > 0 || query.text.trim().is_empty() {
            matches.docs.union_with(&at_least[required]);
        }
        let best = at_least.iter().rfind(|docs| !docs.is_clear());
        matches.plan.dropped = match (earlier, best) {
            (Some(plan), _) => plan.dropped.clone(),
            (None, Some(best)) if is_tolerant && at_least[all].is_clear() => {
                matches.lacking(index, &(best & &matches.docs))
            }
            (None, _) => Vec::new(),
        };
        matches.plan.required = required;
        matches.complete = (required < all).then(|| &at_least[all] | &matches.whole);
        Ok(matches)
    }

    /// Looks up the words of the text. Also returns whether the text is a SKU or a barcode.
    fn read(
        index: &Snapshot,
        query: &Query,
        corrected: BTreeMap<String, String>,
        visible: &Docs,
    ) -> Result<(Self, bool), SearchError> {
        let Text { whole, words } = index.analyzer.parse(&query.text, &corrected);
        let tagged = |tag: Tag| index.with_any(FIELDS.tags, &[tag.text(&whole)]);
        let code = &tagged(Tag::Code)? & visible;
        let whole = &(&tagged(Tag::Name)? & visible) | &code;
        let finished = match query.mode {
            Mode::Storefront => words.len().saturating_sub(1),
            Mode::Exact => 0,
        };
        let words = words.into_iter().enumerate();
        let words = words.map(|(at, wanted)| Word::find(index, wanted, at < finished, visible));
        let matches = Self {
            docs: whole.clone(),
            complete: None,
            plan: Plan {
                corrected,
                ..Plan::default()
            },
            words: words.collect::<Result<_, _>>()?,
            whole,
        };
        Ok((matches, !code.is_clear()))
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

    /// Lists the words that the most relevant of `docs` lacks.
    fn lacking(&self, index: &Snapshot, docs: &Docs) -> Vec<String> {
        let best = index
            .docs(docs)
            .max_by_key(|doc| (self.relevance(*doc), doc.row.id));
        let is_lacking = |word: &&Word| best.is_some_and(|best| !word.docs().contains(best.number));
        let words = self.words.iter().filter(is_lacking);
        words.map(|word| word.wanted.text.clone()).collect()
    }

    /// Returns a part of `docs` that has at least `groups` groups and is more relevant than all the rest, so that only it must be ranked.
    /// For example, if enough products have all words in their name, those that have one only in the description cannot be on the page.
    pub(crate) fn leaders(&self, index: &Snapshot, docs: &Docs, groups: usize) -> Option<Docs> {
        let with_all_words = |tier: usize| {
            let mut leaders = docs.clone();
            self.words
                .iter()
                .for_each(|word| leaders.intersect_with(&word.tiers[tier]));
            &leaders | &(&self.whole & docs)
        };
        (0..TIERS)
            .map(with_all_words)
            .find(|leaders| index.groups(leaders) >= groups)
    }

    /// Returns a number that is higher for a better match, and 0 without a text.
    pub(crate) fn relevance(&self, doc: Doc<'_>) -> i64 {
        if self.words.is_empty() {
            return 0;
        }
        let (mut found, mut meaningful, mut worst, mut sum) = (0, 0, 0, 0);
        for word in &self.words {
            if let Some(tier) = word.tier(doc.number) {
                found += 1;
                meaningful += usize::from(!word.wanted.is_stop_word);
                worst = worst.max(tier);
                sum += tier;
            }
        }
        let is_whole = usize::from(self.whole.contains(doc.number));
        let shortness = 255_usize.saturating_sub(doc.row.name_length as usize);
        let criteria = [
            is_whole,
            found,
            meaningful,
            255 - worst,
            255 - sum,
            shortness,
        ];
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
