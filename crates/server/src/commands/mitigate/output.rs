//! Responses of the servers as lines of text.

use std::process::ExitCode;

use serde_json::Value;

use crate::commands::servers::Response;
use crate::commands::{print, print_json, printable, table};

/// Prints all responses with `lines`, or as JSON without it. The exit code is 1 if any server has
/// failed.
pub(super) fn print_all(
    responses: &[Response],
    lines: Option<fn(&Value) -> Vec<String>>,
) -> anyhow::Result<ExitCode> {
    for response in responses {
        match lines {
            None => {
                let mut body = response.body.clone();
                body["url"] = response.url.as_str().into();
                print_json(&body)?;
            }
            Some(lines) if response.is_success() => {
                print(format_args!(
                    "{}\n  {}",
                    response.url,
                    lines(&response.body).join("\n  ")
                ))?;
            }
            Some(_) => eprintln!("stanchion: {}: {}", response.url, problem(&response.body)),
        }
    }
    Ok(if responses.iter().all(Response::is_success) {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

pub(super) fn result(body: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(count) = body["affected_requests"].as_u64() {
        let hint = if count == 0 {
            " (check the switch or the scope)"
        } else {
            ""
        };
        lines.push(format!(
            "requests or claims in the last minute that it would have affected: {count}{hint}"
        ));
    }
    let names = |field| each(body, field, text).join(", ");
    let confirmed = names("confirmed_by");
    let unconfirmed = names("unconfirmed");
    if confirmed.is_empty() {
        lines.push("dry run: nothing was changed".to_owned());
        return lines;
    }
    lines.push(format!("the change is in effect on {confirmed}"));
    if !unconfirmed.is_empty() {
        lines.push(format!("not confirmed by {unconfirmed}"));
    }
    if body["stored"] == false {
        lines.push("not stored yet: until the database is available, only servers named with --server have the change".to_owned());
    }
    lines
}

pub(super) fn mitigations(body: &Value) -> Vec<String> {
    let mut lines = each(body, "items", |item| {
        let left = &item["remaining_seconds"];
        let affected = &item["affected_requests"];
        format!(
            "{}; {left} s left, {affected} requests in the last minute",
            change(item)
        )
    });
    if lines.is_empty() {
        lines.push("no mitigations".to_owned());
    }
    let rejected = each(body, "load_shedding", |load| {
        format!("{} {}", text(&load["class"]), load["rejected"])
    });
    lines.push(format!(
        "rejected by load shedding in the last minute: {}",
        rejected.join(", ")
    ));
    lines
}

pub(super) fn switches(body: &Value) -> Vec<String> {
    let items = body["items"].as_array().into_iter().flatten();
    table::lines(items.map(|item| {
        let state = match &item["mitigation"] {
            Value::Null => value(item).to_owned(),
            name => format!("{} by the mitigation {}", value(item), text(name)),
        };
        [text(&item["name"]), state]
    }))
}

pub(super) fn history(body: &Value) -> Vec<String> {
    if body["items"][0].is_null() {
        return vec!["no entries".to_owned()];
    }
    each(body, "items", |item| {
        format!("{}  {}", text(&item["at"]), change(item))
    })
}

fn change(item: &Value) -> String {
    let [name, switch, scope, author, reason] =
        ["name", "switch", "scope", "author", "reason"].map(|field| text(&item[field]));
    let ttl = &item["ttl_seconds"];
    let rate = &item["requests_per_second"];
    let action = match item["action"].as_str() {
        Some("end_mitigation") => format!("{name}: ended"),
        Some("set_switch") => format!("{switch} {} permanently", value(item)),
        _ if switch.is_empty() => format!("{name}: {scope} limited to {rate}/s for {ttl} s"),
        _ => format!("{name}: {switch} {} for {ttl} s", value(item)),
    };
    if reason.is_empty() {
        format!("{action} by {author}")
    } else {
        format!("{action} by {author} ({reason})")
    }
}

fn problem(body: &Value) -> String {
    let mut parts = vec![text(&body["title"]), text(&body["detail"])];
    parts.extend(each(body, "errors", |error| {
        format!(
            "{} {}",
            text(&error["pointer"]).trim_start_matches('/'),
            text(&error["message"])
        )
    }));
    parts.retain(|part| !part.is_empty());
    parts.join(": ")
}

fn value(item: &Value) -> &'static str {
    if item["enabled"] == true {
        "enabled"
    } else {
        "disabled"
    }
}

fn each(body: &Value, field: &str, line: impl Fn(&Value) -> String) -> Vec<String> {
    body[field]
        .as_array()
        .into_iter()
        .flatten()
        .map(line)
        .collect()
}

fn text(value: &Value) -> String {
    printable(value.as_str().unwrap_or_default())
}
