//! The word of a text that names a type of product.
//!
//! There is no list of such words. A catalog shows its own in the heads of its names: many end with
//! `door`, and few with `exterior`.

use foldhash::HashSet;

use super::Matches;
use super::word::{Tier, Word};
use crate::model::{Scope, SearchError, TypeRule};
use crate::schema::FIELDS;
use crate::snapshot::{Docs, Snapshot};

/// A word names a type if it is the head of at least one in this many names that contain it.
const NAMES_PER_HEAD: usize = 4;
/// Number of matches with a type as their head that is enough to set the other matches aside,
/// however many those are.
const ENOUGH_HEADS: usize = 3;

/// Finds the documents that have a word as their head, if it names a type.
fn heads_of_type(index: &Snapshot, word: &Word) -> Result<Option<Docs>, SearchError> {
    let heads = word.find_heads(index)?;
    let names = index.count_products(word.up_to(Tier::Name));
    let is_type = names > 0 && index.count_products(&heads) * NAMES_PER_HEAD >= names;
    Ok(is_type.then_some(heads))
}

fn main_categories(index: &Snapshot, docs: &Docs) -> HashSet<u32> {
    index.docs(docs).map(|doc| doc.row.main_category).collect()
}

impl Matches {
    pub(super) fn type_word(&self) -> Option<&Word> {
        self.words.get(self.plan.type_word?)
    }

    pub(super) fn choose_type_word(&mut self, index: &Snapshot) -> Result<(), SearchError> {
        for at in &self.possible_types {
            if let Some(heads) = heads_of_type(index, &self.words[*at])? {
                self.plan.type_word = Some(*at);
                self.heads = heads;
                break;
            }
        }
        Ok(())
    }

    /// Ignores the type word's marketing tags if the names leave little doubt that it is a type. A
    /// top with the tag `jeans and a nice top` is then only similar to `jeans`. This comes before
    /// words are dropped, or a pink top would be the only match for `pink jeans`.
    pub(super) fn decide_on_tags(&mut self, index: &Snapshot) -> Result<(), SearchError> {
        let Some(at) = self.plan.type_word.or(self.possible_types.first().copied()) else {
            return Ok(());
        };
        let word = &self.words[at];
        let language = index.analyzer.language();
        if language.is_modifier(&word.wanted.text) || language.ends_claim(&word.wanted.text) {
            return Ok(());
        }
        let trusted = word.find_trusted(index)?;
        let mut tagged = word.up_to(Tier::Label).clone();
        tagged.difference_with(&trusted);
        if self.plan.type_word.is_none() && tagged.is_clear() {
            return Ok(());
        }

        // Grammar takes "Mila Jeans Wide Leg" for a leg, but its category "Jeans" confirms the
        // other word.
        let confirmed =
            &word.find_label_heads(index, FIELDS.trusted_labels)? & word.up_to(Tier::Name);
        let of_type = &confirmed | &self.heads;
        if index.count_products(&of_type) < 2
            || self.may_mean_other_products(index, at, &of_type)?
        {
            return Ok(());
        }
        // A category also confirms the theme of a "Christmas Mug". Such a word ends tags, but
        // hardly any name.
        if index.count_products(&word.find_heads(index)?) < 2
            && !tagged.is_disjoint(&word.find_label_heads(index, FIELDS.head)?)
        {
            return Ok(());
        }

        if self.plan.type_word.is_none() {
            self.plan.type_word = Some(at);
            self.heads = word.find_heads(index)?;
        }
        self.plan.ignores_tags_for = Some(at);
        self.words[at].ignore_tags(index, trusted)
    }

    /// Whether the text may mean products that only a tag connects with the type word `at`. Selling
    /// jeans is no reason to hide the "501 Original" from a search for `501 jeans`, and neither is
    /// selling body wash a reason to hide what is tagged `face wash`.
    fn may_mean_other_products(
        &self,
        index: &Snapshot,
        at: usize,
        of_type: &Docs,
    ) -> Result<bool, SearchError> {
        let complete = self.with_kept_words(index, Scope::Labels);
        if !complete.is_disjoint(of_type) {
            return Ok(false);
        }
        let language = index.analyzer.language();
        let names_a_match = |(other, word): (usize, &Word)| {
            other != at
                && !language.is_modifier(&word.wanted.text)
                && !complete.is_disjoint(word.up_to(Tier::Name))
        };
        if self.words.iter().enumerate().any(names_a_match) {
            return Ok(true);
        }
        let mut likelier = self.possible_types.iter().take_while(|other| **other != at);
        if likelier.any(|other| !language.is_modifier(&self.words[*other].wanted.text)) {
            return Ok(true);
        }
        let with_neighbor = index.with_any(FIELDS.labels, &self.words[at].wanted.joined)?;
        Ok(!with_neighbor.is_disjoint(self.words[at].docs()) && with_neighbor.is_disjoint(of_type))
    }

