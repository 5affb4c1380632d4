//! The course of the month, and the checks that compare the shop with the shelves.

use std::cell::RefCell;
use std::time::Duration;

use stanchion_kernel::Entropy;

use super::product::{Product, Purchase, Supply, index};
use super::{DAMAGED, STORE, Shop, Summary, WAREHOUSE};

const PRODUCTS: [(&str, Supply); 4] = [
    ("TENT", Supply::Regular { backorder_limit: 0 }),
    ("STOVE", Supply::Regular { backorder_limit: 0 }),
    ("LAMP", Supply::Regular { backorder_limit: 3 }),
    ("KAYAK", Supply::Preorder { owed: 0 }),
];
const EVENTS_PER_DAY: usize = 23;
/// Time between two events. Carts outlive one such pause, but not two.
const PAUSE: Duration = Duration::from_mins(10);
const NIGHT: Duration = Duration::from_hours(20);

pub(super) async fn run<S: Shop>(shop: &S, seed: u64, days: usize) -> Summary {
    let random = Entropy::seeded(seed);
    let summary = RefCell::default();
    let mut products = Vec::new();
    for (sku, supply) in PRODUCTS {
        shop.add_product(sku, supply.backorder_limit()).await;
        let mut product = Product::new(shop, &random, &summary, sku, supply);
        product.resupply(WAREHOUSE, 5).await;
        products.push(product);
    }
    for day in 0..days {
        for product in &mut products {
            product.day = day;
            match random.below(4) {
                0 => product.ship_without_booking(product.any_location()),
                1 => product.book_wrong_shipment().await,
                _ => {}
            }
            product.ship().await;
        }
        // A count from before a deletion is superseded, so this is the product that was counted
        // last night.
        if let Some(yesterday) = day.checked_sub(1) {
            products[yesterday % PRODUCTS.len()]
                .delete_by_mistake()
                .await;
        }
        for _ in 0..EVENTS_PER_DAY {
            shop.pass(PAUSE).await;
            products[index(&random, PRODUCTS.len())]
                .random_event()
                .await;
        }
        products[day % PRODUCTS.len()].take_inventory().await;
        products[(day + 1) % PRODUCTS.len()].mistype().await;
        shop.pass(NIGHT).await;
    }
    for product in &mut products {
        product.close().await;
    }
    summary.take()
}

impl<S: Shop> Product<'_, S> {
    async fn random_event(&mut self) {
        let location = self.any_location();
        let has_unit = self.shelves[location].units > 0;
        match self.random.below(120) {
            0..28 => self.visit().await,
            28..38 => self.pay_slowly().await,
            38..44 => self.order_on_marketplace().await,
            44..51 if self.shelves[STORE].units > 0 => self.sell_at_till().await,
            51..54 => self.cancel().await,
            54..57 => self.abandon_second_session().await,
            57..71 => self.resupply(location, self.up_to(7)).await,
            71..74 if has_unit => self.write_off(location).await,
            74..77 if has_unit => self.break_unit(location).await,
            77..83 if has_unit => {
                self.shelf(location).units -= 1;
                self.shelf(location).stolen += 1;
                self.note("theft");
            }
            83..89 => self.take_return(location).await,
            89..96 => {
                self.count(location);
            }
            96..106 => self.send_old_count().await,
            106..116 => self.book_any_slip().await,
            116.. => self.check_without_count().await,
            _ => {}
        }
    }

    /// Deletes the product and restores it. Then a customer returns a unit that they bought before.
    async fn delete_by_mistake(&mut self) {
        if self.shop.delete_and_restore(self.sku).await {
            self.note("restored product");
            self.take_return(WAREHOUSE).await;
        }
    }

    /// Checks the shop between two counts, because a count would repair a wrong booking before we
    /// see it.
    async fn check_without_count(&mut self) {
        self.book_all_slips().await;
        if self.slips.is_empty() && self.unreported() == 0 {
            self.note("check without a count");
            self.check_leftovers().await;
        }
    }

    /// Reports a true count of all shelves, and only then the movements that it has already seen.
    async fn take_inventory(&mut self) {
        self.shop.pass(PAUSE).await;
        for location in [WAREHOUSE, STORE, DAMAGED] {
            let count = self.count(location);
            self.send_count(count, "count").await;
        }
        self.book_all_slips().await;
        if self.slips.is_empty() {
            self.check_leftovers().await;
        } else {
            self.fail("a movement that a count has seen cannot be booked");
        }
    }

    /// Tries to buy all units that are left, and one more.
    async fn check_leftovers(&mut self) {
        // Carts may keep units from other customers, so they end first.
        while !self.carts.is_empty() {
            self.pay_slowly().await;
        }
        // The two differ only for preorders. A return uses up their allotment too, so the shop may
        // offer less than the supplier owes.
        let at_least = (self.unsold() + self.supply.backorder_limit()).max(0);
        let at_most = self.for_sale().max(0);
        if self.for_sale() < 0 {
            self.note("shortage");
        }
        let offerable = self.shop.offerable(self.sku).await;
        if !(at_least..=at_most).contains(&offerable) {
            self.fail(&format!(
                "{offerable} units are offered, but {at_most} are for sale"
            ));
        }
        let quantity = offerable.clamp(at_least, at_most);
        if quantity > 0 {
            if let Some(id) = self.shop.reserve(self.sku, quantity).await {
                self.shop.expire(&id).await;
            } else {
                self.summary.borrow_mut().strandings += 1;
                self.fail(&format!(
                    "{quantity} units are for sale, but some are stranded"
                ));
            }
        }
        let quantity = at_most + 1;
        if let Some(id) = self.shop.reserve(self.sku, quantity).await {
            self.pay(Purchase { id, quantity }, "payment").await;
        }
    }

    /// Delivers the missing units after a last count. All orders must ship then.
    async fn close(&mut self) {
        self.take_inventory().await;
        self.shop.pass(PAUSE).await;
        self.deliver(WAREHOUSE, self.unshipped() + self.supply.owed() + 1)
            .await;
        self.book_all_slips().await;
        self.ship().await;
        if self.unshipped() > 0 {
            self.fail("an order cannot ship although its units are there");
        }
        self.summary
            .borrow_mut()
            .for_sale
            .insert(self.sku, self.for_sale());
    }
}
