//! Database URLs with the meaning of libpq. The driver alone knows neither the `PG*` variables nor
//! certificates.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use percent_encoding::percent_decode_str;
use stanchion_kernel::settings::check_password;
use tokio_postgres::Config;
use tokio_postgres::config::{ChannelBinding, SslMode};

use super::hosts::Hosts;
use super::options::Options;
use super::password_file;
use super::tls::Certificates;
use crate::StoreError;

const SUPPORTED: &str = "application_name, channel_binding, connect_timeout, dbname, host, \
    hostaddr, options, password, port, sslcert, sslkey, sslmode, sslrootcert, target_session_attrs, user";

/// Variables with which libpq demands a protection that we lack.
const UNSUPPORTED_VARIABLES: &str = "PGGSSENCMODE PGREQUIREAUTH PGREQUIREPEER PGREQUIRESSL PGSSLCRL PGSSLCRLDIR PGSSLMINPROTOCOLVERSION";

/// Directories in which a local server has its socket: Debian, macOS, and PostgreSQL's default.
const SOCKET_DIRECTORIES: [&str; 3] = ["/var/run/postgresql", "/private/tmp", "/tmp"];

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

/// Returns the options for one host. A parameter that is missing or empty comes from the
/// environment.
fn options(parameters: &Parameters) -> Result<Options, StoreError> {
    let in_url = |name: &str| {
        let value = percent_decode_str(parameters.get(name)?).decode_utf8_lossy();
        Some(value.into_owned())
    };
    let is_set = |value: &String| !value.is_empty();
    let in_environment = |variable: &str| std::env::var(variable).ok();
    let get = |name, variable| {
        in_url(name)
            .filter(is_set)
            .or_else(|| in_environment(variable).filter(is_set))
    };

    let port = match in_url("port").filter(is_set) {
        Some(port) => port
            .parse()
            .map_err(|_| invalid("`port` must be a number up to 65535"))?,
        None => in_environment("PGPORT")
            .and_then(|port| port.parse().ok())
            .unwrap_or(5432),
    };
    let address = get("hostaddr", "PGHOSTADDR");
    let host = get("host", "PGHOST").unwrap_or_else(|| default_host(port, address.is_some()));
    let host = host.trim_matches(['[', ']']);
    let is_socket = host.starts_with('/');
    let user = get("user", "PGUSER").or_else(|| whoami::username().ok());
    let user = user.ok_or_else(|| invalid("the user is missing"))?;
    let database = get("dbname", "PGDATABASE").unwrap_or_else(|| user.clone());
    let password = get("password", "PGPASSWORD").or_else(|| {
        let find = |host| password_file::find([host, &port.to_string(), &database, &user]);
        find(host).or_else(|| is_socket.then(|| find("localhost"))?)
    });

    let mut config = Config::new();
    config
        .host(host)
        .port(port)
        .user(user)
        .dbname(database)
        .password(password.unwrap_or_default())
        .application_name(
            get("application_name", "PGAPPNAME")
                .as_deref()
                .unwrap_or("stanchion"),
        )
        .channel_binding(channel_binding(
            get("channel_binding", "PGCHANNELBINDING").as_deref(),
        )?);
    if let Some(address) = address.filter(|_| !is_socket) {
        config.hostaddr(
            address
                .parse()
                .map_err(|_| invalid("`hostaddr` must be an IP address"))?,
        );
    }
    let settings = [in_environment("PGOPTIONS"), in_url("options")];
    let settings: Vec<_> = settings.into_iter().flatten().filter(is_set).collect();
    if !settings.is_empty() {
        config.options(settings.join(" "));
    }

    // An empty mode or root is probably an unset variable in a template, so it must not turn
    // verification off.
    let mode = in_url("sslmode").or_else(|| in_environment("PGSSLMODE"));
    let named_root = in_url("sslrootcert").or_else(|| in_environment("PGSSLROOTCERT"));
    let (mode, is_verified) = protection(mode.as_deref(), named_root.as_deref())?;
    config.ssl_mode(mode);
    let certificates = match mode {
        SslMode::Disable => Certificates::default(),
        _ => Certificates {
            root: get("sslrootcert", "PGSSLROOTCERT"),
            client: get("sslcert", "PGSSLCERT"),
            key: get("sslkey", "PGSSLKEY"),
        },
    };
    // At the start, an unusable file is an error of the configuration.
    certificates.connector(is_verified)?;
    Ok(Options {
        name: if is_socket {
            host.to_owned()
        } else {
            format!("{host}:{port}")
        },
        config,
        certificates,
        is_verified,
        keeps_statements: false,
        connect_timeout: connect_timeout(get("connect_timeout", "PGCONNECT_TIMEOUT").as_deref())?,
    })
}

/// Unlike in libpq, the default is `disable`, because a proxy that ends TLS has another certificate
/// than the server.
fn channel_binding(value: Option<&str>) -> Result<ChannelBinding, StoreError> {
    match value {
        None | Some("disable") => Ok(ChannelBinding::Disable),
        Some("prefer") => Ok(ChannelBinding::Prefer),
        Some("require") => Ok(ChannelBinding::Require),
        Some(_) => Err(invalid(
            "`channel_binding` must be disable, prefer or require",
        )),
    }
}

/// Zero and negative values set no timeout of their own.
fn connect_timeout(value: Option<&str>) -> Result<Option<Duration>, StoreError> {
    let seconds: i32 = value
        .map_or(Ok(0), str::parse)
        .map_err(|_| invalid("`connect_timeout` must be an integer, in seconds"))?;
    Ok((seconds > 0).then(|| Duration::from_secs(seconds.unsigned_abs().into())))
}

fn default_host(port: u16, has_address: bool) -> String {
    let socket = format!(".s.PGSQL.{port}");
    SOCKET_DIRECTORIES
        .into_iter()
        .find(|directory| !has_address && Path::new(directory).join(&socket).exists())
        .unwrap_or("localhost")
        .to_owned()
}

/// Returns the driver's mode and whether the server is verified, unless libpq would protect the
/// connection better.
fn protection(mode: Option<&str>, root: Option<&str>) -> Result<(SslMode, bool), StoreError> {
    match (mode.map(str::to_lowercase).as_deref(), root) {
        (Some("verify-full"), _) | (None, Some("system")) => Ok((SslMode::Require, true)),
        (Some("disable"), _) if root != Some("system") => Ok((SslMode::Disable, false)),
        (None | Some("prefer"), None) => Ok((SslMode::Prefer, false)),
        (Some("require"), None) => Ok((SslMode::Require, false)),
        (None | Some("disable" | "prefer" | "require"), _) => Err(invalid(
            "`sslrootcert` and PGSSLROOTCERT need `sslmode=verify-full`",
        )),
        // The public authorities are always trusted, so `verify-ca` would accept any website.
        _ => Err(invalid(
            "`sslmode` must be disable, prefer, require or verify-full",
        )),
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
            let names: Vec<_> = hosts.all.iter().map(|host| &host.name).collect();
            assert_eq!(names, ["::1:1", "h:2", "/run"]);
            assert_eq!(hosts.current().config.get_user(), Some("a+b&c@"));
            assert_eq!(hosts.current().config.get_dbname(), Some("d#"));
        });
    }
}
