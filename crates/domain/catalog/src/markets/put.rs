//! Creates and changes a market. One write reprices the whole catalog there and has no undo, so it
//! is checked for typos first.

use serde_json::{Map, Value, json};
use stanchion_store::feed::{self, Change, Kind};
use stanchion_store::query::{Query, Row};
use stanchion_store::{StoreError, Tx};

use super::{MAX_MARKETS, read_market};
use crate::model::price::MAX_AMOUNT;
use crate::model::{currency, reject};
use crate::precondition::check_version;
use crate::prices::LOCK_SHOP;
use crate::{Catalog, CatalogError, FieldError, MARKET_TOPIC, Market, MarketFields, MarketStatus};

const MAX_KEY: usize = 32;
const MAX_STEP: u32 = 1_000_000_000;
/// Largest change of a live market's rate that needs no confirmation, in percent.
const MAX_RATE_CHANGE: u8 = 20;

const LOCK: &str = "SELECT 1 FROM stanchion_catalog.markets WHERE key = $1
    FOR UPDATE";
/// This reads all variants. An index would slow down every change of a price, for a query that runs
/// about once a day.
const HIGHEST_PRICE: &str =
    "SELECT sku, regular_price FROM stanchion_catalog.variants ORDER BY regular_price DESC LIMIT 1";
const KEEP_PREVIOUS: &str = include_str!("keep_previous.sql");
const SAVE: &str = include_str!("save.sql");

/// A change of a market.
#[derive(Clone, Debug, Default)]
pub struct MarketEdit {
    /// New values for [`MarketFields`]. A missing field keeps its value, so that a daily rate
    /// cannot unpublish the market, and `null` resets one.
    pub fields: Map<String, Value>,
    /// The version that the caller has read; `None` to create the market.
    pub version: Option<i64>,
    /// Whether a large change of the rate is intended.
    pub force: bool,
}

/// The result of a [`MarketEdit`].
#[derive(Clone, Debug)]
pub struct SavedMarket {
    /// The market afterwards.
    pub market: Market,
    /// Whether it was created.
    pub is_new: bool,
}

impl Catalog {
    /// Creates or changes a market, and announces that in the change feed. An edit that changes
    /// nothing keeps the version. Otherwise the statements `if_changed` run last in its
    /// transaction, such as the insert of an audit entry.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`], [`CatalogError::VersionRequired`],
    /// [`CatalogError::VersionChanged`] or [`CatalogError::RateChangeTooLarge`].
    pub async fn put_market(
        &self,
        key: &str,
        edit: MarketEdit,
        if_changed: Vec<Query>,
    ) -> Result<SavedMarket, CatalogError> {
        check_key(key)?;
        let markets = self.markets().await?;
        let stored = markets.get(key).map(AsRef::as_ref);
        let fields = edit.apply(stored)?;
        // A request that creates the market can thus be repeated.
        if let Some(market) = stored.filter(|market| market.fields == fields) {
            return Ok(SavedMarket {
                market: market.clone(),
                is_new: false,
            });
        }
        edit.check_version(stored)?;
        // This can take long, so it comes before the transaction.
        self.check_conversion(&fields).await?;
        if let Some(stored) = stored.filter(|_| !edit.force) {
            check_rate_change(&stored.fields, &fields)?;
        }

        let mut tx = self.store.begin().await?;
        let is_new = stored.is_none();
        // The shop's row keeps its currency and the number of markets from changing.
        let lock = if is_new {
            Query::new("shop_lock", LOCK_SHOP)
        } else {
            Query::new("market_lock", LOCK).bind(key.to_owned())
        };
        lock.run_in(&mut tx, |_| Ok(())).await?;
        let markets = self.markets_in(&mut tx).await?;
        edit.check_version(markets.get(key).map(AsRef::as_ref))?;
        if is_new && markets.iter().count() >= MAX_MARKETS {
            return Err(invalid(
                "",
                &format!("a shop can have at most {MAX_MARKETS} markets"),
            ));
        }
        let market = save(&mut tx, key, fields).await?;
        for query in if_changed {
            query.run_in(&mut tx, |_| Ok(())).await?;
        }
        tx.commit().await?;
        Ok(SavedMarket { market, is_new })
    }

