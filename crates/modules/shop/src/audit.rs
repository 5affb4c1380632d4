use stanchion_catalog::{Catalog, VariantFields};
use stanchion_stock::{Breach, Finding, Stock, StockRow};

use crate::ShopError;

/// Number of SKUs that are compared with the catalog at once.
const PAGE: u32 = 100;

/// Audits the ledger, and finds units without a variant, bundles that differ from their variant, and unreadable products. Returns up to
/// `limit` findings.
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
            // A variant that has changed since the first read has changed the row in the same transaction.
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
