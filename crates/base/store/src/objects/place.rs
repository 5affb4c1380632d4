//! Connections to object stores.

use std::sync::Arc;

use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt as _};

use super::ObjectsError;
use super::root::{MissingRoot, Rooted};

/// An object store and the prefix of all keys.
pub type Place = (Arc<dyn ObjectStore>, Path);

/// Name and value of a setting. The names are the environment variables of AWS and Azure.
pub type Setting = (String, String);

/// Returns the directory of a `file:` URL.
pub fn directory(url: &str) -> Option<&str> {
    url.strip_prefix("file:")
}

/// Opens `file:DIRECTORY`, `s3://BUCKET/PREFIX` or `az://CONTAINER/PREFIX`, and creates a missing directory.
///
/// While the directory, bucket or container does not exist, requests fail with an error that converts to [`ObjectsError::NoStore`].
/// That error tells the operator to correct `setting`.
///
/// # Errors
/// [`ObjectsError::Config`] if the URL or a setting is invalid, or if the directory cannot be created.
pub fn open(url: &str, settings: &[Setting], setting: &str) -> Result<Place, ObjectsError> {
    let (root, (inner, prefix)) = match directory(url) {
        Some(directory) => (format!("directory {directory}"), local(directory)?),
        None => cloud(url, settings)?,
    };
    let store = Rooted {
        inner,
        directory: directory(url).map(Into::into),
        missing: MissingRoot::new(&root, setting),
    };
    Ok((Arc::new(store), prefix))
}

/// Like [`open`], but a missing directory is the error [`ObjectsError::NoStore`].
pub(super) fn open_existing(
    url: &str,
    settings: &[Setting],
    setting: &str,
) -> Result<Place, ObjectsError> {
    match directory(url) {
        Some(directory) if matches!(std::fs::exists(directory), Ok(false)) => {
            let MissingRoot(reason) = MissingRoot::new(&format!("directory {directory}"), setting);
            Err(ObjectsError::NoStore(reason))
        }
        _ => open(url, settings, setting),
    }
}

/// Opens a bucket or a container, and also returns its description.
fn cloud(url: &str, settings: &[Setting]) -> Result<(String, Place), ObjectsError> {
    let (scheme, rest) = url.split_once("://").unwrap_or_default();
    let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
    if bucket.is_empty() || rest.contains('?') {
        return Err(invalid(
            "the URL must be `file:DIRECTORY`, `s3://BUCKET/PREFIX` or `az://CONTAINER/PREFIX`, without parameters",
        ));
    }
    let (kind, store) = match scheme {
        "s3" => ("bucket", s3(bucket, settings)?),
        "az" => ("container", azure(bucket, settings)?),
        _ => {
            return Err(invalid(
                "the URL must start with `file:`, `s3://` or `az://`",
            ));
        }
    };
    let prefix = Path::parse(prefix).map_err(|error| invalid(&error.to_string()))?;
    Ok((format!("{kind} {bucket}"), (store, prefix)))
}

/// Place of an object in an object store.
pub fn at((store, prefix): &Place, key: &str) -> Place {
    (Arc::clone(store), join(prefix, key))
}

/// Checks that an object store exists and can be read. If so, the error of an earlier request concerns one object only.
///
/// # Errors
/// [`ObjectsError::NoStore`], or [`ObjectsError::Unavailable`], also if the store rejects the credentials.
pub async fn probe((store, prefix): &Place) -> Result<(), ObjectsError> {
    match store.get(&join(prefix, "ping")).await {
        Ok(_) | Err(object_store::Error::NotFound { .. }) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// Path of an object below a prefix.
pub(super) fn join(prefix: &Path, key: &str) -> Path {
    key.split('/').fold(prefix.clone(), Path::join)
}

/// Place of a local file.
///
/// # Errors
/// [`ObjectsError::Config`] if the path has no file name, or if its directory cannot be created.
pub fn file(path: &std::path::Path) -> Result<Place, ObjectsError> {
    let (directory, name) = (
        path.parent(),
        path.file_name().and_then(|name| name.to_str()),
    );
    let (Some(directory), Some(name)) = (directory, name) else {
        return Err(invalid("the path has no file name"));
    };
    let directory = local(&directory.display().to_string())?;
    Ok(at(&directory, name))
}

/// Opens a local directory. Writes are synchronized to disk.
///
/// # Errors
/// [`ObjectsError::Config`] if the directory cannot be created.
pub fn local(directory: &str) -> Result<Place, ObjectsError> {
    let cannot = |error: &dyn std::error::Error| invalid(&format!("{directory}: {error}"));
    std::fs::create_dir_all(directory).map_err(|error| cannot(&error))?;
    let store = LocalFileSystem::new_with_prefix(directory).map_err(|error| cannot(&error))?;
    Ok((Arc::new(store.with_fsync(true)), Path::default()))
}

#[cfg(feature = "s3")]
fn s3(bucket: &str, settings: &[Setting]) -> Result<Arc<dyn ObjectStore>, ObjectsError> {
    use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};

    let endpoints = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_ENDPOINT"];
    check_plain_http(settings, &endpoints, "AWS_ALLOW_HTTP")?;
    let mut builder = AmazonS3Builder::new();
    for (name, value) in settings.iter().filter(|(name, _)| name.starts_with("AWS_")) {
        if let Ok(key) = name.to_ascii_lowercase().parse::<AmazonS3ConfigKey>() {
            builder = builder.with_config(key, value);
        }
    }
    let builder = builder
        .with_retry(retries())
        .with_http_connector(stanchion_http_client::Connector);
    let store = builder.with_bucket_name(bucket).build();
    Ok(Arc::new(
        store.map_err(|error| invalid(&error.to_string()))?,
    ))
}

#[cfg(not(feature = "s3"))]
fn s3(_bucket: &str, _settings: &[Setting]) -> Result<Arc<dyn ObjectStore>, ObjectsError> {
    Err(invalid("this build does not include the feature `s3`"))
}

#[cfg(feature = "azure")]
fn azure(container: &str, settings: &[Setting]) -> Result<Arc<dyn ObjectStore>, ObjectsError> {
    use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};

    check_plain_http(settings, &["AZURE_STORAGE_ENDPOINT"], "AZURE_ALLOW_HTTP")?;
    let mut builder = MicrosoftAzureBuilder::new();
    for (name, value) in settings.iter().filter_map(azure_setting) {
        if let Ok(key) = name.to_ascii_lowercase().parse::<AzureConfigKey>() {
            builder = builder.with_config(key, value);
        }
    }
    let builder = builder
        .with_retry(retries())
        .with_http_connector(stanchion_http_client::Connector);
    let store = builder.with_container_name(container).build();
    Ok(Arc::new(
        store.map_err(|error| invalid(&error.to_string()))?,
    ))
}

