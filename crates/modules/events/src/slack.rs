//! Events as messages for the incoming webhooks of Slack, and of chat servers that accept their
//! format.

use serde_json::{Value, json};

/// Returns the body of the message for an event.
pub(crate) fn message(r#type: &str, key: &str, data: &Value) -> Value {
    let field = |name: &str| data["finding"][name].as_str().map(literal);
    let mut text = match (field("title"), field("status"), field("summary")) {
        (Some(title), Some(status), Some(cause)) => {
            match data["mitigation"]["summary"].as_str().map(literal) {
                Some(change) => format!("*Mitigation* {change}\nIncident: {title}\nCause: {cause}"),
                None => format!("*Incident* {status}: {title}\nCause: {cause}"),
            }
        }
        _ => format!("*{type}* {}", literal(data["slug"].as_str().unwrap_or(key))),
    };
    if let Some(former_slug) = data["former_slug"].as_str() {
        text = format!("{text} (formerly {})", literal(former_slug));
    }
    if let Some(url) = data["url"].as_str() {
        text = format!("{text}\n<{url}|Open in the console>");
    }
    json!({"text": text, "unfurl_links": false})
}

/// Formats untrusted text as code, in which it can be neither a mention nor a link.
fn literal(text: &str) -> String {
    let mut code = String::from('`');
    let mut previous = ' ';
    for c in text.chars() {
        // Slack finds addresses also in code. A zero-width space breaks them, and leaves decimal
        // numbers intact.
        if previous == '@' || (matches!(previous, '.' | ':') && (c == '/' || c.is_alphabetic())) {
            code.push('\u{200b}');
        }
        match c {
            '&' => code.push_str("&amp;"),
            '<' => code.push_str("&lt;"),
            '>' => code.push_str("&gt;"),
            '`' => code.push('\''),
            _ => code.push(if c.is_control() { ' ' } else { c }),
        }
        previous = c;
    }
    code + "`"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_product_is_named_by_its_slug_if_the_event_has_one() {
        for (data, expected) in [
            (json!({}), "*product.updated* `7`"),
            (json!({"slug": "tent"}), "*product.updated* `tent`"),
            (
                json!({"slug": "tent", "former_slug": "tarp"}),
                "*product.updated* `tent` (formerly `tarp`)",
            ),
        ] {
            assert_eq!(message("product.updated", "7", &data)["text"], expected);
        }
    }

    #[test]
    fn telemetry_cannot_inject_mentions_or_links() {
        let text = message(
            "stock.out",
            "`\n<!here> @all <https://a.example|1.5&>",
            &json!({}),
        )["text"]
            .take();
        let expected = "*stock.out* `' &lt;!here&gt; @~all &lt;https:~//a.~example|1.5&amp;&gt;`";
        assert_eq!(text, expected.replace('~', "\u{200b}"));
    }
}
