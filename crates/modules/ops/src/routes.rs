//! The routes for operators, monitoring and browsers.

mod alerts;
mod audit_log;
mod docs;
mod drill;
mod healthz;
mod incidents;
mod keys;
mod metrics;
mod mitigations;
mod oidc;
mod openapi;
mod overview;
mod people;
mod problems;
mod readyz;
mod session;
mod sessions;
mod switches;

use std::sync::Arc;

use stanchion_guard::Class::{Bulk, Control, Lists, Writes};
use stanchion_web::auth::Access::{AnyKey, Key, Open, Operator};
use stanchion_web::auth::Scope::{self, MetricsRead};
use stanchion_web::{Route, RouteKind};
use utoipa_axum::routes;

use crate::Ops;

pub(crate) fn all() -> Vec<Route<Arc<Ops>>> {
    vec![
        Route::new(
            routes!(mitigations::list::list_mitigations),
            Operator,
            Control,
        ),
        Route::new(routes!(mitigations::put::put_mitigation), Operator, Control),
        Route::new(
            routes!(mitigations::delete::delete_mitigation),
            Operator,
            Control,
        ),
        Route::new(
            routes!(mitigations::history::list_mitigation_history),
            Operator,
            Control,
        ),
        Route::new(routes!(switches::list_switches), Operator, Control),
        Route::new(routes!(switches::put_switch), Operator, Control),
        Route::new(
            routes!(alerts::investigate_alerts),
            Key(Scope::TelemetryWrite),
            Control,
        )
        .volatile(),
        Route::new(routes!(incidents::list_incidents), Operator, Control),
        Route::new(routes!(incidents::get_incident), Operator, Control),
        Route::new(routes!(incidents::get_incident_report), Operator, Control),
        Route::new(routes!(drill::get_drill), Operator, Control),
        Route::new(routes!(drill::put_drill), Operator, Control),
        Route::new(routes!(overview::get_overview), Operator, Control).compressed(),
        Route::new(
            routes!(audit_log::list_audit_entries),
            Key(Scope::Ops),
            Control,
        )
        .compressed(),
        Route::new(routes!(keys::current::get_current_key), AnyKey, Control),
        Route::new(routes!(keys::list::list_keys), Key(Scope::Ops), Control).compressed(),
        Route::new(routes!(keys::revoke::revoke_key), Key(Scope::Ops), Control),
        Route::new(routes!(keys::create::create_key), Key(Scope::Ops), Bulk),
        Route::new(routes!(people::list_people), Key(Scope::Ops), Control),
        Route::new(routes!(people::get_person), Key(Scope::Ops), Control),
        Route::new(routes!(people::invite_person), Key(Scope::Ops), Writes),
        Route::new(routes!(people::update_person), Key(Scope::Ops), Control),
        Route::new(routes!(people::delete_person), Key(Scope::Ops), Control),
        Route::new(
            routes!(people::create_password_link),
            Key(Scope::Ops),
            Control,
        ),
        Route::new(routes!(session::create_session), Open, Control).kind(RouteKind::SignIn),
        Route::new(routes!(session::set_password), Open, Control).kind(RouteKind::SignIn),
        Route::new(routes!(session::look_up_password_link), Open, Control).kind(RouteKind::SignIn),
        Route::new(routes!(session::use_sign_in_link), Open, Control).kind(RouteKind::SignIn),
        Route::new(routes!(session::create_first_owner), Open, Control).kind(RouteKind::SignIn),
        Route::new(routes!(session::check_first_owner_link), Open, Control).kind(RouteKind::SignIn),
        Route::new(routes!(session::get_sign_in_methods), Open, Control),
        Route::new(routes!(oidc::start_oidc_sign_in), Open, Control).kind(RouteKind::SignIn),
        Route::new(routes!(oidc::create_oidc_session), Open, Control).kind(RouteKind::SignIn),
        Route::new(routes!(oidc::link_oidc_account), AnyKey, Control),
        Route::new(routes!(session::extend_session), AnyKey, Control).volatile(),
        Route::new(routes!(session::delete_session), AnyKey, Control),
        Route::new(routes!(sessions::list_sessions), AnyKey, Control),
        Route::new(routes!(sessions::revoke_session), AnyKey, Control),
        Route::new(routes!(healthz::get_health), Open, Control).kind(RouteKind::Probe),
        Route::new(routes!(readyz::get_readiness), Open, Control).kind(RouteKind::Probe),
        Route::new(routes!(metrics::get_metrics), Key(MetricsRead), Control).kind(RouteKind::Probe),
        Route::new(routes!(openapi::get_openapi), Open, Lists).kind(RouteKind::Light),
        Route::page("/docs", docs::index),
        Route::page("/docs/{file}", docs::file),
        Route::page("/problems/{name}", problems::page),
    ]
}
