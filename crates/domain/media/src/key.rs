use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::Encoding;

const ORIGINAL: &str = "o-";
const RENDITION: &str = "r-";

/// The BLAKE3 hash of a file's bytes. Written as 64 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct ContentHash(pub [u8; 32]);

impl ContentHash {
    /// Hashes a complete file.
    pub fn of(bytes: &[u8]) -> Self {
        Self(*blake3::hash(bytes).as_bytes())
    }

    /// Returns the 32 bytes of the hash.
    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

impl fmt::Display for ContentHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&blake3::Hash::from_bytes(self.0).to_hex())
    }
}

impl FromStr for ContentHash {
    type Err = InvalidKey;

    fn from_str(text: &str) -> Result<Self, InvalidKey> {
        if text.bytes().any(|byte| byte.is_ascii_uppercase()) {
            return Err(InvalidKey);
        }
        let hash = blake3::Hash::from_hex(text).map_err(|_not_hex| InvalidKey)?;
        Ok(Self(*hash.as_bytes()))
    }
}

impl From<ContentHash> for String {
    fn from(hash: ContentHash) -> Self {
        hash.to_string()
    }
}

impl TryFrom<String> for ContentHash {
    type Error = InvalidKey;

    fn try_from(text: String) -> Result<Self, InvalidKey> {
        text.parse()
    }
}

/// Incremental hash of an original.
#[derive(Clone, Debug, Default)]
pub struct Hasher(blake3::Hasher);

impl Hasher {
    /// Adds the next bytes.
    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    /// Returns the hash of all bytes that were added.
    pub fn finish(&self) -> ContentHash {
        ContentHash(*self.0.finalize().as_bytes())
    }
}

/// Name of a stored file: one path segment of ASCII letters, digits, `-` and `.`.
///
/// The name contains the hash of the file, so its content never changes and can be verified without
/// any other record. It also shows whether the file is an original. Originals are private, because
/// their metadata can contain a location.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Key {
    /// An original: `o-` and the hash of its bytes.
    Original(ContentHash),
    /// A rendition: `r-`, the hash of its bytes, and the extension of the encoding.
    Rendition(ContentHash, Encoding),
}

impl Key {
    /// Returns whether the file can be read without authorization.
    pub fn is_public(&self) -> bool {
        matches!(self, Self::Rendition(..))
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Original(hash) => write!(f, "{ORIGINAL}{hash}"),
            Self::Rendition(hash, encoding) => {
                write!(f, "{RENDITION}{hash}.{}", encoding.extension())
            }
        }
    }
}

impl FromStr for Key {
    type Err = InvalidKey;

    fn from_str(text: &str) -> Result<Self, InvalidKey> {
        if let Some(hash) = text.strip_prefix(ORIGINAL) {
            return Ok(Self::Original(hash.parse()?));
        }
        let rest = text.strip_prefix(RENDITION).ok_or(InvalidKey)?;
        let (hash, extension) = rest.split_once('.').ok_or(InvalidKey)?;
        let encoding = Encoding::ALL
            .into_iter()
            .find(|encoding| encoding.extension() == extension)
            .ok_or(InvalidKey)?;
        Ok(Self::Rendition(hash.parse()?, encoding))
    }
}

/// Error for a string that is not a valid [`Key`] or [`ContentHash`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid image key")]
pub struct InvalidKey;
