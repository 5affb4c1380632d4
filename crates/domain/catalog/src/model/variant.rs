use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use super::check::{check_attributes, check_identifier, pointer_to};
use super::limits::{
    MAX_ATTRIBUTE_TEXT, MAX_COMPONENT_QUANTITY, MAX_COMPONENTS, MAX_DESCRIPTION, MAX_OPTIONS,
    MAX_POSITION, MAX_SKU, MAX_WEIGHT,
};
use super::price::{amount_at, check_amount};
use super::{
    ATTRIBUTE_NAME_RULE, Attributes, FieldError, Image, Market, MarketEntries, MarketEntry,
    MarketPrice, OptionValues, Origin, Price, Private, ProductLink, Revision, Sale, ShopPrice,
    Status, barcode, check_line, check_text, is_attribute_name, normalize_sku, reject,
};

/// A stored variant. It has private data, so responses use a [`VariantView`](crate::VariantView).
#[derive(Clone, Debug, PartialEq)]
pub struct Variant {
    /// Id, a UUIDv7.
    pub id: Uuid,
    /// Id of its product.
    pub product_id: Uuid,
    /// The fields that clients set.
    pub fields: VariantFields,
    /// The price that a shopper pays. It follows the start or end of a sale within about a second.
    pub price: Price,
    /// The moment for which `price` holds: the last write, or the last start or end of a sale.
    pub priced_at: Timestamp,
    /// The time at which a sale will next change the price.
    pub price_changes_at: Option<Timestamp>,
    /// The revision of its product that last edited [`Variant::fields`].
    pub edited: Revision,
}

/// The fields of one thing that a shopper can buy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct VariantFields {
    /// Stock keeping unit, unique in the shop: 1 to 64 characters, no control characters, no spaces
    /// at the ends. It is normalized to Unicode NFC. If it changes, the stock and the unshipped
    /// orders move along, unless carts hold units.
    #[schema(min_length = 1, max_length = 64, example = "TENT-0042")]
    pub sku: String,
    /// Its value for each of at most 8 options. No other variant of the product may have the same
    /// values.
    #[serde(default, skip_serializing_if = "OptionValues::is_empty")]
    #[schema(value_type = std::collections::BTreeMap<String, String>, example = json!({"Size": "M"}))]
    pub options: OptionValues,
    /// Position among the variants, 0 to 10^9. Without one, it goes after the others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 0, maximum = 1_000_000_000)]
    pub position: Option<i64>,
    /// Whether it is for sale while its product is active; the default is `true`. Shoppers do not
    /// see a disabled variant.
    #[serde(default = "yes")]
    pub enabled: bool,
    /// Plain text that adds to the product's description: at most 50,000 characters.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schema(max_length = 50_000)]
    pub description: String,
    /// Price without a sale, in minor units of the shop's currency, 0 to 10^15.
    #[schema(minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 4999)]
    pub regular_price: i64,
    /// A reduced price. Until it starts, only callers with `catalog:write` can see it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sale: Option<Sale>,
    /// Its own prices, and whether it is for sale, by the key of a market. A write changes only the
    /// markets that it names, and `null` removes an entry.
    #[serde(default, skip_serializing_if = "MarketEntries::is_empty")]
    #[schema(value_type = std::collections::BTreeMap<String, crate::MarketEntryView>)]
    pub markets: MarketEntries,
    /// The shop's cost for one unit in minor units, 0 to 10^15. Only callers with `catalog:write`
    /// can see it.
    #[serde(default, skip_serializing_if = "Private::is_default")]
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 1_000_000_000_000_000_i64, example = 2150)]
    pub cost: Private<Option<i64>>,
    /// Barcode: a GTIN-8, GTIN-12 (UPC), GTIN-13 (EAN) or GTIN-14 with its check digit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(pattern = "^([0-9]{8}|[0-9]{12,14})$", example = "4006381333931")]
    pub barcode: Option<String>,
    /// Weight in grams, 1 to 10^9 (1,000 tonnes).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 2350)]
    pub weight_grams: Option<i64>,
    /// Whether stock is tracked; the default is `true`. If not, the variant is always available,
    /// and reservations move no units.
    #[serde(default = "yes")]
    pub track_stock: bool,
    /// At most 16 other variants that make up one unit of this one. Such a bundle has no stock of
    /// its own, and its `track_stock` is ignored. A component can be disabled or belong to a draft,
    /// but it cannot be a bundle.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(max_items = 16)]
    pub components: Vec<Component>,
    /// Ids of the product's images that show this variant.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub image_ids: Vec<Uuid>,
    /// Properties that add to the product's `attributes`, with the same bounds.
    #[serde(default, skip_serializing_if = "Attributes::is_empty")]
    pub attributes: Attributes,
    /// Attributes that only callers with `catalog:write` can see, with the bounds of `attributes`.
    /// They cannot be searched.
    #[serde(default, skip_serializing_if = "Private::is_default")]
    #[schema(value_type = Attributes)]
    pub private_attributes: Private<Attributes>,
    /// The importer's notes.
    #[serde(skip)]
    pub origin: Origin,
}

