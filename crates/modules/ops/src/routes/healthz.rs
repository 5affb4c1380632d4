/// Check that the process is alive
///
/// The check does not include the database, because a restart of this process does not repair a database.
#[utoipa::path(get, path = "/healthz", tag = "service", responses(
    (status = 200, description = "The process is alive", body = String, content_type = "text/plain"),
))]
pub(crate) async fn get_health() -> &'static str {
    "ok\n"
}
