//! Environment variables, and the secrets in the files that `NAME_FILE` variables refer to.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;

/// Variables with a secret that belong to no key of the configuration.
pub const CREDENTIALS: &[&str] = &[
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
    "AZURE_CLIENT_SECRET",
    "AZURE_STORAGE_ACCESS_KEY",
    "AZURE_STORAGE_ACCOUNT_KEY",
    "AZURE_STORAGE_CLIENT_SECRET",
    "AZURE_STORAGE_ENCRYPTION_KEY",
    "AZURE_STORAGE_MASTER_KEY",
    "AZURE_STORAGE_SAS_KEY",
    "AZURE_STORAGE_SAS_TOKEN",
    "AZURE_STORAGE_TOKEN",
    "STANCHION_KEY",
];

const MAX_FILE_BYTES: usize = 64 << 10;

/// Returns the environment variables, with the [`CREDENTIALS`] from files.
///
/// It skips a file that it cannot read, so check each one with [`read_secret_file`] at the start.
pub fn variables() -> Vec<(String, String)> {
    let read = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    with_files(std::env::vars_os().filter_map(read).collect())
}

fn with_files(mut variables: BTreeMap<String, String>) -> Vec<(String, String)> {
    for name in CREDENTIALS {
        let path = variables.get(&format!("{name}_FILE"));
        if let Some(Ok(secret)) = path.map(|path| read_secret_file(path)) {
            variables.insert((*name).to_owned(), secret);
        }
    }
    variables.into_iter().collect()
}

/// Reads a secret of at most 64 KiB, without the whitespace around it.
///
/// # Errors
/// The reason. It does not contain `path`, because that may be the secret by mistake.
pub fn read_secret_file(path: &str) -> Result<String, String> {
    let mut text = String::new();
    let limit = MAX_FILE_BYTES as u64 + 1;
    let read = File::open(path).and_then(|file| file.take(limit).read_to_string(&mut text));
    match read {
        Err(error) => Err(format!("cannot read the file: {error}")),
        Ok(bytes) if bytes > MAX_FILE_BYTES => Err("the file is larger than 64 KiB".to_owned()),
        Ok(_) if text.trim().is_empty() => Err("the file is empty".to_owned()),
        Ok(_) => Ok(text.trim().to_owned()),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_credentials_are_read_from_files() {
        // Tests run in the directory of their package.
        let path = "Cargo.toml";
        let names = ["AWS_SECRET_ACCESS_KEY_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE"];
        let read = super::with_files(names.map(|name| (name.into(), path.into())).into());
        let secret = include_str!("../../Cargo.toml").trim();
        assert_eq!(read[0], ("AWS_SECRET_ACCESS_KEY".into(), secret.into()));
        assert_eq!(read.len(), 3);
    }
}
