//! Plans the change of a product from all its rows.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use serde_json::{Value, json};
use stanchion_catalog::limits::MAX_VARIANTS;
use stanchion_catalog::{
    CatalogError, EditKind, FieldError, Market, Precondition, Product, ProductEdit, ProductInput,
    Variant, is_slug,
};
use stanchion_kernel::Uuid;

use super::columns::Field;
use super::row::{Base, RowChange, SheetRow, error};
use crate::import::explain_required;
use crate::plan::{Context, Draft, Keys, Plan, Row, Stored};
use crate::{BadLine, Reason, StatedStock};

/// Largest memory of the rows of a product.
const MAX_BYTES: usize = 48 << 20;

/// The rows of one product.
pub(super) struct SheetProduct {
    /// Its id, if it was stored when the import began.
    id: Option<Uuid>,
    set_stock: bool,
    /// Whether the rows put back on sale what an import has withdrawn.
    restores: bool,
    /// The markets that have a column.
    markets: Arc<[Arc<Market>]>,
    rows: Vec<SheetRow>,
    bytes: usize,
}

impl SheetProduct {
    pub(super) fn new(
        id: Option<Uuid>,
        set_stock: bool,
        restores: bool,
        markets: Arc<[Arc<Market>]>,
    ) -> Self {
        Self {
            id,
            set_stock,
            restores,
            markets,
            rows: Vec::new(),
            bytes: 0,
        }
    }

    pub(super) fn last_row(&self) -> Option<&SheetRow> {
        self.rows.last()
    }

    pub(super) fn add(&mut self, row: SheetRow) -> Result<(), BadLine> {
        if self.rows.len() == MAX_VARIANTS || self.bytes + row.bytes > MAX_BYTES {
            let reason = "the rows of its product number more than 2,048, or need more than 48 MiB";
            return Err(BadLine {
                line: row.line,
                reason: Reason::NotAProduct(reason.to_owned()),
            });
        }
        self.bytes += row.bytes;
        self.rows.push(row);
        Ok(())
    }

    fn find<'a>(&self, stored: &'a Stored) -> Option<&'a Product> {
        let with_sku = |row: &SheetRow| stored.with_sku(row.sku.as_deref()?);
        let with_slug = |row: &SheetRow| stored.with_slug(row.filled("slug")?);
        self.id
            .and_then(|id| stored.with_id(id))
            .or_else(|| self.rows.iter().find_map(with_sku))
            .or_else(|| self.rows.iter().find_map(with_slug))
    }

    /// Compares each row with the stored product.
    fn changes<'a>(
        &'a self,
        current: Option<&'a Product>,
        context: &Context,
    ) -> Vec<RowChange<'a>> {
        let base = Base {
            product: current,
            fields: json!(current.map(|product| &product.fields)),
            set_stock: self.set_stock,
            markets: &self.markets,
            context,
        };
        let variants = current.map_or(&[][..], |product| &product.variants);
        let by_sku: HashMap<&str, &Variant> =
            variants.iter().map(|old| (&*old.fields.sku, old)).collect();
        let mut changes = Vec::new();
        let mut skus = HashSet::new();
        for row in &self.rows {
            let variant = match &row.sku {
                Some(sku) => by_sku.get(&**sku).copied(),
                None => row.id().and_then(|id| current?.variant(id)),
            };
            let mut change = row.compare(variant, &base);
            if self.restores {
                change.restore(current);
            }
            if !skus.insert(change.sku) && change.errors.is_empty() {
                change
                    .errors
                    .push(error("id", "belongs to the variant of another row"));
            }
            changes.push(change);
        }
        if let Some(product) = current {
            check_versions(&mut changes, product);
        }
        check_agreement(&mut changes);
        changes
    }
}

impl Draft for SheetProduct {
    fn keys(&self) -> Keys {
        let slugs = self.rows.iter().filter_map(|row| row.filled("slug"));
        let mut slugs: Vec<_> = slugs
            .filter(|slug| is_slug(slug))
            .map(str::to_owned)
            .collect();
        slugs.dedup();
        Keys {
            ids: self.id.into_iter().collect(),
            slugs,
            skus: self.rows.iter().filter_map(|row| row.sku.clone()).collect(),
        }
    }

    fn rows(&self) -> usize {
        self.rows.len()
    }

    fn bytes(&self) -> usize {
        self.bytes
    }

    fn plan(&self, stored: &Stored, context: &Context) -> Plan {
        let current = self.find(stored);
        let mut changes = self.changes(current, context);
        let mut plan = Plan {
            product: current.map(|product| product.id),
            ..Plan::default()
        };
        // Each round rejects at least one row, so that the others can be imported.
        loop {
            let mut valid: Vec<_> = changes
                .iter_mut()
                .filter(|change| change.errors.is_empty() && change.changes_catalog())
                .collect();
            if valid.is_empty() {
                break;
            }
            match apply(&valid, current, context) {
                Ok(input) => {
                    plan.input = Some(input);
                    break;
                }
                Err(error) => blame(&mut valid, error),
            }
        }
        for change in changes {
            let line = change.row.line;
            let sku = change.sku.to_owned();
            if let quantity @ Some(_) = change.quantity {
                let stock = StatedStock {
                    sku: sku.clone(),
                    quantity,
                    backorders: None,
                };
                plan.stocks.push((line, stock));
            }
            if change.errors.is_empty() {
                plan.warnings.extend(
                    change
                        .warnings
                        .into_iter()
                        .map(|(kind, example)| (line, kind, example)),
                );
                plan.rows.push(Row {
                    line,
                    sku: Some(sku),
                });
            } else {
                let reason = Reason::Invalid(change.errors);
                plan.rejected.push(BadLine { line, reason });
            }
        }
        plan
    }
}

