//! Realistic product data: a real data set from the directory `STANCHION_DATA`, or generated
//! products.

use std::path::Path;

use serde_json::{Map, Value, json};
use stanchion_kernel::Entropy;

/// Number of products of each source. Each has one variant.
pub const RETAIL_PRODUCTS: usize = 2_465;

/// Source of the products.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Source {
    /// The data set in the directory `STANCHION_DATA`.
    Real,
    /// Generated products. They are the same in each run.
    Generated,
}

/// Returns 2,465 products in the format of `stanchion import` (NDJSON), with their source. They
/// have no slugs, and some share a name.
///
/// If the environment variable `STANCHION_DATA` is set, they come from
/// `$STANCHION_DATA/products/nested/retail-demo.ndjson`. Otherwise they are generated with the same
/// fields. The source is printed.
///
/// # Panics
/// If `STANCHION_DATA` is set and the file cannot be read.
pub fn retail_products() -> (Source, Vec<u8>) {
    let Some(directory) = std::env::var_os("STANCHION_DATA") else {
        eprintln!("retail products: generated, because STANCHION_DATA is not set");
        return (Source::Generated, generated_products());
    };
    let path = Path::new(&directory).join("products/nested/retail-demo.ndjson");
    match read_products(&path) {
        Ok(lines) => {
            eprintln!("retail products: {}", path.display());
            (Source::Real, lines)
        }
        Err(error) => panic!("cannot read {} of STANCHION_DATA: {error}", path.display()),
    }
}

/// Returns products with slugs, options and several categories as NDJSON:
/// `$STANCHION_DATA/products/nested/magento-variants.ndjson`, or generated ones.
///
/// # Panics
/// If `STANCHION_DATA` is set and the file cannot be read.
pub fn variant_products() -> Vec<u8> {
    if let Some(directory) = std::env::var_os("STANCHION_DATA") {
        let path = Path::new(&directory).join("products/nested/magento-variants.ndjson");
        return read_products(&path).expect("STANCHION_DATA contains the variants");
    }
    let sizes = ["XS", "S", "M", "L", "XL"];
    let colors = ["Black", "Gray", "Red"];
    let line = |n: usize| {
        let mut variants = Vec::new();
        for size in sizes {
            for color in colors {
                let sku = format!("MH{n}-{size}-{color}");
                variants.push(json!({"sku": sku, "regular_price": 5200, "options": {"Size": size, "Color": color}}));
            }
        }
        let product = json!({"slug": format!("hoodie-{n}"), "name": format!("Hoodie {n}"), "status": "active", "currency": "EUR",
            "categories": ["Men/Tops/Hoodies & Sweatshirts", "Collections/Eco Friendly"], "attributes": {"climate": ["Cool", "Windy"]},
            "options": [{"name": "Size", "values": sizes}, {"name": "Color", "values": colors}], "variants": variants});
        product.to_string() + "\n"
    };
    (0..40).map(line).collect::<String>().into_bytes()
}

/// Reads a product file of the data set. Its US dollars become euros, because a shop has one
/// currency, and tests add their own products in euros.
pub(crate) fn read_products(path: &Path) -> std::io::Result<Vec<u8>> {
    let mut lines = Vec::new();
    for line in std::fs::read_to_string(path)?.lines() {
        let mut product: Map<String, Value> = serde_json::from_str(line)?;
        product.insert("currency".into(), json!("EUR"));
        serde_json::to_writer(&mut lines, &product)?;
        lines.push(b'\n');
    }
    Ok(lines)
}

/// Returns the generated products, also if `STANCHION_DATA` is set.
pub fn generated_products() -> Vec<u8> {
    let entropy = Entropy::seeded(20_240_229);
    let mut lines = Vec::with_capacity(RETAIL_PRODUCTS * 500);
    for index in 0..RETAIL_PRODUCTS {
        lines.extend_from_slice(product(&entropy, index).to_string().as_bytes());
        lines.push(b'\n');
    }
    lines
}

