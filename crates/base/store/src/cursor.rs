//! Cursors for lists. A cursor contains the position where a page ended and a keyed hash, so that
//! the server accepts only its own cursors, and only for the query that they were created for.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Largest length of a cursor, in bytes. Only a position in the change feed with several hundred
/// running transactions is longer than 1 KiB.
const MAX_TEXT: usize = 8_192;
const CHECK: usize = 16;

/// Writes and reads cursors. All servers of a database share the key.
#[derive(Clone)]
pub struct Cursors {
    key: [u8; 32],
}

impl std::fmt::Debug for Cursors {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Cursors")
    }
}

impl Cursors {
    /// Creates cursors with a secret key.
    pub fn new(key: [u8; 32]) -> Self {
        Self { key }
    }

    /// Writes a cursor: 128 bits of a keyed hash of query and position, then the position, in
    /// Base64.
    pub fn write(&self, fingerprint: &[u8; 16], position: &impl Serialize) -> String {
        let position = serde_json::to_vec(position).unwrap_or_default();
        let mut bytes = self.check(fingerprint, &position).to_vec();
        bytes.extend_from_slice(&position);
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// Reads a cursor. Returns `None` if it was not signed with this secret key, or was created for
    /// another query.
    pub fn read<T: DeserializeOwned>(&self, fingerprint: &[u8; 16], text: &str) -> Option<T> {
        if text.len() > MAX_TEXT {
            return None;
        }
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (given, position) = bytes.split_first_chunk::<CHECK>()?;
        // The comparison of BLAKE3 hashes takes constant time.
        let padded = |check: &[u8; CHECK]| {
            let mut padded = [0; 32];
            padded[..CHECK].copy_from_slice(check);
            blake3::Hash::from_bytes(padded)
        };
        if padded(given) != padded(&self.check(fingerprint, position)) {
            return None;
        }
        serde_json::from_slice(position).ok()
    }

    fn check(&self, fingerprint: &[u8; 16], position: &[u8]) -> [u8; CHECK] {
        let mut hasher = blake3::Hasher::new_keyed(&self.key);
        hasher.update(fingerprint);
        hasher.update(position);
        let mut check = [0; CHECK];
        hasher.finalize_xof().fill(&mut check);
        check
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn cursors() -> Cursors {
        Cursors::new([7; 32])
    }

    fn read(text: &str) -> Option<(String, i64)> {
        cursors().read(&[1; 16], text)
    }

    #[test]
    fn a_cursor_with_another_query_or_key_is_rejected() {
        let position = ("lamp".to_owned(), 5);
        let text = cursors().write(&[1; 16], &position);
        assert_eq!(read(&text), Some(position));
        assert_eq!(cursors().read::<(String, i64)>(&[2; 16], &text), None);
        let other = Cursors::new([8; 32]);
        assert_eq!(other.read::<(String, i64)>(&[1; 16], &text), None);
    }

    proptest! {
        #[test]
        fn an_invented_cursor_is_rejected(text in ".{0,300}") {
            prop_assert!(read(&text).is_none());
        }

        #[test]
        fn a_cursor_with_one_changed_byte_is_rejected(at in 0_usize..40, to in 0_u8..64) {
            let mut text = cursors().write(&[1; 16], &("lamp", 5)).into_bytes();
            let at = at % text.len();
            let alphabet = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
            prop_assume!(text[at] != alphabet[usize::from(to)]);
            text[at] = alphabet[usize::from(to)];
            prop_assert!(read(&String::from_utf8(text).unwrap()).is_none());
        }
    }
}
