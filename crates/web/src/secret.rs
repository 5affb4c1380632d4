//! Secrets in cookies and links.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

/// 256 secret bits. The type implements neither `Debug` nor `Display`, so it cannot end up in a log
/// by accident.
pub struct Secret(pub [u8; 32]);

impl Secret {
    /// Returns 43 characters that need no escaping in a URL or a cookie.
    pub fn encode(&self) -> String {
        URL_SAFE_NO_PAD.encode(self.0)
    }

    /// Parses the result of [`Secret::encode`].
    pub fn decode(text: &str) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        bytes.try_into().ok().map(Self)
    }
}
