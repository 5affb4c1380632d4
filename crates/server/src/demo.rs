//! Generated demo products. The same seed generates the same products.

pub(crate) mod failures;
pub(crate) mod fill;
mod french;
pub(crate) mod images;
mod orders;
mod product;
pub(crate) mod receiver;
mod vocabulary;

use std::collections::HashSet;

use stanchion_kernel::Entropy;

pub use product::{Attribute, Attributes, Product, Sale, Status, Variant};
use vocabulary::{Category, Extra, Noun, VOCABULARY};

/// Number of generated demo variants. The demo adds a bundle to them.
pub const VARIANTS: usize = 2_400;
/// Seed of the demo products.
pub const SEED: u64 = 20_261_124;
/// Currency of the demo products.
const CURRENCY: &str = "EUR";
/// SKU of the demo's bundle.
const BUNDLE_SKU: &str = "KIT-SET";
/// Further category of the products with a reduced price.
pub(crate) const SALE: &str = "sale";
/// The category that is filled by a rule.
const GIFTS: &str = "gifts";
/// Number of sizes of a product with options. Each comes in two colors.
const SIZES: usize = 3;
const COMBINATIONS: usize = 2 * SIZES;
/// Names of the options.
const COLOR: &str = "Color";
const SIZE: &str = "Size";

/// Generates products with `variants` variants in total, which are evenly distributed over the
/// categories.
pub fn products(seed: u64, variants: usize) -> impl Iterator<Item = Product> {
    let dice = Random(Entropy::seeded(seed));
    let categories = VOCABULARY.categories.as_slice();
    // The product of each category that still lacks variants.
    let mut unfinished: Vec<Option<Product>> = vec![None; categories.len()];
    let mut names = HashSet::new();
    (0..variants).filter_map(move |index| {
        let at = index % categories.len();
        let number = index / categories.len();
        let mut properties = Properties::draw(&dice, &categories[at], number + 1);
        // A much larger catalog would run out of names.
        if index < VARIANTS {
            properties.avoid(&mut names);
        }
        let mut drawn = compose(&dice, &categories[at], number + 1, properties);
        if index.is_multiple_of(7) {
            put_on_sale(&mut drawn);
        }
        if !categories[at].has_variants {
            return Some(drawn);
        }
        let product = unfinished[at].get_or_insert_with(|| without_variants(&drawn));
        add_variant(product, drawn, &categories[at], number);
        let is_last = index + categories.len() >= variants;
        unfinished[at].take_if(|product| is_last || product.variants.len() == COMBINATIONS)
    })
}

fn put_on_sale(product: &mut Product) {
    for variant in &mut product.variants {
        // The drawn price has the usual ending, so it is the one that shoppers pay.
        let price = variant.regular_price;
        variant.regular_price = (price / 80 + 1) * 100;
        variant.sale = Some(Sale { price });
    }
    product.categories.push(SALE);
}

/// Returns an active copy of a product, whose color and size will be options.
fn without_variants(drawn: &Product) -> Product {
    let mut product = Product {
        status: Status::Active,
        variants: Vec::new(),
        ..drawn.clone()
    };
    let attributes = &mut product.attributes.0;
    attributes.retain(|(name, _)| !matches!(*name, "color" | "size"));
    product
}

/// Adds the variant of a drawn product, which has this number in its category. All variants get the
/// price of the first one.
fn add_variant(
    product: &mut Product,
    mut drawn: Product,
    words: &'static Category<'static>,
    number: usize,
) {
    let earlier = number / COMBINATIONS;
    let position = number % COMBINATIONS;
    let color = words.colors[(earlier + position / SIZES) % words.colors.len()];
    let size = words.sizes[earlier % (words.sizes.len() - SIZES + 1) + position % SIZES];
    let own = drawn.variants.remove(0);
    let first = product.variants.first().unwrap_or(&own);
    let variant = Variant {
        sku: own.sku.clone(),
        options: [(COLOR, color), (SIZE, size)].into(),
        enabled: drawn.status == Status::Active,
        ..first.clone()
    };
    product.variants.push(variant);
}

/// Returns the demo's bundle, which is not among the [`products`], and the SKUs of its components.
pub(crate) fn bundle() -> (Product, Vec<String>) {
    const NAME: &str = "Set of two pans";
    let pans = products(SEED, VARIANTS)
        .filter(|product| product.category() == "kitchen" && product.status == Status::Active);
    let pans: Vec<_> = pans.take(2).collect();
    let parts = || pans.iter().flat_map(|pan| &pan.variants);
    let amount = parts().map(Variant::price).sum::<i64>();
    let price = amount / 1_000 * 900;
    let mut set = Product {
        name: NAME.to_owned(),
        slug: slug(NAME, BUNDLE_SKU),
        description: format!(
            "The set contains one {} and one {}.",
            pans[0].name, pans[1].name
        ),
        categories: vec![pans[0].category(), SALE],
        variants: vec![Variant {
            sale: Some(Sale { price }),
            ..Variant::new(BUNDLE_SKU.to_owned(), amount)
        }],
        ..pans[0].clone()
    };
    set.attributes.0.retain(|(name, _)| *name == "color");
    let skus = parts().map(|part| part.sku.clone()).collect();
    (set, skus)
}

