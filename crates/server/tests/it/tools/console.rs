//! The console in Chromium. The journeys are in `console/journeys/`, and each has a server of its
//! own.
//!
//! Each journey also fails on an uncaught exception, a violation of the content security policy,
//! and a serious finding of axe-core.

use std::ffi::OsString;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::json;
use stanchion_testkit::{Process, Running, TempDir, free_port, in_repository};

use super::{backdate_variants, run};
use crate::first_owner::{in_a_terminal, link_of};
use crate::process::{Arguments as _, stanchion, succeed};
use crate::server::Server;
use crate::site::Site;
use crate::webhook::{SECRET, Webhook};

/// Timeout for a whole journey. Each of its steps has a shorter one, whose error names the step.
const JOURNEY: Duration = Duration::from_mins(9);

/// A server, and the browser that uses it.
struct Visit {
    server: Server,
    browser: Running,
}

impl Visit {
    fn start(journey: &str, server: Server, otlp: &str) -> Self {
        Self::with_variables(journey, server, &[("OTLP", otlp)])
    }

    fn with_variables(journey: &str, server: Server, variables: &[(&str, &str)]) -> Self {
        let browser = Process::new("node")
            .arg(in_repository(
                "crates/server/tests/it/tools/console/journey.cjs",
            ))
            .arg(journey)
            .env("NODE_PATH", node_modules())
            .env("PID", server.running.pid().to_string())
            .envs([("BASE", &*server.base), ("KEY", &server.key)])
            .envs(variables.iter().copied())
            .start();
        Self { server, browser }
    }

    async fn finish(self) {
        let status = self.browser.wait(JOURNEY).await;
        let errors = self.browser.stderr();
        let log = self.server.running.stderr();
        assert!(status.success(), "{errors}\n{log}");
    }
}

fn node_modules() -> OsString {
    let packages = std::env::var_os("STANCHION_NODE_MODULES");
    packages.expect("`cargo xtask test --all` installs Playwright")
}

/// Runs a journey on an empty database, with a webhook and an OTLP receiver.
async fn on_empty_server(journey: &str) {
    let site = Site::on_sqlite().await;
    let pager = Webhook::start().await;
    let process = site
        .serve()
        .env("STANCHION_TELEMETRY__OTLP_LISTEN_HTTP", "127.0.0.1:0")
        .env("STANCHION_EVENTS__ALLOWED_NETWORKS", "127.0.0.1/32")
        .env("STANCHION_WEBHOOKS__PAGER__URL", &pager.url)
        .env("STANCHION_WEBHOOKS__PAGER__SECRETS", SECRET);
    let server = Server::with_key(process).await;
    let line = server.logs("  OTLP ").await;
    let otlp = line.rsplit(' ').next().expect("a URL");
    Visit::start(journey, server, otlp).finish().await;
}

/// Runs a journey on an empty database. Other test servers apply no limits to their routes.
async fn with_limits_on_routes(journey: &str) {
    let site = Site::on_sqlite().await;
    let process = site.serve().env("STANCHION_LIMITER__ENABLED", "true");
    let server = Server::with_key(process).await;
    Visit::start(journey, server, "").finish().await;
}

/// Runs a journey on an empty database, with the addresses of a storefront and its orders.
async fn with_a_storefront(journey: &str) {
    let site = Site::on_sqlite().await;
    let process = site.serve().envs([
        (
            "STANCHION_CATALOG__PRODUCT_URL",
            "https://shop.example/p/{slug}",
        ),
        (
            "STANCHION_STOCK__ORDER_URL",
            "https://shop.example/orders/{reference}?id={id}",
        ),
    ]);
    let server = Server::with_key(process).await;
    Visit::start(journey, server, "").finish().await;
}

/// Runs a journey in which the first session is an hour old as soon as it begins.
async fn with_an_old_session(journey: &str) {
    let site = Site::on_sqlite().await;
    let server = Server::with_key(site.serve()).await;
    site.execute(
        "CREATE TABLE began (id BLOB);
        CREATE TRIGGER age AFTER INSERT ON stanchion_web_sessions WHEN NOT EXISTS (SELECT 1 FROM began) BEGIN
            INSERT INTO began VALUES (NEW.id);
            UPDATE stanchion_web_sessions SET created_at_us = created_at_us - 3600000000;
         END",
    ).await;
    Visit::start(journey, server, "").finish().await;
}

