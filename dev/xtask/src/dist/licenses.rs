//! Licenses of all packages in the binary, with their texts.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};

use crate::metadata::Package;

const NAMES: &[&str] = &[
    "LICENSE",
    // Some packages use the British spelling.
    "LICENCE",
    "COPYING",
    "NOTICE",
    "PATENTS",
    "UNLICENSE",
    "COPYRIGHT",
];

/// Lists the packages with their licenses, then each license text once with its packages.
///
/// # Errors
/// A package without a license is an error, because its code must not be distributed.
pub(super) fn list(packages: &[&Package]) -> anyhow::Result<Vec<u8>> {
    let mut list = String::from("Stanchion contains these third-party packages.\n\n");
    let mut texts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for package in packages.iter().filter(|package| package.source.is_some()) {
        let title = format!("{} {}", package.name, package.version);
        list.push_str(&format!("{title}: {}\n", expression(package)?));
        for text in texts_of(package)? {
            texts.entry(text).or_default().push(title.clone());
        }
    }
    for (text, carriers) in texts {
        let line = "=".repeat(80);
        list.push_str(&format!(
            "\n{line}\n{}\n{line}\n\n{text}\n",
            carriers.join(", ")
        ));
    }
    Ok(list.into_bytes())
}

/// Converts a license to an SPDX expression. The old form `MIT/Apache-2.0` means
/// `MIT OR Apache-2.0`.
pub(super) fn expression(package: &Package) -> anyhow::Result<String> {
    let license = package.license.as_deref().unwrap_or_default();
    let carries_text = || texts_of(package).is_ok_and(|texts| !texts.is_empty());
    if license.is_empty() && carries_text() {
        return Ok("LicenseRef-file".to_owned());
    }
    ensure!(
        !license.is_empty(),
        "{} {} names no license",
        package.name,
        package.version
    );
    Ok(license.replace('/', " OR "))
}

/// Texts of a package. Its subdirectories can contain a C library with a license of its own.
fn texts_of(package: &Package) -> anyhow::Result<Vec<String>> {
    let mut paths = Vec::new();
    collect(package.directory(), &mut paths)?;
    paths.sort();
    let read = |path: &PathBuf| {
        let bytes = fs::read(path).with_context(|| path.display().to_string())?;
        Ok(String::from_utf8_lossy(&bytes)
            .replace("\r\n", "\n")
            .trim()
            .to_owned())
    };
    paths.iter().map(read).collect()
}

fn collect(directory: &Path, paths: &mut Vec<PathBuf>) -> anyhow::Result<()> {
    for entry in fs::read_dir(directory).with_context(|| directory.display().to_string())? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().to_uppercase();
        if entry.file_type()?.is_dir() {
            collect(&entry.path(), paths)?;
        } else if NAMES.iter().any(|start| name.starts_with(start)) && !name.ends_with(".RTF") {
            paths.push(entry.path());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    /// Returns a package directory with one file.
    fn with_file(path: &str, text: &str) -> TempDir {
        let directory = TempDir::new().unwrap();
        let path = directory.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
        directory
    }

    fn package(name: &str, directory: &TempDir, license: Option<&str>) -> Package {
        Package {
            name: name.to_owned(),
            version: "1.0.0".to_owned(),
            license: license.map(str::to_owned),
            manifest_path: directory.path().join("Cargo.toml"),
            source: Some("registry".to_owned()),
            ..Package::default()
        }
    }

    #[test]
    fn a_text_that_two_packages_carry_is_listed_once_under_both() {
        let directory = with_file("LICENSE-MIT", "Permission is granted\n");
        let one = package("one", &directory, Some("MIT/Apache-2.0"));
        let two = package("two", &directory, Some("MIT"));
        let list = String::from_utf8(list(&[&one, &two]).unwrap()).unwrap();
        assert!(
            list.contains("one 1.0.0: MIT OR Apache-2.0\ntwo 1.0.0: MIT\n"),
            "{list}"
        );
        assert!(list.contains("one 1.0.0, two 1.0.0\n"), "{list}");
        assert_eq!(list.matches("Permission").count(), 1);
    }

    #[test]
    fn the_license_of_a_c_library_and_a_file_name_in_british_spelling_are_found() {
        for path in ["vendor/library/COPYING", "LICENCE.md"] {
            let directory = with_file(path, "Keep this notice");
            let package = package("library-sys", &directory, Some("MIT"));
            assert_eq!(texts_of(&package).unwrap(), ["Keep this notice"]);
            let list = String::from_utf8(list(&[&package]).unwrap()).unwrap();
            assert!(list.contains("Keep this notice"), "{list}");
        }
    }

    #[test]
    fn a_package_without_a_license_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let nameless = package("nameless", &directory, None);
        let error = list(&[&nameless]).unwrap_err();
        assert!(error.to_string().contains("nameless"));
    }
}
