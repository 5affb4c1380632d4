//! WooCommerce's variations that share the quantity of their parent.
//!
//! If a hoodie has 2 units for the sizes S, M and L, any size can be sold until both are gone. So the quantity goes to a draft product of
//! its own, the *pool*, and each variation becomes a bundle of one unit of it.

use std::collections::HashMap;

use serde_json::{Value, json};

use super::ImportOptions;
use super::matching::Listed;
use super::variants::{FirstCounts, ImportTarget, StatedStock};
use crate::backend::{Edit, Upserted};
use crate::model::reject;
use crate::shop_file::{SHARES_STOCK, Variant};
use crate::upsert::{Mode, Outcome};
use crate::{Catalog, CatalogError, Product};

/// Private attribute that marks a pool, so that no other product with its SKU is mistaken for it.
const IS_POOL: &str = "holds_shared_stock";

/// The pools of a batch.
#[derive(Default)]
pub(super) struct Pools {
    /// The new components of variants, by their index.
    links: Vec<(usize, Value)>,
    pub stocks: Vec<Pool>,
}

pub(super) struct Pool {
    pub stock: StatedStock,
    pub is_new: bool,
    /// Index of its first variant, whose row reports a refusal of the stock.
    pub first: usize,
}

fn has_mark(product: &Product, mark: &str) -> bool {
    json!(product.private_attributes.reveal())[mark] == true
}

fn is_sharing(product: &Product) -> bool {
    product.components.len() == 1 && has_mark(product, SHARES_STOCK)
}

/// Reads the stored products of these variants that share a pool, by SKU. The products with their slug are not enough, because a row
/// without a name or with a new one has another slug.
async fn sharing_owners(
    catalog: &Catalog,
    variants: &[Variant],
) -> Result<HashMap<String, Product>, CatalogError> {
    let stated = variants
        .iter()
        .filter(|variant| variant.pool.is_some() || variant.has_own_stock());
    let skus: Vec<_> = stated.map(|variant| variant.sku.as_str()).collect();
    catalog
        .pick_by_sku(&skus, |product| Some(product).filter(is_sharing))
        .await
}

impl Pools {
    /// Creates the missing pools with their stock. A variant whose pool cannot be used gets its outcome.
    pub(super) async fn prepare(
        catalog: &Catalog,
        target: &dyn ImportTarget,
        (variants, groups): (&[Variant], &[Listed]),
        outcomes: &mut [Option<Outcome>],
        options: &ImportOptions,
    ) -> Result<Self, CatalogError> {
        let mut pools = Self::default();
        let owners = sharing_owners(catalog, variants).await?;
        for (range, stored) in groups {
            let known = range.clone().filter_map(|at| owners.get(&variants[at].sku));
            let linked: Vec<_> = known
                .chain(stored.iter().filter(|product| is_sharing(product)))
                .collect();
            let is_linked = |at: &usize| {
                linked
                    .iter()
                    .any(|product| product.sku == variants[*at].sku)
            };
            let open = range.clone().filter(|at| outcomes[*at].is_none());
            let (sharing, others): (Vec<_>, Vec<_>) =
                open.partition(|at| variants[*at].pool.is_some());
            let leaving = others
                .into_iter()
                .filter(|at| variants[*at].has_own_stock())
                .filter(is_linked);
            pools.links.extend(leaving.map(|at| (at, Value::Null)));
            let Some((first, pool)) = sharing
                .first()
                .and_then(|at| Some((&variants[*at], variants[*at].pool.as_ref()?)))
            else {
                continue;
            };
            // The merchant may have given the pool another SKU, or the parent has a new one.
            let sku = linked
                .first()
                .map_or(&pool.sku, |product| &product.components[0].sku)
                .clone();
            let stock = StatedStock {
                sku,
                ..pool.clone()
            };
            match create(catalog, target, first, &stock, linked.is_empty(), options).await {
                Ok(how) => {
                    let components = json!([{"sku": stock.sku, "quantity": 1}]);
                    pools.stocks.push(Pool {
                        stock,
                        is_new: how == Upserted::Created,
                        first: sharing[0],
                    });
                    pools.links.extend(
                        sharing
                            .into_iter()
                            .filter(|at| !is_linked(at))
                            .map(|at| (at, components.clone())),
                    );
                }
                Err(CatalogError::Invalid(errors)) => {
                    for at in sharing {
                        outcomes[at] = Some(Err(CatalogError::Invalid(errors.clone())));
                    }
                }
                Err(error) => return Err(error),
            }
        }
        Ok(pools)
    }

    /// Whether the variant at this index joins or leaves a pool.
    pub(super) fn changes(&self, at: usize) -> bool {
        self.links.iter().any(|(linked, _)| *linked == at)
    }

    /// Sets the components of the variants that were written. After a crash before this step, they are sold out until the import is
    /// repeated.
    pub(super) async fn link(
        &self,
        target: &dyn ImportTarget,
        variants: &[Variant],
        outcomes: &mut [Option<Outcome>],
    ) -> Result<(), CatalogError> {
        for (at, components) in &self.links {
            let Some(Ok(how)) = outcomes[*at] else {
                continue;
            };
            let edit = Edit::Patch(json!({"components": components}));
            match target.write_bundle(&variants[*at].sku, edit).await {
                Err(error @ CatalogError::Store(_)) => return Err(error),
                Ok(_) if how != Upserted::Unchanged => {}
                outcome => outcomes[*at] = Some(outcome),
            }
        }
        Ok(())
    }
}

/// Creates a pool together with its stock, unless it exists. If it `is_unproven`, an existing product must have the mark of a pool.
async fn create(
    catalog: &Catalog,
    target: &dyn ImportTarget,
    variant: &Variant,
    stock: &StatedStock,
    is_unproven: bool,
    options: &ImportOptions,
) -> Outcome {
    let edit = |_, current: Option<&Product>| match current {
        None => {
            let mut product = variant.pool_product();
            (product["sku"], product["private_attributes"]) =
                (json!(stock.sku), json!({IS_POOL: true}));
            Ok(Edit::Patch(product))
        }
        Some(other) if is_unproven && !has_mark(other, IS_POOL) => {
            let mut errors = Vec::new();
            let sku = &other.sku;
            reject(
                &mut errors,
                "/components",
                &format!("needs the SKU {sku} for the shared stock: give that product another one"),
            );
            Err(CatalogError::Invalid(errors))
        }
        Some(_) => Ok(Edit::Patch(json!({}))),
    };
    let counts = FirstCounts {
        target,
        by_sku: HashMap::from([(&*stock.sku, stock)]),
    };
    let mode = if options.dry_run {
        Mode::DryRun(Some(target.preview()))
    } else {
        Mode::Write(Some(&counts))
    };
    let mut edited = catalog.edit_by_sku(&[&stock.sku], edit, mode).await;
    edited.result?;
    edited
        .outcomes
        .pop()
        .flatten()
        .unwrap_or(Ok(Upserted::Unchanged))
}
