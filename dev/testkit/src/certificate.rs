use rcgen::{CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair};

/// A new certificate for a server, with the certificate authority that signed it.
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
        Self::for_hosts(&["127.0.0.1", "localhost"])
    }

    /// Creates an authority and a server certificate for these names and IP addresses.
    ///
    /// # Panics
    /// If the system cannot generate keys.
    pub fn for_hosts(hosts: &[&str]) -> Self {
        Self::make(hosts).expect("a certificate can be made")
    }

    fn make(hosts: &[&str]) -> Result<Self, rcgen::Error> {
        let mut authority = CertificateParams::new(Vec::new())?;
        authority.is_ca = IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        authority.distinguished_name = named("Stanchion test authority");
        let issuer = CertifiedIssuer::self_signed(authority, KeyPair::generate()?)?;

        let key = KeyPair::generate()?;
        let hosts: Vec<String> = hosts.iter().map(|&host| host.to_owned()).collect();
        let mut server = CertificateParams::new(hosts)?;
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
