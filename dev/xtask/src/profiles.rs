//! Tests of the build settings that Cargo makes us repeat.

use crate::shell;
use crate::test::OPTIONAL_FEATURES;

fn read(path: &str) -> String {
    std::fs::read_to_string(shell::root().join(path)).unwrap()
}

/// Returns the lines of all `[profile.…]` tables in a file, without comments.
fn profiles(path: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let mut is_profile = false;
    for line in read(path).lines() {
        if line.starts_with('[') {
            is_profile = line.starts_with("[profile.");
        }
        if is_profile && !line.is_empty() && !line.starts_with('#') {
            lines.push(line.to_owned());
        }
    }
    lines
}

#[test]
fn the_lab_has_the_profiles_of_the_product() {
    let product = profiles("Cargo.toml");
    assert!(product.iter().any(|line| line == "[profile.release]"));
    assert_eq!(profiles("dev/lab/Cargo.toml"), product);
}

#[test]
fn no_profile_is_hidden_from_cargo_install() {
    assert_eq!(profiles(".cargo/config.toml"), [""; 0]);
}

#[test]
fn the_handbook_names_our_options_for_sqlite() {
    let config = read(".cargo/config.toml");
    let (_, rest) = config.split_once("LIBSQLITE3_FLAGS = \"").unwrap();
    let (ours, _) = rest.split_once('"').unwrap();
    let handbook = read("docs/installation.md");
    let (_, rest) = handbook.split_once("LIBSQLITE3_FLAGS=\"").unwrap();
    let (named, _) = rest.split_once('"').unwrap();
    assert_eq!(named.replace("\\\n", ""), ours);
}

#[test]
fn the_checks_know_every_optional_feature_of_the_server() {
    let manifest = read("crates/server/Cargo.toml");
    let (_, rest) = manifest.split_once("\nfull = ").unwrap();
    let full: Vec<&str> = serde_json::from_str(rest.lines().next().unwrap()).unwrap();
    for feature in full {
        assert!(OPTIONAL_FEATURES.contains(&feature), "{feature}");
    }
}
