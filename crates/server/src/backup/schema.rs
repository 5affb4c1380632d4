//! Contents of a backup.

use super::Schema;
use crate::modules::MIGRATIONS;

/// Tables of all crates. A table is part of a backup unless it is excluded here.
pub(crate) const SCHEMA: Schema = Schema {
    migrations: &MIGRATIONS,
    excluded: &[
        // Notes for `quantity.changed`. After `feed.gap`, a receiver reads all quantities anyway.
        "stanchion_store_feed_pending",
        // Transactions and timelines are valid for one database only.
        "stanchion_store_feed_pruned",
        "stanchion_store_timelines",
        // A restore can put the images into another store.
        "stanchion_store_object_store",
        "stanchion_store_object_heartbeats",
        // A restore pauses the sources and webhooks by itself.
        "stanchion_events_location",
        // A restored database needs a backup of its own.
        "stanchion_server_last_backup",
        // A restore must not bring back a used link or an ended session.
        "stanchion_web_password_links",
        "stanchion_web_sessions",
        // State of running processes.
        "stanchion_events_attempts",
        "stanchion_guard_servers",
        "stanchion_incident_incidents",
        "stanchion_incident_lease",
        "stanchion_limiter_servers",
        "stanchion_store_collection_pauses",
        "stanchion_store_heartbeats",
        // Columns of one database, which have defaults or identify the database.
        "stanchion_store_feed.xid",
        "stanchion_store_instance.cluster",
        "stanchion_store_instance.written_by",
        "stanchion_jobs_jobs.returned",
    ],
    missing_objects: include_str!("missing_objects.sql"),
    damaged_objects: include_str!("damaged_objects.sql"),
    positions: stanchion_events::backed_up_positions,
};