    /// Checks that every price of the shop can be converted.
    async fn check_conversion(&self, fields: &MarketFields) -> Result<(), CatalogError> {
        let Some(shop) = self.currency().await? else {
            return Err(invalid(
                "",
                "the shop has no currency yet: set it with `PUT /v1/shop` first",
            ));
        };
        let fits = |amount| fields.convert_regular_price(amount, &shop).is_some();
        if fields.rate.is_none() || fits(MAX_AMOUNT) {
            return Ok(());
        }
        let read = |row: &Row<'_>| Ok((row.lossy_text("sku")?, row.get::<i64>("regular_price")?));
        let highest = Query::new("market_highest_price", HIGHEST_PRICE);
        match highest.read(&self.store, read).await?.pop() {
            Some((sku, amount)) if !fits(amount) => Err(invalid(
                "/rate",
                &format!("would raise the price of `{sku}` above 10^15 minor units"),
            )),
            _ => Ok(()),
        }
    }
}

impl MarketEdit {
    fn apply(&self, stored: Option<&Market>) -> Result<MarketFields, CatalogError> {
        if self.version.is_some() {
            self.check_version(stored)?;
        }
        let stored = stored.map(|market| &market.fields);
        let mut document = json!(stored).as_object().cloned().unwrap_or_default();
        document.extend(self.fields.clone());
        let fields = stanchion_kernel::json::from_value(&Value::Object(document))?;
        check_fields(&fields, stored)?;
        Ok(fields)
    }

    fn check_version(&self, stored: Option<&Market>) -> Result<(), CatalogError> {
        check_version("market", self.version, stored.map(|market| market.version))
    }
}

fn check_key(key: &str) -> Result<(), CatalogError> {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if (1..=MAX_KEY).contains(&key.len()) && key.bytes().all(is_allowed) {
        Ok(())
    } else {
        Err(invalid(
            "/key",
            "must have 1 to 32 lowercase letters, digits or hyphens",
        ))
    }
}

fn check_fields(fields: &MarketFields, stored: Option<&MarketFields>) -> Result<(), CatalogError> {
    let mut errors = Vec::new();
    match stored {
        None if !currency::is_known(&fields.currency) => {
            reject(&mut errors, "/currency", currency::UNKNOWN);
        }
        Some(stored) if stored.currency != fields.currency => {
            let message = format!(
                "must stay {}: create another market instead",
                stored.currency
            );
            reject(&mut errors, "/currency", &message);
        }
        _ => {}
    }
    if fields.rate.is_some() && fields.follows_sales.is_none() {
        let message =
            "is required with a `rate`: say whether the shop's sales apply in this market";
        reject(&mut errors, "/follows_sales", message);
    }
    if let Some(rounding) = fields.rounding {
        if !(1..=MAX_STEP).contains(&rounding.step) {
            reject(&mut errors, "/rounding/step", "must be from 1 to 10^9");
        } else if rounding.ending >= rounding.step {
            reject(&mut errors, "/rounding/ending", "must be below `step`");
        }
    }
    if errors.is_empty() {
        Ok(())
    } else {
        Err(CatalogError::Invalid(errors))
    }
}

fn check_rate_change(stored: &MarketFields, new: &MarketFields) -> Result<(), CatalogError> {
    if stored.status != MarketStatus::Draft
        && let Some(rate) = stored.rate
        && new
            .rate
            .is_none_or(|new| new.differs_from(rate, MAX_RATE_CHANGE))
    {
        return Err(CatalogError::RateChangeTooLarge { rate });
    }
    Ok(())
}

async fn save(tx: &mut Tx, key: &str, fields: MarketFields) -> Result<Market, StoreError> {
    Query::new("market_keep_former", KEEP_PREVIOUS)
        .bind(key.to_owned())
        .run_in(tx, |_| Ok(()))
        .await?;
    let status = match fields.status {
        MarketStatus::Draft => "draft",
        MarketStatus::Private => "private",
        MarketStatus::Public => "public",
    };
    let market = Query::new("market_save", SAVE)
        .bind(key.to_owned())
        .bind(fields.currency)
        .bind(status.to_owned())
        .bind(fields.rate.map(String::from))
        .bind(fields.rounding.map(|rounding| i64::from(rounding.step)))
        .bind(fields.rounding.map(|rounding| i64::from(rounding.ending)))
        .bind(fields.follows_sales)
        .run_in(tx, read_market)
        .await?
        .remove(0);
    let change = Change {
        topic: MARKET_TOPIC.into(),
        key: key.to_owned(),
        version: market.version,
        kind: Kind::Updated,
        state: None,
    };
    feed::append(tx, vec![change]).await?;
    Ok(market)
}

fn invalid(pointer: &str, message: &str) -> CatalogError {
    FieldError::new(pointer, message).into()
}