/// Selects the variables for Azure, in the form that `object_store` needs.
#[cfg(any(feature = "azure", test))]
fn azure_setting((name, value): &Setting) -> Option<(&str, &str)> {
    match name.as_str() {
        // The managed identity of Container Apps and App Service. `object_store` reads `IDENTITY_HEADER` itself.
        "IDENTITY_ENDPOINT" => Some((name, value)),
        // AKS ends it with a slash, and `object_store` adds another.
        "AZURE_AUTHORITY_HOST" => Some((name, value.trim_end_matches('/'))),
        _ => name.starts_with("AZURE_").then_some((name, value)),
    }
}

#[cfg(not(feature = "azure"))]
fn azure(_container: &str, _settings: &[Setting]) -> Result<Arc<dyn ObjectStore>, ObjectsError> {
    Err(invalid("this build does not include the feature `azure`"))
}

/// Rejects an `http://` URL in the first of the variables `endpoints` that is set, unless the variable `allow` is true.
/// `object_store` would fail each request with nothing but "builder error".
#[cfg(any(feature = "s3", feature = "azure", test))]
fn check_plain_http(
    settings: &[Setting],
    endpoints: &[&str],
    allow: &str,
) -> Result<(), ObjectsError> {
    // The spellings that `object_store` accepts.
    const TRUE: [&str; 5] = ["true", "1", "on", "yes", "y"];
    let find = |wanted: &str| settings.iter().find(|(name, _)| name == wanted);
    let is_allowed =
        find(allow).is_some_and(|(_, value)| TRUE.contains(&value.to_ascii_lowercase().as_str()));
    match endpoints.iter().find_map(|name| find(name)) {
        Some((name, url)) if url.starts_with("http://") && !is_allowed => Err(invalid(&format!(
            "{name} is not encrypted; use https://, or set {allow}=true if you trust the network"
        ))),
        _ => Ok(()),
    }
}

/// Up to three retries within ten seconds, so that clients get an error soon; jobs have their own retries. The timeout of an
/// attempt is 30 s, and that of a connection 5 s, as in the library.
#[cfg(any(feature = "s3", feature = "azure"))]
fn retries() -> object_store::RetryConfig {
    object_store::RetryConfig {
        max_retries: 3,
        retry_timeout: std::time::Duration::from_secs(10),
        ..object_store::RetryConfig::default()
    }
}

fn invalid(reason: &str) -> ObjectsError {
    ObjectsError::Config(reason.to_owned())
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_endpoint_without_tls_names_the_variable_that_allows_it() {
        for (url, allowed, is_valid) in [
            ("http://minio", "false", false),
            ("http://minio", "0", false),
            ("http://minio", "true", true),
            ("http://minio", "On", true),
            ("https://minio", "false", true),
        ] {
            let settings = [("AWS_ENDPOINT_URL", url), ("AWS_ALLOW_HTTP", allowed)];
            let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned()));
            match super::check_plain_http(&settings, &["AWS_ENDPOINT_URL"], "AWS_ALLOW_HTTP") {
                Ok(()) => assert!(is_valid, "{url}"),
                Err(error) => {
                    assert!(!is_valid && error.to_string().contains("AWS_ALLOW_HTTP=true"));
                }
            }
        }
    }

    #[test]
    fn an_endpoint_that_another_variable_overrides_may_lack_tls() {
        let settings = [("GENERAL", "http://localstack"), ("S3", "https://minio")];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert!(super::check_plain_http(&settings, &["S3", "GENERAL"], "ALLOW").is_ok());
    }

    #[test]
    fn the_variables_of_managed_identities_reach_the_azure_client() {
        for (name, value, expected) in [
            ("IDENTITY_ENDPOINT", "http://msi/", Some("http://msi/")),
            ("AZURE_AUTHORITY_HOST", "https://id/", Some("https://id")),
            ("AZURE_CLIENT_ID", "1", Some("1")),
            ("TOKEN", "of another service", None),
        ] {
            let setting = (name.to_owned(), value.to_owned());
            assert_eq!(super::azure_setting(&setting), Some(name).zip(expected));
        }
    }
}
