//! The word of a text that names a type of product.
//!
//! There is no list of such words. A catalog shows its own in the heads of its names: many end with `door`, and few with `exterior`.

use foldhash::HashSet;

use super::Matches;
use super::word::{Tier, Word};
use crate::model::{SearchError, TypeRule};
use crate::schema::FIELDS;
use crate::snapshot::{Docs, Snapshot};

/// A word names a type if it is the head of at least one in this many names that contain it.
const NAMES_PER_HEAD: usize = 4;
/// Number of additional words that a less likely type must keep. With one, a `red table lamp` would become a red table.
const MIN_WORDS_GAINED: usize = 2;

/// Finds the documents that have a word as their head, if it names a type.
fn heads_of_type(index: &Snapshot, word: &Word) -> Result<Option<Docs>, SearchError> {
    let heads = word.find_heads(index)?;
    let names = index.count_products(word.up_to(Tier::Name));
    let is_type = names > 0 && index.count_products(&heads) * NAMES_PER_HEAD >= names;
    Ok(is_type.then_some(heads))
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

    /// Switches to a less likely type if its products have far more of the words. A `cordless 20v drill set` is no towel set.
    pub(super) fn reconsider_type_word(
        &mut self,
        index: &Snapshot,
        tier: Tier,
    ) -> Result<(), SearchError> {
        let mut needed = 0;
        for at in &self.possible_types {
            let word = &self.words[*at];
            let Some(heads) = heads_of_type(index, word)? else {
                continue;
            };
            let at_least = self.at_least(index, word.up_to(tier));
            let kept = at_least.iter().rposition(|docs| !docs.is_clear());
            if let Some(kept) = kept.filter(|kept| *kept >= needed) {
                needed = kept + MIN_WORDS_GAINED;
                self.plan.type_word = Some(*at);
                self.heads = heads;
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
        if 2 * count(&self.heads) > count(word.up_to(Tier::Name)) {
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
        let label_heads = index.analyzer.label_head_terms(&word.wanted.text);
        doubtful.difference_with(&index.with_any(FIELDS.head, &label_heads)?);
        // Grammar cannot tell a "Table lamp" from a "Table Oslo", but only one of them shares its category with other tables.
        let heads = index.docs(&self.heads);
        let categories: HashSet<u32> = heads.map(|doc| doc.row.main_category).collect();
        for doc in index.docs(&doubtful) {
            docs.set(doc.number, categories.contains(&doc.row.main_category));
        }
        Ok(())
    }
}
