//! Counts the searches that found nothing or lost a word. A search only counts in memory, so it
//! never waits for the database.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stanchion_catalog::{LanguageTag, MissCount};
use stanchion_search::Results;
use stanchion_shop::ShopError;

use super::{Inner, Search};

/// Pause between two saves of the counts.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// Interval at which even the languages without new misses are saved, which deletes their expired
/// texts.
const EXPIRY_INTERVAL: Duration = Duration::from_hours(1);
/// Largest number of different texts of one language in one save.
const MAX_TEXTS: usize = 200;
/// Largest number of characters in a text.
const MAX_LENGTH: usize = 100;
/// Largest number of digits in a text. One with more could be a phone, card or order number.
const MAX_DIGITS: usize = 6;

/// Counts by locale and text. `None` is the original language.
type Counts = HashMap<Option<LanguageTag>, HashMap<String, MissCount>>;

/// The counts since the last save.
#[derive(Debug, Default)]
pub(super) struct Misses(Mutex<Counts>);

impl Misses {
    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn add(&self, locale: Option<&LanguageTag>, text: &str, dropped_words: &[String]) {
        let text = normalize(text);
        if !may_be_stored(&text) {
            return;
        }
        let mut by_locale = self.lock();
        let counts = by_locale.entry(locale.cloned()).or_default();
        if counts.len() < MAX_TEXTS || counts.contains_key(&text) {
            let miss = counts.entry(text).or_default();
            miss.count += 1;
            dropped_words.clone_into(&mut miss.dropped_words);
        }
    }
}

impl Search {
    /// Counts a search if it was a miss. One that is empty only because of its filters is none.
    pub(crate) fn count_miss(&self, locale: Option<&LanguageTag>, text: &str, results: &Results) {
        if results.is_text_unmatched {
            self.0.misses.add(locale, text, &[]);
        } else if !results.dropped.is_empty() {
            self.0.misses.add(locale, text, &results.dropped);
        }
    }

    /// Deletes a text with its count, and returns whether it was listed.
    pub(crate) async fn delete_miss(
        &self,
        locale: Option<&LanguageTag>,
        text: &str,
    ) -> Result<bool, ShopError> {
        let shop = &self.0.shop;
        shop.check_writable()?;
        let text = normalize(text);
        if let Some(counts) = self.0.misses.lock().get_mut(&locale.cloned()) {
            counts.remove(&text);
        }
        Ok(shop.catalog().delete_search_miss(locale, &text).await?)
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

/// Saves the counts periodically, forever. Those of a failed save are lost, because repeating it
/// could count them twice.
pub(super) async fn save(search: Arc<Inner>) {
    let shop = &search.shop;
    let mut since_expiry = Duration::ZERO;
    loop {
        tokio::time::sleep(SAVE_INTERVAL).await;
        since_expiry += SAVE_INTERVAL;
        let mut by_locale = std::mem::take(&mut *search.misses.lock());
        if shop.check_writable().is_err() {
            continue;
        }
        if since_expiry >= EXPIRY_INTERVAL
            && let Ok(locales) = shop.catalog().locales().await
        {
            since_expiry = Duration::ZERO;
            by_locale.entry(None).or_default();
            for locale in locales.iter() {
                by_locale.entry(Some(locale.tag.clone())).or_default();
            }
        }
        for (locale, counts) in by_locale {
            if let Err(error) = shop
                .catalog()
                .count_search_misses(locale.as_ref(), &counts)
                .await
            {
                tracing::warn!(%error, "cannot save the counts of missed searches");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_buffer_still_counts_its_texts_and_other_languages() {
        let misses = Misses::default();
        for number in 0..2 * MAX_TEXTS {
            misses.add(None, &format!("text {number}"), &[]);
        }
        misses.add(None, "text 0", &[]);
        let french = Some("fr".parse().unwrap());
        misses.add(french.as_ref(), "tente", &[]);
        let by_locale = misses.lock();
        assert_eq!(by_locale[&french].len(), 1);
        let counts = &by_locale[&None];
        assert_eq!((counts.len(), counts["text 0"].count), (MAX_TEXTS, 2));
    }
}
