use std::collections::{BTreeSet, HashMap};

use stanchion_catalog::{Catalog, VariantFields};
use stanchion_shop::ShopError;
use stanchion_stock::{
    Breach, Finding, HeldLine, Reservation, ReservationFilter, State, Stock, StockRow,
};

/// Number of SKUs or orders that are compared with the catalog at once.
const PAGE: u32 = 100;

/// Audits the ledger, and finds units without a variant, bundles that differ from their variant,
/// uncounted orders of tracked variants, and unreadable products. Returns up to `limit` findings.
pub async fn audit(
    catalog: &Catalog,
    stock: &Stock,
    limit: u32,
) -> Result<Vec<Finding>, ShopError> {
    let mut findings = stock.audit(limit).await?;
    let mut after = String::new();
    while findings.len() < limit as usize {
        let rows = stock.rows_after(&after, PAGE).await?;
        let Some(last) = rows.last() else { break };
        after.clone_from(&last.sku);
        let skus: Vec<&str> = rows.iter().map(|row| row.sku.as_str()).collect();
        let variants = catalog.variants_by_sku(&skus, false).await?;
        for (row, found) in rows.iter().zip(variants) {
            let variant = found.map(|found| found.variant.fields);
            // A variant that has changed since the first read has changed the row in the same
            // transaction.
            if let Some((breach, detail)) = mismatch(row, variant.as_ref())
                && stock.row(&row.sku).await?.as_ref() == Some(row)
            {
                let subject = row.sku.clone();
                findings.push(Finding {
                    breach,
                    subject,
                    detail,
                });
            }
        }
    }
    let unshipped = ReservationFilter {
        state: Some(State::Confirmed),
        ..ReservationFilter::default()
    };
    let mut cursor = None;
    while findings.len() < limit as usize {
        let page = stock.reservations(&unshipped, cursor, PAGE).await?;
        findings.extend(uncounted_orders(catalog, stock, &page.items).await?);
        cursor = page.next;
        if cursor.is_none() {
            break;
        }
    }
    let room = (limit as usize).saturating_sub(findings.len());
    for product in catalog.find_unreadable(room).await? {
        findings.push(Finding {
            breach: Breach::UnreadableProduct,
            subject: product.id.to_string(),
            detail: product.to_string(),
        });
    }
    findings.truncate(limit as usize);
    Ok(findings)
}

/// Finds the orders that wait for a tracked variant without holding its units, which are therefore
/// still on sale.
async fn uncounted_orders(
    catalog: &Catalog,
    stock: &Stock,
    orders: &[Reservation],
) -> Result<Vec<Finding>, ShopError> {
    let skus: BTreeSet<_> = orders
        .iter()
        .flat_map(uncounted_parts)
        .map(|part| part.sku.as_str())
        .collect();
    let skus: Vec<_> = skus.into_iter().collect();
    // The epoch tells a tracked variant from an earlier one with its SKU.
    let mut epochs = HashMap::new();
    for skus in skus.chunks(PAGE as usize) {
        for found in catalog
            .variants_by_sku(skus, false)
            .await?
            .into_iter()
            .flatten()
        {
            let fields = found.variant.fields;
            if fields.track_stock && fields.components.is_empty() {
                let row = stock.row(&fields.sku).await?;
                epochs.insert(fields.sku, row.map_or(0, |row| row.epoch));
            }
        }
    }
    let mut findings = Vec::new();
    for order in orders {
        for part in uncounted_parts(order) {
            // If tracking has been turned on since the first read, that has changed the order too.
            if epochs.get(&part.sku) == Some(&part.epoch)
                && stock.reservation(order.id).await?.as_ref() == Some(order)
            {
                findings.push(Finding {
                    breach: Breach::UncountedOrder,
                    subject: order.id.to_string(),
                    detail: format!(
                        "waits for {} of {} but holds no units; turn the variant's `track_stock` off and on again to reserve them",
                        part.quantity - part.fulfilled,
                        part.sku
                    ),
                });
            }
        }
    }
    Ok(findings)
}

fn uncounted_parts(order: &Reservation) -> impl Iterator<Item = &HeldLine> {
    order
        .parts()
        .filter(|part| !part.counted && part.fulfilled < part.quantity)
}

fn mismatch(row: &StockRow, variant: Option<&VariantFields>) -> Option<(Breach, String)> {
    if variant.is_none() && row.has_units() {
        let on_hand = row.on_hand + row.unsellable.values().sum::<i64>();
        return Some((
            Breach::MissingProduct,
            format!("{on_hand} on hand, but no variant has this SKU"),
        ));
    }
    let mut listed: Vec<_> = variant
        .iter()
        .flat_map(|variant| &variant.components)
        .map(|component| (&component.sku, component.quantity))
        .collect();
    listed.sort_unstable();
    let sold: Vec<_> = row
        .components
        .iter()
        .map(|component| (&component.sku, component.quantity))
        .collect();
    (listed != sold).then(|| {
        (
            Breach::Bundle,
            format!("sales use the components {sold:?}, but the variant lists {listed:?}"),
        )
    })
}