const fn yes() -> bool {
    true
}

/// A variant in a bundle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Component {
    /// SKU of the variant.
    #[schema(min_length = 1, max_length = 64, example = "TENT-1")]
    pub sku: String,
    /// Number of its units in one bundle, 1 to 10^9.
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 2)]
    pub quantity: i64,
}

/// A variant that was read without the other variants of its product, as carts and stock lists need
/// it.
#[derive(Clone, Debug, PartialEq)]
pub struct FoundVariant {
    /// The variant.
    pub variant: Variant,
    /// Its product.
    pub product: ProductLink,
    /// The revision of its product.
    pub revision: Revision,
    /// The first ready image that shows it, or else the first public one of its product; `None`
    /// also if images were not asked for.
    pub image: Option<Image>,
    /// Whether one of the fields has a placeholder, because its stored value cannot be read.
    pub is_unreadable: bool,
}

impl FoundVariant {
    /// Returns the status that decides whether the variant can be sold. A disabled variant of an
    /// active product counts as a draft.
    pub fn status(&self) -> Status {
        self.variant.status_in(self.product.status)
    }
}

impl Variant {
    /// Returns the status of this variant in a product with the given one, see
    /// [`FoundVariant::status`].
    pub fn status_in(&self, product: Status) -> Status {
        match product {
            Status::Active if !self.fields.enabled => Status::Draft,
            status => status,
        }
    }

    /// Returns the price that a shopper pays at a time.
    pub fn price_at(&self, now: Timestamp) -> Price {
        self.fields.price_at(now, self.price.currency.clone())
    }

    /// Returns the sale if it is in effect. Any other sale is private.
    pub fn current_sale(&self) -> Option<Sale> {
        self.fields.sale.filter(|_| self.price.compare_at.is_some())
    }

    /// Returns what the variant has of its own in a market, as of [`Variant::priced_at`]. It is the
    /// default if there is no entry.
    pub fn market_entry(&self, key: &str) -> MarketEntry {
        let stored = self.fields.markets.get(key).copied();
        stored.unwrap_or_default().at(self.priced_at)
    }

    /// Like [`Variant::market_entry`], for each market in which that is not the default.
    pub fn market_entries(&self) -> MarketEntries {
        self.fields
            .markets
            .iter()
            .map(|(key, entry)| (key.clone(), entry.at(self.priced_at)))
            .filter(|(_, entry)| *entry != MarketEntry::default())
            .collect()
    }

    /// Whether a sale has yet to start or end, in the shop or in a market.
    pub(crate) fn awaits_sale_date(&self) -> bool {
        self.price_changes_at.is_some()
            || next_sale_date(&self.fields.markets, self.priced_at).is_some()
    }

    /// Moves the prices in the shop and in all markets to another moment.
    pub(crate) fn reprice(&mut self, now: Timestamp) {
        self.price = self.price_at(now);
        self.priced_at = now;
    }

    pub(super) fn has_private_parts(&self) -> bool {
        let fields = &self.fields;
        !fields.enabled
            || fields.sale != self.current_sale()
            || fields.cost.is_some()
            || !fields.components.is_empty()
            || !fields.private_attributes.is_empty()
    }
}

/// Returns the next start or end of a sale in any market, which the column `markets_change_at`
/// stores. A sale that is not below the regular price counts too, because a new rate can give it an
/// effect without a write of the variant.
pub(crate) fn next_sale_date(markets: &MarketEntries, now: Timestamp) -> Option<Timestamp> {
    markets
        .values()
        .filter_map(|entry| entry.sale)
        .flat_map(|sale| [sale.starts_at, sale.ends_at])
        .flatten()
        .filter(|date| *date > now)
        .min()
}

impl VariantFields {
    /// Creates the fields of an enabled variant that tracks its stock.
    pub fn new(sku: impl Into<String>, regular_price: i64) -> Self {
        Self {
            sku: sku.into(),
            options: OptionValues::new(),
            position: None,
            enabled: true,
            description: String::new(),
            regular_price,
            sale: None,
            markets: MarketEntries::new(),
            cost: Private::default(),
            barcode: None,
            weight_grams: None,
            track_stock: true,
            components: Vec::new(),
            image_ids: Vec::new(),
            attributes: Attributes::default(),
            private_attributes: Private::default(),
            origin: Origin::new(),
        }
    }

    /// Returns the amount that a shopper pays at a time, in minor units.
    pub fn amount_at(&self, now: Timestamp) -> i64 {
        amount_at(self.regular_price, self.sale, now)
    }

