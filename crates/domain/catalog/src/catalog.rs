use std::sync::{Arc, Mutex};

use stanchion_kernel::Ids;
use stanchion_store::{Cursors, Store};

use crate::Locales;
use crate::history::Action;
use crate::popularity::{ViewBatcher, view_batcher};
use crate::read_batcher::ReadBatcher;
use crate::unreadable::Known;

/// Purpose of the key for cursors. The key is derived from this text, so that another text makes
/// all cursors invalid.
const CURSOR_CONTEXT: &str = "stanchion 2026-11 catalog cursor check";

/// The catalog in a database. Clones are cheap and share their state.
///
/// Each change of a product increases its version and appends to the change feed in the same
/// transaction. Every method that uses the database returns
/// [`CatalogError::Store`](crate::CatalogError::Store) if it fails.
#[derive(Clone, Debug)]
pub struct Catalog {
    pub(crate) store: Store,
    pub(crate) reads: Arc<ReadBatcher>,
    pub(crate) views: Arc<ViewBatcher>,
    pub(crate) ids: Ids,
    pub(crate) cursors: Cursors,
    /// Text in front of the stored URLs of renditions.
    pub(crate) public_url: Arc<str>,
    pub(crate) unreadable: Arc<Known>,
    /// The locales that were read last.
    pub(crate) known_locales: Arc<Mutex<Locales>>,
    /// The action under which writes are recorded.
    pub(crate) action: Option<Arc<Action>>,
    /// Whether its writes must not stop tracking a variant.
    pub(crate) keeps_tracking: bool,
}

impl Catalog {
    /// Opens the catalog in `store`, which must be [ready](Store::ready) and have the schema of
    /// [`MIGRATIONS`](crate::MIGRATIONS).
    pub fn new(store: &Store, ids: Ids) -> Self {
        Self {
            store: store.clone(),
            reads: Arc::new(ReadBatcher::new(store)),
            views: Arc::new(view_batcher(store.clone())),
            ids,
            cursors: Cursors::new(store.instance().derive_key(CURSOR_CONTEXT)),
            public_url: Arc::default(),
            unreadable: Arc::default(),
            known_locales: Arc::default(),
            action: None,
            keeps_tracking: false,
        }
    }
}
