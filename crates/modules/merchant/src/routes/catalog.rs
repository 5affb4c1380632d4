//! The import and the export of the whole catalog.

pub(crate) mod export;
pub(crate) mod import;
