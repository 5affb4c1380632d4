use std::fmt;
use std::net::{IpAddr, Ipv6Addr};
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;

use crate::{Class, UnknownName};

/// Requests that a mitigation limits. No scope contains requests of [`Class::Control`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Deserialize, Serialize)]
#[serde(try_from = "String", into = "String")]
pub enum Scope {
    /// `class:lists`
    Class(Class),
    /// `route:GET /v1/products/{id}`
    Route(String),
    /// `client:203.0.113.7`. Create it with [`Scope::client`].
    Client(IpAddr),
    /// `key:ID`, with the id of an API key.
    Key(Uuid),
}

as_text!(Scope);

impl Scope {
    /// Returns the scope of an IPv4 address, or of the /64 network of an IPv6 address.
    #[must_use]
    pub fn client(address: IpAddr) -> Self {
        Self::Client(match address.to_canonical() {
            IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
            address => address,
        })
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
            Some(("key", id)) => id.parse().ok().map(Self::Key),
            _ => None,
        };
        scope.ok_or_else(|| {
            let classes: Vec<String> = classes().map(|class| Self::Class(class).into()).collect();
            let classes = classes.join(", ");
            UnknownName(format!(
                "one of the scopes {classes}, route:METHOD PATH, client:ADDRESS, key:ID"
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
            Self::Key(id) => write!(f, "key:{id}"),
        }
    }
}
