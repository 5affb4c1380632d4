//! Validation of `[[limiter.limits]]` and `[[limiter.envoy_rules]]`.

use stanchion_limits_api::grpc::Rules;
use stanchion_limits_api::{BackendWord, FallbackWord, LimitEntry};
use stanchion_web::RouteKind;

use crate::config::file::{clip, nearest};

const NAMES: &[&str] = &[
    "name", "rate", "burst", "per", "callers", "routes", "fallback", "servers", "shared",
    "durable", "parts", "initial", "shadow", "enabled",
];
/// Last part of the route `POST /v1/limits/check`, which is not a valid name.
const RESERVED: &str = "check";

/// Completes an entry that disables the built-in limit, so that it needs only `name` and `enabled`.
pub(super) fn complete_disabled(limits: &mut toml::Value) {
    let built_in = LimitEntry::built_in(BackendWord::default());
    let entries = limits.as_array_mut().into_iter().flatten();
    for entry in entries.filter_map(toml::Value::as_table_mut) {
        if entry.get("name").and_then(toml::Value::as_str) == Some(&built_in.name)
            && entry.get("enabled").and_then(toml::Value::as_bool) == Some(false)
        {
            let defaults = toml::Table::try_from(&built_in).expect("the built-in limit is TOML");
            for key in ["rate", "burst", "per"] {
                entry.entry(key).or_insert_with(|| defaults[key].clone());
            }
        }
    }
}

/// Returns an error message for each problem of the limits, with the number and the name of the
/// limit.
pub(super) fn limit_errors(tables: &[toml::Table]) -> Vec<String> {
    let mut errors = Vec::new();
    let mut entries: Vec<LimitEntry> = Vec::new();
    for (n, table) in tables.iter().enumerate() {
        let name = table.get("name").and_then(toml::Value::as_str);
        let shown: String = name.unwrap_or_default().chars().take(64).collect();
        let place = format!("`limiter.limits` {} ({shown:?})", n + 1);
        match read(table) {
            Ok(entry) => {
                if entries.iter().any(|other| other.name == entry.name) {
                    errors.push(format!("{place}: the name is not unique"));
                }
                let found = check(&entry);
                errors.extend(found.into_iter().map(|what| format!("{place}: {what}")));
                entries.push(entry);
            }
            Err(what) => errors.push(format!("{place}: {what}")),
        }
    }
    errors
}

/// Returns the first error of the rules for Envoy.
pub(super) fn rule_error(tables: &[toml::Table]) -> Option<String> {
    let tables = tables.iter().cloned().map(toml::Value::Table);
    let rules = serde_path_to_error::deserialize(toml::Value::Array(tables.collect()));
    let wrong = match rules {
        Ok(rules) => Rules::new(rules).err()?.to_string(),
        Err(error) => {
            let what = error.inner().message().replace('\n', ", ");
            format!("{}: {what}", error.path())
        }
    };
    Some(format!("`limiter.envoy_rules`: {wrong}"))
}

fn read(table: &toml::Table) -> Result<LimitEntry, String> {
    if let Some(unknown) = table.keys().find(|key| !NAMES.contains(&key.as_str())) {
        let nearest = nearest(unknown, NAMES.iter().copied());
        let shown = clip(unknown);
        return Err(format!("unknown key `{shown}`; the nearest is `{nearest}`"));
    }
    serde_path_to_error::deserialize(table.clone()).map_err(|error| {
        let what = error.inner().message().replace('\n', ", ");
        match error.path().iter().next() {
            Some(_) => format!("`{}`: {what}", error.path()),
            None => what,
        }
    })
}

fn check(entry: &LimitEntry) -> Vec<String> {
    let mut found = Vec::new();
    if let Err(error) = entry.limit() {
        found.push(error.to_string());
    }
    if entry.name == RESERVED {
        found.push(format!(
            "`{RESERVED}` is reserved for a route; choose another name"
        ));
    }
    let falls_back_whole = matches!(
        entry.fallback,
        Some(FallbackWord::Deny | FallbackWord::Allow)
    );
    if falls_back_whole && entry.servers.is_some() {
        found.push("`servers` needs the fallback `share`".to_owned());
    }
    if entry.durable && entry.shared == Some(false) {
        found.push("`durable` cannot be combined with `shared = false`".to_owned());
    }
    let conflicts = entry.placement().conflicts().into_iter();
    found.extend(conflicts.map(|(_, why)| why.to_owned()));
    found.extend(entry.routes.iter().filter_map(|route| unknown_route(route)));
    found
}

fn unknown_route(route: &str) -> Option<String> {
    let routes = crate::modules::api(None).routes().into_iter();
    let routes = routes.filter(|known| !matches!(known.kind, RouteKind::Probe | RouteKind::SignIn));
    let routes: Vec<String> = routes.map(|known| known.name()).collect();
    if routes.iter().any(|known| known == route) {
        return None;
    }
    let nearest = nearest(route, routes.iter().map(String::as_str));
    let shown = clip(route);
    Some(format!(
        "`{shown}` is not a route with limits; the nearest is `{nearest}`"
    ))
}
