//! The contract of `image.import`, the one job of the server that callers and sources may enqueue.
//! The module `images` runs it.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use stanchion_jobs::{Backoff, Jitter, Job, Policy, Weight};

/// Queue of [`ImportImage`].
pub const IMPORT_QUEUE: &str = "images";
/// Resources that a worker plans for an image before it knows its size.
pub const RENDER_WEIGHT: Weight = Weight {
    cpu_millis: 1_000,
    memory_bytes: 450_000_000,
};

/// Job that checks a file like an upload, renders it and adds it to a product. A second run finds
/// the same image and changes nothing.
#[derive(Clone, Copy, Debug)]
pub struct ImportImage;

/// Arguments of [`ImportImage`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ImportArgs {
    /// SKU of a variant. The image is added to its product, and is linked to the variant if the
    /// product has several.
    pub sku: String,
    /// Location of the file.
    #[serde(flatten, deserialize_with = "key_or_url")]
    pub file: ImportFile,
    /// Alternative text of the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alt: Option<String>,
    /// Position of the image; by default a file of the inbox is sorted by its name, and a download
    /// follows the other images.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<i64>,
    /// Whether the job completes without an effect if the inbox lacks the file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub if_exists: bool,
}

/// Location of the file of an [`ImportImage`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ImportFile {
    /// Key of the file, relative to the inbox.
    Key(String),
    /// Address of the file, with the scheme `http` or `https`.
    Url(String),
}

fn key_or_url<'de, D: serde::Deserializer<'de>>(fields: D) -> Result<ImportFile, D::Error> {
    ImportFile::deserialize(fields)
        .map_err(|_| serde::de::Error::custom("`key` or `url` must be a string"))
}

impl Job for ImportImage {
    const KIND: &'static str = "image.import";
    type Args = ImportArgs;

    fn queue() -> &'static str {
        IMPORT_QUEUE
    }

    /// Retries for about a day, because files often arrive before their product.
    fn policy() -> Policy {
        Policy {
            max_attempts: 200,
            backoff: Backoff {
                base: Duration::from_secs(1),
                cap: Duration::from_mins(10),
                jitter: Jitter::Equal,
            },
            ..Policy::default()
        }
    }

    /// The job renders its image, so a worker claims only as many as it can render. The others stay
    /// in the backlog.
    fn weight() -> Weight {
        RENDER_WEIGHT
    }
}

/// Files and directories that operating systems, archivers and network drives create.
const SYSTEM_NAMES: [&str; 7] = [
    "thumbs.db",
    "ehthumbs.db",
    "desktop.ini",
    "icon\r",
    "__macosx",
    "@eadir",
    "$recycle.bin",
];
/// Endings of unfinished transfers, backups, metadata and directory markers.
const ENDINGS: [&str; 9] = [
    ".tmp",
    ".part",
    ".partial",
    ".filepart",
    ".crdownload",
    ".!sync",
    "~",
    ":zone.identifier",
    "_$folder$",
];
/// Marks of the losing side of a conflict, from Dropbox and Nextcloud, and from Syncthing.
const CONFLICTS: [&str; 2] = ["conflicted copy", ".sync-conflict-"];

/// Returns whether an object key belongs to a file that a desktop or a sync tool leaves behind,
/// such as `.DS_Store`.
pub fn is_ignored(key: &str) -> bool {
    let key = key.to_lowercase();
    let (directories, name) = key.rsplit_once('/').unwrap_or(("", &key));
    // A SKU such as `.22-LR` is not a hidden directory.
    let is_hidden = |directory: &str| {
        directory
            .strip_prefix('.')
            .is_some_and(|rest| rest.starts_with(char::is_alphabetic))
    };
    name.starts_with('.')
        || name.starts_with("~$")
        || directories.split('/').any(is_hidden)
        || key.split('/').any(|part| SYSTEM_NAMES.contains(&part))
        || ENDINGS.iter().any(|ending| name.ends_with(ending))
        || CONFLICTS.iter().any(|mark| name.contains(mark))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_of_tools_are_ignored() {
        let ignored = ".DS_Store|A/.DS_Store|A/._front.jpg|A/Thumbs.db|A/desktop.ini|A/Icon\r|A/front.jpg.4c1a9f02.partial|\
            A/~syncthing~front.jpg.tmp|A/~$list.xlsx|A/front.jpg~|A/front.jpg:Zone.Identifier|A_$folder$|__MACOSX/A/front.jpg|\
            .stversions/A/front.jpg|A/@eaDir/front.jpg/SYNOPHOTO_THUMB_M.jpg|A/front (Ann's conflicted copy 2026-12-01).jpg|\
            A/front.sync-conflict-20261201-101500-ABCDEFG.jpg";
        assert_eq!(ignored.split('|').find(|name| !is_ignored(name)), None);
        let kept = "A/front.jpg|A/front|A/notes.txt|A/spare.part.jpg|A/~1.jpg|.22-LR/box.jpg|A.tmp/1.jpg|../shop.db";
        assert_eq!(kept.split('|').find(|name| is_ignored(name)), None);
    }
}
