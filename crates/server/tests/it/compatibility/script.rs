//! Runs the scripts of the sample shop. `compatibility/README.md` describes their format.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Mutex;

use reqwest::{Client, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, http_client, patiently};

use super::shop::{SampleShop, read_text};
use crate::process::{DEADLINE, succeed};
use crate::server::Server;

/// Values for the placeholders of a script, by name.
pub(super) type Variables = BTreeMap<String, String>;

/// Splits a script into steps. Each has a first line, and the indented lines after it.
pub(super) fn steps(script: &str) -> Vec<String> {
    let mut steps: Vec<String> = Vec::new();
    for line in script.lines() {
        if line.starts_with(' ') {
            let step = steps.last_mut().expect("an indented line continues a step");
            step.push('\n');
            step.push_str(line.trim_start());
        } else if !line.is_empty() && !line.starts_with('#') {
            steps.push(line.to_owned());
        }
    }
    steps
}

/// Runs a script, and adds the values that it captures to `variables`.
pub(super) async fn run(
    script: &Path,
    shop: &SampleShop,
    server: &Server,
    variables: &mut Variables,
) {
    let client = http_client();
    for mut step in steps(&read_text(script)) {
        step = step.replace("<receiver>", &shop.receiver);
        for (name, value) in &*variables {
            step = step.replace(&format!("<{name}>"), value);
        }
        let (verb, rest) = step.split_once(' ').expect(&step);
        match verb {
            "stanchion" => {
                succeed(shop.command().args(rest.split(' '))).await;
            }
            "sql" | "sqlite" | "postgres" => {
                if verb == "sql" || verb == shop.database() {
                    shop.site.execute(&rest.replace('\n', " ")).await;
                }
            }
            "until" => variables.extend(Exchange::parse(rest, &client, server).repeat(rest).await),
            _ => match Exchange::parse(&step, &client, server).send().await {
                Ok(captured) => variables.extend(captured),
                Err(response) => panic!("{step}\ngot {response}\n{}", server.running.stderr()),
            },
        }
    }
}

/// A request, and the response that it must get.
struct Exchange {
    request: RequestBuilder,
    /// `None` accepts any success.
    status: Option<u16>,
    pattern: Option<Value>,
}

impl Exchange {
    fn parse(step: &str, client: &Client, server: &Server) -> Self {
        let (sent, expected) = step.split_once("->").unwrap_or((step, ""));
        let (method, rest) = split_word(sent);
        let (target, rest) = split_word(rest);
        let method = method.parse().expect(step);
        let mut request = if target.starts_with('/') {
            server.request(method, target)
        } else {
            client.request(method, target)
        };
        let mut content_type = "application/json";
        let mut body = Vec::new();
        for line in rest.lines() {
            match split_word(line) {
                ("Content-Type:", value) => content_type = value,
                (name @ ("If-Match:" | "Idempotency-Key:" | "Action-Key:"), value) => {
                    request = request.header(name.trim_end_matches(':'), value);
                }
                ("png", shade) => {
                    content_type = "image/png";
                    body = gray_png(shade.parse().expect(step));
                }
                _ => body.extend_from_slice(line.as_bytes()),
            }
        }
        if !body.is_empty() {
            request = request.header("content-type", content_type).body(body);
        }
        let (status, pattern) = split_word(expected);
        Self {
            request,
            status: (!status.is_empty()).then(|| status.parse().expect(step)),
            pattern: (!pattern.is_empty()).then(|| serde_json::from_str(pattern).expect(step)),
        }
    }

    /// Returns the captured values, or else the unexpected response. An internal error is never
    /// worth waiting out, so it panics.
    async fn send(&self) -> Result<Variables, String> {
        let request = self.request.try_clone().expect("the body is in memory");
        let response = request.fetch().await;
        let status = response.status();
        let url = response.url().clone();
        let text = response.text().await.expect("a body");
        assert_ne!(status.as_u16(), 500, "{url}: {text}");
        let has_status = match self.status {
            Some(expected) => status.as_u16() == expected,
            None => status.is_success(),
        };
        // A stream of NDJSON ends with its summary.
        let last_line = text.lines().last().unwrap_or_default();
        let body: Value = serde_json::from_str(last_line).unwrap_or_default();
        let captured = match &self.pattern {
            Some(pattern) => capture(pattern, &body),
            None => Some(Variables::new()),
        };
        match captured {
            Some(captured) if has_status => Ok(captured),
            _ => Err(format!("{status} {text}")),
        }
    }

    async fn repeat(&self, step: &str) -> Variables {
        let last: Mutex<Result<Variables, String>> = Mutex::new(Err(String::new()));
        patiently(step, DEADLINE, || async {
            let outcome = self.send().await;
            let mut last = last.lock().expect("a lock");
            if let Err(response) = &outcome
                && outcome != *last
            {
                eprintln!("still waiting after {response:.500}");
            }
            *last = outcome;
            last.is_ok()
        })
        .await;
        last.into_inner().expect("a lock").expect("a match")
    }
}

/// Returns the first word of a text, and the rest.
pub(super) fn split_word(text: &str) -> (&str, &str) {
    let text = text.trim();
    text.split_once(char::is_whitespace).unwrap_or((text, ""))
}

/// Returns the values at the pattern's `"?name"` and `"prefix?name"` strings, or `None` if `value`
/// lacks a part of the pattern.
fn capture(pattern: &Value, value: &Value) -> Option<Variables> {
    let mut captured = Variables::new();
    match pattern {
        Value::Object(fields) => {
            for (name, field) in fields {
                captured.extend(capture(field, value.get(name)?)?);
            }
        }
        Value::Array(wanted) if !wanted.is_empty() => {
            let items = value.as_array()?;
            for pattern in wanted {
                captured.extend(items.iter().find_map(|item| capture(pattern, item))?);
            }
        }
        Value::String(text) if text.contains('?') => {
            let (prefix, name) = text.split_once('?')?;
            let rest = value.as_str()?.strip_prefix(prefix)?;
            captured.insert(name.to_owned(), rest.to_owned());
        }
        _ if pattern == value => {}
        _ => return None,
    }
    Some(captured)
}

/// Returns an image that is small enough to keep in the repository with all its renditions.
fn gray_png(shade: u8) -> Vec<u8> {
    let mut bytes = Vec::new();
    let encoder = png::Encoder::new(&mut bytes, 32, 32);
    let mut writer = encoder.write_header().expect("a header");
    writer.write_image_data(&[shade; 32 * 32]).expect("pixels");
    writer.finish().expect("an image");
    bytes
}

#[test]
fn a_pattern_accepts_additions_but_no_missing_or_changed_value() {
    let value = json!({"items": [{"id": "a", "count": 1}, {"id": "b", "count": 2}], "new": true});
    let captured = capture(&json!({"items": [{"id": "?id", "count": 2}]}), &value);
    assert_eq!(captured.expect("a match")["id"], "b");
    for pattern in [
        json!({"items": [{"id": "a", "count": 2}]}),
        json!({"items": []}),
        json!({"missing": null}),
    ] {
        assert_eq!(capture(&pattern, &value), None, "{pattern}");
    }
}
