//! Requests of the last minute, for dry runs and rate limits.

use std::collections::HashMap;
use std::hash::Hash;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

use stanchion_kernel::Uuid;

use crate::last_minute::LastMinute;
use crate::{Class, ClientId, Scope, Switch};

/// Number of counters that all addresses, keys and queues share.
const SHARED_COUNTERS: u64 = 1_024;

/// A route that mitigations can limit. [`Mitigations::route`](crate::Mitigations::route) creates
/// it.
#[derive(Debug)]
pub struct Route {
    name: String,
    class: Class,
    requests: LastMinute,
}

/// Properties by which a request belongs to scopes.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// Route.
    pub route: &'a Route,
    /// Address of the client.
    pub client: IpAddr,
    /// Id of the verified API key.
    pub key: Option<Uuid>,
}

impl Request<'_> {
    pub(crate) fn is_in(&self, scope: &Scope) -> bool {
        match scope {
            Scope::Class(class) => self.route.class == *class,
            Scope::Route(name) => self.route.name == *name,
            Scope::Client(_) => Scope::client(self.client) == *scope,
            Scope::Keyless(networks) => {
                self.key.is_none() && networks.contains(&Scope::network(self.client))
            }
            Scope::Key(id) => self.key == Some(*id),
        }
    }
}

/// Counters of one server. Addresses, keys and queues share counters by their hash, so that their
/// counts can be too high.
#[derive(Debug)]
pub(crate) struct Traffic {
    switches: [LastMinute; Switch::FIXED.len()],
    classes: [LastMinute; Class::ALL.len()],
    routes: Mutex<HashMap<String, Arc<Route>>>,
    shared: Box<[LastMinute]>,
}

impl Traffic {
    pub(crate) fn new() -> Self {
        Self {
            switches: Default::default(),
            classes: Default::default(),
            routes: Mutex::default(),
            shared: (0..SHARED_COUNTERS)
                .map(|_| LastMinute::default())
                .collect(),
        }
    }

    pub(crate) fn route(&self, name: String, class: Class) -> Arc<Route> {
        let mut routes = self.routes.lock().unwrap_or_else(PoisonError::into_inner);
        let route = routes.entry(name.clone());
        let requests = LastMinute::default();
        Arc::clone(route.or_insert_with(|| {
            Arc::new(Route {
                name,
                class,
                requests,
            })
        }))
    }

    pub(crate) fn routes_of(&self, class: Class) -> Vec<String> {
        let routes = self.routes.lock().unwrap_or_else(PoisonError::into_inner);
        let routes = routes.values().filter(|route| route.class == class);
        routes.map(|route| route.name.clone()).collect()
    }

    pub(crate) fn add(&self, request: &Request<'_>, now_us: u64) {
        request.route.requests.add(now_us);
        self.classes[request.route.class as usize].add(now_us);
        self.shared(&Scope::client(request.client)).add(now_us);
        if let Some(id) = request.key {
            self.shared(&Scope::Key(id)).add(now_us);
        }
    }

    pub(crate) fn of_switch(&self, switch: &Switch) -> &LastMinute {
        let fixed = Switch::FIXED.iter().position(|fixed| fixed == switch);
        fixed.map_or_else(|| self.shared(switch), |place| &self.switches[place])
    }

    /// Returns the number of requests of a scope that exceeded `per_second`; `None` for an unknown
    /// route.
    pub(crate) fn above(&self, scope: &Scope, per_second: u32, now_us: u64) -> Option<u64> {
        let routes = self.routes.lock().unwrap_or_else(PoisonError::into_inner);
        let requests = match scope {
            Scope::Class(class) => &self.classes[*class as usize],
            Scope::Route(name) => &routes.get(name)?.requests,
            Scope::Client(_) | Scope::Key(_) => self.shared(scope),
            Scope::Keyless(networks) => {
                let counters = networks
                    .iter()
                    .map(|network| self.shared(&Scope::Client(*network)));
                &LastMinute::sum(counters, now_us)
            }
        };
        Some(requests.above(per_second, now_us))
    }

    fn shared(&self, key: &impl Hash) -> &LastMinute {
        &self.shared[(ClientId::of(key).0 % SHARED_COUNTERS) as usize]
    }
}
