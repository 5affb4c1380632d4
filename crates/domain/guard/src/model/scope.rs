use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Uuid, client_network};

use crate::{Class, UnknownName};

/// Largest number of addresses in a scope.
const MAX_ADDRESSES: usize = 32;

/// Requests that a mitigation limits. No scope contains requests of [`Class::Control`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Deserialize, Serialize)]
#[serde(try_from = "String", into = "String")]
pub enum Scope {
    /// `class:lists`
    Class(Class),
    /// `route:GET /v1/products/{product}`
    Route(String),
    /// `client:203.0.113.7`. Create it with [`Scope::client`].
    Client(IpAddr),
    /// `keyless:203.0.113.7,203.0.113.8`: requests without an API key from up to 32 addresses,
    /// which share the rate.
    Keyless(Vec<IpAddr>),
    /// `key:ID`, with the id of an API key.
    Key(Uuid),
}

as_text!(Scope);

impl Scope {
    /// Returns the scope of an IPv4 address, or of the /64 network of an IPv6 address.
    pub fn client(address: IpAddr) -> Self {
        Self::Client(Self::network(address))
    }

    /// Returns an IPv4 address, or the /64 network of an IPv6 address, in which one client can
    /// choose any address.
    ///
    /// [`client_network`] has the exceptions for 6to4 and NAT64.
    pub fn network(address: IpAddr) -> IpAddr {
        client_network(address, 64).0
    }
}

impl FromStr for Scope {
    type Err = UnknownName;

    fn from_str(text: &str) -> Result<Self, UnknownName> {
        let classes = || {
            Class::ALL
                .into_iter()
                .filter(|class| *class != Class::Control)
        };
        let scope = match text.split_once(':') {
            Some(("class", name)) => classes()
                .find(|class| class.as_str() == name)
                .map(Self::Class),
            Some(("route", route)) => Some(Self::Route(route.to_owned())),
            Some(("client", address)) => address.parse().ok().map(Self::client),
            Some(("keyless", list)) if list.split(',').count() <= MAX_ADDRESSES => {
                let networks = list
                    .split(',')
                    .map(|address| address.parse().ok().map(Self::network));
                networks.collect::<Option<_>>().map(Self::Keyless)
            }
            Some(("key", id)) => id.parse().ok().map(Self::Key),
            _ => None,
        };
        scope.ok_or_else(|| {
            let classes: Vec<String> = classes().map(|class| Self::Class(class).into()).collect();
            let classes = classes.join(", ");
            UnknownName(format!(
                "one of the scopes {classes}, route:METHOD PATH, client:ADDRESS, keyless:ADDRESS,… (at most {MAX_ADDRESSES}), key:ID"
            ))
        })
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Class(class) => write!(f, "class:{}", class.as_str()),
            Self::Route(route) => write!(f, "route:{route}"),
            Self::Client(address) => write!(f, "client:{address}"),
            Self::Keyless(addresses) => {
                let addresses: Vec<_> = addresses.iter().map(IpAddr::to_string).collect();
                write!(f, "keyless:{}", addresses.join(","))
            }
            Self::Key(id) => write!(f, "key:{id}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_6to4_addresses_of_an_ipv4_address_are_one_client() {
        let client = |text: &str| Scope::client(text.parse().unwrap());
        assert_eq!(client("2002:cb00:7107:1::"), client("2002:cb00:7107:2::"));
        assert_ne!(client("2002:cb00:7107:1::"), client("2002:cb00:7108:1::"));
    }

    #[test]
    fn a_nat64_address_is_the_client_with_its_ipv4_address() {
        let scope: Scope = "client:64:ff9b::203.0.113.7".parse().unwrap();
        assert_eq!(scope.to_string(), "client:203.0.113.7");
    }
}
