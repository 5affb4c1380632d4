//! The commands of the ledger.

use std::cell::LazyCell;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use stanchion_kernel::{Author, Timestamp, Uuid};
use stanchion_store::idempotency::IdempotencyKey;

use crate::model::{DEFAULT_LOCATION, Line, Lines, Reservation, StockRow};
use crate::request::{Adjust, Configure, Count, Transfer};

/// Route of the keys that [`Stock::implicit_key`](crate::Stock::implicit_key) creates.
pub(crate) const IMPLICIT_ROUTE: &str = "implicit";

/// A requested change to the stock, which is accepted or refused while its rows are locked.
#[derive(Clone, Debug)]
pub struct Command {
    /// The change.
    pub action: Action,
    /// The caller's idempotency key.
    pub key: Option<IdempotencyKey>,
    /// The [shared forms](IdempotencyKey::shared) of `key`, if a second effect would move units
    /// again. They are stored after a success, so that another caller's retry is refused.
    pub shared_keys: Vec<IdempotencyKey>,
    /// SKUs of the components of any bundles in the action, as far as the caller knows them. Their
    /// rows are locked too. If one is missing, the outcome is
    /// [`Outcome::Unexpanded`](crate::Outcome::Unexpanded), and the caller must try again with it.
    pub components: Vec<String>,
    /// The author of its movements.
    pub author: Option<Arc<Author>>,
}

/// The change that a [`Command`] makes. Only [`Command::key`] is used as the idempotency key; a key
/// inside a request such as [`Adjust`] is ignored.
#[derive(Clone, Debug)]
pub enum Action {
    /// Reserves all lines or none.
    Reserve {
        /// The id for the new reservation. A retry uses it to find out whether an earlier attempt
        /// succeeded.
        id: Uuid,
        /// The quantities.
        lines: Lines,
        /// The locations to use, in order; empty for all.
        locations: Vec<String>,
        /// Lifetime of the reservation.
        ttl: Duration,
        /// The caller's name for the reservation.
        reference: Option<String>,
        /// Whether the cart may take the safety stock.
        use_safety_stock: bool,
    },
    /// Changes an existing reservation, for example by confirming or shipping it.
    Update {
        /// The reservation as the caller last read it, whose lines say which rows to lock. If it
        /// has gained other SKUs since, the outcome is [`Outcome::Stale`](crate::Outcome::Stale).
        seen: Reservation,
        /// The step.
        step: Step,
        /// The required version of the reservation.
        if_version: Option<i64>,
    },
    /// Changes the quantity on hand.
    Adjust(Adjust),
    /// Moves units to another location.
    Transfer(Transfer),
    /// Sets the quantity on hand.
    Count {
        /// The SKU and its units.
        count: Count,
        /// Human-readable reason.
        reason: Option<String>,
        /// The id to use if [`Count::unshipped`] needs a new reservation.
        id: Uuid,
    },
    /// Reads a row and the time of its last count, and changes nothing. Put it before a count in
    /// the same batch to learn the values that the count replaces.
    Read {
        /// The SKU.
        sku: String,
        /// Code of the location.
        location: String,
    },
    /// Changes the settings of a SKU.
    Configure(Configure),
    /// Makes a SKU a bundle, changes its contents, or makes it a single product again.
    SetComponents {
        /// The SKU.
        sku: String,
        /// The contents of one unit, sorted by SKU; empty for a single product.
        components: Vec<Line>,
    },
    /// Moves the units and the settings of a SKU to another one, or writes them off.
    Rename {
        /// The old SKU.
        from: String,
        /// The new SKU; `None` to write the units off.
        to: Option<String>,
        /// The bundles that contain the old SKU. If there are others by now, the outcome is
        /// [`Outcome::Stale`](crate::Outcome::Stale).
        bundles: Vec<String>,
    },
}