/// Runs a journey that starts an identity provider, after the server. It gets a sign-in link for
/// the owner Olga from the command line.
async fn with_a_provider(journey: &str, passwords: bool) {
    const GROUPS: &str =
        r#"[{name = "shop-admins", role = "owner"}, {name = "shop-editors", role = "editor"}]"#;
    let site = Site::on_sqlite().await;
    let address = format!("127.0.0.1:{}", free_port());
    // Another host name makes the provider another site.
    let issuer = format!("http://localhost:{}", free_port());
    let client_secret = "a secret that needs escaping: 100% + ~";
    let command = || {
        stanchion(site.path()).envs([
            ("STANCHION_AUTH__PASSWORDS", &*passwords.to_string()),
            ("STANCHION_OIDC__ISSUER", &issuer),
            ("STANCHION_OIDC__CLIENT_ID", "stanchion"),
            ("STANCHION_OIDC__CLIENT_SECRET", client_secret),
            (
                "STANCHION_OIDC__REDIRECT_URI",
                &format!("http://{address}/"),
            ),
            ("STANCHION_OIDC__SCOPES", "groups"),
            ("STANCHION_OIDC__GROUPS", GROUPS),
        ])
    };
    let server = Server::with_key(command().args(["serve", "--listen", &address])).await;
    let olga = json!({"name": "Olga", "email": "olga@shop.example", "role": "owner"});
    server.post("/v1/people", olga).await;
    let printed = succeed(command().args(["people", "sign-in-link", "olga@shop.example"])).await;
    let variables = [
        ("ISSUER", &*issuer),
        ("CLIENT_SECRET", client_secret),
        ("SIGN_IN_LINK", printed.lines().next().expect("a link")),
    ];
    Visit::with_variables(journey, server, &variables)
        .finish()
        .await;
}

/// Runs a journey on a database without people or API keys, with the link that the server has
/// printed to its terminal.
async fn on_new_shop(journey: &str) {
    let site = Site::new();
    let server = Server::start(in_a_terminal(&site)).await;
    let link = link_of(&server);
    Visit::with_variables(journey, server, &[("OWNER_LINK", &link)])
        .finish()
        .await;
}

async fn on_demo(journey: &str) {
    let site = Site::on_sqlite().await;
    let process = site
        .serve()
        // The journeys run drills, in which the timeouts bound the queues and thus the time until
        // the latency has recovered.
        .with_default_timeouts()
        // The server rejects the demo images, because their rendering would disturb the baseline.
        .env("STANCHION_MEDIA__MAX_PIXELS", "1")
        // The binary is not optimized, and shares the machine.
        .env("STANCHION_INCIDENT__MIN_SHIFT_MS", "100");
    let server = Server::demo(process).await;
    Visit::start(journey, server, "").finish().await;
}

macro_rules! journeys {
    ($($test:ident: $run:expr,)+) => {$(
        #[tokio::test]
        #[ignore = "needs Chromium and Playwright"]
        async fn $test() {
            $run.await;
        }
    )+};
}

