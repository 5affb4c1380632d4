//! Names of stored files.

use stanchion_media::{
    ContentHash, Encoding, Hasher, JpegCodec, Key, Recipe, RenderTask, Rendition, Size,
};

use crate::samples::{jpeg, renditions, with_codec};

fn recipe() -> Recipe {
    with_codec(JpegCodec::Rust).recipe
}

#[test]
fn keys_stay_the_same_between_releases() {
    let hash = ContentHash::of(b"an original");
    let keys = [
        Key::Original(hash),
        Key::Rendition(hash, Encoding::Jpeg),
        Key::Rendition(hash, Encoding::Webp),
    ];
    let keys: Vec<String> = keys.iter().map(Key::to_string).collect();
    insta::assert_snapshot!(keys.join("\n"), @"
    o-b68145d2e26602db389dbfc2bc679cd2f04cbd2f10c9a0ff41e983252f30785c
    r-b68145d2e26602db389dbfc2bc679cd2f04cbd2f10c9a0ff41e983252f30785c.jpg
    r-b68145d2e26602db389dbfc2bc679cd2f04cbd2f10c9a0ff41e983252f30785c.webp
    ");
}

#[test]
fn narrower_renditions_do_not_affect_the_bytes() {
    let image = jpeg(1500, 900);
    let render = |widths| {
        let mut pipeline = with_codec(JpegCodec::Rust);
        pipeline.recipe.widths = widths;
        pipeline.render(&image, Encoding::Jpeg).unwrap().remove(0)
    };
    assert_eq!(render(vec![200, 600, 1200]), render(vec![1200]));
}

#[test]
fn a_written_key_can_be_parsed_and_other_strings_are_rejected() {
    let original = ContentHash::of(b"an original");
    for key in [
        Key::Original(original),
        Key::Rendition(original, Encoding::Webp),
    ] {
        assert_eq!(key.to_string().parse(), Ok(key));
    }
    let hash = original.to_string();
    let wrong = [
        String::new(),
        hash.clone(),
        format!("o-{hash}.jpg"),
        format!("o-{}", hash.to_uppercase()),
        format!("r-{hash}"),
        format!("r-{hash}.png"),
        format!("r-{hash}.jpg/../x"),
        format!("o-../{hash}"),
        format!("o-{}", &hash[..63]),
    ];
    for key in wrong {
        assert!(key.parse::<Key>().is_err(), "{key}");
    }
}

#[test]
fn only_renditions_are_public() {
    let original = ContentHash::of(b"an original");
    assert!(!Key::Original(original).is_public());
    assert!(Key::Rendition(original, Encoding::Jpeg).is_public());
}

#[test]
fn hashing_in_parts_gives_the_hash_of_the_whole() {
    let mut hasher = Hasher::default();
    hasher.update(b"an ");
    hasher.update(b"original");
    assert_eq!(hasher.finish(), ContentHash::of(b"an original"));
}

#[test]
fn a_serialized_task_can_be_read_back() {
    let task = RenderTask {
        original: ContentHash::of(b"an original"),
        encoding: Encoding::Webp,
        recipe: recipe(),
    };
    let written = serde_json::to_string(&task).unwrap();
    assert_eq!(serde_json::from_str::<RenderTask>(&written).unwrap(), task);
}

#[test]
fn the_rendered_sizes_match_the_planned_sizes() {
    for (width, height) in [(1600, 1200), (900, 1300), (600, 20), (199, 401)] {
        let planned = recipe().renditions(Size { width, height }, Encoding::Jpeg);
        let rendered = renditions(&jpeg(width, height), Encoding::Jpeg);
        let rendered: Vec<Rendition> = rendered.iter().map(|rendered| rendered.rendition).collect();
        assert_eq!(rendered, planned);
    }
}
