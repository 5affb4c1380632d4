//! The customers, the staff and the shelves of the month.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stanchion_kernel::{Entropy, Timestamp};

use super::{DAMAGED, Failure, STORE, Shop, WAREHOUSE};

/// The SKUs with their backorder limits.
const PRODUCTS: [(&str, i64); 3] = [("TENT", 0), ("STOVE", 0), ("LAMP", 3)];
const SELLABLE: [&str; 2] = [WAREHOUSE, STORE];
const DAYS: usize = 30;
const EVENTS_PER_DAY: usize = 14;
/// Time between two events. Carts outlive one such pause, but not two.
const PAUSE: Duration = Duration::from_mins(10);
/// Number of lines in [`Failure::diary`].
const DIARY_LINES: usize = 40;

pub(super) async fn run<S: Shop>(shop: &S, seed: u64) -> Result<BTreeSet<&'static str>, Failure> {
    let random = Entropy::seeded(seed);
    let mut products = Vec::new();
    for (sku, backorder_limit) in PRODUCTS {
        shop.add_product(sku, backorder_limit).await;
        let mut product = Product::new(shop, &random, sku, backorder_limit);
        product.deliver(WAREHOUSE, 5).await;
        products.push(product);
    }
    for day in 0..DAYS {
        for product in &mut products {
            product.day = day;
            product.ship().await;
        }
        for _ in 0..EVENTS_PER_DAY {
            shop.pass(PAUSE).await;
            products[index(&random, PRODUCTS.len())]
                .random_event()
                .await?;
        }
        products[day % PRODUCTS.len()].take_inventory().await?;
        shop.pass(Duration::from_hours(21)).await;
    }
    for product in &mut products {
        product.close().await?;
    }
    Ok(products
        .into_iter()
        .flat_map(|product| product.happened)
        .collect())
}

fn index(random: &Entropy, len: usize) -> usize {
    usize::try_from(random.below(len as u64)).unwrap_or_default()
}

/// Removes a random item.
fn take_any<T>(random: &Entropy, items: &mut Vec<T>) -> Option<T> {
    (!items.is_empty()).then(|| items.remove(index(random, items.len())))
}

/// A cart, or the unshipped rest of an order.
struct Purchase<Id> {
    id: Id,
    quantity: i64,
}

/// A count that is on its way.
#[derive(Clone, Copy)]
struct Report {
    location: &'static str,
    on_hand: i64,
    counted_at: Timestamp,
    /// All units that had been stolen at the location by then.
    stolen: i64,
    day: usize,
}

#[derive(Clone, Copy, Debug, Default)]
struct Shelf {
    units: i64,
    /// All units that were ever stolen here, and those of them that the shop has learned of through a count.
    stolen: i64,
    reported: i64,
}

/// The physical world of one SKU.
struct Product<'a, S: Shop> {
    shop: &'a S,
    random: &'a Entropy,
    sku: &'static str,
    backorder_limit: i64,
    day: usize,
    shelves: BTreeMap<&'static str, Shelf>,
    carts: Vec<Purchase<S::Id>>,
    orders: Vec<Purchase<S::Id>>,
    /// The order of each unit that a customer has.
    shipped: Vec<S::Id>,
    reports: Vec<Report>,
    happened: BTreeSet<&'static str>,
    diary: Vec<String>,
}

impl<'a, S: Shop> Product<'a, S> {
    fn new(shop: &'a S, random: &'a Entropy, sku: &'static str, backorder_limit: i64) -> Self {
        Self {
            shop,
            random,
            sku,
            backorder_limit,
            day: 0,
            shelves: [WAREHOUSE, STORE, DAMAGED]
                .map(|code| (code, Shelf::default()))
                .into(),
            carts: Vec::new(),
            orders: Vec::new(),
            shipped: Vec::new(),
            reports: Vec::new(),
            happened: BTreeSet::new(),
            diary: Vec::new(),
        }
    }

