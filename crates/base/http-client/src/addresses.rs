//! Protection against server-side request forgery (SSRF).
//!
//! An API caller who can name a URL could otherwise make the server call `http://169.254.169.254/`
//! or a database beside it. Checking the name once is not enough, because its owner can point it
//! elsewhere a moment later. So the check is the resolver of the client, and sees exactly the
//! addresses that the client connects to.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::{Arc, LazyLock};

use ipnet::IpNet;
use reqwest::dns::{Name, Resolve, Resolving};
use reqwest::{ClientBuilder, Url, redirect};

/// The special-purpose ranges of IANA, multicast, the host agent of Azure, and IPv6 outside
/// `2000::/3`.
const NOT_PUBLIC: &str = "0.0.0.0/8 10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 168.63.129.16/32 169.254.0.0/16 172.16.0.0/12 192.0.0.0/24 \
    192.0.2.0/24 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 224.0.0.0/3 \
    ::/3 2001::/23 2001:db8::/32 2002::/16 3fff::/20 4000::/2 8000::/1";

/// Error for an address that an [`AddressPolicy`] does not allow.
#[derive(Debug, thiserror::Error)]
#[error("the address is not public; an operator can allow it in `{0}`")]
pub struct Refused(&'static str);

/// The addresses that a URL from an API caller may reach: the public ones, and the networks that an
/// operator has allowed.
#[derive(Clone, Debug)]
pub struct AddressPolicy {
    allowed: Arc<[IpNet]>,
    setting: &'static str,
}

impl AddressPolicy {
    /// Creates a policy. Its errors name `setting` as the place to allow a network.
    pub fn new(allowed: &[IpNet], setting: &'static str) -> Self {
        let allowed = allowed.into();
        Self { allowed, setting }
    }

    /// Prepares a client that checks the addresses of every name. It follows no redirects, and uses
    /// no proxy, which would resolve names itself. Also call [`AddressPolicy::check`] for each URL.
    pub fn client(&self) -> ClientBuilder {
        crate::direct()
            .dns_resolver(Arc::new(self.clone()))
            .redirect(redirect::Policy::none())
    }

    /// Checks a URL whose host is an address, because that never reaches the resolver.
    pub fn check(&self, url: &Url) -> Result<(), Refused> {
        // `Url` has normalized spellings such as `0x7f.1`.
        let host = url.host_str().unwrap_or_default();
        match host.trim_matches(['[', ']']).parse() {
            Ok(address) if !self.allows(address) => Err(Refused(self.setting)),
            _ => Ok(()),
        }
    }

    /// Checks a URL that is stored for later requests. Besides an address, it refuses `localhost`
    /// if loopback is not allowed, so that the caller need not wait for the first request to find
    /// out.
    pub fn check_in_advance(&self, url: &Url) -> Result<(), Refused> {
        let allows_loopback =
            self.allows(Ipv4Addr::LOCALHOST.into()) || self.allows(Ipv6Addr::LOCALHOST.into());
        if !allows_loopback && url.host_str().is_some_and(crate::is_localhost) {
            return Err(Refused(self.setting));
        }
        self.check(url)
    }

    fn allows(&self, address: IpAddr) -> bool {
        static REFUSED: LazyLock<Vec<IpNet>> = LazyLock::new(|| {
            let parse = |network: &str| network.parse().expect("a valid network");
            NOT_PUBLIC.split(' ').map(parse).collect()
        });
        let address = match address.to_canonical() {
            // NAT64, the only way from an IPv6 network to IPv4 hosts.
            IpAddr::V6(v6) if v6.segments()[..6] == [0x64, 0xff9b, 0, 0, 0, 0] => {
                let [.., a, b, c, d] = v6.octets();
                Ipv4Addr::new(a, b, c, d).into()
            }
            other => other,
        };
        let contains = |network: &IpNet| network.contains(&address);
        self.allowed.iter().any(contains) || !REFUSED.iter().any(contains)
    }
}

impl Resolve for AddressPolicy {
    fn resolve(&self, name: Name) -> Resolving {
        let policy = self.clone();
        Box::pin(async move {
            let found = tokio::net::lookup_host((name.as_str(), 0)).await?;
            let allowed: Vec<_> = found
                .filter(|address| policy.allows(address.ip()))
                .collect();
            if allowed.is_empty() {
                return Err(Refused(policy.setting).into());
            }
            Ok(Box::new(allowed.into_iter()) as _)
        })
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_public_and_allowed_addresses_are_used() {
        let allowed = "1.1.1.1 10.1.2.3 ::ffff:10.1.2.3 2606:4700::1 64:ff9b::1.1.1.1";
        let refused = "0.0.0.0 10.0.0.1 100.64.0.1 169.254.169.254 172.31.0.1 192.168.0.1 224.0.0.1 255.255.255.255 :: ::1 ::10.0.0.1 \
            ::ffff:127.0.0.1 64:ff9b::10.0.0.1 64:ff9b:1::1 2002:7f00:1:: 2001::1 fd00:ec2::254 fe80::1 ff02::1";
        let policy = super::AddressPolicy::new(&["10.1.2.0/24".parse().unwrap()], "allowed");
        let is_allowed = |address: &&str| policy.allows(address.parse().unwrap());
        assert_eq!(
            allowed.split(' ').find(|address| !is_allowed(address)),
            None
        );
        assert_eq!(refused.split(' ').find(is_allowed), None);
    }
}
