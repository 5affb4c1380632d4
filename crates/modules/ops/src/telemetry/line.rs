use std::fmt::Write as _;

use serde::ser::{Serialize, SerializeMap, Serializer};
use serde_json::Value;
use stanchion_kernel::Timestamp;
use tracing::Level;

use super::settings::LogFormat;

/// Maximum length of a line in bytes. Longer lines are truncated.
const MAX_LINE_BYTES: usize = 16 * 1024;

/// A log line.
#[derive(Clone, Debug)]
pub struct Line<'a> {
    /// Time of the event.
    pub at: Timestamp,
    /// Level of the event.
    pub level: Level,
    /// Module that logged the event.
    pub target: &'a str,
    /// Message of the event.
    pub message: &'a str,
    /// Fields of the event.
    pub fields: &'a [(&'static str, Value)],
    /// Fields of the surrounding request or task.
    pub context: &'a [(&'static str, String)],
}

impl Line<'_> {
    /// Formats the line, with a line break, in at most 16 KiB.
    pub fn format(&self, format: LogFormat) -> Vec<u8> {
        let mut line = match format {
            LogFormat::Text => self.text(),
            LogFormat::Json => self.json(),
        };
        line.push('\n');
        line.into_bytes()
    }

    /// Returns the message with its fields for the report of an incident, as in
    /// `slow request (status=200, duration_ms=312)`.
    pub(super) fn summary(&self) -> String {
        let field = |(name, value): &(&str, Value)| format!("{name}={value}");
        match self.fields.iter().map(field).collect::<Vec<_>>().join(", ") {
            fields if fields.is_empty() => self.message.to_owned(),
            fields => format!("{} ({fields})", self.message),
        }
    }

    fn text(&self) -> String {
        let mut line = format!("{} {:>5} {}: ", self.at, self.level, self.target);
        line.push_str(&printable(self.message));
        for (name, value) in self.fields {
            let value = match value {
                Value::String(text) if is_word(text) => text.clone(),
                other => other.to_string(),
            };
            // Writing to a string does not fail.
            let _ = write!(line, " {name}={value}");
        }
        for (name, value) in self.context {
            let _ = write!(line, " {name}={}", printable(value));
        }
        truncate(&mut line, MAX_LINE_BYTES - 1);
        line
    }

    fn json(&self) -> String {
        let whole = serde_json::to_string(self).expect("all keys are strings");
        if whole.len() < MAX_LINE_BYTES {
            return whole;
        }
        // The line must stay valid JSON, so the fields are dropped and the message is truncated.
        let mut message = self.message.to_owned();
        truncate(&mut message, MAX_LINE_BYTES / 8);
        let short = Line {
            message: &message,
            fields: &[("truncated", Value::Bool(true))],
            ..self.clone()
        };
        serde_json::to_string(&short).expect("all keys are strings")
    }
}

/// A JSON object with the most important fields first.
impl Serialize for Line<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("timestamp", &self.at)?;
        map.serialize_entry("level", self.level.as_str())?;
        map.serialize_entry("target", self.target)?;
        map.serialize_entry("message", self.message)?;
        for (name, value) in self.context {
            map.serialize_entry(name, value)?;
        }
        if !self.fields.is_empty() {
            map.serialize_entry("fields", &Fields(self.fields))?;
        }
        map.end()
    }
}

struct Fields<'a>(&'a [(&'static str, Value)]);

impl Serialize for Fields<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

/// Replaces control characters, because clients must not control the terminal or break a line.
fn printable(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_control() { '\u{fffd}' } else { c })
        .collect()
}

fn is_word(text: &str) -> bool {
    !text.is_empty()
        && text
            .chars()
            .all(|c| c.is_ascii_graphic() && !matches!(c, '"' | '=' | '\\'))
}

fn truncate(text: &mut String, bytes: usize) {
    if text.len() > bytes {
        text.truncate(text.floor_char_boundary(bytes.saturating_sub(3)));
        text.push('…');
    }
}
