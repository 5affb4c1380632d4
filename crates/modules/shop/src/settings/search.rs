use std::path::PathBuf;

stanchion_kernel::section! {
    /// `[search]`: the search index of each server.
    [search] SearchSection {
        /// Whether the server keeps an index. Without one, `GET /v1/search`, and `q` and
        /// `attribute` of `GET /v1/products` get 501.
        enabled: bool = true, Boolean;
        /// Directory where the index is stored, so that it need not be rebuilt at each start. It
        /// can be deleted while the server is stopped. If it is read-only or another process uses
        /// it, the index is kept in memory.
        directory: PathBuf = PathBuf::from("stanchion-data/search"), Path;
    }
}
