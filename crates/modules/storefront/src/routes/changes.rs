use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use serde::{Deserialize, Serialize};
use stanchion_catalog::{CATEGORY_TOPIC, IMAGE_TOPIC, LOCALE_TOPIC, MARKET_TOPIC, ProductState};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_shop::ShopProblem;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::to_problem;
use stanchion_store::feed::{ClientPosition, Entry, Kind};
use stanchion_web::auth::{Caller, Scope, forbidden};
use stanchion_web::extract::{Query, QueryParameters};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::problems::ChangeFeedProblems;
use crate::{Storefront, Written};

/// Maximum number of changes in a response.
const PAGE: usize = 500;
/// Maximum wait time, and the default. The server can respond earlier.
const LONGEST_WAIT_SECONDS: u32 = 20;
/// Interval at which a waiting request reads the feed, in addition to notifications.
const POLL: Duration = Duration::from_secs(1);
/// Shortest interval between two reads of all waiting requests together. It bounds the load of the
/// database while other topics change all the time.
const READ_INTERVAL: Duration = Duration::from_millis(2);

/// Kind of the changed resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Topic {
    /// Product with its variants and images; the key is its id.
    Product,
    /// Stock level; the key is the SKU. Reservations are announced only if they change the level
    /// between enough, low and sold out.
    Stock,
    /// Image; the key is its id.
    Image,
    /// Job; the key is its id.
    Job,
    /// Reservation; the key is its id.
    Reservation,
    /// Category, identified by its `key`.
    Category,
    /// Stock that has become short, or shorter than it was; the key is the SKU.
    Shortage,
    /// Quantity that can be offered; the key is the SKU. Changes are merged to about one a second,
    /// and are listed only on request.
    Quantity,
    /// Market, identified by its `key`. Any price in it may have changed.
    Market,
    /// Locale; the key is its tag. Any text or label in it may have changed.
    Locale,
    /// Order; the key is the id of its reservation. Its confirmation is `created`. Changes are
    /// listed only on request.
    Order,
}

impl Topic {
    const ALL: [(&'static str, Self); 11] = [
        (stanchion_catalog::TOPIC, Self::Product),
        (stanchion_stock::TOPIC, Self::Stock),
        (IMAGE_TOPIC, Self::Image),
        (stanchion_jobs::TOPIC, Self::Job),
        (stanchion_stock::RESERVATION_TOPIC, Self::Reservation),
        (CATEGORY_TOPIC, Self::Category),
        (stanchion_stock::SHORTAGE_TOPIC, Self::Shortage),
        (stanchion_stock::QUANTITY_TOPIC, Self::Quantity),
        (MARKET_TOPIC, Self::Market),
        (LOCALE_TOPIC, Self::Locale),
        (stanchion_stock::ORDER_TOPIC, Self::Order),
    ];

    /// Checks what a topic needs in addition to the scope of the route. The keys of stock,
    /// categories, markets and locales name things that shoppers cannot see, and orders show how
    /// much the shop sells. Other ids reveal nothing.
    fn authorize(self, caller: &Caller) -> Result<(), Problem> {
        let scope = match self {
            Self::Stock | Self::Shortage | Self::Quantity | Self::Order => Scope::StockRead,
            Self::Category | Self::Market | Self::Locale => Scope::CatalogWrite,
            Self::Job => return caller.require_all_queues(),
            Self::Product | Self::Image | Self::Reservation => return Ok(()),
        };
        if caller.scopes.allows(scope) {
            Ok(())
        } else {
            Err(forbidden(scope))
        }
    }

    /// Finds a topic by its name. The feed has other topics for the servers themselves.
    fn named(name: &str) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find_map(|(known, topic)| (known == name).then_some(topic))
    }
}

/// Kind of a change.
#[derive(Clone, Copy, Serialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ChangeKind {
    Created,
    Updated,
    Deleted,
}

/// Change of a resource.
#[derive(Serialize, ToSchema)]
#[schema(as = Change)]
pub(crate) struct ChangeView {
    topic: Topic,
    /// Id, SKU or name of the resource.
    key: String,
    /// Version of the resource after the change. It increases with each change of the same key.
    version: i64,
    /// Time of the change.
    #[schema(value_type = String, format = DateTime)]
    time: Timestamp,
    kind: ChangeKind,
    /// For a product: its slug after the change, or before its deletion. Callers without
    /// `catalog:write` get it only if shoppers can open it, or could until this change.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    slug: Option<String>,
    /// For a product whose slug has changed: the slug before. Callers without `catalog:write` get
    /// it only if shoppers could open it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    former_slug: Option<String>,
    /// For `stock`, `shortage` and `quantity`: the product that has the SKU now. It is missing if
    /// none does.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    product_id: Option<Uuid>,
}