    /// Whether no product of the type has any other word of the text. The shop may then have
    /// another name for what the shopper wants: an `acme stove` is more likely an "Acme range" that
    /// is described as a stove than a stove of any brand.
    pub(super) fn is_type_isolated(&self) -> bool {
        self.type_word().is_some_and(|word| {
            let of_type = word.up_to(Tier::LabelPrefix) | &word.only_tagged;
            let is_shared = |word: &&Word| !word.docs().is_disjoint(&of_type);
            self.words.iter().filter(is_shared).count() == 1
        })
    }

    /// Switches to a less likely type if its products have more of the words.
    ///
    /// One more word is enough only if that type is in fewer categories. Sets are sold all over a
    /// shop, so a `cordless drill set` becomes a cordless drill, but a `red table lamp` does not
    /// become a red table.
    pub(super) fn reconsider_type_word(
        &mut self,
        index: &Snapshot,
        tier: Tier,
    ) -> Result<(), SearchError> {
        let Some(first) = self.plan.type_word else {
            return Ok(());
        };
        let count_words = |at: usize| {
            let at_least = self.at_least(index, self.words[at].up_to(tier));
            at_least[1..].iter().filter(|docs| !docs.is_clear()).count()
        };
        let spread = |heads: &Docs| main_categories(index, heads).len();
        let words_of_first = count_words(first);
        let from_first = self.possible_types.iter().skip_while(|at| **at != first);
        for at in from_first.skip(1) {
            let gained = count_words(*at).saturating_sub(words_of_first);
            if gained > 0
                && let Some(heads) = heads_of_type(index, &self.words[*at])?
                && (gained > 1 || spread(&heads) < spread(&self.heads))
            {
                self.plan.type_word = Some(*at);
                self.heads = heads;
                break;
            }
        }
        Ok(())
    }

    /// Chooses the strictest rule that these matches support.
    pub(super) fn choose_type_rule(&self, index: &Snapshot, docs: &Docs) -> TypeRule {
        let Some(word) = self.type_word() else {
            return TypeRule::Anywhere;
        };
        let count = |others: &Docs| index.count_products(&(docs & others));
        let heads = count(&self.heads);
        if heads >= ENOUGH_HEADS || 2 * heads > count(word.up_to(Tier::Name)) {
            TypeRule::Head
        } else if docs.is_disjoint(word.up_to(Tier::Label)) {
            TypeRule::Anywhere
        } else {
            TypeRule::Label
        }
    }

    /// Removes the documents that do not meet the plan's [`TypeRule`].
    pub(super) fn apply_type_rule(
        &self,
        index: &Snapshot,
        docs: &mut Docs,
    ) -> Result<(), SearchError> {
        let rule = self.plan.type_rule;
        let Some(word) = self.type_word().filter(|_| rule != TypeRule::Anywhere) else {
            return Ok(());
        };
        docs.intersect_with(word.up_to(Tier::Label));
        let mut doubtful = &*docs & word.up_to(Tier::Name);
        doubtful.difference_with(&self.heads);
        if rule != TypeRule::Head || doubtful.is_clear() {
            return Ok(());
        }
        doubtful.difference_with(&self.as_typed);
        let label_heads = if self.plan.ignores_tags_for == self.plan.type_word {
            FIELDS.trusted_labels
        } else {
            FIELDS.head
        };
        doubtful.difference_with(&word.find_label_heads(index, label_heads)?);
        // Grammar cannot tell a "Table lamp" from a "Table Oslo", but only one of them shares its
        // category with other tables.
        let categories = main_categories(index, &self.heads);
        for doc in index.docs(&doubtful) {
            let is_beside = doc.categories().any(|hash| categories.contains(&hash));
            docs.set(doc.number, is_beside);
        }
        Ok(())
    }
}
