//! Database URLs with the meaning of libpq. `sqlx` alone accepts one host, and ignores unknown parameters.

use std::collections::BTreeMap;
use std::path::PathBuf;

use sqlx::postgres::{PgConnectOptions, PgSslMode};
use stanchion_kernel::settings::check_password;

use super::hosts::Hosts;
use crate::StoreError;

const SUPPORTED: &str = "application_name, dbname, host, hostaddr, options, password, port, \
    sslcert, sslkey, sslmode, sslrootcert, target_session_attrs, user";

/// Variables with which libpq demands a protection that `sqlx` lacks.
const UNSUPPORTED_VARIABLES: &str = "PGCHANNELBINDING PGGSSENCMODE PGREQUIREAUTH PGREQUIREPEER PGREQUIRESSL PGSSLCRL PGSSLCRLDIR PGSSLMINPROTOCOLVERSION";

/// Files with the certificate authorities of the operating system: Debian and Alpine, Red Hat, SUSE, macOS.
const SYSTEM_ROOTS: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// Names with their values, which are still percent-encoded.
type Parameters = BTreeMap<String, String>;

/// Parses a URL. Errors contain no values, because those can be secrets.
pub(super) fn parse(url: &str) -> Result<Hosts, StoreError> {
    for name in UNSUPPORTED_VARIABLES.split(' ') {
        if std::env::var(name).is_ok_and(|value| !["", "0", "disable", "prefer"].contains(&&*value))
        {
            return Err(StoreError::Config(format!(
                "{name} is not supported: unset it, and use `sslmode=verify-full`"
            )));
        }
    }
    check_password(url).map_err(invalid)?;
    let mut parameters = parameters(url)?;
    let mut take = |name| parameters.remove(name).unwrap_or_default();
    let hosts = take("host");
    let ports = take("port");
    let needs_writable = match &*take("target_session_attrs") {
        "" => false,
        "read-write" => true,
        _ => return Err(invalid("`target_session_attrs` must be read-write")),
    };
    let count = hosts.split(',').count();
    if ![1, count].contains(&ports.split(',').count()) {
        return Err(invalid("`port` needs one value, or one for each host"));
    }
    if count > 1 && parameters.contains_key("hostaddr") {
        return Err(invalid("`hostaddr` needs a single host"));
    }
    let addresses = hosts.split(',').zip(ports.split(',').cycle());
    let all = addresses.map(|(host, port)| {
        parameters.insert("host".to_owned(), host.to_owned());
        parameters.insert("port".to_owned(), port.to_owned());
        options(&parameters)
    });
    Ok(Hosts {
        all: all.collect::<Result<_, _>>()?,
        needs_writable,
    })
}

/// Converts all parts of a URL to parameters. As in libpq, the last value of a name applies.
fn parameters(url: &str) -> Result<Parameters, StoreError> {
    let (_scheme, rest) = url
        .split_once("://")
        .ok_or_else(|| invalid("`://` is missing"))?;
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (authority, dbname) = rest.split_once('/').unwrap_or((rest, ""));
    let (login, addresses) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let addresses = addresses.split(',').map(|address| {
        // An IPv6 address is in brackets.
        let split = address.rsplit_once(':').filter(|_| !address.ends_with(']'));
        let (host, port) = split.unwrap_or((address, ""));
        (host.trim_matches(['[', ']']), port)
    });
    let (hosts, ports): (Vec<_>, Vec<_>) = addresses.unzip();
    let hosts = hosts.join(",");
    let ports = ports.join(",");
    let mut pairs = vec![("host", &*hosts), ("port", &ports), ("dbname", dbname)];
    pairs.extend([("user", user), ("password", password)]);
    // `sqlx` would ignore an invalid mode in the environment.
    let mode = std::env::var("PGSSLMODE").ok();
    pairs.extend(mode.as_deref().map(|mode| ("sslmode", mode)));
    for pair in query.split_terminator('&') {
        let (name, value) = pair
            .split_once('=')
            .ok_or_else(|| invalid("a parameter has no `=`"))?;
        if !SUPPORTED.split(", ").any(|supported| supported == name) {
            // The `?` or the `&` may belong to a password.
            let is_secret = query.contains('@') || query.contains("password=");
            let name = if is_secret { "***" } else { name };
            return Err(invalid(&format!(
                "`{name}` is not one of the parameters {SUPPORTED}"
            )));
        }
        pairs.push((name, value));
    }
    let owned = |(name, value): (&str, &str)| (name.to_owned(), value.to_owned());
    Ok(pairs.into_iter().map(owned).collect())
}

/// Returns the options for one host, unless `sqlx` would protect the connection less than libpq.
fn options(parameters: &Parameters) -> Result<PgConnectOptions, StoreError> {
    let mut url = "postgres:///?".to_owned();
    for (name, value) in parameters {
        // An empty value selects the default, but an empty mode is an error.
        if !value.is_empty() || name == "sslmode" {
            let value = value
                .replace('+', "%2B")
                .replace('#', "%23")
                .replace('&', "%26");
            url.extend([name, "=", &value, "&"]);
        }
    }
    let options: PgConnectOptions = url.parse().map_err(|error| invalid(&format!("{error}")))?;
    let root = parameters.get("sslrootcert").cloned();
    let root = root.or_else(|| std::env::var("PGSSLROOTCERT").ok());
    let has_root = root.is_some();
    let is_system = root.as_deref() == Some("system");
    let has_mode = parameters.contains_key("sslmode");
    match options.get_ssl_mode() {
        mode if is_system && (!has_mode || matches!(mode, PgSslMode::VerifyFull)) => {
            Ok(with_system_roots(options))
        }
        // `sqlx` never encrypts with `allow`. It always trusts the public authorities, so that `verify-ca` accepts any website.
        PgSslMode::Allow | PgSslMode::VerifyCa => Err(invalid(
            "`sslmode` must be disable, prefer, require or verify-full",
        )),
        PgSslMode::Disable if !is_system => Ok(options),
        PgSslMode::Disable | PgSslMode::Prefer | PgSslMode::Require if has_root => Err(invalid(
            "`sslrootcert` and PGSSLROOTCERT need `sslmode=verify-full`",
        )),
        _ => Ok(options),
    }
}

/// Verifies the server with the authorities of the operating system, in addition to the public ones that `sqlx` contains.
fn with_system_roots(options: PgConnectOptions) -> PgConnectOptions {
    let options = options.ssl_mode(PgSslMode::VerifyFull);
    let mut installed = SYSTEM_ROOTS.iter().map(PathBuf::from);
    let given = std::env::var_os("SSL_CERT_FILE").filter(|file| !file.is_empty());
    let given = given.map(PathBuf::from);
    match given.or_else(|| installed.find(|file| file.is_file())) {
        Some(file) => options.ssl_root_cert(file),
        None => options.ssl_root_cert_from_pem(Vec::new()),
    }
}

fn invalid(reason: &str) -> StoreError {
    StoreError::Config(format!("invalid URL: {reason}"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn lists_and_special_characters_are_read_as_in_libpq() {
        stanchion_testkit::in_clean_environment(|| {
            let hosts = super::parse("postgres://a+b&c%40@[::1],h:7,%2Frun/d#?port=1,2,3").unwrap();
            let names: Vec<_> = hosts.all.iter().map(super::super::hosts::name).collect();
            assert_eq!(names, ["::1:1", "h:2", "/run"]);
            assert_eq!(hosts.current().get_username(), "a+b&c@");
            assert_eq!(hosts.current().get_database(), Some("d#"));
        });
    }
}
