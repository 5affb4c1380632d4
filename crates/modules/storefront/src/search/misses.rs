//! Counts the searches that found nothing or lost a word. A search only counts in memory, so it never waits for the database.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_catalog::MissCount;
use stanchion_search::Results;
use stanchion_shop::ShopError;

use super::{Inner, Search};

/// Pause between two saves of the counts.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// Longest pause if there is nothing to save. Each save also deletes expired texts.
const IDLE_INTERVAL: Duration = Duration::from_hours(1);
/// Largest number of different texts in one save.
const MAX_TEXTS: usize = 200;
/// Largest number of characters in a text.
const MAX_LENGTH: usize = 100;
/// Largest number of digits in a text. One with more could be a phone, card or order number.
const MAX_DIGITS: usize = 6;

/// The counts since the last save, by text.
#[derive(Debug, Default)]
pub(super) struct Misses(Mutex<HashMap<String, MissCount>>);

impl Misses {
    fn lock(&self) -> MutexGuard<'_, HashMap<String, MissCount>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn add(&self, text: &str, dropped_words: &[String]) {
        let text = normalize(text);
        if !may_be_stored(&text) {
            return;
        }
        let mut counts = self.lock();
        if counts.len() < MAX_TEXTS || counts.contains_key(&text) {
            let miss = counts.entry(text).or_default();
            miss.count += 1;
            dropped_words.clone_into(&mut miss.dropped_words);
        }
    }
}

impl Search {
    /// Counts a search if it was a miss. One that is empty only because of its filters is none.
    pub(crate) fn count_miss(&self, text: &str, results: &Results) {
        if results.is_text_unmatched {
            self.0.misses.add(text, &[]);
        } else if !results.dropped.is_empty() {
            self.0.misses.add(text, &results.dropped);
        }
    }

    /// Deletes a text with its count, and returns whether it was listed.
    pub(crate) async fn delete_miss(&self, text: &str) -> Result<bool, ShopError> {
        let shop = &self.0.shop;
        shop.check_writable()?;
        let text = normalize(text);
        self.0.misses.lock().remove(&text);
        Ok(shop.catalog().delete_search_miss(&text).await?)
    }
}

fn normalize(text: &str) -> String {
    let words: Vec<&str> = text.split_whitespace().collect();
    words.join(" ").to_lowercase()
}

/// Shoppers sometimes paste an email address or a phone number into the search box.
fn may_be_stored(text: &str) -> bool {
    (1..=MAX_LENGTH).contains(&text.chars().count())
        && !text.contains(['@', '＠', '﹫'])
        && !text.contains(|c: char| c.is_control() || changes_direction(c))
        && text.matches(char::is_numeric).count() <= MAX_DIGITS
}

/// Whether a character reorders the text after it, which could disguise an entry in the list.
fn changes_direction(character: char) -> bool {
    matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Saves the counts periodically, forever. Those of a failed save are lost, because repeating it could count them twice.
pub(super) async fn save(search: Arc<Inner>) {
    let shop = &search.shop;
    let mut idle = Duration::ZERO;
    loop {
        tokio::time::sleep(SAVE_INTERVAL).await;
        idle += SAVE_INTERVAL;
        let counts = std::mem::take(&mut *search.misses.lock());
        let is_due = !counts.is_empty() || idle >= IDLE_INTERVAL;
        if is_due && shop.check_writable().is_ok() {
            idle = Duration::ZERO;
            if let Err(error) = shop.catalog().count_search_misses(&counts).await {
                tracing::warn!(%error, "cannot save the counts of missed searches");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_buffer_still_counts_its_texts() {
        let misses = Misses::default();
        for number in 0..2 * MAX_TEXTS {
            misses.add(&format!("text {number}"), &[]);
        }
        misses.add("text 0", &[]);
        let counts = misses.lock();
        assert_eq!((counts.len(), counts["text 0"].count), (MAX_TEXTS, 2));
    }
}
