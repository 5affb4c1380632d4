//! Tests of the API. They open the modules in their own process, with real sockets and databases.
#![expect(
    clippy::unwrap_used,
    reason = "the lint knows functions marked as tests, not the ones that they share"
)]

mod access;
mod audit_log;
mod bad_input;
mod caching;
mod calendar_quotas;
mod categories;
mod changes;
mod concurrency;
mod conditional;
mod console;
mod cors;
mod descriptions;
mod documents;
mod filters;
mod grpc;
mod guard;
mod history;
mod http2;
mod idempotency;
mod jobs;
mod json_types;
mod keys;
mod later_imports;
mod limits;
mod listener;
mod locales;
mod markets;
mod media;
mod overload;
mod people;
mod postgres_cache;
mod postgres_pool;
mod postgres_round_trips;
mod preconditions;
mod prices;
mod private_attributes;
mod product_saves;
mod products;
mod queues;
mod quotas;
mod raw;
mod receipts;
mod redis_cache;
mod revocation;
mod search;
mod sent_back;
mod service;
mod shared_commits;
mod shop;
mod sku_changes;
mod slow_clients;
mod stock;
mod storage;
mod stored_limits;
mod storefront;
mod streams;
mod tokens;
mod unmatched_filters;
mod variants;
mod world;