/// Returns all products of the demo, the oldest first.
pub(crate) fn catalog() -> impl Iterator<Item = Product> {
    products(SEED, VARIANTS).chain([bundle().0])
}

/// Returns a name for URLs. It includes a SKU, because generated names can repeat.
fn slug(name: &str, sku: &str) -> String {
    let text = format!("{name} {sku}").to_lowercase();
    let words = text.split(|c: char| !c.is_alphanumeric());
    words
        .filter(|word| !word.is_empty())
        .collect::<Vec<_>>()
        .join("-")
}

/// Returns the name of the drawing of a variant, and its red, green and blue.
pub fn look(product: &Product, variant: &Variant) -> Option<(&'static str, [u8; 3])> {
    let words = VOCABULARY.category(product.category())?;
    let color = match product.attributes.get("color") {
        Some(Attribute::Text(color)) => color,
        _ => variant.options.get(COLOR)?,
    };
    Some((words.drawing, *VOCABULARY.palette.get(color)?))
}

/// Names of the categories of products.
pub fn categories() -> impl Iterator<Item = &'static str> {
    VOCABULARY.categories.iter().map(|words| words.name)
}

/// Names of all categories with their parents, in the order of a menu: first the top level, then
/// the one below it.
pub fn tree() -> [Vec<(&'static str, Option<&'static str>)>; 2] {
    let categories = VOCABULARY.categories.iter();
    let mut top = Vec::new();
    for name in categories
        .clone()
        .map(|words| words.parent)
        .chain([SALE, GIFTS])
    {
        if !top.contains(&(name, None)) {
            top.push((name, None));
        }
    }
    [
        top,
        categories
            .map(|category| (category.name, Some(category.parent)))
            .collect(),
    ]
}

fn compose(
    dice: &Random,
    words: &'static Category<'static>,
    serial: usize,
    properties: Properties,
) -> Product {
    let sku = format!("{}-{serial:06}", words.prefix);
    let name = properties.name();
    Product {
        slug: slug(&name, &sku),
        name,
        description: description(dice, words, &properties),
        categories: vec![words.name],
        variants: vec![Variant::new(sku, price(dice, properties.noun))],
        currency: CURRENCY,
        attributes: attributes(dice, words, &properties),
        status: status(dice),
        properties,
    }
}

/// Properties that appear in the name, the description and the attributes of a product.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Properties {
    noun: &'static Noun<'static>,
    quality: &'static str,
    material: &'static str,
    color: &'static str,
    size: &'static str,
    maker: &'static str,
    form: NameForm,
    purpose: &'static str,
}

/// What a name has besides the maker and the noun.
#[derive(Clone, Copy, Debug, PartialEq)]
enum NameForm {
    ColorAndSize,
    Quality,
    QualityAndSize,
    QualityAndColor,
}

impl Properties {
    fn draw(dice: &Random, words: &'static Category<'static>, serial: usize) -> Self {
        let mut drawn = Self {
            noun: &words.nouns[dice.index(words.nouns.len())],
            quality: dice.word(&words.traits),
            material: dice.word(&words.materials),
            color: words.colors[(serial - 1) % words.colors.len()],
            size: dice.word(&words.sizes),
            maker: dice.word(&VOCABULARY.makers),
            form: match dice.below(4) {
                form if form == 1 || words.has_variants => NameForm::Quality,
                0 => NameForm::ColorAndSize,
                2 => NameForm::QualityAndSize,
                _ => NameForm::QualityAndColor,
            },
            purpose: dice.word(&words.uses),
        };
        // Few products have variants, so chance would put none of them on the console's first page,
        // which is sorted by name.
        if words.has_variants && serial == 1 {
            drawn.maker = VOCABULARY.makers[0];
            drawn.quality = words.traits.iter().copied().min().unwrap_or(drawn.quality);
        }
        drawn
    }

    /// Changes the maker until the name is not among the `taken` ones, and adds it to them. The
    /// color does not count, because two colors of the same bowl should not have different prices.
    fn avoid(&mut self, taken: &mut HashSet<String>) {
        let mut makers = VOCABULARY.makers.iter().rev();
        while !taken.insert(Self { color: "", ..*self }.name())
            && let Some(&maker) = makers.next()
        {
            self.maker = maker;
        }
    }

