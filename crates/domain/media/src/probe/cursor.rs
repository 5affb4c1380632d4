use crate::{Extent, Format, MediaError};

/// Position in the bytes of an image.
///
/// A read after the end returns [`MediaError::PrefixTooShort`] for a prefix and
/// [`MediaError::Truncated`] for a whole image.
#[derive(Clone, Copy)]
pub(super) struct Cursor<'a> {
    bytes: &'a [u8],
    at: usize,
    extent: Extent,
    format: Format,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(bytes: &'a [u8], extent: Extent, format: Format) -> Self {
        Self {
            bytes,
            at: 0,
            extent,
            format,
        }
    }

    /// Returns the number of all bytes.
    pub(super) fn len(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// Returns the index of the next byte.
    pub(super) fn at(&self) -> u64 {
        self.at as u64
    }

    /// Returns the number of remaining bytes.
    pub(super) fn left(&self) -> usize {
        self.bytes.len() - self.at
    }

    /// Returns a cursor for a part of the bytes.
    pub(super) fn within<'b>(&self, part: &'b [u8]) -> Cursor<'b> {
        Cursor::new(part, self.extent, self.format)
    }

    /// Returns whether the bytes are only the beginning of an image.
    pub(super) fn is_prefix(&self) -> bool {
        self.extent == Extent::Prefix
    }

    pub(super) fn take(&mut self, count: usize) -> Result<&'a [u8], MediaError> {
        let rest = self.bytes.get(self.at..).unwrap_or_default();
        let taken = rest.get(..count).ok_or_else(|| self.too_short())?;
        self.at += count;
        Ok(taken)
    }

    pub(super) fn skip(&mut self, count: usize) -> Result<(), MediaError> {
        self.take(count).map(|_skipped| ())
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], MediaError> {
        let taken = self.take(N)?;
        taken.try_into().map_err(|_never| self.too_short())
    }

    pub(super) fn byte(&mut self) -> Result<u8, MediaError> {
        Ok(self.array::<1>()?[0])
    }

    pub(super) fn be16(&mut self) -> Result<u16, MediaError> {
        Ok(u16::from_be_bytes(self.array()?))
    }

    pub(super) fn be32(&mut self) -> Result<u32, MediaError> {
        Ok(u32::from_be_bytes(self.array()?))
    }

    pub(super) fn le16(&mut self) -> Result<u16, MediaError> {
        Ok(u16::from_le_bytes(self.array()?))
    }

    pub(super) fn le24(&mut self) -> Result<u32, MediaError> {
        let [low, middle, high] = self.array()?;
        Ok(u32::from_le_bytes([low, middle, high, 0]))
    }

    pub(super) fn le32(&mut self) -> Result<u32, MediaError> {
        Ok(u32::from_le_bytes(self.array()?))
    }

    /// Skips all bytes up to and including the next `value`.
    pub(super) fn skip_past(&mut self, value: u8) -> Result<(), MediaError> {
        let rest = self.bytes.get(self.at..).unwrap_or_default();
        let found = rest.iter().position(|&byte| byte == value);
        self.at += found.ok_or_else(|| self.too_short())? + 1;
        Ok(())
    }

    pub(super) fn malformed(&self, reason: impl std::fmt::Display) -> MediaError {
        MediaError::malformed(self.format, reason)
    }

    pub(super) fn unsupported(&self, reason: impl std::fmt::Display) -> MediaError {
        MediaError::unsupported(self.format, reason)
    }

    /// Returns the error for missing bytes.
    pub(super) fn too_short(&self) -> MediaError {
        match self.extent {
            Extent::Prefix => MediaError::PrefixTooShort,
            Extent::Whole => MediaError::Truncated {
                format: self.format,
            },
        }
    }
}

/// Counter that fails above a maximum.
pub(super) struct Counter {
    left: u32,
    error: MediaError,
}

impl Counter {
    pub(super) fn parts(format: Format, parts: &str, max: u32) -> Self {
        Self {
            left: max,
            error: MediaError::TooManyParts {
                format,
                parts: parts.to_owned(),
                max,
            },
        }
    }

    pub(super) fn frames(max: u32) -> Self {
        Self {
            left: max,
            error: MediaError::TooManyFrames { max },
        }
    }

    pub(super) fn count(&mut self) -> Result<(), MediaError> {
        self.left = self.left.checked_sub(1).ok_or_else(|| self.error.clone())?;
        Ok(())
    }
}
