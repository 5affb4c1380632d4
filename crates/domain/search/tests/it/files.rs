//! An index on disk.

use std::fs;
use std::path::Path;

use stanchion_search::{Analyzer, Language, Location, SearchError, Writer};

use crate::index::{found, product};

fn build(location: &Location, name: &str) -> Writer {
    let mut writer = Writer::create(location, Analyzer::default()).unwrap();
    writer.add(&product(1, "A", name, "")).unwrap();
    writer.commit("note").unwrap();
    writer
}

fn open(path: &Path) -> Result<Option<(Writer, String)>, SearchError> {
    Writer::open(&Location::directory(path).unwrap(), Analyzer::default())
}

#[test]
fn an_index_is_opened_with_its_last_commit_by_one_process() {
    let directory = tempfile::tempdir().unwrap();
    let location = Location::directory(directory.path()).unwrap();
    assert!(Location::directory(directory.path()).is_err());
    let old = build(&location, "Kettle").snapshot();
    let mut writer = build(&location, "Teapot");
    assert_eq!(found(&old, "kettle"), ["A"]);
    assert!(!directory.path().join("index-1").exists());
    writer.add(&product(2, "B", "Teapot", "")).unwrap();
    drop(writer);

    let french = Analyzer::new(Language::new("fr").unwrap());
    assert!(Writer::open(&location, french).unwrap().is_none());
    let (writer, note) = Writer::open(&location, Analyzer::default())
        .unwrap()
        .unwrap();
    assert_eq!(
        (found(&writer.snapshot(), "teapot"), &*note),
        (vec!["A".to_owned()], "note")
    );
}

#[test]
fn no_damaged_or_missing_file_is_used() {
    let directory = tempfile::tempdir().unwrap();
    drop(build(
        &Location::directory(directory.path()).unwrap(),
        "Kettle",
    ));
    let files = fs::read_dir(directory.path().join("index-1")).unwrap();
    let files: Vec<_> = files.map(|entry| entry.unwrap().path()).collect();
    assert!(files.len() > 5);
    for path in files
        .iter()
        .filter(|path| path.extension().unwrap() != "lock")
    {
        let bytes = fs::read(path).unwrap();
        let mut flipped = bytes.clone();
        flipped[0] ^= 1;
        for damaged in [&flipped[..], &bytes[..bytes.len() / 2], &[]] {
            fs::write(path, damaged).unwrap();
            assert!(open(directory.path()).is_err(), "{path:?}");
        }
        fs::remove_file(path).unwrap();
        assert!(open(directory.path()).is_err(), "{path:?}");
        fs::write(path, bytes).unwrap();
    }
    assert!(open(directory.path()).unwrap().is_some());
}

#[test]
fn a_build_that_overflows_the_queue_ends_with_one_segment() {
    let directory = tempfile::tempdir().unwrap();
    let location = Location::directory(directory.path()).unwrap();
    let mut writer = Writer::create(&location, Analyzer::default()).unwrap();
    for id in 0..70 {
        let mut large = product(id, &format!("P{id}"), "Mug", "");
        large.item = "x".repeat(1 << 20);
        writer.add(&large).unwrap();
    }
    writer.commit("built").unwrap();
    let files = fs::read_dir(directory.path().join("index-1")).unwrap();
    let stores =
        files.filter(|file| file.as_ref().unwrap().path().extension() == Some("store".as_ref()));
    assert_eq!(stores.count(), 1);
    drop(writer);
    let (writer, note) = Writer::open(&location, Analyzer::default())
        .unwrap()
        .unwrap();
    assert_eq!((writer.snapshot().variants(), &*note), (70, "built"));
}

#[test]
fn a_stored_index_knows_the_products_of_a_renamed_category() {
    let directory = tempfile::tempdir().unwrap();
    let mut writer = build(&Location::directory(directory.path()).unwrap(), "Kettle");
    let mut sofa = product(2, "B", "Sofa", "");
    sofa.categories = vec!["c7".to_owned()];
    let rename = |writer: &mut Writer, path: &str| {
        let paths = [("c7".to_owned(), path.to_owned())];
        writer.set_category_paths(paths.into()).unwrap()
    };
    assert!(rename(&mut writer, "Home/Seating").is_empty());
    writer.add(&sofa).unwrap();
    writer.commit("").unwrap();
    drop(writer);

    let (mut writer, _) = open(directory.path()).unwrap().unwrap();
    assert!(rename(&mut writer, "Home/Seating").is_empty());
    assert_eq!(rename(&mut writer, "Home/Lounge"), [sofa.id].into());
    writer.remove(sofa.id);
    writer.add(&sofa).unwrap();
    writer.commit("").unwrap();
    assert!(rename(&mut writer, "Home/Lounge").is_empty());
    assert_eq!(found(&writer.snapshot(), "lounge"), ["B"]);
}

#[test]
fn a_changed_label_outdates_only_the_products_with_its_value() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    let red = ("color", "RED", "Rouge");
    writer.set_value_labels([red]).unwrap();
    let [red_id, blue_id] = [(1, "Red"), (2, "Dark Blue")].map(|(number, color)| {
        let mut sofa = product(number, color, "Sofa", "");
        sofa.attributes = vec![stanchion_search::Attribute {
            name: "Color".to_owned(),
            value: color.to_owned(),
            is_text: true,
        }];
        writer.add(&sofa).unwrap();
        sofa.id
    });
    writer.commit("").unwrap();
    assert_eq!(found(&writer.snapshot(), "rouge"), ["Red"]);
    assert!(writer.set_value_labels([red]).unwrap().is_empty());
    let added = writer.set_value_labels([red, ("color", "dark blue", "Marine")]);
    assert_eq!(added.unwrap(), [blue_id].into());
    assert_eq!(writer.set_value_labels([]).unwrap(), [red_id].into());
}
