use reqwest::Url;
use serde::{Deserialize, Serialize};
use stanchion_kernel::section;
use stanchion_kernel::settings::{Conflict, Secret, first};

use crate::browser::is_loopback;
use crate::config::AuthConfig;
use crate::role::Role;

section! {
    /// `[oidc]`: the OpenID Connect provider with which staff sign in to the console.
    [oidc] OidcConfig {
        /// The provider's issuer, exactly as in its discovery document, such as
        /// `https://accounts.google.com`. If unset, people sign in only with passwords.
        issuer: Option<String> = None, Url(&["https://", "http://"]);
        /// Client ID that the provider has given to Stanchion.
        client_id: Option<String> = None, Text;
        /// Secret of that client.
        client_secret: Option<Secret> = None, Secret;
        /// The console's address, exactly as it is registered at the provider, such as
        /// `https://admin.shop.example/`.
        redirect_uri: Option<String> = None, Url(&["https://", "http://"]);
        /// Scopes to request beside `openid`, `email` and `profile`. Some providers send groups
        /// only with the scope `groups`.
        scopes: Vec<String> = Vec::new(), Strings;
        /// Groups whose members need no invitation. A member of several gets the role of the first.
        groups: Vec<GroupRole> = Vec::new(), Tables("`name` and `role`");
        /// Whether the provider must report when it last asked for a person's credentials. Disable
        /// this only if it cannot, because every sign-in then counts as recent, even one for which
        /// the provider has asked nothing.
        require_auth_time: bool = true, Boolean;
    }
}

/// A group at the provider, and the role of its members.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct GroupRole {
    /// The group as it appears in the claim `groups`.
    pub name: String,
    /// Role of its members.
    pub role: Role,
}

impl OidcConfig {
    /// Returns the first key that is missing, unsafe or without effect.
    pub fn conflict(&self, auth: &AuthConfig) -> Option<Conflict> {
        const REQUIRED: &str = "is required with `oidc.issuer`";
        const INSECURE: &str = "must be a URL with https://, unless it is on loopback";
        let Some(issuer) = &self.issuer else {
            return first([
                (
                    !auth.passwords,
                    ("auth.passwords", "can be false only with `oidc.issuer`"),
                ),
                (
                    *self != Self::default(),
                    ("oidc.issuer", "is required with the other keys of `[oidc]`"),
                ),
            ]);
        };
        let Some(redirect_uri) = &self.redirect_uri else {
            return Some(("oidc.redirect_uri", REQUIRED));
        };
        first([
            (self.client_id.is_none(), ("oidc.client_id", REQUIRED)),
            (
                self.client_secret.is_none(),
                ("oidc.client_secret", REQUIRED),
            ),
            (secure_url(issuer).is_none(), ("oidc.issuer", INSECURE)),
            (
                secure_url(redirect_uri).is_none(),
                ("oidc.redirect_uri", INSECURE),
            ),
        ])
    }
}

/// Parses a URL, unless others on the network could read or forge its traffic.
pub(super) fn secure_url(text: &str) -> Option<Url> {
    let url = Url::parse(text).ok()?;
    let is_secure = match url.scheme() {
        "https" => true,
        "http" => is_loopback(url.host_str()?),
        _ => false,
    };
    is_secure.then_some(url)
}