journeys! {
    the_overview_starts_with_what_a_merchant_must_act_on: on_empty_server("attention"),
    the_api_reference_starts_with_products: on_empty_server("apiReference"),
    the_health_screen_shows_traffic_and_starts_drills: on_demo("health"),
    products_are_imported_found_illustrated_and_archived: on_empty_server("catalog"),
    an_edit_conflict_shows_both_versions_and_loses_no_input: on_empty_server("conflict"),
    a_shirt_with_six_variants_is_created_renamed_and_archived: on_empty_server("shirt"),
    a_product_gets_categories_by_name_and_a_new_one_only_on_request: on_empty_server("productCategories"),
    a_shirt_is_created_with_a_german_locale: on_empty_server("germanShirt"),
    a_scanner_publishes_nothing_and_a_pasted_column_fills_a_column: on_empty_server("scanner"),
    a_sale_is_scheduled_in_local_time_and_survives_other_edits: on_empty_server("sale"),
    a_product_gets_images_a_size_and_a_copy_and_is_deleted: on_empty_server("variants"),
    a_disabled_variant_is_removed_and_restored_with_its_hidden_image: on_empty_server("hiddenImage"),
    a_formatted_description_keeps_its_table_and_runs_no_script: on_empty_server("description"),
    a_paste_keeps_bold_and_italic_and_is_undone_by_itself: on_empty_server("pasting"),
    a_typed_number_is_saved_as_meant_or_rejected: on_empty_server("numbers"),
    no_way_out_of_a_form_loses_its_input_without_asking: on_empty_server("leaving"),
    markup_in_a_product_stays_text: on_empty_server("injection"),
    the_list_has_totals_unfolds_variants_and_keeps_its_position: on_empty_server("list"),
    prices_and_stock_are_edited_in_a_table_without_undoing_other_changes: on_empty_server("table"),
    a_selection_is_previewed_changed_once_exported_and_deleted: on_empty_server("bulk"),
    a_bulk_change_reaches_only_strong_matches_that_were_not_left_out: on_empty_server("strongMatches"),
    a_guess_or_a_hidden_match_of_a_rule_is_not_selected_unseen: on_empty_server("doubtfulMatches"),
    the_whole_catalog_is_sorted_and_counted_and_sizes_keep_their_order: on_empty_server("sorting"),
    a_shop_has_settings_and_a_product_a_margin_and_a_link: with_a_storefront("shopSettings"),
    the_history_names_who_changed_a_price_and_restores_a_product: on_empty_server("history"),
    a_wrong_file_of_fifty_products_with_quantities_is_undone: on_empty_server("wrongFile"),
    a_wrong_price_on_five_thousand_variants_is_undone: on_empty_server("mistake"),
    the_catalog_is_edited_in_a_spreadsheet_with_a_preview: on_empty_server("spreadsheet"),
    a_suppliers_files_are_mapped_and_what_they_lack_is_withdrawn: on_empty_server("supplier"),
    a_category_is_ordered_and_a_product_moved: on_empty_server("categories"),
    a_rule_is_previewed_published_and_removed: on_empty_server("rule"),
    a_rule_from_the_api_survives_an_edit_and_selects_its_products: on_empty_server("storedRule"),
    the_list_filters_by_sale_and_range_and_twin_sizes_get_a_warning: on_empty_server("filters"),
    a_market_is_added_and_a_surprising_rate_needs_a_confirmation: on_empty_server("marketSettings"),
    market_prices_are_edited_merged_undone_and_not_duplicated: on_empty_server("marketPrices"),
    a_selection_is_changed_in_one_market: on_empty_server("marketActions"),
    a_sale_that_raises_a_price_is_left_out_and_a_new_size_stays_withdrawn: on_empty_server("raisingSale"),
    slow_a_language_is_added_published_and_given_synonyms: on_empty_server("languages"),
    translations_are_edited_merged_undone_and_not_duplicated: on_empty_server("translatedProduct"),
    a_translator_works_by_keyboard_and_overwrites_no_colleague: on_empty_server("translator"),
    slow_a_translators_file_is_downloaded_uploaded_and_undone: on_empty_server("translatorsFile"),
    a_missed_search_is_fixed_with_a_synonym: on_empty_server("synonyms"),
    an_image_in_another_format_is_converted: on_empty_server("conversion"),
    stock_is_adjusted_and_orders_are_shipped_and_returned_once: on_empty_server("inventory"),
    slow_a_morning_in_the_warehouse_is_spent_on_a_phone: on_empty_server("morning"),
    slow_orders_are_found_and_tell_their_history: on_empty_server("orderHistory"),
    slow_a_return_names_its_line_if_two_share_a_sku: on_empty_server("sharedSku"),
    an_orders_sizes_keep_the_order_of_their_product: on_empty_server("orderSizes"),
    slow_an_order_links_to_its_page_in_the_shop: with_a_storefront("orderLink"),
    what_sells_is_reported_reordered_and_received: on_empty_server("reorder"),
    what_runs_out_is_found_by_name: on_empty_server("runningOut"),
    a_delivery_is_scanned_and_received_once: on_empty_server("delivery"),
    a_count_on_a_phone_undoes_no_shipment: on_empty_server("count"),
    locations_transfers_and_bundles_are_edited: on_empty_server("locations"),
    late_reports_and_wrong_shipments_put_nothing_on_sale: on_empty_server("corrections"),
    safety_stock_and_preorders_limit_what_can_be_ordered: on_empty_server("offering"),
    jobs_with_markup_are_paused_retried_replayed_and_cancelled: on_empty_server("jobs"),
    a_limit_is_created_drained_and_edited: on_empty_server("limits"),
    a_route_is_protected_in_one_form: with_limits_on_routes("protect"),
    two_hundred_bad_jobs_are_cleared: on_empty_server("cleanup"),
    a_failing_webhook_is_explained_and_repaired: on_empty_server("webhooks"),
    a_mitigation_that_blocks_everything_is_explained_and_ended: on_empty_server("lockout"),
    an_incident_with_markup_is_mitigated_after_a_dry_run: on_empty_server("incidents"),
    the_printed_link_creates_the_first_owner_once: on_new_shop("firstOwner"),
    an_invited_editor_changes_products_but_not_stock: on_empty_server("editor"),
    warehouse_staff_receive_a_draft_by_its_sku: on_empty_server("warehouse"),
    the_api_key_of_a_removed_owner_is_listed_and_revoked: on_empty_server("removal"),
    slow_a_viewer_ends_the_session_on_their_phone: on_empty_server("sessions"),
    an_invitation_waits_for_a_recent_password: with_an_old_session("confirmation"),
    a_company_account_is_linked_and_survives_attacks: with_a_provider("companyAccount", true),
    without_passwords_a_group_lets_people_in_and_a_link_bridges_an_outage: with_a_provider("companyGroups", false),
    the_audit_log_shows_who_created_an_api_key: on_empty_server("auditLog"),
    keys_switches_and_mitigations_are_managed: on_empty_server("settings"),
    a_missing_narrow_or_revoked_key_limits_the_screens: on_empty_server("keys"),
    slow_the_tour_leads_from_traffic_to_a_verified_recovery: on_demo("tour"),
}

