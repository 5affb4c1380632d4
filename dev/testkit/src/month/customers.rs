//! The customers of the storefront, the till and the marketplace.

use super::product::{Product, Purchase, Supply, take_any};
use super::{STORE, Shop};

impl<S: Shop> Product<'_, S> {
    /// Lets a customer fill a cart, and pay at once, later or never.
    pub(super) async fn visit(&mut self) {
        let quantity = self.up_to(2);
        let Some(id) = self.shop.reserve(self.sku, quantity).await else {
            self.note("sold out");
            return;
        };
        let cart = Purchase { id, quantity };
        match self.random.below(10) {
            0..2 => {
                self.shop.expire(&cart.id).await;
                self.note("abandoned cart");
                // Some customers still pay, in a second session.
                if self.random.below(2) == 0 {
                    self.carts.push(cart);
                }
            }
            2..5 => self.carts.push(cart),
            _ => self.pay(cart, "payment").await,
        }
    }

    pub(super) async fn pay_slowly(&mut self) {
        if let Some(cart) = take_any(self.random, &mut self.carts) {
            self.pay(cart, "slow payment").await;
        }
    }

    pub(super) async fn pay(&mut self, cart: Purchase<S::Id>, event: &str) {
        if self.shop.confirm(&cart.id).await {
            self.check_sale(cart.quantity);
            self.orders.push(cart);
            self.note(event);
        } else {
            self.shop.release(&cart.id).await;
            self.note("refund");
        }
    }

    /// Gives up a checkout session whose customer has paid in another one. The order must still
    /// ship.
    pub(super) async fn abandon_second_session(&mut self) {
        if let Some(order) = self.orders.last() {
            self.shop.expire(&order.id).await;
            self.note("abandoned session of an order");
        }
    }

    pub(super) async fn cancel(&mut self) {
        if let Some(order) = take_any(self.random, &mut self.orders) {
            self.shop.release(&order.id).await;
            self.note("cancellation");
        }
    }

    /// Orders units that the marketplace shows. The shop may have sold them meanwhile.
    pub(super) async fn order_on_marketplace(&mut self) {
        let quantity = self.up_to(2).min(self.shop.marketplace_offer(self.sku));
        if quantity == 0 {
            return;
        }
        match self.shop.reserve(self.sku, quantity).await {
            Some(id) => {
                self.pay(Purchase { id, quantity }, "marketplace order")
                    .await;
            }
            None => self.note("marketplace order too late"),
        }
    }

    pub(super) async fn sell_at_till(&mut self) {
        let Some(id) = self.shop.reserve(self.sku, 1).await else {
            return;
        };
        if self.shop.fulfill(&id, self.sku, STORE, None).await {
            self.check_sale(1);
            self.shelf(STORE).units -= 1;
            self.shipped.push(id);
            self.note("till");
        } else {
            self.shop.release(&id).await;
        }
    }

    /// Checks that the shelves have the units of a new order, as far as the shop can know.
    fn check_sale(&mut self, quantity: i64) {
        self.summary.borrow_mut().sold += quantity;
        let missing = quantity - (self.for_sale() + self.unreported()).max(0);
        if missing > 0 {
            self.summary.borrow_mut().missing += missing;
            self.fail(&format!(
                "an order of {quantity} was confirmed without a unit"
            ));
        } else if quantity > self.unsold() + self.unreported() {
            self.note(match self.supply {
                Supply::Regular { .. } => "backorder",
                Supply::Preorder { .. } => "preorder",
            });
        }
    }
}