    fn name(&self) -> String {
        let Self {
            maker,
            quality,
            color,
            size,
            ..
        } = self;
        let thing = self.noun.name;
        match self.form {
            NameForm::ColorAndSize => format!("{maker} {thing}, {color}, {size}"),
            NameForm::Quality => format!("{maker} {quality} {thing}"),
            NameForm::QualityAndSize => format!("{maker} {quality} {thing}, {size}"),
            NameForm::QualityAndColor => format!("{maker} {quality} {thing}, {color}"),
        }
    }
}

fn description(
    dice: &Random,
    words: &'static Category<'static>,
    properties: &Properties,
) -> String {
    let Properties {
        noun,
        quality,
        material,
        color,
        purpose,
        ..
    } = properties;
    let article = if quality.starts_with(['a', 'e', 'i', 'o', 'u']) {
        "An"
    } else {
        "A"
    };
    let article = if is_plural(noun.name) { "Our" } else { article };
    let thing = noun.name;
    let color = if words.has_variants {
        "two colors"
    } else {
        color
    };
    let mut text = format!("{article} {quality} {thing} of {material}, in {color}, {purpose}.");
    if dice.chance(70) {
        text.push(' ');
        text.push_str(dice.word(&words.features));
    }
    if dice.chance(35) {
        text.push(' ');
        text.push_str(dice.word(&words.care));
    }
    text
}

/// Whether a noun is plural, as in `shoes`.
fn is_plural(noun: &str) -> bool {
    noun.ends_with('s') && !noun.ends_with("ss")
}

/// Draws a price with a usual ending, as in `12.90` or `49.00`.
fn price(dice: &Random, noun: &Noun<'_>) -> i64 {
    const ENDINGS: &[u64] = &[0, 0, 50, 90, 95, 99];
    let (low, high) = noun.cents;
    let whole = dice.between(low, high) / 100 * 100;
    let cents = (whole + ENDINGS[dice.index(ENDINGS.len())]).clamp(low, high);
    i64::try_from(cents).unwrap_or(i64::MAX)
}

fn attributes(
    dice: &Random,
    words: &'static Category<'static>,
    properties: &Properties,
) -> Attributes {
    let (light, heavy) = properties.noun.grams;
    let step = if heavy > 1000 { 50 } else { 1 };
    let mut list = vec![
        ("color", Attribute::Text(properties.color)),
        ("material", Attribute::Text(properties.material)),
        ("size", Attribute::Text(properties.size)),
        (
            "weight_g",
            Attribute::Integer(dice.between(light, heavy) / step * step),
        ),
    ];
    list.extend(words.extras.iter().map(|extra| roll(dice, extra)));
    if dice.chance(40) {
        let first = dice.index(words.tags.len());
        let taken = 1 + dice.index(2);
        let tags = words.tags.iter().cycle().skip(first).take(taken);
        list.push(("tags", Attribute::List(tags.copied().collect())));
    }
    Attributes(list)
}

fn roll(dice: &Random, extra: &'static Extra<'static>) -> (&'static str, Attribute) {
    match extra {
        Extra::Flag { flag } => (flag, Attribute::Flag(dice.chance(50))),
        Extra::Count {
            count,
            range: (low, high),
            step,
        } => {
            let steps = dice.between(0, (high - low) / step);
            (count, Attribute::Integer(low + step * steps))
        }
        Extra::Tenths {
            tenths,
            range: (low, high),
        } => {
            let drawn = u32::try_from(dice.between(*low, *high)).unwrap_or(u32::MAX);
            (tenths, Attribute::Decimal(f64::from(drawn) / 10.0))
        }
        Extra::Word { word, among } => (word, Attribute::Text(dice.word(among))),
    }
}

/// Draws a status: 3 % drafts, 2 % archived products, the rest active.
fn status(dice: &Random) -> Status {
    match dice.below(100) {
        0..3 => Status::Draft,
        3..5 => Status::Archived,
        _ => Status::Active,
    }
}

/// Seeded random choices.
struct Random(Entropy);

impl Random {
    fn below(&self, bound: u64) -> u64 {
        self.0.below(bound)
    }

    fn between(&self, low: u64, high: u64) -> u64 {
        low + self.below(high.saturating_sub(low) + 1)
    }

    fn chance(&self, percent: u64) -> bool {
        self.below(100) < percent
    }

    fn index(&self, len: usize) -> usize {
        usize::try_from(self.below(len as u64)).unwrap_or_default()
    }

    /// Draws one of `words`, which must not be empty.
    fn word(&self, words: &'static [&'static str]) -> &'static str {
        words[self.index(words.len())]
    }
}
