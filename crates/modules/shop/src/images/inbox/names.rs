//! File names in the inbox: their order, and those that are not meant to be images.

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

/// Returns whether an object key belongs to a file that a desktop or a sync tool leaves behind, such as `.DS_Store`.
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

/// Returns a value that sorts object keys as a file manager does: `2.jpg` before `10.jpg`, without regard to case.
///
/// The extension only breaks ties, so that `front.jpg` comes before `front-2.jpg`.
pub(super) fn natural_order(key: &str) -> impl Ord + use<> {
    let name = key.rsplit('/').next().unwrap_or(key).to_lowercase();
    let mut rest = name.rsplit_once('.').map_or(&*name, |(stem, _)| stem);
    let mut parts = Vec::new();
    while !rest.is_empty() {
        let number = rest.trim_start_matches(|c: char| !c.is_ascii_digit());
        let next = number.trim_start_matches(|c: char| c.is_ascii_digit());
        let text = &rest[..rest.len() - number.len()];
        // Digits are compared as text, because a number can have any length.
        let digits = number[..number.len() - next.len()].trim_start_matches('0');
        parts.push((text.to_owned(), digits.len(), digits.to_owned()));
        rest = next;
    }
    (parts, key.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sorted_as_in_a_file_manager() {
        let sorted = "0.jpg|01.png|1.jpg|1_2.jpg|1_10.jpg|2.jpg|10.jpg|99999999999999999999999.jpg|back|front.jpg|Front (2).jpg|\
            front-2.jpg|IMG_9.JPG|img_0010.jpg|Übersicht.jpg";
        let sorted: Vec<_> = sorted
            .split('|')
            .map(|name| format!("A.1/{name}"))
            .collect();
        for pair in sorted.windows(2) {
            let is_before = natural_order(&pair[0]) < natural_order(&pair[1]);
            assert!(is_before, "{pair:?}");
        }
    }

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
