//! Permissions of API keys and tokens.

use std::fmt;
use std::str::FromStr;

use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

/// Permission of an API key or a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum Scope {
    /// Read active products, categories and images.
    CatalogRead,
    /// Change the catalog, and read drafts and archived products.
    CatalogWrite,
    /// Read the prices of all private markets.
    MarketsRead,
    /// Read stock levels and reservations.
    StockRead,
    /// Change stock levels, and create, confirm, fulfill and release reservations.
    StockWrite,
    /// Read the state of the queues.
    JobsRead,
    /// Enqueue jobs and create schedules, and read and cancel your own.
    JobsEnqueue,
    /// Claim and complete jobs.
    JobsWork,
    /// Read, cancel, retry and discard the jobs of all producers.
    JobsAdmin,
    /// Check rate limits.
    LimitsCheck,
    /// Read and change rate limits.
    LimitsAdmin,
    /// Read the change feed.
    ChangesRead,
    /// Create and change webhooks, read their logs and replay their events.
    WebhooksAdmin,
    /// Read `/metrics`.
    MetricsRead,
    /// Send telemetry over OTLP, and alerts.
    TelemetryWrite,
    /// Send telemetry as a server of this shop. It can start automatic mitigations.
    TelemetryPeer,
    /// Operate the service, for example manage API keys and mitigations.
    Ops,
}

/// Error for an unknown scope.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a scope; the scopes are: {all}", all = Scope::ALL.map(Scope::as_str).join(" "))]
pub struct UnknownScope(pub String);

impl Scope {
    /// All scopes.
    pub const ALL: [Self; 17] = [
        Self::CatalogRead,
        Self::CatalogWrite,
        Self::MarketsRead,
        Self::StockRead,
        Self::StockWrite,
        Self::JobsRead,
        Self::JobsEnqueue,
        Self::JobsWork,
        Self::JobsAdmin,
        Self::LimitsCheck,
        Self::LimitsAdmin,
        Self::ChangesRead,
        Self::WebhooksAdmin,
        Self::MetricsRead,
        Self::TelemetryWrite,
        Self::TelemetryPeer,
        Self::Ops,
    ];

    /// Name of the scope.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::CatalogRead => "catalog:read",
            Self::CatalogWrite => "catalog:write",
            Self::MarketsRead => "markets:read",
            Self::StockRead => "stock:read",
            Self::StockWrite => "stock:write",
            Self::JobsRead => "jobs:read",
            Self::JobsEnqueue => "jobs:enqueue",
            Self::JobsWork => "jobs:work",
            Self::JobsAdmin => "jobs:admin",
            Self::LimitsCheck => "limits:check",
            Self::LimitsAdmin => "limits:admin",
            Self::ChangesRead => "changes:read",
            Self::WebhooksAdmin => "webhooks:admin",
            Self::MetricsRead => "metrics:read",
            Self::TelemetryWrite => "telemetry:write",
            Self::TelemetryPeer => "telemetry:peer",
            Self::Ops => "ops",
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for Scope {
    type Err = UnknownScope;

    fn from_str(text: &str) -> Result<Self, UnknownScope> {
        let known = Self::ALL.into_iter().find(|scope| scope.as_str() == text);
        known.ok_or_else(|| UnknownScope(text.to_owned()))
    }
}

impl PartialSchema for Scope {
    fn schema() -> RefOr<Schema> {
        let names = Self::ALL.map(Self::as_str);
        ObjectBuilder::new()
            .schema_type(Type::String)
            .enum_values(Some(names))
            .into()
    }
}

impl ToSchema for Scope {}

/// Set of scopes. Writing includes reading, `catalog:write` also `markets:read`, `jobs:admin`
/// includes `jobs:read`, and `telemetry:peer` includes `telemetry:write`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScopeSet(u32);

impl ScopeSet {
    /// Set with all scopes.
    pub fn all() -> Self {
        Scope::ALL.into_iter().collect()
    }

    /// Set of the known scopes in `names`. Unknown names are ignored, because tokens can have
    /// scopes of other services.
    pub fn known<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        names
            .into_iter()
            .filter_map(|name| name.parse().ok())
            .collect()
    }

    /// Checks whether the set includes `scope`.
    pub const fn allows(self, scope: Scope) -> bool {
        let implied = match scope {
            Scope::CatalogRead | Scope::MarketsRead => bit(Scope::CatalogWrite),
            Scope::StockRead => bit(Scope::StockWrite),
            Scope::JobsRead => bit(Scope::JobsAdmin),
            Scope::TelemetryWrite => bit(Scope::TelemetryPeer),
            _ => 0,
        };
        self.0 & (bit(scope) | implied) != 0
    }
}

const fn bit(scope: Scope) -> u32 {
    1 << scope as u8
}

impl FromIterator<Scope> for ScopeSet {
    fn from_iter<I: IntoIterator<Item = Scope>>(scopes: I) -> Self {
        Self(scopes.into_iter().fold(0, |bits, scope| bits | bit(scope)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_scope_survives_formatting_and_parsing() {
        for scope in Scope::ALL {
            assert_eq!(scope.as_str().parse(), Ok(scope));
        }
        assert!(
            "catalog:*"
                .parse::<Scope>()
                .unwrap_err()
                .to_string()
                .contains("catalog:read")
        );
    }

    #[test]
    fn write_scopes_include_the_read_scope() {
        let writer = ScopeSet::from_iter([Scope::CatalogWrite]);
        let allowed: Vec<_> = Scope::ALL
            .into_iter()
            .filter(|scope| writer.allows(*scope))
            .collect();
        assert_eq!(
            allowed,
            [Scope::CatalogRead, Scope::CatalogWrite, Scope::MarketsRead]
        );
        assert!(!ScopeSet::default().allows(Scope::CatalogRead));
        assert!(
            Scope::ALL
                .into_iter()
                .all(|scope| ScopeSet::all().allows(scope))
        );
    }

    #[test]
    fn unknown_scopes_are_ignored() {
        let scopes = ScopeSet::known("openid ops admin *".split(' '));
        assert_eq!(scopes, ScopeSet::from_iter([Scope::Ops]));
    }
}
