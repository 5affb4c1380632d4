use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::error::Invalid;

/// Maximum length of the name of a queue or kind, in characters.
pub const MAX_NAME: usize = 64;
/// Maximum length of the name of a worker, in characters.
pub const MAX_WORKER: usize = 128;
/// Separates a worker's name from its owner. It is not printable, so no name contains it.
const OWNER_SEPARATOR: char = '\t';

/// Name of a queue: 1 to [`MAX_NAME`] of `a`–`z`, `0`–`9`, `-`, `_` and `.`, starting with a
/// letter.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct QueueName(Arc<str>);

/// Kind of a job, which selects its handler. The same characters as in a [`QueueName`] are allowed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Kind(Arc<str>);

/// Name of a worker: 1 to [`MAX_WORKER`] printable ASCII characters. The database counts the jobs
/// held under each name, so that a job suspected of a crash can run with fewer others, or alone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Worker(Arc<str>);

/// Priority of a job, from 0 (most urgent) to 9.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Priority(u8);

fn is_name(text: &str) -> bool {
    let is_allowed =
        |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_' | '.');
    text.len() <= MAX_NAME
        && text.starts_with(|c: char| c.is_ascii_lowercase())
        && text.chars().all(is_allowed)
}

fn is_printable(text: &str) -> bool {
    (1..=MAX_WORKER).contains(&text.len()) && text.bytes().all(|byte| (b' '..=b'~').contains(&byte))
}

impl Kind {
    /// Hashes the kind together with some bytes.
    pub(super) fn hash_with(&self, bytes: &[u8]) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new();
        hasher.update(self.0.as_bytes());
        // Names contain no NUL, so it marks the end of the kind.
        hasher.update(&[0]);
        hasher.update(bytes);
        *hasher.finalize().as_bytes()
    }
}

impl Worker {
    /// Makes the name private to `owner`, such as an API key. If another owner uses the same name,
    /// the two count as different workers, so a suspect that one of them runs cannot keep the other
    /// from claiming jobs. A job's `worker` field shows the name without the owner.
    #[must_use]
    pub fn owned_by(&self, owner: &str) -> Self {
        let hash = blake3::hash(owner.as_bytes()).to_hex();
        Self(format!("{self}{OWNER_SEPARATOR}{}", &hash[..32]).into())
    }

    pub(crate) fn stored(text: &str) -> Self {
        Self(text.into())
    }

    /// Reduces a stored worker to its name.
    pub(crate) fn remove_owner(stored: &mut String) {
        stored.truncate(stored.find(OWNER_SEPARATOR).unwrap_or(stored.len()));
    }
}

impl Priority {
    /// Most urgent priority.
    pub const MOST_URGENT: Self = Self(0);
    /// Default priority.
    pub const NORMAL: Self = Self(4);
    /// Least urgent priority.
    pub const LEAST_URGENT: Self = Self(9);

    /// Checks a priority.
    ///
    /// # Errors
    /// [`Invalid::Priority`].
    pub fn new(level: u8) -> Result<Self, Invalid> {
        let checked = (level <= Self::LEAST_URGENT.0).then_some(Self(level));
        checked.ok_or(Invalid::Priority)
    }

    /// Returns all priorities, the most urgent first.
    pub fn all() -> impl Iterator<Item = Self> {
        (Self::MOST_URGENT.0..=Self::LEAST_URGENT.0).map(Self)
    }

    /// Returns the number, 0 to 9.
    #[must_use]
    pub fn level(self) -> u8 {
        self.0
    }
}

impl Default for Priority {
    fn default() -> Self {
        Self::NORMAL
    }
}

impl fmt::Display for Priority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Serialize for Priority {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u8(self.0)
    }
}

impl<'de> Deserialize<'de> for Priority {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::new(u8::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

macro_rules! names {
    ($($name:ident: $is_valid:ident or $error:ident,)*) => {
        $(
            impl $name {
                /// Checks a name.
                ///
                /// # Errors
                #[doc = concat!("[`Invalid::", stringify!($error), "`].")]
                pub fn new(name: &str) -> Result<Self, Invalid> {
                    let checked = $is_valid(name).then(|| Self(name.into()));
                    checked.ok_or(Invalid::$error)
                }

                /// Returns the name as text.
                #[must_use]
                pub fn as_str(&self) -> &str {
                    &self.0
                }
            }

            impl fmt::Display for $name {
                fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                    f.write_str(&self.0)
                }
            }

            impl std::str::FromStr for $name {
                type Err = Invalid;

                fn from_str(text: &str) -> Result<Self, Invalid> {
                    Self::new(text)
                }
            }

            impl Serialize for $name {
                fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                    serializer.serialize_str(&self.0)
                }
            }

            impl<'de> Deserialize<'de> for $name {
                fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                    let text = std::borrow::Cow::<'de, str>::deserialize(deserializer)?;
                    Self::new(&text).map_err(de::Error::custom)
                }
            }
        )*
    };
}

names! {
    QueueName: is_name or Queue,
    Kind: is_name or Kind,
    Worker: is_printable or Worker,
}