/// The steps in the life of a reservation.
///
/// ```text
/// held ──confirm──► confirmed ──fulfill──► fulfilled ──► returns
///  ├─► expired ──confirm──┘ └─► released (a canceled order)
///  └─► released ◄─┘
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// See [`Amend`](crate::Amend).
    Amend {
        /// The lines that replace all current ones.
        lines: Option<Lines>,
        /// The locations that replace the current list.
        locations: Option<Vec<String>>,
        /// The lifetime from now on.
        ttl: Option<Duration>,
        /// Maximum total lifetime, counted from the reservation's creation.
        longest: Duration,
        /// Whether added units may come from the safety stock.
        use_safety_stock: bool,
    },
    /// See [`Confirm`](crate::Confirm).
    Confirm {
        /// The paid lines; `None` for all.
        lines: Option<Lines>,
        /// Whether to refuse an expired reservation.
        only_held: bool,
    },
    /// See [`Fulfill`](crate::Fulfill).
    Fulfill {
        /// The shipped units; `None` for all that are on the shelf.
        lines: Option<Lines>,
        /// The location that ships them.
        location: Option<String>,
        /// The time at which they left; `None` for now.
        occurred_at: Option<Timestamp>,
        /// Whether to refuse an expired reservation.
        only_held: bool,
    },
    /// See [`Unfulfill`](crate::Unfulfill).
    Unfulfill {
        /// The units to take back; `None` for all that are shipped and not returned.
        lines: Option<Lines>,
    },
    /// See [`Return`](crate::Return).
    Return {
        /// The returned units.
        lines: Lines,
        /// The location that gets them; `None` if they are not restocked.
        location: Option<String>,
        /// The time at which they came back; `None` for now.
        occurred_at: Option<Timestamp>,
    },
    /// See [`Stock::start_counting`](crate::Stock::start_counting).
    StartCounting {
        /// The SKUs of the order that are counted from now on.
        skus: Vec<String>,
    },
    /// Releases the unshipped units.
    Release,
    /// Releases the units of a cart if it has expired.
    Expire,
    /// See [`Expire`](crate::Expire).
    ExpireNow,
}

impl Step {
    /// Whether the step confirms a cart, which is reserved again first if it has expired.
    pub(crate) fn confirms(&self) -> bool {
        matches!(self, Self::Confirm { .. } | Self::Fulfill { .. })
    }

    /// Whether taking the step a second time changes nothing.
    pub(crate) fn is_repeatable(&self) -> bool {
        matches!(
            self,
            Self::Confirm { .. } | Self::Release | Self::Expire | Self::ExpireNow
        )
    }

    /// Whether the step names a location other than the default one.
    fn names_location(&self) -> bool {
        match self {
            Self::Amend { locations, .. } => locations.is_some(),
            Self::Fulfill { location, .. } | Self::Return { location, .. } => is_other(location),
            Self::Confirm { .. }
            | Self::StartCounting { .. }
            | Self::Release
            | Self::Expire
            | Self::ExpireNow
            | Self::Unfulfill { .. } => false,
        }
    }
}

fn is_other(code: &Option<String>) -> bool {
    code.as_ref().is_some_and(|code| code != DEFAULT_LOCATION)
}

impl Action {
    /// Whether the action requires a version of its row or its reservation.
    fn has_precondition(&self) -> bool {
        match self {
            Self::Update { if_version, .. }
            | Self::Adjust(Adjust { if_version, .. })
            | Self::Transfer(Transfer { if_version, .. })
            | Self::Configure(Configure { if_version, .. }) => if_version.is_some(),
            Self::Reserve { .. }
            | Self::Count { .. }
            | Self::Read { .. }
            | Self::SetComponents { .. }
            | Self::Rename { .. } => false,
        }
    }

    /// Returns the keys by which another caller's retry is recognized.
    pub(crate) fn shared_keys(&self, key: &IdempotencyKey) -> Vec<IdempotencyKey> {
        let report = self.is_report().then(|| key.shared());
        let sale = self.sale().map(|sale| key.shared_by(&sale));
        report.into_iter().chain(sale).collect()
    }

