use rcgen::{CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair};

/// A new certificate for `127.0.0.1` and `localhost`, with the certificate authority that signed
/// it.
#[derive(Clone, Debug)]
pub struct Certificate {
    /// Certificate of the authority in PEM format. Clients must trust it.
    pub authority: String,
    /// Certificate of the server in PEM format.
    pub certificate: String,
    /// Private key of the server in PEM format (PKCS #8).
    pub key: String,
}

impl Certificate {
    /// Creates an authority and a server certificate for the loopback interface.
    ///
    /// # Panics
    /// If the system cannot generate keys.
    pub fn for_loopback() -> Self {
        Self::make().expect("a certificate can be made")
    }

    fn make() -> Result<Self, rcgen::Error> {
        let mut authority = CertificateParams::new(Vec::new())?;
        authority.is_ca = IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        authority.distinguished_name = named("Stanchion test authority");
        let issuer = CertifiedIssuer::self_signed(authority, KeyPair::generate()?)?;

        let key = KeyPair::generate()?;
        let mut server = CertificateParams::new(["127.0.0.1".into(), "localhost".into()])?;
        server.distinguished_name = named("Stanchion test server");
        let certificate = server.signed_by(&key, &issuer)?;
        Ok(Self {
            authority: issuer.pem(),
            certificate: certificate.pem(),
            key: key.serialize_pem(),
        })
    }
}

fn named(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}
