//! Finds out which form of a description was edited, if a document has both the text and the HTML.
//!
//! A client that reads a product, edits the HTML and sends everything back also sends the old text,
//! which must not be stored. Comparing both forms with the stored ones reveals the edit, but only
//! once: if the same document arrives again, the HTML equals the stored one, and the old text looks
//! like the edit. So the comparison counts only if the client has read what is stored now.

use super::Object;
use crate::model::{FieldError, html};

/// Returns the field that the document leaves as it is stored, although it changes the other form
/// to say something else.
///
/// # Errors
/// If there is such a field, but the client may have read an earlier state of the product.
pub(super) fn outdated_form(
    stored_text: &str,
    stored_markup: Option<&str>,
    sent: &Object,
    has_read_stored: bool,
) -> Result<Option<&'static str>, FieldError> {
    let form = |name: &str| sent.get(name)?.as_str();
    let (Some(text), Some(markup)) = (form("description"), form("description_html")) else {
        return Ok(None);
    };
    let keeps_text = text == stored_text;
    let keeps_html = Some(markup) == stored_markup;
    // An empty form is like an omitted one, unless the client has deleted a text that it had read.
    let has_one_form = markup.is_empty() || (text.is_empty() && !has_read_stored);
    if has_one_form || keeps_text == keeps_html || say_the_same(text, markup) {
        Ok(None)
    } else if !has_read_stored {
        let message = "differs from `description_html`: send only the one that you have edited";
        Err(FieldError::new("/description", message))
    } else if keeps_text {
        Ok(Some("description"))
    } else {
        Ok(Some("description_html"))
    }
}

fn say_the_same(text: &str, markup: &str) -> bool {
    let derived = html::to_text(markup, false);
    derived.split_whitespace().eq(text.split_whitespace())
}