    async fn random_event(&mut self) -> Result<(), Failure> {
        let location = SELLABLE[index(self.random, SELLABLE.len())];
        let has_unit = self.shelves[location].units > 0;
        match self.random.below(100) {
            0..32 => return self.visit().await,
            32..42 => {
                if let Some(cart) = take_any(self.random, &mut self.carts) {
                    return self.pay(cart, "slow payment").await;
                }
            }
            42..50 if self.shelves[STORE].units > 0 => return self.sell_at_till().await,
            50..63 => self.deliver(location, self.up_to(7)).await,
            63..66 if has_unit => {
                self.shop.adjust(self.sku, location, -1).await;
                self.shelf(location).units -= 1;
                self.note("write-off");
            }
            66..69 if has_unit => {
                self.shop.transfer(self.sku, location, DAMAGED).await;
                self.shelf(location).units -= 1;
                self.shelf(DAMAGED).units += 1;
                self.note("breakage");
            }
            69..75 if has_unit => {
                self.shelf(location).units -= 1;
                self.shelf(location).stolen += 1;
                self.note("theft");
            }
            75..80 => self.take_return(location).await,
            80..83 => {
                if let Some(order) = take_any(self.random, &mut self.orders) {
                    self.shop.release(&order.id).await;
                    self.note("cancellation");
                }
            }
            83..90 => self.reports.push(self.count(location)),
            90.. => self.send_old_report().await,
            _ => {}
        }
        Ok(())
    }

    /// Lets a customer fill a cart, and pay at once, later or never.
    async fn visit(&mut self) -> Result<(), Failure> {
        let quantity = self.up_to(2);
        let Some(id) = self.shop.reserve(self.sku, quantity).await else {
            self.note("sold out");
            return Ok(());
        };
        let cart = Purchase { id, quantity };
        match self.random.below(10) {
            0 => self.shop.release(&cart.id).await,
            1..5 => self.carts.push(cart),
            _ => self.pay(cart, "payment").await?,
        }
        Ok(())
    }

    async fn pay(&mut self, cart: Purchase<S::Id>, event: &'static str) -> Result<(), Failure> {
        if self.shop.confirm(&cart.id).await {
            self.check_sale(cart.quantity)?;
            self.orders.push(cart);
            self.note(event);
        } else {
            self.shop.release(&cart.id).await;
            self.note("refund");
        }
        Ok(())
    }

    async fn sell_at_till(&mut self) -> Result<(), Failure> {
        let Some(id) = self.shop.reserve(self.sku, 1).await else {
            return Ok(());
        };
        if self.shop.fulfill(&id, self.sku, STORE).await {
            self.check_sale(1)?;
            self.shelf(STORE).units -= 1;
            self.shipped.push(id);
            self.note("till");
        } else {
            self.shop.release(&id).await;
        }
        Ok(())
    }

    /// Checks that the shelves have the units of a new order, as far as the shop can know.
    fn check_sale(&mut self, quantity: i64) -> Result<(), Failure> {
        let unsold = self.unsold();
        let unreported = self.sum(|shelf| shelf.stolen - shelf.reported);
        if quantity > unsold + unreported + self.backorder_limit {
            return Err(self.failure(&format!(
                "an order of {quantity} was confirmed without a unit"
            )));
        }
        if quantity > unsold + unreported {
            self.happened.insert("backorder");
        }
        Ok(())
    }

    async fn deliver(&mut self, location: &'static str, units: i64) {
        self.shop.adjust(self.sku, location, units).await;
        self.shelf(location).units += units;
        self.note("delivery");
    }

    /// Ships the orders of the days before, as far as the units are there and the shop lets them go.
    async fn ship(&mut self) {
        for mut order in std::mem::take(&mut self.orders) {
            for location in SELLABLE {
                while order.quantity > 0
                    && self.shelves[location].units > 0
                    && self.shop.fulfill(&order.id, self.sku, location).await
                {
                    order.quantity -= 1;
                    self.shelf(location).units -= 1;
                    self.shipped.push(order.id.clone());
                }
            }
            if order.quantity > 0 {
                self.orders.push(order);
            }
        }
        self.note("shipping");
    }

