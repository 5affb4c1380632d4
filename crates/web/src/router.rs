//! All routes with their access, by their class for load shedding.

use axum::routing::get;
use stanchion_guard::Class;
use utoipa_axum::routes;

use crate::api::Api;
use crate::auth::Access::{self, AnonymousRead, Key, Open, Operator};
use crate::auth::Scope::{
    CatalogRead, CatalogWrite, ChangesRead, JobsAdmin, JobsRead, JobsWork, LimitsAdmin,
    LimitsCheck, Ops, StockRead, StockWrite,
};
use crate::endpoints::{
    categories, changes, dead_letters, docs, drill, events, healthz, images, incidents, jobs, keys,
    limits, media, metrics, mitigations, openapi, problems, products, queues, readyz, reservations,
    stock, switches,
};

/// Access to the public part of the catalog.
const READ: Access = AnonymousRead(CatalogRead);

pub(crate) fn public(api: Api) -> Api {
    api.class(Class::Control, control)
        .class(Class::Sales, sales)
        .class(Class::Reads, reads)
        .class(Class::Writes, writes)
        .class(Class::Lists, lists)
        .class(Class::Bulk, bulk)
}

fn control(api: Api) -> Api {
    api.route(Operator, routes!(mitigations::list::list_mitigations))
        .route(Operator, routes!(mitigations::put::start_mitigation))
        .route(Operator, routes!(mitigations::delete::end_mitigation))
        .route(Operator, routes!(mitigations::history::list_audit_trail))
        .route(Operator, routes!(switches::list_switches))
        .route(Operator, routes!(switches::update_switch))
        .route(Operator, routes!(incidents::list_incidents))
        .route(Operator, routes!(incidents::get_incident))
        .route(Operator, routes!(incidents::get_incident_report))
        .route(Operator, routes!(events::list_sources))
        .route(Operator, routes!(events::list_subscriptions))
        .route(Operator, routes!(events::skip_events))
        .route(Operator, routes!(drill::start_drill))
        .route(Key(LimitsAdmin), routes!(limits::put::update_limit))
        .large(Key(Ops), routes!(keys::list::list_keys))
        .route(Key(Ops), routes!(keys::revoke::revoke_key))
        .probe(routes!(healthz::get_health))
        .probe(routes!(readyz::get_readiness))
}

/// The class includes the reports of workers, because a rejected report wastes finished work. It also includes the checks of rate
/// limits, because they protect other services.
fn sales(api: Api) -> Api {
    api.route(
        Key(StockWrite),
        routes!(reservations::create::create_reservation),
    )
    .route(
        Key(StockWrite),
        routes!(reservations::commit::commit_reservation),
    )
    .route(
        Key(StockWrite),
        routes!(reservations::release::release_reservation),
    )
    .route(Key(JobsWork), routes!(jobs::heartbeat::extend_job_lease))
    .route(Key(JobsWork), routes!(jobs::complete::complete_job))
    .route(Key(JobsWork), routes!(jobs::complete_many::complete_jobs))
    .route(Key(JobsWork), routes!(jobs::fail::fail_job))
    .route(Key(LimitsCheck), routes!(limits::check::check_limits))
}

fn reads(api: Api) -> Api {
    api.light(READ, routes!(products::get::get_product))
        .route(READ, routes!(images::get::get_image))
        .download(READ, routes!(media::get_rendition))
        .route(Key(StockRead), routes!(stock::get::get_stock))
        .route(Key(StockRead), routes!(reservations::get::get_reservation))
        .large(Key(JobsAdmin), routes!(jobs::get::get_job))
        .large_light(Key(JobsRead), routes!(queues::list::list_queues))
        .long_poll(Key(ChangesRead), routes!(changes::list_changes))
}

fn writes(api: Api) -> Api {
    api.route(Key(CatalogWrite), routes!(products::create::create_product))
        .route(
            Key(CatalogWrite),
            routes!(products::replace::replace_product),
        )
        .route(Key(CatalogWrite), routes!(products::patch::update_product))
        .route(Key(CatalogWrite), routes!(products::delete::delete_product))
        .upload(Key(CatalogWrite), routes!(images::add::create_image))
        .route(Key(CatalogWrite), routes!(images::delete::delete_image))
        .route(Key(StockWrite), routes!(stock::adjust::adjust_stock))
        .route(
            Key(StockWrite),
            routes!(stock::low_stock::update_low_stock_threshold),
        )
        .route(Key(JobsWork), routes!(jobs::enqueue::enqueue_job))
        .long_poll(Key(JobsWork), routes!(queues::claim::claim_jobs))
}

fn lists(api: Api) -> Api {
    api.large_light(READ, routes!(products::list::list_products))
        .large_light(READ, routes!(categories::list_categories))
        .light(READ, routes!(products::view::count_product_view))
        .light(Open, routes!(openapi::get_openapi))
        .page("/", get(docs::home))
        .page("/docs", get(docs::index))
        .page("/docs/{file}", get(docs::file))
        .page("/problems/{name}", get(problems::page))
}

fn bulk(api: Api) -> Api {
    api.stream(
        Key(CatalogWrite),
        routes!(products::import::import_products),
    )
    .large_stream(Key(CatalogRead), routes!(products::export::export_products))
    .route(Key(JobsWork), routes!(jobs::enqueue_many::enqueue_jobs))
    .large(Key(JobsAdmin), routes!(jobs::list::list_jobs))
    .route(Key(JobsAdmin), routes!(jobs::cancel::cancel_job))
    .route(Key(JobsAdmin), routes!(jobs::retry::requeue_job))
    .route(
        Key(JobsAdmin),
        routes!(dead_letters::requeue::requeue_dead_letters),
    )
    .large(Key(LimitsAdmin), routes!(limits::list::list_limits))
    .route(Key(LimitsAdmin), routes!(limits::get::get_limit))
    .route(Key(LimitsAdmin), routes!(limits::delete::delete_limit))
    .route(Key(Ops), routes!(keys::create::create_key))
}

/// `/metrics` is part of the API, or of [`monitoring`].
pub(crate) fn metrics(api: Api, access: Access) -> Api {
    api.class(Class::Control, |api| {
        api.metrics(access, routes!(metrics::get_metrics))
    })
}

/// Routes of the separate listener for monitoring, which needs no credentials. Clients of the API cannot use its connections.
pub(crate) fn monitoring(api: Api) -> Api {
    metrics(api, Open)
        .probe(routes!(healthz::get_health))
        .probe(routes!(readyz::get_readiness))
}
