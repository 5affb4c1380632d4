//! The names of ignored fields. Clients choose them, so they are escaped and bounded before they
//! reach a header or a terminal.

use std::fmt;

use axum::http::HeaderName;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use stanchion_kernel::json::push_field;
use utoipa::openapi::path::Operation;
use utoipa::openapi::{Header, RefOr};

/// Largest length of the list, without its last `...`. By default, nginx allows 4 KiB for all
/// headers of a response.
const MAX_BYTES: usize = 1_000;
/// Number of characters after which a name is cut off.
const MAX_NAME_CHARS: usize = 64;
const SEPARATOR: &str = ", ";
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'~')
    .remove(b'_')
    .remove(b'-');
const DESCRIPTION: &str = "Unknown fields that were ignored because the body is a response that was sent back, as in `/badge, \
    /variants/*/badge`. Their names are percent-encoded. A list that would exceed 1,000 bytes ends with `...`";

/// The unknown fields that were removed from a document. It is displayed as printable ASCII, such
/// as `/badge, /variants/*/badge`.
#[derive(Debug, Default)]
pub struct IgnoredFields {
    /// JSON Pointers with `*` for each index, so that one new field of 2,048 variants leaves room
    /// for the others.
    paths: Vec<String>,
    is_truncated: bool,
}

impl IgnoredFields {
    pub(crate) const HEADER: HeaderName = HeaderName::from_static("ignored-fields");

    /// Returns whether no field was removed.
    pub fn is_empty(&self) -> bool {
        self.paths.is_empty() && !self.is_truncated
    }

    /// Adds a field of the object at `parent`, which consists of known names.
    pub(super) fn add(&mut self, parent: &str, name: &str) {
        if self.is_truncated {
            return;
        }
        let name: String = name.chars().take(MAX_NAME_CHARS).collect();
        let mut pointer = String::new();
        push_field(&mut pointer, &name);
        let path = format!("{parent}{}", utf8_percent_encode(&pointer, ESCAPED));
        if self.paths.contains(&path) {
            return;
        }
        let lengths = self.paths.iter().map(|path| path.len() + SEPARATOR.len());
        if lengths.sum::<usize>() + path.len() > MAX_BYTES {
            self.is_truncated = true;
        } else {
            self.paths.push(path);
        }
    }

    /// Adds the header to the successful responses of an operation.
    pub(crate) fn describe(operation: &mut Operation) {
        let mut header = Header::default();
        header.description = Some(DESCRIPTION.to_owned());
        for (status, response) in &mut operation.responses.responses {
            if let RefOr::T(response) = response
                && status.starts_with('2')
            {
                let name = "Ignored-Fields".to_owned();
                response.headers.insert(name, RefOr::T(header.clone()));
            }
        }
    }
}

impl fmt::Display for IgnoredFields {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut items: Vec<&str> = self.paths.iter().map(String::as_str).collect();
        if self.is_truncated {
            items.push("...");
        }
        f.write_str(&items.join(SEPARATOR))
    }
}
