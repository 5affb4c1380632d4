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

/// Opens `file:DIRECTORY`, `s3://BUCKET/PREFIX` or `az://CONTAINER/PREFIX`, and creates a missing
/// directory.
///
/// While the directory, bucket or container does not exist, requests fail with an error that
/// converts to [`ObjectsError::NoStore`]. That error tells the operator to correct `setting`.
///
/// # Errors
/// [`ObjectsError::Config`] if the URL or a setting is invalid, or if the directory cannot be
/// created.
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
    match missing_directory(url) {
        Some(directory) => {
            let MissingRoot(reason) = MissingRoot::new(&format!("directory {directory}"), setting);
            Err(ObjectsError::NoStore(reason))
        }
        None => open(url, settings, setting),
    }
}

/// Returns the directory of a `file:` URL if it does not exist.
pub fn missing_directory(url: &str) -> Option<&str> {
    directory(url).filter(|directory| matches!(std::fs::exists(directory), Ok(false)))
}

/// Opens a directory that does not exist yet, and does not create it.
pub(super) fn open_missing(directory: &str, setting: &str) -> Result<Place, ObjectsError> {
    let cannot = |error: &dyn std::error::Error| invalid(&format!("{directory}: {error}"));
    // The library needs a root that exists, so the rest of the path becomes the prefix of the keys.
    let path = std::path::absolute(directory).map_err(|error| cannot(&error))?;
    let root = path.ancestors().find(|root| root.exists()).unwrap_or(&path);
    let rest = path.strip_prefix(root).map_err(|error| cannot(&error))?;
    let prefix = Path::parse(rest.to_string_lossy()).map_err(|error| cannot(&error))?;
    let inner = LocalFileSystem::new_with_prefix(root).map_err(|error| cannot(&error))?;
    let store = Rooted {
        inner: Arc::new(inner.with_fsync(true)),
        directory: Some(directory.into()),
        missing: MissingRoot::new(&format!("directory {directory}"), setting),
    };
    Ok((Arc::new(store), prefix))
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

/// Returns the object store and the full path of the object `key`, including the prefix.
pub fn at((store, prefix): &Place, key: &str) -> Place {
    (Arc::clone(store), join(prefix, key))
}

/// Checks that an object store exists and can be read. Call it after a failed request to tell a
/// problem with one object from an outage of the whole store.
///
/// # Errors
/// [`ObjectsError::NoStore`], or [`ObjectsError::Unavailable`], also if the store rejects the
/// credentials.
pub async fn probe((store, prefix): &Place) -> Result<(), ObjectsError> {
    match store.get(&join(prefix, "ping")).await {
        Ok(_) | Err(object_store::Error::NotFound { .. }) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// Writes an object of its own and deletes it again. Returns `false` if only the deletion is
/// refused.
///
/// # Errors
/// [`ObjectsError::NoStore`], or [`ObjectsError::Unavailable`], also if the write is refused.
pub async fn try_writing((store, prefix): &Place) -> Result<bool, ObjectsError> {
    let at = join(prefix, "check");
    store
        .put(&at, "written by `stanchion serve --check`".into())
        .await?;
    match store.delete(&at).await {
        Ok(()) | Err(object_store::Error::NotFound { .. }) => Ok(true),
        Err(object_store::Error::PermissionDenied { .. }) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Path of an object below a prefix.
pub(super) fn join(prefix: &Path, key: &str) -> Path {
    key.split('/').fold(prefix.clone(), Path::join)
}

/// Opens a local file's directory as an object store, and returns it with the file's path in it.
///
/// # Errors
/// [`ObjectsError::Config`] if the path has no file name, or if its directory cannot be created.
pub fn file(path: &std::path::Path) -> Result<Place, ObjectsError> {
    let directory = path.parent();
    let name = path.file_name().and_then(|name| name.to_str());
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

    // `DeleteObjects` reports a refusal inside a successful response, `DeleteObject` by status.
    let mut builder = AmazonS3Builder::new()
        .with_client_options(timeouts())
        .with_disable_bulk_delete(true);
    for (name, value) in settings.iter().filter(|(name, _)| name.starts_with("AWS_")) {
        if let Ok(key) = name.to_ascii_lowercase().parse::<AmazonS3ConfigKey>() {
            builder = builder.with_config(key, value);
        }
    }
    let endpoint = builder
        .get_config_value(&AmazonS3ConfigKey::S3Endpoint)
        .or_else(|| builder.get_config_value(&AmazonS3ConfigKey::Endpoint));
    check_plain_http(endpoint.as_deref(), settings, "AWS_ALLOW_HTTP")?;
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

    let mut builder = MicrosoftAzureBuilder::new().with_client_options(timeouts());
    for (name, value) in settings.iter().filter_map(azure_setting) {
        if let Ok(key) = name.to_ascii_lowercase().parse::<AzureConfigKey>() {
            builder = builder.with_config(key, value);
        }
    }
    let endpoint = builder.get_config_value(&AzureConfigKey::Endpoint);
    check_plain_http(endpoint.as_deref(), settings, "AZURE_ALLOW_HTTP")?;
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
        // The managed identity of Container Apps and App Service. `object_store` reads
        // `IDENTITY_HEADER` itself.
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

/// Rejects an `http://` endpoint unless the variable `allow` is true. `object_store` would fail
/// each request with nothing but "builder error".
#[cfg(any(feature = "s3", feature = "azure"))]
fn check_plain_http(
    endpoint: Option<&str>,
    settings: &[Setting],
    allow: &str,
) -> Result<(), ObjectsError> {
    // The spellings that `object_store` accepts. Its parser is private.
    const TRUE: [&str; 5] = ["true", "1", "on", "yes", "y"];
    let is_allowed = settings
        .iter()
        .any(|(name, value)| name == allow && TRUE.contains(&value.to_ascii_lowercase().as_str()));
    if endpoint.is_some_and(|url| url.starts_with("http://")) && !is_allowed {
        return Err(invalid(&format!(
            "the endpoint is not encrypted; use https://, or set {allow}=true if you trust the network"
        )));
    }
    Ok(())
}

/// A request fails after 30 s without a response or a further byte of it. It has no total timeout,
/// because an object can have any size.
#[cfg(any(feature = "s3", feature = "azure"))]
fn timeouts() -> object_store::ClientOptions {
    object_store::ClientOptions::new()
        .with_timeout_disabled()
        .with_read_timeout(std::time::Duration::from_secs(30))
}

/// Up to three retries within ten seconds, so that clients get an error soon; jobs have their own
/// retries.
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
    /// Whether opening `url` fails with an error that names `allow`. Each of the `variables` is
    /// `NAME=VALUE`.
    #[cfg(any(feature = "s3", feature = "azure"))]
    fn asks_for(allow: &str, url: &str, variables: &str) -> bool {
        let pairs = variables
            .split(' ')
            .map(|pair| pair.split_once('=').unwrap());
        let settings: Vec<_> = pairs
            .map(|(name, value)| (name.into(), value.into()))
            .collect();
        let Err(error) = super::open(url, &settings, "media.url") else {
            return false;
        };
        assert!(error.to_string().contains(allow), "{variables}: {error}");
        true
    }

    #[test]
    #[cfg(feature = "s3")]
    fn the_s3_endpoint_in_use_needs_tls_or_a_permission() {
        for variables in [
            "AWS_ENDPOINT=http://a",
            "AWS_ENDPOINT_URL=http://a AWS_ALLOW_HTTP=0",
            "AWS_ENDPOINT_URL_S3=http://a AWS_ENDPOINT_URL=https://b",
            "AWS_ENDPOINT_URL=https://a AWS_ENDPOINT=http://b",
        ] {
            assert!(asks_for("AWS_ALLOW_HTTP", "s3://a", variables));
        }
        for variables in [
            "AWS_ENDPOINT=https://a",
            "AWS_ENDPOINT_URL=http://a AWS_ALLOW_HTTP=On",
            "AWS_ENDPOINT_URL_S3=https://a AWS_ENDPOINT_URL=http://b",
        ] {
            assert!(!asks_for("AWS_ALLOW_HTTP", "s3://a", variables));
        }
    }

    #[test]
    #[cfg(feature = "azure")]
    fn the_azure_endpoint_needs_tls_under_each_of_its_names() {
        for name in ["AZURE_STORAGE_ENDPOINT", "AZURE_ENDPOINT"] {
            let variables = format!("AZURE_STORAGE_ACCOUNT_NAME=shop {name}=http://a");
            assert!(asks_for("AZURE_ALLOW_HTTP", "az://a", &variables));
        }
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