    async fn take_return(&mut self, sellable: &'static str) {
        if let Some(id) = take_any(self.random, &mut self.shipped) {
            let location = [sellable, DAMAGED][index(self.random, 2)];
            self.shop.take_return(&id, self.sku, location).await;
            self.shelf(location).units += 1;
            self.note("return");
        }
    }

    /// Counts a shelf, including the units that are paid for.
    fn count(&self, location: &'static str) -> Report {
        Report {
            location,
            on_hand: self.shelves[location].units,
            counted_at: self.shop.now(),
            stolen: self.shelves[location].stolen,
            day: self.day,
        }
    }

    async fn send(&mut self, report: Report, event: &'static str) {
        self.shop
            .count(self.sku, report.location, report.on_hand, report.counted_at)
            .await;
        let shelf = self.shelf(report.location);
        shelf.reported = shelf.reported.max(report.stolen);
        self.note(event);
    }

    /// Sends one of the counts of the last days. It stays in the list, so it can arrive twice.
    async fn send_old_report(&mut self) {
        self.reports.retain(|report| report.day + 4 > self.day);
        if !self.reports.is_empty() {
            let report = self.reports[index(self.random, self.reports.len())];
            self.send(report, "late count").await;
        }
    }

    /// Reports a true count of all shelves, and then tries to buy all units that are left, and one more.
    async fn take_inventory(&mut self) -> Result<(), Failure> {
        self.shop.pass(PAUSE).await;
        for location in [WAREHOUSE, STORE, DAMAGED] {
            let report = self.count(location);
            self.send(report, "count").await;
            self.reports.push(report);
        }
        self.check_leftovers().await
    }

    async fn check_leftovers(&mut self) -> Result<(), Failure> {
        // Carts may keep units from other customers, so they end first.
        while let Some(cart) = self.carts.pop() {
            self.pay(cart, "slow payment").await?;
        }
        let for_sale = self.unsold() + self.backorder_limit;
        if for_sale > 0 {
            let Some(id) = self.shop.reserve(self.sku, for_sale).await else {
                return Err(self.failure(&format!(
                    "{for_sale} units are for sale, but some are stranded"
                )));
            };
            self.shop.release(&id).await;
        } else if for_sale < 0 {
            self.happened.insert("shortage");
        }
        let quantity = for_sale.max(0) + 1;
        match self.shop.reserve(self.sku, quantity).await {
            Some(id) => self.pay(Purchase { id, quantity }, "payment").await,
            None => Ok(()),
        }
    }

    /// Delivers the missing units after a last count. All orders must ship then.
    async fn close(&mut self) -> Result<(), Failure> {
        self.take_inventory().await?;
        self.shop.pass(PAUSE).await;
        self.deliver(WAREHOUSE, self.unshipped() + 1).await;
        self.ship().await;
        if self.orders.is_empty() {
            Ok(())
        } else {
            Err(self.failure("an order cannot ship although its units are there"))
        }
    }

    fn shelf(&mut self, location: &'static str) -> &mut Shelf {
        self.shelves.entry(location).or_default()
    }

    /// Adds up a number of the sellable shelves.
    fn sum(&self, number: fn(&Shelf) -> i64) -> i64 {
        SELLABLE
            .iter()
            .map(|location| number(&self.shelves[location]))
            .sum()
    }

    fn unshipped(&self) -> i64 {
        self.orders.iter().map(|order| order.quantity).sum()
    }

    /// The sellable units that are not paid for; negative if the orders need more.
    fn unsold(&self) -> i64 {
        self.sum(|shelf| shelf.units) - self.unshipped()
    }

    fn up_to(&self, max: u64) -> i64 {
        1 + self.random.below(max).cast_signed()
    }

    fn note(&mut self, event: &'static str) {
        self.happened.insert(event);
        self.diary.push(format!(
            "day {}, {event}: {} unshipped, {:?}",
            self.day,
            self.unshipped(),
            self.shelves
        ));
    }

    fn failure(&self, what: &str) -> Failure {
        Failure {
            what: format!("day {}, {}: {what}", self.day, self.sku),
            diary: self.diary[self.diary.len().saturating_sub(DIARY_LINES)..].join("\n"),
        }
    }
}