fn product(entropy: &Entropy, index: usize) -> Value {
    let (category, nouns) = pick(entropy, CATEGORIES);
    let noun = pick(entropy, nouns);
    let quality = pick(entropy, QUALITIES);
    let material = pick(entropy, MATERIALS);
    let mut attributes = Map::new();
    attributes.insert("style".into(), json!(noun));
    attributes.insert(
        "where_visible".into(),
        json!(pick(entropy, &["UI", "Voice"])),
    );
    if entropy.below(3) == 0 {
        attributes.insert("gender_affinity".into(), json!(pick(entropy, &["F", "M"])));
    }
    if entropy.below(4) == 0 {
        attributes.insert("promoted".into(), json!("true"));
    }
    // Aliases are as rare as in the real data set.
    if index.is_multiple_of(150) {
        let aliases = [
            (*noun).to_owned(),
            format!("{material} {noun}"),
            format!("a {noun}"),
        ];
        attributes.insert("aliases".into(), json!(aliases));
    }
    let sku = sku(entropy);
    json!({
        "name": format!("{quality} {material} {noun}"),
        "description": description(entropy, noun),
        "categories": [category],
        "variants": [{"sku": sku, "regular_price": price(entropy)}],
        "currency": "EUR",
        "attributes": attributes,
        "status": "active",
    })
}

/// Generates a UUID of version 4, as in the real data set.
fn sku(entropy: &Entropy) -> String {
    let bits = u128::from_be_bytes(entropy.bytes());
    let bits = (bits & !(0xf << 76) & !(0x3 << 62)) | (0x4 << 76) | (0x2 << 62);
    stanchion_kernel::Uuid::from_u128(bits).to_string()
}

/// Generates a price. All orders of magnitude from 1 to 1,000 euros are equally frequent.
fn price(entropy: &Entropy) -> u64 {
    let magnitude = 10_u64.pow(2 + u32::try_from(entropy.below(4)).unwrap_or_default());
    magnitude + entropy.below(magnitude * 9) / 100 * 100 + 99
}

fn description(entropy: &Entropy, noun: &str) -> String {
    let sentences = 2 + entropy.below(3);
    let mut text = format!("{} this {noun}.", pick(entropy, OPENINGS));
    for _ in 0..sentences {
        text.push(' ');
        text.push_str(pick::<&str>(entropy, SENTENCES));
    }
    text
}

fn pick<'a, T>(entropy: &Entropy, choices: &'a [T]) -> &'a T {
    let index = usize::try_from(entropy.below(choices.len() as u64)).unwrap_or_default();
    &choices[index]
}

const CATEGORIES: &[(&str, &[&str])] = &[
    ("accessories", &["backpack", "belt", "wallet", "scarf"]),
    ("apparel", &["jacket", "shirt", "sweater", "skirt"]),
    ("beauty", &["soap", "brush", "perfume", "cream"]),
    ("books", &["atlas", "cookbook", "novel", "almanac"]),
    ("cold drinks", &["lemonade", "iced tea", "cola", "tonic"]),
    ("electronics", &["speaker", "camera", "headphones", "radio"]),
    ("floral", &["bouquet", "wreath", "orchid", "centerpiece"]),
    ("footwear", &["boot", "sandal", "sneaker", "loafer"]),
    ("furniture", &["table", "chair", "bookshelf", "sofa"]),
    ("groceries", &["bread", "cheese", "apples", "honey"]),
    ("hot drinks", &["espresso", "cocoa", "chai", "latte"]),
    ("homedecor", &["lamp", "vase", "mirror", "rug"]),
    ("housewares", &["kettle", "skillet", "bowl", "knife"]),
    ("instruments", &["guitar", "drum", "flute", "violin"]),
    ("jewelry", &["ring", "necklace", "bracelet", "earrings"]),
    ("outdoors", &["tent", "kayak", "lantern", "canteen"]),
    (
        "salty snacks",
        &["pretzels", "crisps", "peanuts", "crackers"],
    ),
    ("seasonal", &["ornament", "garland", "sparkler", "pumpkin"]),
    ("stationery", &["notebook", "pen", "calendar", "ruler"]),
    ("tools", &["hammer", "drill", "saw", "wrench"]),
];
const QUALITIES: &[&str] = &[
    "Plain", "Sturdy", "Elegant", "Everyday", "Festive", "Compact", "Handmade", "Vintage", "Crème",
];
const MATERIALS: &[&str] = &[
    "oak", "steel", "linen", "copper", "wool", "glass", "cedar", "leather", "bamboo", "cotton",
];
const OPENINGS: &[&str] = &[
    "Take your time with",
    "Make room for",
    "Count on",
    "Say hello to",
    "Spend a weekend with",
];
const SENTENCES: &[&str] = &[
    "It is made to be used daily and repaired when worn.",
    "The colors stay as they are, in sun and in rain.",
    "Two people can put it together in ten minutes — no tools needed.",
    "It fits in a drawer, on a shelf or under a bed.",
    "Every piece is checked by hand before it is packed.",
    "Our customers' favourite since the first season, and still made in the same town.",
    "A gift that is remembered: \"exactly right\", as one of them wrote.",
];
