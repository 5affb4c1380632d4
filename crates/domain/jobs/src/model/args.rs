use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::value::{RawValue, to_raw_value};

use super::{JobId, Kind, message};
use crate::error::Invalid;

/// Maximum size of a job's arguments in bytes. Put larger data into the object store and its key
/// into the arguments.
pub const MAX_ARGS_BYTES: usize = 64 * 1024;
/// Maximum size of a job's result in bytes.
pub const MAX_RESULT_BYTES: usize = MAX_ARGS_BYTES;
/// Maximum nesting of objects in a patch.
const MAX_PATCH_DEPTH: u32 = 128;

/// Arguments of a job: JSON text of at most [`MAX_ARGS_BYTES`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Args(String);

impl Args {
    /// Serializes a value.
    ///
    /// # Errors
    /// [`Invalid::ArgsTooLarge`]; [`Invalid::Args`] if the value cannot be written as JSON.
    pub fn of(value: &impl Serialize) -> Result<Self, Invalid> {
        let text = serde_json::to_string(value);
        Self::bounded(text.map_err(|error| Invalid::Args(error.to_string()))?)
    }

    /// Checks JSON text.
    ///
    /// # Errors
    /// [`Invalid::ArgsTooLarge`]; [`Invalid::Args`] if the text is not JSON.
    pub fn parse(text: &str) -> Result<Self, Invalid> {
        // The size comes first, so that large input is not parsed.
        let args = Self::bounded(text.to_owned())?;
        let parsed: Result<IgnoredAny, _> = serde_json::from_str(&args.0);
        parsed.map_err(|error| Invalid::Args(error.to_string()))?;
        Ok(args)
    }

    /// Takes JSON without the white space between its tokens. Numbers keep all their digits.
    ///
    /// # Errors
    /// [`Invalid::ArgsTooLarge`].
    pub fn compact(json: &RawValue) -> Result<Self, Invalid> {
        let mut in_string = false;
        let mut is_escaped = false;
        let mut text = json.get().to_owned();
        text.retain(|character| {
            in_string ^= character == '"' && !is_escaped;
            is_escaped = character == '\\' && !is_escaped;
            in_string || !character.is_ascii_whitespace()
        });
        Self::bounded(text)
    }

    /// Applies a JSON Merge Patch (RFC 7396). Numbers keep all their digits.
    pub(crate) fn patched(&self, patch: &Self) -> Result<Self, Invalid> {
        let merged =
            serde_json::from_str(&patch.0).and_then(|patch| merge(&self.0, patch, MAX_PATCH_DEPTH));
        Self::compact(&merged.map_err(|error| Invalid::Args(error.to_string()))?)
    }

    fn bounded(text: String) -> Result<Self, Invalid> {
        let bytes = text.len();
        if bytes > MAX_ARGS_BYTES {
            return Err(Invalid::ArgsTooLarge { bytes });
        }
        Ok(Self(text))
    }

    /// Wraps text from the database, which was checked before it was stored.
    pub(crate) fn stored(text: String) -> Self {
        Self(text)
    }

    /// Returns the JSON text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Deserializes the arguments.
    ///
    /// # Errors
    /// The error of `serde_json` if the arguments do not match the type.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, serde_json::Error> {
        serde_json::from_str(&self.0)
    }
}

/// Result of a completed job: JSON text of at most [`MAX_RESULT_BYTES`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobResult(Result<Args, String>);

impl JobResult {
    /// Serializes a value. A [`RawValue`] keeps all digits of its numbers.
    ///
    /// # Errors
    /// [`Invalid::Result`].
    pub fn of(value: &impl Serialize) -> Result<Self, Invalid> {
        let json = to_raw_value(value).ok();
        let json = json.and_then(|json| Args::compact(&json).ok());
        json.map(|json| Self(Ok(json))).ok_or(Invalid::Result)
    }

    /// Stands in for a result that the worker could not report. The reason becomes the job's
    /// [message](crate::JobRow::message).
    #[must_use]
    pub fn dropped(why: &str) -> Self {
        Self(Err(message(why)))
    }

    /// Wraps text from the database, which was checked before it was stored.
    pub(crate) fn from_stored(text: String) -> Self {
        Self(Ok(Args::stored(text)))
    }

    /// Returns the JSON text, which is `null` if the result was dropped.
    #[must_use]
    pub fn as_str(&self) -> &str {
        self.stored().unwrap_or("null")
    }

    pub(crate) fn stored(&self) -> Option<&str> {
        self.0.as_ref().ok().map(Args::as_str)
    }

    pub(crate) fn why_dropped(&self) -> Option<&str> {
        self.0.as_ref().err().map(String::as_str)
    }
}

/// Merges raw JSON, because `serde_json::Value` rounds numbers to 64 bits.
fn merge(target: &str, patch: &RawValue, depth: u32) -> serde_json::Result<Box<RawValue>> {
    if !patch.get().starts_with('{') {
        return Ok(patch.to_owned());
    }
    if depth == 0 {
        return Err(serde::de::Error::custom("the patch is nested too deeply"));
    }
    let mut fields: BTreeMap<String, Box<RawValue>> = BTreeMap::new();
    if target.trim_start().starts_with('{') {
        fields = serde_json::from_str(target)?;
    }
    let changes: BTreeMap<String, &RawValue> = serde_json::from_str(patch.get())?;
    for (name, change) in changes {
        let old = fields.remove(&name).unwrap_or_default();
        if change.get() != "null" {
            fields.insert(name, merge(old.get(), change, depth - 1)?);
        }
    }
    to_raw_value(&fields)
}

/// Hash of a job's input. Jobs with the same hash are expected to crash for the same reason.
///
/// By default each job has its own hash. A job that processes a file should use the hash of the
/// file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InputHash(pub [u8; 32]);

impl InputHash {
    /// Returns a hash that is unique to this job, so that its crashes affect no other job. This is
    /// the default.
    #[must_use]
    pub fn of_job(id: JobId) -> Self {
        Self(*blake3::hash(id.0.as_bytes()).as_bytes())
    }

    /// Hashes a kind with its arguments, for jobs whose arguments are their whole input.
    #[must_use]
    pub fn of(kind: &Kind, args: &Args) -> Self {
        Self(kind.hash_with(args.as_str().as_bytes()))
    }
}

impl fmt::Display for InputHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        blake3::Hash::from_bytes(self.0).fmt(f)
    }
}

impl FromStr for InputHash {
    type Err = blake3::HexError;

    /// Parses 64 hexadecimal digits.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(Self(*blake3::Hash::from_hex(text)?.as_bytes()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patch_changes_only_its_fields() {
        for (args, patch, expected) in [
            (r#"{"a":1.10,"b":2}"#, r#"{"b": null}"#, r#"{"a":1.10}"#),
            (
                r#"{"a":{"b":1}}"#,
                r#"{"a":{"c":1e2}}"#,
                r#"{"a":{"b":1,"c":1e2}}"#,
            ),
            ("[1]", r#"{"a":{"b":null}}"#, r#"{"a":{}}"#),
            ("{}", r#" [ "a \" b\\" , null ]"#, r#"["a \" b\\",null]"#),
        ] {
            let [args, patch] = [args, patch].map(|text| Args::parse(text).unwrap());
            assert_eq!(args.patched(&patch).unwrap().as_str(), expected);
        }
        let deep = format!("{}1{}", r#"{"a":"#.repeat(200), "}".repeat(200));
        let deep = Args::parse(&deep).unwrap();
        assert!(deep.patched(&deep).is_err());
    }
}