/// Rejects the rows that would undo an edit which was made after their export. An old row without
/// an effect is accepted, so that a file can be imported again after a failure.
fn check_versions(changes: &mut [RowChange<'_>], product: &Product) {
    let now = product.revision.version;
    for change in changes {
        let Some(version) = change.row.filled("version") else {
            continue;
        };
        let knows = |edited: i64| {
            version
                .parse::<i64>()
                .is_ok_and(|read| (edited..=now).contains(&read))
        };
        let knows_product = knows(product.edited.version);
        let edits_variant = change.sets_stock || change.patch != json!({});
        let knows_variant = change.variant.is_none_or(|old| knows(old.edited.version));
        if (!knows_product && !change.product_cells.is_empty()) || (!knows_variant && edits_variant)
        {
            let message = format!(
                "is {version}, but the product has changed since and is now at version {now}: export it again"
            );
            change.errors = vec![error("version", message)];
        }
    }
}

/// Rejects the rows that change the same cell of their product in different ways, or that another
/// row would change back.
fn check_agreement(changes: &mut [RowChange<'_>]) {
    let mut firsts = BTreeMap::new();
    let mut conflicts = BTreeMap::new();
    for change in changes.iter().filter(|change| change.errors.is_empty()) {
        let line = change.row.line;
        for (column, value) in &change.product_cells {
            let (first_line, first) = *firsts.entry(*column).or_insert((line, value));
            if first != value {
                conflicts.entry(*column).or_insert((first_line, line));
            }
        }
    }
    for (column, (line, _)) in firsts {
        let mut valid = changes.iter().filter(|change| change.errors.is_empty());
        if let Some(other) = valid.find(|change| change.insists_on(column)) {
            let lines = (line.min(other.row.line), line.max(other.row.line));
            conflicts.entry(column).or_insert(lines);
        }
    }
    for (column, (first, second)) in conflicts {
        let message = format!(
            "belongs to the whole product, but rows {first} and {second} disagree: make them equal"
        );
        for change in changes.iter_mut() {
            if change.product_cells.contains_key(column) {
                change.errors.push(error(column, message.clone()));
            }
        }
    }
}

/// Applies the rows to the product. The errors of a row's variant start with `/variants/` and the
/// row's index.
fn apply(
    changes: &[&mut RowChange<'_>],
    current: Option<&Product>,
    context: &Context,
) -> Result<ProductInput, CatalogError> {
    let mut document = json!({});
    let mut variants = Vec::new();
    for change in changes {
        for (column, value) in &change.product_cells {
            if let Some(field) = Field::of(column) {
                field.set(&mut document, value.clone());
            }
        }
        if let Some(code) = &change.currency {
            document["currency"] = json!(code);
        }
        let mut variant = change.patch.clone();
        variant["sku"] = change.sku.into();
        variants.push(variant);
    }
    document["variants"] = Value::Array(variants);
    let edit = ProductEdit::parse(document, EditKind::Line)?;
    let mut input = edit.apply_in(
        &context.markets,
        &context.locales,
        current,
        &Precondition::Any,
        context.now,
    )?;
    // The import checks the product again, but could then only reject all its rows.
    if changes.len() > 1 {
        FieldError::none_in(input.check(current))?;
    }
    for variant in &mut input.variants {
        variant.pointer.iter_mut().for_each(String::clear);
    }
    Ok(input)
}

/// Gives the errors of [`apply`] to the rows that have caused them.
fn blame(changes: &mut [&mut RowChange<'_>], error: CatalogError) {
    let mut errors = match Reason::from(error) {
        Reason::Invalid(errors) => errors,
        other => vec![FieldError::new("", other.to_string())],
    };
    explain_required(&mut errors);
    let mut shared = Vec::new();
    for error in errors {
        let rest = error.pointer.strip_prefix("/variants/");
        let own = rest.and_then(|rest| {
            let (at, field) = rest.split_once('/')?;
            Some((at.parse::<usize>().ok()?, format!("/{field}")))
        });
        match own {
            Some((at, pointer)) => changes[at].errors.push(FieldError { pointer, ..error }),
            None => shared.push(error),
        }
    }
    let is_edited = changes
        .iter()
        .any(|change| !change.product_cells.is_empty());
    for change in changes {
        if !is_edited || !change.product_cells.is_empty() {
            change.errors.extend(shared.iter().cloned());
        }
    }
}
