//! Which crate may import which: `kernel ← store ← domain crates ← web ← modules ← server`.

use crate::metadata::Package;
use crate::violation::Violation;

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Layer {
    Kernel,
    Store,
    Domain,
    /// The one domain crate that builds on another, the catalog.
    Importer,
    Web,
    /// The module that runs the jobs of the others.
    Jobs,
    /// The modules that know nothing of products.
    Module,
    /// What the following modules share.
    Shop,
    /// The storefront and the inventory, which do not know each other.
    Selling,
    /// Its writes reach the storefront's cache.
    Images,
    /// An edit or an import also changes images and stock.
    Merchant,
    Server,
    /// Imports anything; nothing imports it, except testkit for tests.
    Outside,
}

const LAYERS: &[(&str, Layer)] = &[
    ("stanchion-kernel", Layer::Kernel),
    ("stanchion-http-client", Layer::Kernel),
    ("stanchion-redis", Layer::Store),
    ("stanchion-store", Layer::Store),
    ("stanchion-limiter", Layer::Domain),
    ("stanchion-jobs", Layer::Domain),
    ("stanchion-cache", Layer::Domain),
    ("stanchion-stock", Layer::Domain),
    ("stanchion-catalog", Layer::Domain),
    ("stanchion-search", Layer::Domain),
    ("stanchion-media", Layer::Domain),
    ("stanchion-guard", Layer::Domain),
    ("stanchion-incident", Layer::Domain),
    ("stanchion-brokers", Layer::Domain),
    ("stanchion-importer", Layer::Importer),
    ("stanchion-web", Layer::Web),
    ("stanchion-jobs-api", Layer::Jobs),
    ("stanchion-console", Layer::Module),
    ("stanchion-events", Layer::Module),
    ("stanchion-limits-api", Layer::Module),
    ("stanchion-ops", Layer::Module),
    ("stanchion-shop", Layer::Shop),
    ("stanchion-storefront", Layer::Selling),
    ("stanchion-inventory", Layer::Selling),
    ("stanchion-images", Layer::Images),
    ("stanchion-merchant", Layer::Merchant),
    ("stanchion", Layer::Server),
    ("stanchion-testkit", Layer::Outside),
    ("stanchion-sim", Layer::Outside),
    (WORKSPACE_HACK, Layer::Outside),
    ("xtask", Layer::Outside),
];
/// The domain crates that the middleware needs.
const FOR_WEB: [&str; 2] = ["stanchion-guard", "stanchion-limiter"];
const POSTGRES_DRIVERS: [&str; 2] = ["sqlx", "tokio-postgres"];
const TESTKIT: &str = "stanchion-testkit";
const WORKSPACE_HACK: &str = "stanchion-workspace-hack";

fn layer(name: &str) -> Option<Layer> {
    let (_, layer) = LAYERS.iter().find(|(known, _)| *known == name)?;
    Some(*layer)
}

pub(super) fn check<'a>(members: impl Iterator<Item = &'a Package>) -> Vec<Violation> {
    let mut violations = Vec::new();
    for package in members {
        let Some(from) = layer(&package.name) else {
            let what = "has no layer; give it one in dev/xtask/src/tidy/layers.rs";
            violations.push(Violation::new(&package.name, what));
            continue;
        };
        for dependency in &package.dependencies {
            let for_tests = dependency.kind.as_deref() == Some("dev");
            let may_use_drivers =
                for_tests || from == Layer::Outside || package.name == "stanchion-store";
            if POSTGRES_DRIVERS.contains(&&*dependency.name) && !may_use_drivers {
                let what = format!(
                    "imports {}, but only the store knows the driver",
                    dependency.name
                );
                violations.push(Violation::new(&package.name, what));
            }
            let Some(to) = layer(&dependency.name) else {
                continue;
            };
            if let Some(why) = problem(from, to, &dependency.name, for_tests) {
                let what = format!("imports {}, but {why}", dependency.name);
                violations.push(Violation::new(&package.name, what));
            }
        }
    }
    violations
}

