//! Limits of routes that change while the server runs.
//!
//! A change selects the limits of every route again, so a request does no more work than with
//! configured limits. A route without stored limits takes no lock, and only reads a flag.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use stanchion_guard::Class;
use stanchion_limiter::LimitName;

use super::{RouteLimit, RouteLimits};
use crate::auth::{Access, Scope};
use crate::route::RouteInfo;

/// The limits of routes that were stored through the API. Cheap to clone.
///
/// They never cover the routes that manage limits, or those that an operator needs during an
/// incident, so a wrong one can always be removed.
#[derive(Clone, Default)]
pub struct StoredLimits(Arc<Mutex<Table>>);

#[derive(Default)]
struct Table {
    limits: Vec<RouteLimit>,
    /// The routes that the limits can cover.
    routes: Vec<Arc<CurrentLimits>>,
}

/// The limits of one route.
pub(crate) struct CurrentLimits {
    info: RouteInfo,
    configured: Vec<RouteLimit>,
    /// The selection of the configured limits, which applies unless there is one
    /// [with stored limits](Self::with_stored).
    pub(crate) fixed: RouteLimits,
    has_stored: AtomicBool,
    with_stored: RwLock<Option<Arc<RouteLimits>>>,
}

impl StoredLimits {
    /// Replaces all stored limits. With the configured ones, they must be no more than the limiter
    /// can check at once.
    pub fn replace(&self, limits: Vec<RouteLimit>) {
        let mut table = self.lock();
        for route in &table.routes {
            route.select(&limits);
        }
        table.limits = limits;
    }

    /// Finds a limit by its name.
    pub fn get(&self, name: &LimitName) -> Option<RouteLimit> {
        let table = self.lock();
        let found = table
            .limits
            .iter()
            .find(|stored| stored.limit.name() == name);
        found.cloned()
    }

    /// Returns the routes that stored limits can cover, such as `GET /v1/products`.
    pub fn routes(&self) -> BTreeSet<String> {
        let table = self.lock();
        let routes = table.routes.iter().map(|route| &route.info);
        // Unknown paths and preflights have no name that a caller could know.
        let named = routes.filter(|info| info.path.starts_with('/'));
        named.map(RouteInfo::name).collect()
    }

    /// Returns the limits of a route, which follow all later changes.
    pub(crate) fn add_route(
        &self,
        info: &RouteInfo,
        configured: &[RouteLimit],
    ) -> Arc<CurrentLimits> {
        let route = Arc::new(CurrentLimits::new(info, configured));
        if info.class != Class::Control && info.access != Access::Key(Scope::LimitsAdmin) {
            let mut table = self.lock();
            route.select(&table.limits);
            table.routes.push(Arc::clone(&route));
        }
        route
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl CurrentLimits {
    /// Selects from the configured limits.
    pub(crate) fn new(info: &RouteInfo, configured: &[RouteLimit]) -> Self {
        Self {
            info: info.clone(),
            configured: configured.to_vec(),
            fixed: RouteLimits::new(configured, info),
            has_stored: AtomicBool::new(false),
            with_stored: RwLock::default(),
        }
    }

    /// Returns the configured and the stored limits; `None` if no stored limit covers the route.
    pub(crate) fn with_stored(&self) -> Option<Arc<RouteLimits>> {
        if !self.has_stored.load(Ordering::Acquire) {
            return None;
        }
        let held = self.with_stored.read();
        held.unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn select(&self, stored: &[RouteLimit]) {
        let info = &self.info;
        let has_stored = stored.iter().any(|limit| limit.covers(info));
        let selected = has_stored.then(|| {
            let all = [&self.configured[..], stored].concat();
            Arc::new(RouteLimits::new(&all, info))
        });
        let held = self.with_stored.write();
        *held.unwrap_or_else(PoisonError::into_inner) = selected;
        self.has_stored.store(has_stored, Ordering::Release);
    }
}
