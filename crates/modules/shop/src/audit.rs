use stanchion_catalog::Catalog;
use stanchion_stock::{Breach, Finding, Stock};

use crate::ShopError;

/// Number of SKUs that are compared with the catalog at once.
const PAGE: u32 = 100;

/// Audits the ledger, and finds units without a product and unreadable products. Returns up to `limit` findings.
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
        for (row, status) in rows.iter().zip(catalog.statuses(&skus).await?) {
            // A product that lost its SKU since the first read has changed the row in the same transaction.
            if status.is_none()
                && row.on_hand > 0
                && stock.row(&row.sku).await?.as_ref() == Some(row)
            {
                findings.push(Finding {
                    breach: Breach::MissingProduct,
                    subject: row.sku.clone(),
                    detail: format!("{} on hand, but no product has this SKU", row.on_hand),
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
