//! Rules for compose.yml: pinned images, health checks, secrets from the environment, no root user in our containers.

use serde_json::{Map, Value};

use super::unpinned;

pub(super) fn problems(text: &str) -> Vec<String> {
    let document: Value = match serde_saphyr::from_str(text) {
        Ok(document) => document,
        Err(error) => return vec![format!("is no YAML: {error}")],
    };
    let Some(services) = document["services"]
        .as_object()
        .filter(|services| !services.is_empty())
    else {
        return vec!["has no services".to_owned()];
    };
    services
        .iter()
        .flat_map(|(name, service)| {
            let found = service_problems(service, services);
            found.into_iter().map(move |what| format!("{name}: {what}"))
        })
        .collect()
}

fn service_problems(service: &Value, services: &Map<String, Value>) -> Vec<String> {
    let mut problems = Vec::new();
    match (service["image"].as_str(), service.get("build")) {
        (Some(image), None) => problems.extend(unpinned(image)),
        (_, Some(_)) => {}
        (None, None) => problems.push("has neither image nor build".to_owned()),
    }
    if service["healthcheck"].get("test").is_none() {
        problems.push("has no health check".to_owned());
    }
    if service["privileged"] == Value::Bool(true) {
        problems.push("is privileged".to_owned());
    }
    if service.get("build").is_some() && service["user"].as_str().is_some_and(is_root) {
        problems.push("runs as root".to_owned());
    }
    for limit in ["mem_limit", "pids_limit"] {
        if service.get(limit).is_none() {
            problems.push(format!(
                "has no {limit}, so that it can take everything from other services"
            ));
        }
    }
    problems.extend(dependency_problems(&service["depends_on"], services));
    problems.extend(secret_problems(&service["environment"]));
    problems
}

fn is_root(user: &str) -> bool {
    matches!(user.split(':').next(), Some("root" | "0"))
}

/// A dependency on a service must wait for its health check, not only for its start.
fn dependency_problems(wanted: &Value, services: &Map<String, Value>) -> Vec<String> {
    if wanted.is_null() {
        return Vec::new();
    }
    let Some(wanted) = wanted.as_object() else {
        return vec!["depends on services without a condition".to_owned()];
    };
    let mut problems = Vec::new();
    for (name, how) in wanted {
        if !services.contains_key(name) {
            problems.push(format!("depends on {name}, which is no service"));
        }
        if how["condition"] != "service_healthy" {
            problems.push(format!("does not wait until {name} is healthy"));
        }
    }
    problems
}

fn secret_problems(environment: &Value) -> Vec<String> {
    let Some(variables) = environment.as_object() else {
        return Vec::new();
    };
    let is_secret = |name: &str| {
        let name = name.to_ascii_uppercase();
        ["PASSWORD", "SECRET", "TOKEN"]
            .iter()
            .any(|word| name.contains(word))
            && !name.ends_with("_FILE")
    };
    variables
        .iter()
        .filter(|(name, value)| {
            is_secret(name) && !value.as_str().is_some_and(|text| text.starts_with("${"))
        })
        .map(|(name, _)| format!("{name} is written down; take it from the environment"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = r#"
services:
  postgres:
    image: postgres:15.14-bookworm
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set it}
    healthcheck:
      test: ["CMD", "pg_isready"]
    mem_limit: 2g
    pids_limit: 512
  stanchion:
    build: ..
    mem_limit: 2g
    pids_limit: 512
    user: "10001:10001"
    depends_on:
      postgres:
        condition: service_healthy
    healthcheck:
      test: ["CMD", "stanchion", "health"]
"#;

    #[test]
    fn a_good_file_passes() {
        assert_eq!(problems(GOOD), [""; 0]);
    }

    #[test]
    fn each_rule_is_broken_alone() {
        for (from, to, word) in [
            ("postgres:15.14-bookworm", "postgres:latest", "came last"),
            (
                "${POSTGRES_PASSWORD:?set it}",
                "hunter2",
                "POSTGRES_PASSWORD",
            ),
            ("\"10001:10001\"", "root", "root"),
            ("service_healthy", "service_started", "healthy"),
            (
                "    healthcheck:\n      test: [\"CMD\", \"pg_isready\"]\n",
                "",
                "health check",
            ),
            (
                "    pids_limit: 512\n  stanchion",
                "  stanchion",
                "pids_limit",
            ),
            ("    build: ..\n", "", "neither"),
            (
                "    build: ..\n",
                "    build: ..\n    privileged: true\n",
                "privileged",
            ),
            ("services:", "service:", "no services"),
            ("services:", "services: {", "no YAML"),
        ] {
            let found = problems(&GOOD.replace(from, to));
            assert_eq!(found.len(), 1, "{to}: {found:?}");
            assert!(found[0].contains(word), "{found:?}");
        }
    }
}