    /// Describes the cart that it sells, without its id: another caller who replays a whole sale
    /// first gets a cart of its own.
    fn sale(&self) -> Option<String> {
        let Self::Update { seen, step, .. } = self else {
            return None;
        };
        (step.confirms() && seen.confirmed_at.is_none()).then(|| {
            let lines = seen.lines.iter().map(|line| (&line.sku, line.quantity));
            json!([seen.reference, lines.collect::<Vec<_>>()]).to_string()
        })
    }

    /// Whether it reports units that have moved, which a repetition would book a second time.
    fn is_report(&self) -> bool {
        matches!(
            self,
            Self::Adjust(_)
                | Self::Transfer(_)
                | Self::Update {
                    step: Step::Fulfill { .. } | Step::Unfulfill { .. } | Step::Return { .. },
                    ..
                }
        )
    }

    /// The SKUs that the action names, possibly more than once.
    pub(crate) fn skus(&self) -> Vec<&str> {
        match self {
            Self::Reserve { lines, .. } => lines.skus().collect(),
            Self::Update {
                step: Step::StartCounting { skus },
                ..
            } => skus.iter().map(String::as_str).collect(),
            Self::Update { seen, step, .. } => {
                let mut skus: Vec<_> = seen.parts().map(|part| &*part.sku).collect();
                if let Step::Amend {
                    lines: Some(lines), ..
                } = step
                {
                    skus.extend(lines.skus());
                } else if step.confirms() && seen.confirmed_at.is_none() {
                    let bundles = seen.lines.iter().filter(|line| !line.components.is_empty());
                    skus.extend(bundles.map(|line| &*line.sku));
                    let renames = seen.parts().filter_map(|part| part.rename.as_deref());
                    skus.extend(renames.map(|rename| &*rename.present_sku));
                }
                skus
            }
            Self::Count {
                count: Count { sku, .. },
                ..
            }
            | Self::Read { sku, .. }
            | Self::Adjust(Adjust { sku, .. })
            | Self::Transfer(Transfer { sku, .. })
            | Self::Configure(Configure { sku, .. }) => vec![sku],
            Self::SetComponents { sku, components } => {
                let components = components.iter().map(|component| &*component.sku);
                components.chain([&**sku]).collect()
            }
            Self::Rename { from, to, bundles } => [from]
                .into_iter()
                .chain(to)
                .chain(bundles)
                .map(String::as_str)
                .collect(),
        }
    }
}

impl Command {
    /// Creates a command without an author or any known bundle components.
    #[must_use]
    pub fn new(action: Action, key: Option<IdempotencyKey>) -> Self {
        Self {
            action,
            key,
            shared_keys: Vec::new(),
            components: Vec::new(),
            author: None,
        }
    }

    /// The SKUs whose rows the command needs, in order.
    pub(crate) fn skus(&self) -> Vec<&str> {
        let mut skus = self.action.skus();
        skus.extend(self.components.iter().map(String::as_str));
        skus.sort_unstable();
        skus.dedup();
        skus
    }

    /// Whether the command has a key under which a refusal is stored too.
    pub(crate) fn stores_refusal(&self) -> bool {
        let key = self.key.as_ref();
        key.is_some_and(|key| key.route != IMPLICIT_ROUTE)
    }
}

/// Commands that are decided together, in their order. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Batch {
    /// The commands.
    pub commands: Arc<[Command]>,
    /// Whether an earlier attempt may have succeeded. If so, its result is looked up first.
    pub is_retry: bool,
    /// How long idempotency keys and their outcomes are kept.
    pub keep: Duration,
    /// Longest wait for a row lock; `None` for the lock timeout of the database.
    pub lock_wait: Option<Duration>,
}