impl ChangeView {
    fn sku(&self) -> Option<&str> {
        matches!(self.topic, Topic::Stock | Topic::Shortage | Topic::Quantity)
            .then_some(self.key.as_str())
    }
}

/// Page of changes.
#[derive(Serialize, ToSchema)]
pub(crate) struct ChangePage {
    /// Up to 500 changes. Changes with the same `key` are in commit order. The list is empty if
    /// nothing changed during the wait.
    items: Vec<ChangeView>,
    /// `after` for the next request. It is never `null`.
    next_cursor: String,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct ChangesQuery {
    /// `next_cursor` of the previous response, or `now` for a cursor at the newest change
    after: String,
    /// One or more topics; by default, all that the caller may read, except `order` and `quantity`.
    /// These two, `stock` and `shortage` also require the scope `stock:read`. `category`, `market`
    /// and `locale` require `catalog:write`, and `job` requires credentials for all queues.
    #[serde(default)]
    topic: Vec<Topic>,
    /// Maximum time to wait for a change; default 20. The response can be empty even before this
    /// time is over.
    #[param(minimum = 0, maximum = 20)]
    wait_seconds: Option<u32>,
}

impl QueryParameters for ChangesQuery {
    fn error_detail(name: &str) -> Option<String> {
        match name {
            "after" => Some("`after` is required: a `next_cursor`, or `now`".to_owned()),
            "topic" => {
                let names = Topic::ALL.map(|(name, _)| name).join(", ");
                Some(format!("`topic` must be one of: {names}"))
            }
            _ => None,
        }
    }
}

/// Get changes
///
/// Waits until there is a change or the wait time is over. A client that keeps following
/// `next_cursor` gets every committed change at least once. To copy the data, get a cursor with
/// `after=now`, read the export, then read the changes since the cursor.
#[utoipa::path(get, path = "/v1/changes", tag = "changes",
    params(ChangesQuery),
    responses((status = 200, description = "Changes after the cursor", body = ChangePage), ChangeFeedProblems))]
pub(crate) async fn list_changes(
    State(storefront): State<Arc<Storefront>>,
    caller: Caller,
    Query(query): Query<ChangesQuery>,
) -> Result<Json<ChangePage>, Problem> {
    let mut request = Request::new(&storefront, query)?;
    request.restrict(&caller)?;
    let (items, position) = match request.after.take() {
        Some(after) => wait(&storefront, &caller, &request, after).await?,
        None => (
            Vec::new(),
            storefront.shop.host().store.newest_change().await?,
        ),
    };
    Ok(Json(ChangePage {
        items,
        next_cursor: storefront.shop.host().store.change_cursor(&position),
    }))
}

/// Waits for changes. It uses a connection of the database only while it reads.
async fn wait(
    storefront: &Storefront,
    caller: &Caller,
    request: &Request,
    mut position: ClientPosition,
) -> Result<(Vec<ChangeView>, ClientPosition), Problem> {
    let mut hints = storefront.shop.host().store.listen();
    let waiting = &storefront.waiting_for_changes;
    let started = storefront.shop.host().clock.monotonic();
    let mut permit = None;
    loop {
        let page = storefront
            .shop
            .host()
            .store
            .changes(&position, PAGE)
            .await?;
        let page = page.ok_or_else(too_old)?;
        position = page.next;
        let is_last = page.entries.len() < PAGE;
        let entries = page.entries.into_iter();
        let view = |entry| request.view(entry, caller);
        let mut items: Vec<ChangeView> = entries.filter_map(view).collect();
        // Changes of other topics are skipped without waiting.
        let longest = if is_last {
            request.wait
        } else {
            storefront.shop.host().http.max_wait()
        };
        let took = storefront
            .shop
            .host()
            .clock
            .monotonic()
            .saturating_sub(started);
        if !items.is_empty() {
            add_product_ids(storefront, &mut items).await?;
            // The client reads the changed products next.
            let written = Written {
                ids: products(&items),
                has_market: items.iter().any(|item| matches!(item.topic, Topic::Market)),
                has_locale: items.iter().any(|item| matches!(item.topic, Topic::Locale)),
                ..Written::default()
            };
            storefront.cache.apply_write(written).await;
            return Ok((items, position));
        }
        if took >= longest || storefront.shop.host().stop.is_cancelled() {
            return Ok((items, position));
        }
        if !is_last {
            continue;
        }
        if permit.is_none() {
            permit = Some(waiting.take(caller)?);
        }
        let requests = u32::try_from(waiting.waiting()).unwrap_or(u32::MAX);
        let news = async {
            tokio::time::sleep(READ_INTERVAL * requests).await;
            hints.wait(POLL.min(request.wait - took)).await
        };
        tokio::select! {
            _ = news => {}
            () = storefront.shop.host().stop.cancelled() => {}
        }
    }
}

