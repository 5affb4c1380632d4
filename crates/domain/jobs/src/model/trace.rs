use crate::error::Invalid;

/// W3C `traceparent` of the producer, so that one trace covers request, queue and worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Traceparent(String);

/// Lengths of version, trace id, span id and flags.
const LENGTHS: [usize; 4] = [2, 32, 16, 2];

impl Traceparent {
    /// Parses a `traceparent` of version 00: four groups of lower-case hexadecimal digits, in which
    /// no id is zero.
    ///
    /// # Errors
    /// [`Invalid::Traceparent`].
    pub fn new(text: &str) -> Result<Self, Invalid> {
        let is_hex = |part: &str| part.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
        let parts: Vec<&str> = text.split('-').collect();
        let lengths: Vec<usize> = parts.iter().map(|part| part.len()).collect();
        let ids_are_set = || parts[1..3].iter().all(|id| id.bytes().any(|b| b != b'0'));
        let is_valid = lengths == LENGTHS
            && parts[0] == "00"
            && parts.iter().all(|part| is_hex(part))
            && ids_are_set();
        let parsed = is_valid.then(|| Self(text.to_owned()));
        parsed.ok_or(Invalid::Traceparent)
    }

    /// Wraps text from the database, which was checked before it was stored.
    pub(crate) fn stored(text: String) -> Self {
        Self(text)
    }

    /// Returns the text of the field.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}
