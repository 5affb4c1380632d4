//! The files of `assets/`, embedded in the binary.

use std::collections::HashMap;

use axum::http::HeaderValue;
use stanchion_web::conditional::ETag;
use stanchion_web::static_file::StaticFile;

macro_rules! embed {
    ($($path:literal,)+) => {
        &[$(($path, include_str!(concat!("../assets/", $path)))),+]
    };
}

/// Path and content of each file.
const FILES: &[(&str, &str)] = embed![
    "automation.css",
    "console.css",
    "index.html",
    "inventory.css",
    "lib/account.js",
    "lib/api.js",
    "lib/chart.js",
    "lib/dom.js",
    "lib/format.js",
    "lib/forms.js",
    "lib/languages.js",
    "lib/numbers.js",
    "lib/parallel.js",
    "lib/router.js",
    "lib/secret.js",
    "lib/shop.js",
    "lib/thumbnail.js",
    "lib/ui.js",
    "logo.svg",
    "main.js",
    "operations.css",
    "overview.css",
    "products.css",
    "screens/activity.js",
    "screens/activity/changes.js",
    "screens/activity/dialog.js",
    "screens/activity/progress.js",
    "screens/activity/undo.js",
    "screens/catalog.js",
    "screens/catalog/editor.js",
    "screens/catalog/editor/attributes.js",
    "screens/catalog/editor/conflict.js",
    "screens/catalog/editor/controls.js",
    "screens/catalog/editor/convert.js",
    "screens/catalog/editor/description.js",
    "screens/catalog/editor/draft.js",
    "screens/catalog/editor/html.js",
    "screens/catalog/editor/markets.js",
    "screens/catalog/editor/media.js",
    "screens/catalog/editor/options.js",
    "screens/catalog/editor/request.js",
    "screens/catalog/editor/sales.js",
    "screens/catalog/editor/save.js",
    "screens/catalog/editor/variants.js",
    "screens/catalog/export.js",
    "screens/catalog/fields.js",
    "screens/catalog/files.js",
    "screens/catalog/frame.js",
    "screens/catalog/history.js",
    "screens/catalog/import.js",
    "screens/catalog/import/columns.js",
    "screens/catalog/import/report.js",
    "screens/catalog/import/upload.js",
    "screens/catalog/list.js",
    "screens/catalog/list/actions.js",
    "screens/catalog/list/edits.js",
    "screens/catalog/list/find.js",
    "screens/catalog/list/parts.js",
    "screens/catalog/list/ranges.js",
    "screens/catalog/list/rows.js",
    "screens/catalog/list/selection.js",
    "screens/catalog/list/writes.js",
    "screens/catalog/paste.js",
    "screens/catalog/product.js",
    "screens/catalog/sale.js",
    "screens/catalog/suggest.js",
    "screens/categories.js",
    "screens/categories/conditions.js",
    "screens/categories/dialogs.js",
    "screens/categories/model.js",
    "screens/categories/products.js",
    "screens/categories/rule.js",
    "screens/categories/rule/preview.js",
    "screens/categories/rule/row.js",
    "screens/categories/sortable.js",
    "screens/categories/subcategories.js",
    "screens/categories/translations.js",
    "screens/incidents.js",
    "screens/incidents/finding.js",
    "screens/incidents/mitigation.js",
    "screens/incidents/report.js",
    "screens/inventory.js",
    "screens/inventory/batch.js",
    "screens/inventory/bundle.js",
    "screens/inventory/dialogs.js",
    "screens/inventory/levels.js",
    "screens/inventory/lines.js",
    "screens/inventory/locations.js",
    "screens/inventory/movements.js",
    "screens/inventory/operations.js",
    "screens/inventory/orders.js",
    "screens/inventory/parts.js",
    "screens/inventory/reservations.js",
    "screens/inventory/scanner.js",
    "screens/inventory/sku.js",
    "screens/jobs.js",
    "screens/jobs/brokers.js",
    "screens/jobs/bulk.js",
    "screens/jobs/job.js",
    "screens/jobs/list.js",
    "screens/jobs/pause.js",
    "screens/jobs/schedules.js",
    "screens/jobs/selection.js",
    "screens/limits.js",
    "screens/limits/bucket.js",
    "screens/limits/editor.js",
    "screens/limits/keys.js",
    "screens/limits/quota.js",
    "screens/limits/routes.js",
    "screens/overview.js",
    "screens/overview/attention.js",
    "screens/overview/drills.js",
    "screens/overview/health.js",
    "screens/overview/start.js",
    "screens/overview/story.js",
    "screens/people.js",
    "screens/people/dialogs.js",
    "screens/people/person.js",
    "screens/search.js",
    "screens/settings.js",
    "screens/settings/effects.js",
    "screens/settings/languages.js",
    "screens/settings/markets.js",
    "screens/translations.js",
    "screens/translations/card.js",
    "screens/translations/conflict.js",
    "screens/translations/pair.js",
    "screens/translations/upload.js",
    "screens/translations/worksheet.js",
    "screens/webhooks.js",
    "screens/webhooks/actions.js",
    "screens/webhooks/editor.js",
    "screens/webhooks/events.js",
    "screens/webhooks/health.js",
    "screens/webhooks/webhook.js",
    "table.css",
];

pub(crate) struct File {
    pub(crate) content: StaticFile,
    pub(crate) etag: ETag,
}

/// Returns all files by their path.
pub(crate) fn all() -> HashMap<&'static str, File> {
    let files = FILES.iter().map(|&(path, text)| {
        let media_type = HeaderValue::from_static(media_type(path));
        let content = StaticFile::plain(media_type, text.into());
        let hash = blake3::hash(text.as_bytes()).to_hex();
        let etag = ETag::new(format_args!("{}", &hash[..16])).weak();
        (path, File { content, etag })
    });
    files.collect()
}

fn media_type(path: &str) -> &'static str {
    match path.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "application/octet-stream",
    }
}
