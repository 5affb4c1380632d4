//! Contents of a backup.

use super::Schema;
use crate::modules::MIGRATIONS;

/// Tables of all crates. A table is part of a backup unless it is excluded here.
pub(crate) const SCHEMA: Schema = Schema {
    migrations: &MIGRATIONS,
    excluded: &[
        // Positions in the change feed are valid for one database only.
        "stanchion_store_feed",
        "stanchion_store_feed_pending",
        "stanchion_store_feed_pruned",
        "stanchion_store_timelines",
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
        "stanchion_store_instance.cluster",
        "stanchion_store_instance.written_by",
        "stanchion_jobs_jobs.returned",
    ],
    missing_objects: include_str!("missing_objects.sql"),
    damaged_objects: include_str!("damaged_objects.sql"),
};