impl Batch {
    /// The SKUs of all commands without duplicates, in the order in which rows are locked.
    #[must_use]
    pub fn skus(&self) -> Vec<String> {
        let mut skus: Vec<&str> = self.commands.iter().flat_map(Command::skus).collect();
        skus.sort_unstable();
        skus.dedup();
        skus.into_iter().map(str::to_owned).collect()
    }

    /// Whether a command may reserve units or ship backorders, so that the uncounted SKUs have to
    /// be read.
    #[must_use]
    pub fn needs_uncounted(&self) -> bool {
        let mut actions = self.commands.iter().map(|command| &command.action);
        actions.any(|action| match action {
            Action::Reserve { .. }
            | Action::Update {
                step: Step::Fulfill { .. } | Step::Unfulfill { .. } | Step::StartCounting { .. },
                ..
            } => true,
            Action::Update { seen, step, .. } => {
                seen.confirmed_at.is_none()
                    && (step.confirms() || matches!(step, Step::Amend { .. }))
            }
            _ => false,
        })
    }

    /// Whether deciding the batch needs the list of locations, given its rows. A shop with one
    /// warehouse does not need it.
    #[must_use]
    pub fn needs_locations(&self, rows: &[StockRow]) -> bool {
        let is_located = rows.iter().any(|row| !row.elsewhere.is_empty());
        self.commands.iter().any(|command| match &command.action {
            Action::Reserve { locations, .. } => is_located || !locations.is_empty(),
            Action::Update {
                step: Step::Release | Step::Expire | Step::ExpireNow,
                ..
            } => false,
            Action::Update { step, .. } => is_located || step.names_location(),
            Action::Adjust(Adjust { location, .. })
            | Action::Count {
                count: Count { location, .. },
                ..
            } => is_located || is_other(location),
            Action::Transfer(_) | Action::Rename { .. } => true,
            _ => false,
        })
    }

    /// Whether the shop's [defaults](crate::Defaults) have to be read, given the rows of the batch.
    /// A sale never needs them.
    #[must_use]
    pub fn needs_defaults(&self, rows: &[StockRow]) -> bool {
        let lacks_row = LazyCell::new(|| rows.len() < self.skus().len());
        self.commands.iter().any(|command| match &command.action {
            Action::Reserve { .. } | Action::Read { .. } => false,
            Action::Update { step, .. } => {
                matches!(step, Step::StartCounting { .. } | Step::Unfulfill { .. }) && *lacks_row
            }
            Action::Adjust(_) | Action::Count { .. } | Action::Transfer(_) => *lacks_row,
            Action::Configure(_) | Action::SetComponents { .. } | Action::Rename { .. } => true,
        })
    }

    /// The ids of the reservations to read, in lock order.
    ///
    /// These are the reservations to change, the imported ones in `rows` that a count replaces and,
    /// on a retry, any that an earlier attempt may have created.
    #[must_use]
    pub fn reservations(&self, rows: &[StockRow]) -> Vec<Uuid> {
        let ids = self
            .commands
            .iter()
            .filter_map(|command| match &command.action {
                Action::Update { seen, .. } => Some(seen.id),
                Action::Count { count, .. } if count.unshipped.is_some() => {
                    let row = rows.iter().find(|row| row.sku == count.sku);
                    row?.imported_reservation
                }
                Action::Reserve { id, .. } => self.is_retry.then_some(*id),
                _ => None,
            });
        let mut ids: Vec<Uuid> = ids.collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    /// The idempotency keys to look up before deciding.
    ///
    /// A first attempt skips the keys that it will store whatever the outcome, because the unique
    /// index detects a duplicate anyway. A failed precondition is not stored, so without the
    /// lookup, a retry would be refused because of the version that its own first request wrote.
    pub fn keys(&self) -> impl Iterator<Item = &IdempotencyKey> {
        let commands = self.commands.iter();
        let commands = commands.filter(|command| {
            self.is_retry || !command.stores_refusal() || command.action.has_precondition()
        });
        commands.flat_map(|command| command.key.iter().chain(&command.shared_keys))
    }
}
