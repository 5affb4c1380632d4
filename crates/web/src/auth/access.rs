use std::fmt;

use super::{Scope, ScopeSet};

/// Required credentials of a route. The router declares them, the middleware enforces them, and the
/// OpenAPI document contains them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// No credentials.
    Open,
    /// Credentials with the scope, unless the configuration allows anonymous reads. The route that
    /// counts views has this access, too.
    AnonymousRead(Scope),
    /// Valid credentials with any scopes. They are accepted without the database.
    AnyKey,
    /// Credentials with the scope.
    Key(Scope),
    /// Credentials with one of the scopes. The handler decides what each of them may see.
    Either(Scope, Scope),
    /// Credentials with the scope `ops`. They are accepted without the database, and have no rate
    /// limits.
    Operator,
}

impl Access {
    /// Required scope, or the first of two.
    pub const fn scope(self) -> Option<Scope> {
        match self {
            Self::Open | Self::AnyKey => None,
            Self::AnonymousRead(scope) | Self::Key(scope) | Self::Either(scope, _) => Some(scope),
            Self::Operator => Some(Scope::Ops),
        }
    }

    /// Whether credentials with these scopes have this access.
    pub fn is_granted_by(self, scopes: ScopeSet) -> bool {
        matches!(self, Self::Either(_, second) if scopes.allows(second))
            || self.scope().is_none_or(|scope| scopes.allows(scope))
    }
}

impl fmt::Display for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Open => f.write_str("open"),
            Self::AnyKey => f.write_str("any key"),
            Self::AnonymousRead(scope) => write!(f, "anonymous or {scope}"),
            Self::Key(scope) => write!(f, "{scope}"),
            Self::Either(first, second) => write!(f, "{first} or {second}"),
            Self::Operator => Scope::Ops.fmt(f),
        }
    }
}
