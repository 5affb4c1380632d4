//! The sender of a request, as authentication has identified it.

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use stanchion_guard::ClientId;
use stanchion_kernel::{Author, Uuid};

use crate::keys::{KeyCreator, KeyRecord};
use crate::name_set::NameSet;
use crate::problem::{Problem, ProblemKind};
use crate::scope::ScopeSet;

/// Sender of a request.
#[derive(Clone, Debug)]
pub struct Caller {
    /// Identity from the credentials.
    pub identity: Identity,
    /// Scopes of the credentials.
    pub scopes: ScopeSet,
    /// Queues of the credentials.
    pub queues: NameSet,
    /// Rate limits of the credentials.
    pub limits: NameSet,
    /// Client address, as reported by trusted proxies.
    pub client: IpAddr,
    /// The API key or session of the credentials.
    pub(crate) record: Option<Arc<KeyRecord>>,
    /// Identity for load shedding. The middleware sets it.
    pub(crate) id: ClientId,
    /// Whether the request exceeds `server.max_in_flight`, and was admitted because a cache may
    /// serve it.
    pub(crate) is_excess: bool,
}

/// Identity of a caller.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Identity {
    /// No credentials.
    Anonymous,
    /// Id of an API key.
    Key(Uuid),
    /// Id of a person who has signed in.
    Person(Uuid),
    /// Subject of a token.
    Token(Arc<str>),
}

impl Identity {
    pub(crate) fn of(record: &KeyRecord) -> Self {
        record.session_of.map_or(Self::Key(record.id), Self::Person)
    }

    /// Identifies a client for load shedding, by its network and its verified credentials.
    pub(crate) fn client_id(&self, address: IpAddr) -> ClientId {
        let id = ClientId::of((stanchion_guard::Scope::client(address), self));
        match self {
            Self::Anonymous => id,
            Self::Key(_) | Self::Person(_) | Self::Token(_) => id.verified(),
        }
    }
}

impl Caller {
    pub(crate) fn anonymous(client: IpAddr) -> Self {
        Self {
            identity: Identity::Anonymous,
            scopes: ScopeSet::default(),
            queues: NameSet::default(),
            limits: NameSet::default(),
            client,
            record: None,
            id: ClientId::default(),
            is_excess: false,
        }
    }

    /// Returns the name of the person or the API key, or the subject of the token. It is empty for
    /// an anonymous caller.
    pub fn name(&self) -> &str {
        match &self.identity {
            Identity::Token(subject) => subject,
            Identity::Key(_) | Identity::Person(_) | Identity::Anonymous => {
                self.record.as_ref().map_or("", |key| &key.name)
            }
        }
    }

    /// Returns the id of a person's session. It is half of their credentials, so do not log it.
    pub fn session(&self) -> Option<Uuid> {
        let record = self.record.as_ref()?;
        record.session_of.is_some().then_some(record.id)
    }

    /// Returns the client's IPv4 address, or its IPv6 /48 network, because one customer of a
    /// provider can have all of that.
    pub fn network(&self) -> String {
        stanchion_limiter::client::network(self.client, 48)
    }

    /// Checks that the credentials include a queue that the request names.
    ///
    /// # Errors
    /// `forbidden`, with the name in `queue`.
    pub fn require_queue(&self, queue: &str) -> Result<(), Problem> {
        if self.queues.allows(queue) {
            return Ok(());
        }
        Err(Problem::new(ProblemKind::FORBIDDEN)
            .detail(format!(
                "the credentials have no access to the queue `{queue}`"
            ))
            .with("queue", queue.to_owned()))
    }

    /// Checks that the credentials include a rate limit that the request names.
    ///
    /// # Errors
    /// `forbidden`, with the name in `limit`.
    pub fn require_limit(&self, limit: &str) -> Result<(), Problem> {
        if self.limits.allows(limit) {
            return Ok(());
        }
        Err(Problem::new(ProblemKind::FORBIDDEN)
            .detail(format!(
                "the credentials have no access to the limit `{limit}`"
            ))
            .with("limit", limit.to_owned()))
    }

    /// Checks that the credentials are not limited to some queues, for data that cannot be filtered
    /// by queue.
    ///
    /// # Errors
    /// `forbidden`.
    pub fn require_all_queues(&self) -> Result<(), Problem> {
        let detail =
            "job events cover all queues, but the credentials are limited to specific queues";
        match self.queues.names() {
            None => Ok(()),
            Some(_) => Err(Problem::new(ProblemKind::FORBIDDEN).detail(detail)),
        }
    }

    /// The caller as the creator of an API key.
    pub fn creator(&self) -> Option<KeyCreator> {
        match &self.identity {
            Identity::Anonymous => None,
            Identity::Key(id) => Some(KeyCreator::Key(*id)),
            Identity::Person(id) => Some(KeyCreator::Person(*id)),
            Identity::Token(subject) => Some(KeyCreator::Token(subject.to_string())),
        }
    }

    /// Returns the caller as the author of a change.
    pub fn author(&self) -> Author {
        Author {
            id: self.key(),
            name: self.name().to_owned(),
        }
    }

    /// Unique key of the caller, for state that is stored per caller.
    pub fn key(&self) -> String {
        match self.creator() {
            None => format!("anonymous:{}", self.client),
            Some(creator) => creator.to_string(),
        }
    }
}

impl<S: Sync> FromRequestParts<S> for Caller {
    type Rejection = Infallible;

    /// Returns the caller that the middleware has authenticated.
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        let known = parts.extensions.get::<Self>().cloned();
        Ok(known.unwrap_or_else(|| Self::anonymous(IpAddr::V4(Ipv4Addr::UNSPECIFIED))))
    }
}
