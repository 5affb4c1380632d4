use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, ED25519, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents,
    UnparsedPublicKey,
};
use serde::Deserialize;

/// Maximum number of keys in a set. Further keys are ignored.
const MAX_KEYS: usize = 64;

/// Supported signature algorithm (RFC 7518 and RFC 8037).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub(crate) enum Algorithm {
    RS256,
    ES256,
    EdDSA,
}

/// Public keys that verify tokens. Each key has one algorithm, so that a token cannot choose how
/// its signature is verified.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeySet(Vec<VerifyingKey>);

#[derive(Clone, Debug)]
pub(crate) struct VerifyingKey {
    kid: Option<String>,
    algorithm: Algorithm,
    key: PublicKey,
}

#[derive(Clone, Debug)]
enum PublicKey {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    Curve(UnparsedPublicKey<Vec<u8>>),
}

#[derive(Deserialize)]
struct Document {
    keys: Vec<serde_json::Value>,
}

/// Supported JSON Web Key (RFC 7517).
#[derive(Deserialize)]
struct Jwk {
    kid: Option<String>,
    r#use: Option<String>,
    alg: Option<Algorithm>,
    #[serde(flatten)]
    parameters: Parameters,
}

/// Symmetric keys are not supported: everyone who can read the set could sign tokens with them.
#[derive(Deserialize)]
#[serde(tag = "kty")]
enum Parameters {
    #[serde(rename = "RSA")]
    Rsa { n: String, e: String },
    #[serde(rename = "EC")]
    Ec { crv: String, x: String, y: String },
    #[serde(rename = "OKP")]
    Okp { crv: String, x: String },
}

impl KeySet {
    /// Parses a JWK set (RFC 7517). Unsupported keys and encryption keys are ignored.
    pub(crate) fn parse(document: &[u8]) -> Result<Self, serde_json::Error> {
        let document: Document = serde_json::from_slice(document)?;
        let keys = document.keys.into_iter();
        let keys = keys.filter_map(|key| VerifyingKey::new(serde_json::from_value(key).ok()?));
        Ok(Self(keys.take(MAX_KEYS).collect()))
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Finds the key of a token. A token without a `kid` requires that the set has one key of its
    /// algorithm.
    pub(crate) fn find(&self, kid: Option<&str>, algorithm: Algorithm) -> Option<&VerifyingKey> {
        let mut matching = self.0.iter().filter(|key| {
            key.algorithm == algorithm && kid.is_none_or(|kid| key.kid.as_deref() == Some(kid))
        });
        let first = matching.next()?;
        matching.next().is_none().then_some(first)
    }
}

impl VerifyingKey {
    fn new(jwk: Jwk) -> Option<Self> {
        let (algorithm, key) = match jwk.parameters {
            Parameters::Rsa { n, e } => {
                let n = unsigned(&n)?;
                let e = unsigned(&e)?;
                // RFC 7518 §3.3 requires 2,048 bits.
                let is_long = n.len() >= 256;
                let key = PublicKey::Rsa(RsaPublicKeyComponents { n, e });
                is_long.then_some((Algorithm::RS256, key))?
            }
            Parameters::Ec { crv, x, y } if crv == "P-256" => {
                let point = [vec![4], decode(&x)?, decode(&y)?].concat();
                let key = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point);
                (Algorithm::ES256, PublicKey::Curve(key))
            }
            Parameters::Okp { crv, x } if crv == "Ed25519" => {
                let key = UnparsedPublicKey::new(&ED25519, decode(&x)?);
                (Algorithm::EdDSA, PublicKey::Curve(key))
            }
            Parameters::Ec { .. } | Parameters::Okp { .. } => return None,
        };
        let is_for_signatures = jwk.r#use.is_none_or(|usage| usage == "sig");
        let is_consistent = jwk.alg.is_none_or(|declared| declared == algorithm);
        (is_for_signatures && is_consistent).then_some(Self {
            kid: jwk.kid,
            algorithm,
            key,
        })
    }

    /// Checks whether `signature` is a valid signature of `message`.
    pub(crate) fn verifies(&self, message: &[u8], signature: &[u8]) -> bool {
        let verified = match &self.key {
            PublicKey::Rsa(key) => key.verify(&RSA_PKCS1_2048_8192_SHA256, message, signature),
            PublicKey::Curve(key) => key.verify(message, signature),
        };
        verified.is_ok()
    }
}

/// Decodes base64url without padding (RFC 7515 §2).
pub(super) fn decode(text: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(text).ok()
}

/// Decodes a big-endian number. Some issuers send leading zeros.
fn unsigned(text: &str) -> Option<Vec<u8>> {
    let bytes = decode(text)?.into_iter();
    Some(bytes.skip_while(|byte| *byte == 0).collect())
}
