/// Check that the process is alive
///
/// The check does not include the database, because restarting this process would not fix a
/// database problem.
#[utoipa::path(get, path = "/healthz", tag = "service", responses(
    (status = 200, description = "The process is alive", body = String, content_type = "text/plain"),
))]
pub(crate) async fn get_health() -> &'static str {
    "ok\n"
}
