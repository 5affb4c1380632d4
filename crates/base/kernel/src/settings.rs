//! Configuration sections. The macro [`section!`](crate::section) defines each key once.

mod environment;
mod url;

use std::fmt;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize, Serializer};

pub use environment::{CREDENTIALS, read_secret_file, variables};
pub use url::{ServerUrl, check_password, redact};

/// A key of the configuration.
#[derive(Debug)]
pub struct Key {
    /// Section and key, as in `server.listen`. A section that exists once for each name has `NAME`
    /// in between.
    pub name: &'static str,
    /// Valid values.
    pub kind: Kind,
    /// Documentation of the key, in Markdown.
    pub about: &'static str,
}

impl Key {
    /// Environment variable that overrides this key.
    pub fn variable(&self) -> String {
        let upper = self.name.to_ascii_uppercase().replace('.', "__");
        format!("STANCHION_{upper}")
    }
}

/// Valid values of a key.
#[derive(Debug)]
pub enum Kind {
    /// A non-empty string.
    Text,
    /// `address:port`.
    Address,
    /// The path of a file.
    Path,
    /// The path of a file, or a URL with `https://` or `http://`.
    PathOrUrl,
    /// A URL with one of these schemes. Its password is never printed.
    Url(&'static [&'static str]),
    /// A list of URLs, each with one of these schemes. Their passwords are never printed.
    Urls(&'static [&'static str]),
    /// A secret of at least 32 characters. It is never printed.
    Secret,
    /// A list of such secrets.
    Secrets,
    /// A list of non-empty strings.
    Strings,
    /// `true` or `false`.
    Boolean,
    /// An integer in this range.
    Integer(RangeInclusive<u64>),
    /// A list of such integers.
    Integers(RangeInclusive<u64>),
    /// One of these words.
    Choice(&'static [&'static str]),
    /// A list of these words.
    Choices(&'static [&'static str]),
    /// A list of IP networks, as in `10.0.0.0/8`.
    Networks,
    /// A list of web origins, as in `https://shop.example`.
    Origins,
    /// A list of hosts with ports, as in `10.0.0.1:7946`.
    Hosts,
    /// A list of tables with these required keys.
    Tables(&'static str),
}

/// Describes the valid values, for example `an integer from 1 to 10`.
impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Text => "a non-empty string",
            Self::Address => "an address and a port, as in \"127.0.0.1:8080\"",
            Self::Path => "a file path",
            Self::PathOrUrl => "a file path, or a URL that starts with https:// or http://",
            Self::Url(schemes) => {
                return write!(f, "a URL that starts with {}", schemes.join(" or "));
            }
            Self::Urls(schemes) => {
                return write!(f, "a list of URLs that start with {}", schemes.join(" or "));
            }
            Self::Choices(words) => return write!(f, "a list of the words {}", words.join(", ")),
            Self::Secret => "a string of at least 32 characters",
            Self::Secrets => "a list of strings of at least 32 characters",
            Self::Strings => "a list of strings",
            Self::Boolean => "true or false",
            Self::Integer(range) => {
                return write!(f, "an integer from {} to {}", range.start(), range.end());
            }
            Self::Integers(range) => {
                let (min, max) = (range.start(), range.end());
                return write!(f, "a list of integers from {min} to {max}");
            }
            Self::Choice(words) => return write!(f, "one of {}", words.join(", ")),
            Self::Networks => "a list of IP networks, as in [\"10.0.0.0/8\"]",
            Self::Origins => "a list of origins, as in [\"https://shop.example\"], or [\"*\"]",
            Self::Hosts => "a list of hosts with ports, as in [\"10.0.0.1:7946\"]",
            Self::Tables(keys) => return write!(f, "a list of tables, each with {keys}"),
        })
    }
}

/// A string that is hidden in logs, errors and printed configurations.
#[derive(Clone, Deserialize, PartialEq, Eq)]
#[serde(transparent)]
pub struct Secret(String);

impl Secret {
    /// Text that is printed instead of a secret.
    pub const HIDDEN: &str = "***";

    /// Wraps a string.
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// The text itself.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Self::HIDDEN)
    }
}

impl Serialize for Secret {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(Self::HIDDEN)
    }
}

/// A key that conflicts with another one, and the reason.
pub type Conflict = (&'static str, &'static str);

/// Returns the first conflict whose condition is true.
pub fn first(found: impl IntoIterator<Item = (bool, Conflict)>) -> Option<Conflict> {
    let mut found = found.into_iter().filter(|(is_so, _)| *is_so);
    found.next().map(|(_, conflict)| conflict)
}

/// Converts a default of a library to the value of a key that ends with `_ms`.
pub fn millis(duration: std::time::Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Defines a section of the configuration: a struct, its defaults and its table of
/// [`Key`](crate::settings::Key)s.
///
/// Each key has a documentation comment, a name, a type, a default and a
/// [`Kind`](crate::settings::Kind). The comment is the documentation of the field and of the key.
/// The calling crate needs `serde`.
///
/// ```
/// stanchion_kernel::section! {
///     /// Settings of the change feed.
///     [feed] FeedSection {
///         /// Interval between two reads of the change feed.
///         poll_ms: u64 = 250, Integer(10..=500);
///     }
/// }
///
/// assert_eq!(FeedSection::default().poll_ms, 250);
/// assert_eq!(FeedSection::KEYS[0].name, "feed.poll_ms");
/// assert_eq!(FeedSection::KEYS[0].about, "Interval between two reads of the change feed.");
/// ```
#[macro_export]
macro_rules! section {
    (
        $(#[$attribute:meta])*
        [$section:ident $(. $each:ident)?] $name:ident {
            $($(#[doc = $about:literal])+ $key:ident: $type:ty = $default:expr, $kind:expr;)+
        }
    ) => {
        $(#[$attribute])*
        #[derive(Clone, Debug, PartialEq, ::serde::Deserialize, ::serde::Serialize)]
        #[serde(default, deny_unknown_fields)]
        pub struct $name {
            $($(#[doc = $about])+ pub $key: $type,)+
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $($key: $default,)+ }
            }
        }

        impl $name {
            /// Keys of this section, in the order of the reference.
            pub const KEYS: &'static [$crate::settings::Key] = {
                #[allow(unused_imports, reason = "a section does not have keys of every kind")]
                use $crate::settings::Kind::*;
                macro_rules! name {
                    ($last:ident) => { concat!(stringify!($section), $(".", stringify!($each),)? ".", stringify!($last)) };
                }
                &[$($crate::settings::Key {
                    name: name!($key),
                    kind: $kind,
                    about: concat!($($about),+).trim_ascii_start(),
                },)+]
            };
        }
    };
}