fn problem(from: Layer, to: Layer, name: &str, for_tests: bool) -> Option<&'static str> {
    match (from, to) {
        (_, Layer::Outside) if name == WORKSPACE_HACK && for_tests => None,
        // For `cargo demo` and `cargo sim`. The rule `features` keeps it out of a release.
        (Layer::Server | Layer::Outside, Layer::Outside) if name == WORKSPACE_HACK => None,
        (_, Layer::Outside) if name == TESTKIT && (for_tests || from == Layer::Outside) => None,
        (_, Layer::Outside) if name == TESTKIT => Some("testkit is a dev-dependency only"),
        (_, Layer::Outside) => Some("nothing may import it"),
        (Layer::Outside, _) => None,
        // A test may reach sideways and down, and never up.
        _ if for_tests && to <= from => None,
        (Layer::Importer, Layer::Domain) if name == "stanchion-catalog" => None,
        (Layer::Domain | Layer::Importer, Layer::Domain) => Some("a module joins domain crates"),
        (Layer::Web, Layer::Domain | Layer::Importer) if !FOR_WEB.contains(&name) => {
            Some("only modules know the features")
        }
        (_, Layer::Module) if from != Layer::Server => Some("only the server uses that module"),
        _ if to < from => None,
        _ => Some("dependencies go kernel ← store ← domain crates ← web ← modules ← server"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metadata::Dependency;
    use crate::tidy::shown;

    fn violations(name: &str, imports: &str, kind: Option<&str>) -> Vec<String> {
        let package = Package {
            name: name.to_owned(),
            dependencies: vec![Dependency {
                name: imports.to_owned(),
                kind: kind.map(str::to_owned),
            }],
            ..Package::default()
        };
        shown(&check([&package].into_iter()))
    }

    #[test]
    fn dependencies_go_down_the_layers() {
        for (name, imports) in [
            ("stanchion-store", "stanchion-kernel"),
            ("stanchion-catalog", "stanchion-store"),
            ("stanchion-importer", "stanchion-catalog"),
            ("stanchion-shop", "stanchion-catalog"),
            ("stanchion-shop", "stanchion-web"),
            ("stanchion-web", "stanchion-limiter"),
            ("stanchion", "stanchion-web"),
            ("stanchion-sim", "stanchion"),
            ("stanchion-sim", "stanchion-testkit"),
            ("stanchion-store", "serde"),
        ] {
            assert_eq!(violations(name, imports, None), [""; 0], "{name} {imports}");
        }
    }

    #[test]
    fn each_forbidden_dependency_is_one_violation_with_its_reason() {
        let dev = Some("dev");
        let build = Some("build");
        for (name, imports, kind, reason) in [
            (
                "store",
                "stanchion-catalog",
                None,
                "imports stanchion-catalog",
            ),
            ("kernel", "stanchion-store", dev, "dependencies go"),
            ("web", "stanchion", build, "dependencies go"),
            ("stock", "stanchion-cache", None, "a module joins"),
            ("web", "stanchion-catalog", None, "only modules"),
            ("web", "stanchion-jobs", None, "only modules"),
            ("web", "stanchion-shop", None, "dependencies go"),
            ("web", "stanchion-incident", None, "only modules"),
            ("events", "stanchion-shop", None, "dependencies go"),
            ("storefront", "stanchion-merchant", None, "dependencies go"),
            ("merchant", "stanchion-events", None, "only the server"),
            ("store", TESTKIT, None, "dev-dependency only"),
            ("testkit", "stanchion-sim", None, "nothing may import"),
            ("jobs", "tokio-postgres", None, "only the store"),
            ("news", "serde", None, "has no layer"),
        ] {
            let found = violations(&format!("stanchion-{name}"), imports, kind);
            assert!(found.len() == 1 && found[0].contains(reason), "{found:?}");
        }
    }

    #[test]
    fn tests_may_import_testkit_but_not_the_simulations() {
        assert_eq!(violations("stanchion-store", TESTKIT, Some("dev")), [""; 0]);
        let found = violations("stanchion", "stanchion-sim", Some("dev"));
        assert_eq!(found.len(), 1);
    }
}
