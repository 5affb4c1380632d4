//! Words and phrases that mean the same in one shop.

use std::collections::HashMap;
use std::sync::Arc;

use super::words::split;

/// Largest number of characters in a phrase.
const MAX_LENGTH: usize = 50;
/// Largest number of phrases in a group, and in all groups that share a phrase. A search for one of
/// them looks up each.
const MAX_PHRASES: usize = 20;

/// The folded words of a phrase. Not empty.
type Phrase = Vec<String>;

/// Groups of words or phrases that mean the same. They are applied to queries, so changing them
/// needs no reindexing. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Synonyms {
    /// Each phrase with all phrases of its groups, by its first word.
    by_first_word: Arc<HashMap<String, HashMap<Phrase, Vec<Phrase>>>>,
}

impl Synonyms {
    /// Adds a group such as `["hoodie", "hooded sweatshirt"]`.
    ///
    /// # Errors
    /// A message that says why the group is invalid. Nothing is added then.
    pub fn add(&mut self, group: &[String]) -> Result<(), String> {
        if !(2..=MAX_PHRASES).contains(&group.len()) {
            return Err(format!("must have 2 to {MAX_PHRASES} words or phrases"));
        }
        let mut phrases = Vec::new();
        for text in group {
            if text.chars().count() > MAX_LENGTH {
                return Err(format!(
                    "must have at most {MAX_LENGTH} characters in each phrase"
                ));
            }
            if text.contains(char::is_control) {
                return Err("must not contain control characters".to_owned());
            }
            let phrase: Phrase = split(text).into_iter().map(|word| word.text).collect();
            let first = phrase
                .first()
                .ok_or("must have a letter or digit in each phrase")?;
            let earlier = self
                .by_first_word
                .get(first)
                .and_then(|known| known.get(&phrase));
            if earlier.map_or(0, Vec::len) + group.len() > MAX_PHRASES {
                return Err(format!(
                    "must have at most {MAX_PHRASES} phrases together with the other groups that contain `{text}`"
                ));
            }
            if !phrases.contains(&phrase) {
                phrases.push(phrase);
            }
        }
        let by_first_word = Arc::make_mut(&mut self.by_first_word);
        for phrase in &phrases {
            let known = by_first_word.entry(phrase[0].clone()).or_default();
            known
                .entry(phrase.clone())
                .or_default()
                .extend_from_slice(&phrases);
        }
        Ok(())
    }

    /// Iterates over the first words of all phrases, in any order.
    pub(crate) fn first_words(&self) -> impl Iterator<Item = &String> {
        self.by_first_word.keys()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_first_word.is_empty()
    }

    /// Returns the synonyms of each phrase in a text that includes the word `at`. `text` has the
    /// forms of each word.
    pub(super) fn around(&self, text: &[Vec<String>], at: usize) -> Vec<&Phrase> {
        let mut found = Vec::new();
        for start in 0..=at {
            let rest = &text[start..];
            let candidates = rest[0]
                .iter()
                .filter_map(|form| self.by_first_word.get(form));
            for (phrase, synonyms) in candidates.flatten() {
                let has_room = phrase.len() <= rest.len();
                let occurs = has_room
                    && rest
                        .iter()
                        .zip(phrase)
                        .all(|(forms, word)| forms.contains(word));
                if occurs && at < start + phrase.len() {
                    found.extend(synonyms);
                }
            }
        }
        found.sort_unstable();
        found.dedup();
        found
    }
}