#[tokio::test]
#[ignore = "needs Chromium and Playwright"]
async fn a_stopped_server_is_reported_until_it_is_back() {
    let site = Site::on_sqlite().await;
    let address = format!("127.0.0.1:{}", free_port());
    let process = || stanchion(site.path()).args(["serve", "--listen", &address]);
    let mut visit = Visit::start("outage", Server::with_key(process()).await, "");
    let request = visit.browser.wait_for_line("start the server", JOURNEY);
    request.await;
    visit.server = Server::start(process()).await;
    visit.finish().await;
}

#[tokio::test]
#[ignore = "needs Chromium and Playwright"]
async fn a_sale_that_is_no_reduction_gets_a_warning() {
    let site = Site::on_sqlite().await;
    let server = Server::with_key(site.serve()).await;
    let lamp = json!({"sku": "LAMP", "name": "Lamp", "status": "active", "regular_price": 10_000, "currency": "EUR"});
    server.post("/v1/products", lamp).await;
    backdate_variants(site.path());
    Visit::start("priorPrice", server, "").finish().await;
}

#[test]
#[ignore = "needs TypeScript"]
fn the_scripts_match_the_types_of_the_api() {
    let directory = TempDir::new().expect("a directory");
    let tools = Path::new(&node_modules()).join(".bin");
    let mut copy = Command::new("cp");
    copy.arg("-R")
        .arg(in_repository("crates/modules/console/."))
        .arg(".");
    let mut generate = Command::new(tools.join("openapi-typescript"));
    generate
        .arg(in_repository("docs/openapi.json"))
        .args(["--default-non-nullable=false", "--output=openapi.d.ts"]);
    for mut command in [copy, generate, Command::new(tools.join("tsc"))] {
        let (succeeded, output) = run(command.current_dir(directory.path()));
        assert!(succeeded, "{output}");
    }
}

/// Runs every `*.test.mjs` in `console/`.
#[test]
#[ignore = "needs Node.js"]
fn the_unit_tests_of_the_scripts_pass() {
    let directory = in_repository("crates/server/tests/it/tools/console");
    let files = std::fs::read_dir(directory).expect("a directory");
    let mut tests: Vec<_> = files.map(|file| file.expect("a file").path()).collect();
    tests.retain(|path| path.to_string_lossy().ends_with(".test.mjs"));
    assert!(!tests.is_empty());
    let (succeeded, output) = run(Command::new("node").arg("--test").args(tests));
    assert!(succeeded, "{output}");
}

#[test]
#[ignore = "needs Prettier"]
fn the_scripts_are_formatted() {
    let mut prettier = Command::new(Path::new(&node_modules()).join(".bin/prettier"));
    prettier
        .arg("--check")
        .arg(in_repository("crates/modules/console/assets"))
        .arg(in_repository("crates/server/tests/it/tools/console"));
    let (succeeded, output) = run(&mut prettier);
    assert!(succeeded, "{output}");
}
