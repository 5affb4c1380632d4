//! Log templates by the method of Drain (He et al., ICWS 2017): lines with the same length and
//! first word belong together if most of their words are equal.

use std::collections::BTreeMap;

use super::{SLOT, floor, within};
use crate::secrets::{REMOVED, without_secrets};
use crate::{Defect, LogLine, Micros, Name, Period};

/// Number of words that identify a line.
const MAX_WORDS: usize = 12;
const WILDCARD: &str = "<*>";

/// Lines of one log statement.
#[derive(Clone, Debug)]
pub(crate) struct Template {
    pub(crate) service: Name,
    /// Start of the first line, without words that contain digits.
    text: Name,
    /// Newest line.
    example: Name,
    pub(crate) is_error: bool,
    counts: BTreeMap<Micros, f32>,
}

impl Template {
    pub(crate) fn count(&self, period: &Period) -> f64 {
        within(&self.counts, period)
            .map(|(_, count)| f64::from(*count))
            .sum()
    }

    /// Returns the constant words, for readers.
    pub(crate) fn pattern(&self) -> Name {
        without_secrets(&self.text.replace(WILDCARD, REMOVED))
    }

    /// Returns the newest line, for readers.
    pub(crate) fn example(&self) -> Name {
        without_secrets(&self.example)
    }

    /// Describes the lines by an example and their service.
    pub(crate) fn title(&self) -> String {
        format!("Lines like \"{}\" in {}", self.example(), self.service)
    }

    /// Returns a LogQL query for the longest constant part.
    pub(crate) fn query(&self) -> String {
        let pattern = self.pattern();
        let constant = pattern.split(REMOVED).max_by_key(|part| part.len());
        format!(
            "{{service_name={}}} |= {}",
            self.service.quoted(),
            Name::from(constant.unwrap_or_default()).quoted()
        )
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Templates {
    pub(crate) by_id: BTreeMap<u32, Template>,
    /// Ids by service, level, number of words and first word.
    groups: BTreeMap<(Name, bool, usize, Name), Vec<u32>>,
    last_id: u32,
}

impl Templates {
    /// Counts a line, and returns the id of its template.
    pub(super) fn add(&mut self, line: &LogLine, max: usize) -> Result<u32, Defect> {
        let words = words(&line.text);
        let first = words
            .iter()
            .copied()
            .find(|word| *word != WILDCARD)
            .unwrap_or_default();
        let group = (
            line.service.clone(),
            line.is_error,
            words.len(),
            first.into(),
        );
        let is_similar = |id: &u32| {
            let equal = self.by_id[id]
                .text
                .split(' ')
                .zip(&words)
                .filter(|(old, new)| old == *new);
            equal.count() * 10 >= words.len() * 7
        };
        let siblings = self
            .by_id
            .values()
            .filter(|other| other.service == line.service);
        let id = match self
            .groups
            .get(&group)
            .into_iter()
            .flatten()
            .copied()
            .find(is_similar)
        {
            Some(id) => id,
            None if self.by_id.len() >= max || siblings.clone().count() >= max / 2 => {
                return Err(Defect::OverLimit);
            }
            None => {
                self.last_id = self.last_id.wrapping_add(1);
                self.groups.entry(group).or_default().push(self.last_id);
                self.last_id
            }
        };
        let template = self.by_id.entry(id).or_insert_with(|| Template {
            service: line.service.clone(),
            text: words.join(" ").into(),
            example: Name::default(),
            is_error: line.is_error,
            counts: BTreeMap::new(),
        });
        template.example = line.text.clone();
        *template.counts.entry(floor(line.at, SLOT)).or_default() += line.weight;
        Ok(id)
    }

    pub(super) fn retain(&mut self, period: &Period) {
        self.by_id.retain(|_, template| {
            let counts = &mut template.counts;
            counts.retain(|at, _| period.contains(at));
            !counts.is_empty()
        });
        self.groups.retain(|_, ids| {
            ids.retain(|id| self.by_id.contains_key(id));
            !ids.is_empty()
        });
    }
}

/// Splits a line. A source location such as `shop.Cart#31` identifies the statement by itself.
fn words(text: &str) -> Vec<&str> {
    let is_location = |word: &&str| {
        word.rsplit_once('#')
            .is_some_and(|(class, line)| class.contains('.') && line.parse::<u16>().is_ok())
    };
    // Fields and exceptions follow the message in parentheses.
    let message = text.split_once(" (").map_or(text, |(message, _)| message);
    let words = message.split_whitespace().take(MAX_WORDS);
    if let Some(location) = words.clone().find(is_location) {
        return vec![location];
    }
    words
        .map(|word| {
            if word.contains(|c: char| c.is_ascii_digit()) {
                WILDCARD
            } else {
                word
            }
        })
        .collect()
}