    /// Finds the price at a time in a market, or else in the shop; `None` if it has no price in
    /// that market or is excluded from it.
    pub(crate) fn price_in(
        &self,
        market: Option<&Market>,
        shop_currency: &str,
        at: Timestamp,
    ) -> Option<MarketPrice> {
        let regular_price = self.regular_price;
        let sale = self
            .sale
            .filter(|sale| sale.is_in_effect(regular_price, at));
        let Some(market) = market else {
            return Some(MarketPrice {
                regular_price,
                sale,
                is_own_sale: false,
            });
        };
        let shop = ShopPrice {
            regular_price,
            sale,
            currency: shop_currency,
        };
        let own = self.markets.get(&market.key).copied().unwrap_or_default();
        market.fields.price(shop, own.at(at))
    }

    pub(crate) fn price_at(&self, now: Timestamp, currency: String) -> Price {
        Price::new(self.amount_at(now), self.regular_price, currency)
    }

    /// Approximate size as JSON, in bytes.
    pub(crate) fn json_bytes(&self) -> usize {
        const SHORT_FIELDS: usize = 350;
        const LIST_ITEM: usize = 40;
        const MARKET_ENTRY: usize = 150;
        let options = self.options.iter();
        SHORT_FIELDS
            + self.description.len()
            + options
                .map(|(name, value)| name.len() + value.len())
                .sum::<usize>()
            + (self.components.len() + self.image_ids.len()) * LIST_ITEM
            + self.markets.len() * MARKET_ENTRY
            + self.attributes.json_bytes()
            + self.private_attributes.json_bytes()
    }

    /// Normalizes the SKUs, and checks everything that needs no other variant.
    pub(crate) fn check(&mut self, errors: &mut Vec<FieldError>) {
        self.sku = normalize_sku(std::mem::take(&mut self.sku));
        check_identifier(errors, "/sku", &self.sku, MAX_SKU);
        self.check_options(errors);
        let positions = 0..=MAX_POSITION;
        if self.position.is_some_and(|at| !positions.contains(&at)) {
            reject(errors, "/position", "must be from 0 to 10^9");
        }
        check_text(errors, "/description", &self.description, MAX_DESCRIPTION);
        check_amount(errors, "/regular_price", self.regular_price);
        if let Some(sale) = &self.sale {
            sale.check(errors);
        }
        self.check_markets(errors);
        if let Some(cost) = *self.cost {
            check_amount(errors, "/cost", cost);
        }
        if let Some(Err(message)) = self.barcode.as_deref().map(barcode::check) {
            reject(errors, "/barcode", &message);
        }
        let weights = 1..=MAX_WEIGHT;
        if self
            .weight_grams
            .is_some_and(|grams| !weights.contains(&grams))
        {
            reject(errors, "/weight_grams", "must be from 1 to 10^9");
        }
        self.check_components(errors);
        check_attributes(errors, "/attributes", &self.attributes);
        check_attributes(errors, "/private_attributes", &self.private_attributes);
    }

    /// Also drops the entries that say nothing, so that equal variants have equal fields.
    fn check_markets(&mut self, errors: &mut Vec<FieldError>) {
        self.markets
            .retain(|_, entry| *entry != MarketEntry::default());
        for (key, entry) in &self.markets {
            errors.extend(
                entry
                    .invalid_fields()
                    .into_iter()
                    .map(|error| error.within(&pointer_to("/markets", key))),
            );
        }
    }

    fn check_options(&mut self, errors: &mut Vec<FieldError>) {
        if self.options.len() > MAX_OPTIONS {
            self.options.clear();
            return reject(errors, "/options", "must have at most 8 fields");
        }
        for (name, value) in &self.options {
            let pointer = pointer_to("/options", name);
            if !is_attribute_name(name) {
                reject(errors, &pointer, ATTRIBUTE_NAME_RULE);
            } else if value.is_empty() {
                reject(errors, &pointer, "must not be empty");
            } else {
                check_text(errors, &pointer, value, MAX_ATTRIBUTE_TEXT);
            }
        }
    }

    fn check_components(&mut self, errors: &mut Vec<FieldError>) {
        if self.components.len() > MAX_COMPONENTS {
            return reject(errors, "/components", "must have at most 16 items");
        }
        for component in &mut self.components {
            component.sku = normalize_sku(std::mem::take(&mut component.sku));
        }
        for (at, Component { sku, quantity }) in self.components.iter().enumerate() {
            let pointer = format!("/components/{at}/sku");
            check_line(errors, &pointer, sku, MAX_SKU);
            let earlier = &self.components[..at];
            if *sku == self.sku {
                reject(errors, &pointer, "must not be the SKU of the bundle itself");
            } else if earlier.iter().any(|other| other.sku == *sku) {
                let message = "must not repeat an earlier component: add up their quantities";
                reject(errors, &pointer, message);
            }
            if !(1..=MAX_COMPONENT_QUANTITY).contains(quantity) {
                let pointer = format!("/components/{at}/quantity");
                reject(errors, &pointer, "must be from 1 to 10^9");
            }
        }
    }
}