struct Request {
    /// `None` for the newest change.
    after: Option<ClientPosition>,
    /// Empty for all topics.
    topics: Vec<Topic>,
    wait: Duration,
}

impl Request {
    fn new(storefront: &Storefront, query: ChangesQuery) -> Result<Self, Problem> {
        let after = match query.after.as_str() {
            "now" => None,
            cursor => {
                let position = storefront.shop.host().store.read_change_cursor(cursor);
                Some(position.ok_or_else(|| Problem::new(ProblemKind::INVALID_CURSOR))?)
            }
        };
        let wait = query.wait_seconds.unwrap_or(LONGEST_WAIT_SECONDS);
        if wait > LONGEST_WAIT_SECONDS {
            let detail = format!("`wait_seconds` must be at most {LONGEST_WAIT_SECONDS}");
            return Err(Problem::new(ProblemKind::BAD_REQUEST).detail(detail));
        }
        Ok(Self {
            after,
            topics: query.topic,
            wait: Duration::from_secs(wait.into()).min(storefront.shop.host().http.max_wait()),
        })
    }

    /// Refuses a topic that the caller may not read, or selects all that it may. Orders and
    /// quantities would flood clients that do not expect them.
    fn restrict(&mut self, caller: &Caller) -> Result<(), Problem> {
        for topic in &self.topics {
            topic.authorize(caller)?;
        }
        if self.topics.is_empty() {
            self.topics.extend(Topic::ALL.map(|(_, topic)| topic));
            self.topics.retain(|topic| {
                !matches!(topic, Topic::Order | Topic::Quantity) && topic.authorize(caller).is_ok()
            });
        }
        Ok(())
    }

    /// Returns a change if its topic was requested.
    fn view(&self, entry: Entry, caller: &Caller) -> Option<ChangeView> {
        let topic =
            Topic::named(&entry.change.topic).filter(|topic| self.topics.contains(topic))?;
        let state = ProductState::of(&entry.change);
        let slugs = state
            .as_ref()
            .map(|state| state.slugs(can_read_inactive(caller)));
        let (slug, former_slug) = slugs.unwrap_or_default();
        Some(ChangeView {
            topic,
            key: entry.change.key,
            version: entry.change.version,
            time: entry.at,
            kind: match entry.change.kind {
                Kind::Created => ChangeKind::Created,
                Kind::Updated => ChangeKind::Updated,
                Kind::Deleted => ChangeKind::Deleted,
            },
            slug: slug.map(str::to_owned),
            former_slug: former_slug.map(str::to_owned),
            product_id: None,
        })
    }
}

/// Looks up the products of SKUs. The stock knows nothing about products, so its entries do not
/// name them.
async fn add_product_ids(storefront: &Storefront, items: &mut [ChangeView]) -> Result<(), Problem> {
    let skus: Vec<&str> = items.iter().filter_map(ChangeView::sku).collect();
    if skus.is_empty() {
        return Ok(());
    }
    let ids = storefront.shop.catalog().ids_of_skus(&skus).await;
    let ids = ids.map_err(to_problem)?;
    for item in items {
        item.product_id = item.sku().and_then(|sku| ids.get(sku)).copied();
    }
    Ok(())
}

/// Returns the ids of the changed products; `None` if there is an image, because its change does
/// not name its product.
fn products(items: &[ChangeView]) -> Option<Vec<Uuid>> {
    let id = |item: &ChangeView| match item.topic {
        Topic::Product => Some(item.key.parse().ok()),
        Topic::Image => Some(None),
        Topic::Stock => item.product_id.map(Some),
        Topic::Shortage
        | Topic::Quantity
        | Topic::Job
        | Topic::Reservation
        | Topic::Order
        | Topic::Category
        | Topic::Market
        | Topic::Locale => None,
    };
    items.iter().filter_map(id).collect()
}

fn too_old() -> Problem {
    Problem::new(ShopProblem::CURSOR_EXPIRED).detail(
        "changes after this cursor were deleted, or the database was restored; get a new cursor with `after=now`, read the export, then \
         continue with the new cursor",
    )
}
