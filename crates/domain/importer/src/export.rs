//! The export as NDJSON.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_util::stream::try_unfold;
use futures_util::{Stream, TryStreamExt as _};
use serde::Serialize;
use stanchion_catalog::{
    Audience, Catalog, CatalogError, MarketEntries, MarketEntryView, Markets, Origin, Private,
    Product, ProductFields, ProductView, ShownVariant, Status, TranslationView, Translations,
    VariantFields,
};
use stanchion_kernel::{Pacer, Uuid};

/// Approximate size of a page of selected products, in bytes.
const PAGE_BYTES: usize = 1 << 20;

/// Contents of the lines of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExportOptions {
    /// Whether the lines are products as the API returns them, with their ids, versions and images.
    pub complete: bool,
    /// The reader. The public gets neither private fields nor anything that is not for sale.
    pub audience: Audience,
}

/// The fields of a product that an import can write.
#[derive(Serialize)]
struct WritableProduct {
    #[serde(flatten)]
    fields: ProductFields,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    translations: BTreeMap<String, TranslationView>,
    currency: String,
    variants: Vec<WritableVariant>,
}

#[derive(Serialize)]
struct WritableVariant {
    #[serde(flatten)]
    fields: VariantFields,
    /// Stands in for the entries of `fields`, which have no currency.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    markets: BTreeMap<String, MarketEntryView>,
}

impl WritableProduct {
    /// Starts from the views, which decide what an audience may see.
    ///
    /// It names every field, so that the compiler asks for a new one. An import with `--replace`
    /// would clear a field that the export lacks.
    fn new(view: ProductView, currency: &str) -> Self {
        let ProductView {
            details, variants, ..
        } = view;
        let summary = details.summary;
        let variants = variants.into_iter().map(|view| WritableVariant {
            markets: view.markets,
            fields: VariantFields {
                sku: view.sku,
                options: view.options,
                position: Some(view.position),
                enabled: view.enabled,
                description: view.description.unwrap_or_default(),
                regular_price: view.regular_price,
                sale: view.sale,
                markets: MarketEntries::new(),
                cost: Private(view.cost),
                barcode: view.barcode,
                weight_grams: view.weight_grams,
                track_stock: view.track_stock,
                components: view.components.unwrap_or_default(),
                // The export has no images.
                image_ids: Vec::new(),
                attributes: view.attributes,
                private_attributes: Private(view.private_attributes.unwrap_or_default()),
                origin: Origin::new(),
            },
        });
        Self {
            fields: ProductFields {
                name: summary.name,
                slug: summary.slug,
                description: details.description,
                description_html: details.description_html,
                seo_title: details.seo_title,
                seo_description: details.seo_description,
                status: summary.status,
                categories: summary.categories,
                options: summary.options,
                attributes: summary.attributes,
                private_attributes: Private(summary.private_attributes.unwrap_or_default()),
                translations: Translations::new(),
                origin: Origin::new(),
            },
            translations: details.translations,
            currency: currency.to_owned(),
            variants: variants.collect(),
        }
    }
}

/// Exports the catalog with one product on each line, by id, in chunks of whole lines.
///
/// An import that [replaces](crate::ImportOptions::replace) fields restores all that an editor has
/// exported. Changes during the export may be missing. An unreadable product ends it with
/// [`CatalogError::Unreadable`].
pub fn export(
    catalog: &Catalog,
    ExportOptions { complete, audience }: ExportOptions,
) -> impl Stream<Item = Result<Bytes, CatalogError>> + Send + use<> {
    let catalog = catalog.clone();
    export_pages(&catalog, audience, &[]).and_then(move |products| {
        let catalog = catalog.clone();
        async move {
            // Read after each page, so that a market that is newer than the export is known too.
            let markets = if products.iter().any(has_market_entries) {
                catalog.markets().await?
            } else {
                Markets::default()
            };
            let mut lines = Vec::new();
            for product in &products {
                let view = exported_view(product, audience, &markets);
                let _memory_takes_everything = if complete {
                    serde_json::to_writer(&mut lines, &view)
                } else {
                    serde_json::to_writer(
                        &mut lines,
                        &WritableProduct::new(view, product.currency()),
                    )
                };
                lines.push(b'\n');
            }
            Ok(Bytes::from(lines))
        }
    })
}

/// Makes each item of an export a step of bulk work. A slow receiver holds no turn.
pub fn paced<T, S: Stream<Item = Result<T, CatalogError>>>(
    pacer: &Pacer,
    items: S,
) -> impl Stream<Item = Result<T, CatalogError>> + use<T, S> {
    let start = (pacer.clone(), Box::pin(items));
    try_unfold(start, |(pacer, mut items)| async move {
        let item = pacer.step(items.try_next()).await?;
        Ok(item.map(|item| (item, (pacer, items))))
    })
}

fn has_market_entries(product: &Product) -> bool {
    product
        .variants
        .iter()
        .any(|variant| !variant.fields.markets.is_empty())
}

/// Returns a view with translations and market entries. The entries state their currencies, so that
/// another shop cannot take dollars for francs.
fn exported_view(product: &Product, audience: Audience, markets: &Markets) -> ProductView {
    let shown = product.shown_to(audience);
    let mut view = shown.view();
    view.details.translations = shown.translations();
    if has_market_entries(product) {
        view.variants = shown
            .variants()
            .map(ShownVariant::view_with_markets)
            .collect();
    }
    for (key, entry) in view
        .variants
        .iter_mut()
        .flat_map(|variant| &mut variant.markets)
    {
        entry.currency = markets
            .get(key)
            .map(|market| market.fields.currency.clone());
    }
    view
}

/// Reads the products that an audience may export, in pages of bounded size. There is at least one
/// page, and any can be empty.
///
/// Unless `ids` is empty, it reads only those products, and skips the ids that none has.
pub fn export_pages(
    catalog: &Catalog,
    audience: Audience,
    ids: &[Uuid],
) -> impl Stream<Item = Result<Vec<Product>, CatalogError>> + Send + use<> {
    let statuses: &[Status] = match audience {
        Audience::Public => &[Status::Active],
        Audience::Editor => &[],
    };
    let catalog = catalog.clone();
    let mut ids = ids.to_vec();
    ids.sort_unstable();
    ids.dedup();
    try_unfold(Some(None), move |after| {
        let catalog = catalog.clone();
        let ids = ids.clone();
        async move {
            let Some(after) = after else {
                return Ok::<_, CatalogError>(None);
            };
            let (mut products, next) = if ids.is_empty() {
                let mut page = catalog.scan(after, statuses).await?;
                if let Some(unreadable) = page.unreadable.pop() {
                    return Err(unreadable.into());
                }
                (page.products, page.next)
            } else {
                read_selected(&catalog, &ids, after).await?
            };
            products.retain(|product| audience == Audience::Editor || product.is_public());
            Ok(Some((products, next.map(Some))))
        }
    })
}

/// Reads the page of the sorted `ids` that follows `after`. Also returns its last id if more
/// follow.
async fn read_selected(
    catalog: &Catalog,
    ids: &[Uuid],
    after: Option<Uuid>,
) -> Result<(Vec<Product>, Option<Uuid>), CatalogError> {
    let rest = &ids[ids.partition_point(|id| Some(*id) <= after)..];
    let found = catalog.stored_products(rest, PAGE_BYTES).await?;
    let next = (found.len() < rest.len()).then(|| rest[found.len() - 1]);
    let products: Vec<Product> = found.into_iter().flatten().collect();
    for product in &products {
        product.check_readable()?;
    }
    Ok((products, next))
}
