//! The tables of `docs/configuration.md`.

use super::{Config, keys};

/// Markdown tables of all keys, one for each section: default, environment variable, values and
/// documentation.
pub fn markdown() -> String {
    let defaults = Config {
        sources: [("NAME".to_owned(), Default::default())].into(),
        webhooks: [("NAME".to_owned(), Default::default())].into(),
        ..Config::default()
    };
    let defaults = toml::Value::try_from(defaults).ok();
    let mut text = String::new();
    let mut current = "";
    for key in keys() {
        let (section, name) = key.name.rsplit_once('.').unwrap_or(("", key.name));
        if section != current {
            current = section;
            text.push_str(&format!(
                "\n## `[{section}]`\n\n| key | default | values | meaning |\n|---|---|---|---|\n"
            ));
        }
        let default = key
            .name
            .split('.')
            .fold(defaults.as_ref(), |table, part| table?.get(part));
        let default = default.map_or_else(|| "unset".to_owned(), |value| format!("`{value}`"));
        let variable = key.variable();
        let kind = &key.kind;
        let about = key.about;
        text.push_str(&format!(
            "| `{name}`<br>`{variable}` | {default} | {kind} | {about} |\n"
        ));
    }
    text
}
