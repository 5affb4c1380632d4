use std::collections::BTreeMap;

use stanchion_kernel::settings::{CREDENTIALS, Kind, read_secret_file};

use super::draft::Draft;
use super::{key, keys};

/// Reads the variables `STANCHION_SECTION__KEY`, and the files in `STANCHION_SECTION__KEY_FILE`. An
/// empty variable counts as not set.
///
/// Other variables with this prefix are ignored, because Kubernetes sets `STANCHION_PORT` for a
/// service named `stanchion`. A key with a single underscore after its section is an error. The
/// files of [`CREDENTIALS`] are only checked.
pub(super) fn read(variables: impl IntoIterator<Item = (String, String)>, draft: &mut Draft) {
    let mut variables: BTreeMap<_, _> = variables.into_iter().collect();
    variables.retain(|_, text| !text.trim().is_empty());
    for (name, text) in &variables {
        let origin = format!("environment variable {name}");
        let is_known = |plain: &&str| {
            CREDENTIALS.contains(plain) || key_name(plain).is_some_and(|name| key(&name).is_some())
        };
        let (name, text) = match name.strip_suffix("_FILE").filter(is_known) {
            Some(plain) if variables.contains_key(plain) => (
                plain,
                Err(format!("{plain} is also set: remove one of them")),
            ),
            Some(plain) => (plain, read_file(plain, text)),
            None => (&**name, Ok(text.clone())),
        };
        match (text, key_name(name)) {
            (Err(message), _) => draft.error(origin, message),
            (Ok(text), Some(key)) => draft.set_text(&key, &text, origin),
            (Ok(_), None) => {
                if let Some(meant) = with_two_underscores(name) {
                    draft.error(
                        origin,
                        format!("did you mean {meant}, with two underscores?"),
                    );
                }
            }
        }
    }
}

/// Converts `STANCHION_SECTION__KEY` to `section.key`.
fn key_name(variable: &str) -> Option<String> {
    let path = variable.strip_prefix("STANCHION_")?;
    path.contains("__")
        .then(|| path.to_ascii_lowercase().replace("__", "."))
}

fn with_two_underscores(variable: &str) -> Option<String> {
    variable.strip_prefix("STANCHION_")?;
    let mut names = keys().flat_map(|key| [key.variable(), key.variable() + "_FILE"]);
    names.find(|name| name.replace("__", "_") == variable)
}

/// Reads the value of a variable from a file. Only keys whose values are never printed in full can
/// have one: the contents of `STANCHION_SERVER__TLS_KEY_FILE` would be taken for a path, and appear
/// in an error.
fn read_file(variable: &str, path: &str) -> Result<String, String> {
    let text = read_secret_file(path);
    match key_name(variable).and_then(|name| Some(&key(&name)?.kind)) {
        None | Some(Kind::Secret | Kind::Secrets | Kind::Url(_) | Kind::Urls(_)) => text,
        Some(Kind::PathOrUrl) if text.as_ref().map_or(true, |text| text.starts_with("http")) => {
            text
        }
        Some(_) => Err(format!(
            "only a secret or a URL can come from a file: set {variable}"
        )),
    }
}
