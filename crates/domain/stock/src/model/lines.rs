use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Largest number of lines in a reservation.
pub const MAX_LINES: usize = 100;
/// Largest quantity of a line.
pub const MAX_QUANTITY: i64 = 1_000_000_000;
/// Largest number of components of a bundle.
pub const MAX_COMPONENTS: usize = 16;
/// Largest number of bundles that can contain the same SKU. It is limited because renaming the SKU
/// updates all of them in one transaction.
pub const MAX_BUNDLES: i64 = 2_048;
/// Largest number of different SKUs in a reservation after its bundles are expanded. Each is a row
/// to lock.
pub const MAX_CART_SKUS: usize = 400;
/// Longest SKU, in characters.
pub const MAX_SKU: usize = 64;

/// A quantity of one SKU.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Line {
    /// The SKU.
    #[schema(min_length = 1, max_length = 64, example = "TENT-1")]
    pub sku: String,
    /// Number of units.
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 2)]
    pub quantity: i64,
}

/// A quantity of one line of an order.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OrderLine {
    /// The SKU that the line has now, or the one with which it was ordered.
    #[schema(min_length = 1, max_length = 64, example = "TENT-1")]
    pub sku: String,
    /// The line's `ordered_as`. It is required if `sku` fits several lines of the order.
    #[serde(default)]
    #[schema(nullable = false, min_length = 1, max_length = 64)]
    pub ordered_as: Option<String>,
    /// Number of units.
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 2)]
    pub quantity: i64,
}

impl From<Line> for OrderLine {
    fn from(Line { sku, quantity }: Line) -> Self {
        Self {
            sku,
            ordered_as: None,
            quantity,
        }
    }
}

/// The lines of a request: 1 to [`MAX_LINES`] lines with different SKUs. Lines for an order may
/// share a SKU if their [`OrderLine::ordered_as`] differs.
///
/// They are sorted by SKU, because rows are locked in this order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct Lines {
    lines: Vec<Line>,
    /// The [`OrderLine::ordered_as`] of each line.
    #[serde(skip)]
    ordered_as: Vec<Option<String>>,
}

/// The reason why lines are invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LinesError {
    /// There is no line, or there are more than [`MAX_LINES`].
    #[error("there must be 1 to {MAX_LINES} lines, not {0}")]
    Count(usize),
    /// A quantity is not in `1..=MAX_QUANTITY`.
    #[error("line {index}: the quantity must be 1 to {MAX_QUANTITY}")]
    Quantity {
        /// Index of the line in the request, from 0.
        index: usize,
    },
    /// A SKU is empty or longer than [`MAX_SKU`] characters, or contains a NUL.
    #[error("line {index}: a SKU must have 1 to {MAX_SKU} characters")]
    Sku {
        /// Index of the line in the request, from 0.
        index: usize,
    },
    /// Two lines have the same SKU.
    #[error("line {index}: an earlier line has the same SKU")]
    Repeated {
        /// Index of the second line in the request, from 0.
        index: usize,
    },
}

impl LinesError {
    /// Index of the invalid line, if the error is about one line.
    #[must_use]
    pub fn index(&self) -> Option<usize> {
        match self {
            Self::Count(_) => None,
            Self::Quantity { index } | Self::Sku { index } | Self::Repeated { index } => {
                Some(*index)
            }
        }
    }
}

impl Lines {
    /// Checks and sorts lines.
    ///
    /// # Errors
    /// [`LinesError`] for the first invalid line.
    pub fn new(lines: Vec<Line>) -> Result<Self, LinesError> {
        Self::of_order(lines.into_iter().map(OrderLine::from).collect())
    }

    /// Checks and sorts lines for a step of an order.
    ///
    /// # Errors
    /// As for [`Lines::new`].
    pub fn of_order(mut lines: Vec<OrderLine>) -> Result<Self, LinesError> {
        if lines.is_empty() || lines.len() > MAX_LINES {
            return Err(LinesError::Count(lines.len()));
        }
        for (index, line) in lines.iter().enumerate() {
            if !is_sku(&line.sku) || !line.ordered_as.as_deref().is_none_or(is_sku) {
                return Err(LinesError::Sku { index });
            }
            if !(1..=MAX_QUANTITY).contains(&line.quantity) {
                return Err(LinesError::Quantity { index });
            }
            let is_same = |earlier: &OrderLine| {
                earlier.sku == line.sku && earlier.ordered_as == line.ordered_as
            };
            if lines[..index].iter().any(is_same) {
                return Err(LinesError::Repeated { index });
            }
        }
        lines.sort_by(|a, b| a.sku.cmp(&b.sku));
        let split = |OrderLine {
                         sku,
                         ordered_as,
                         quantity,
                     }| (Line { sku, quantity }, ordered_as);
        let (lines, ordered_as) = lines.into_iter().map(split).unzip();
        Ok(Self { lines, ordered_as })
    }

    /// Creates a single line.
    ///
    /// # Errors
    /// As for [`Lines::new`].
    pub fn one(sku: impl Into<String>, quantity: i64) -> Result<Self, LinesError> {
        let sku = sku.into();
        Self::new(vec![Line { sku, quantity }])
    }

    /// The lines, sorted by SKU.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Line> {
        self.lines.iter()
    }

    /// The lines, each with its [`OrderLine::ordered_as`].
    pub(crate) fn with_ordered_as(&self) -> impl Iterator<Item = (&Line, Option<&str>)> {
        let ordered_as = self.ordered_as.iter().map(Option::as_deref);
        self.lines.iter().zip(ordered_as)
    }

    /// The SKUs in order.
    pub fn skus(&self) -> impl ExactSizeIterator<Item = &str> {
        self.lines.iter().map(|line| line.sku.as_str())
    }

    /// The quantity of a SKU; 0 without a line.
    #[must_use]
    pub fn quantity_of(&self, sku: &str) -> i64 {
        let at = self
            .lines
            .binary_search_by(|line| line.sku.as_str().cmp(sku));
        at.map_or(0, |at| self.lines[at].quantity)
    }

    /// The line, if there is exactly one.
    #[must_use]
    pub fn single(&self) -> Option<&Line> {
        match self.lines.as_slice() {
            [line] => Some(line),
            _ => None,
        }
    }
}

/// Whether a string is a valid SKU.
pub(crate) fn is_sku(text: &str) -> bool {
    (1..=MAX_SKU).contains(&text.chars().count()) && !text.contains('\0')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(sku: &str, quantity: i64) -> Line {
        Line {
            sku: sku.to_owned(),
            quantity,
        }
    }

    #[test]
    fn lines_are_sorted_by_sku() {
        let lines = Lines::new(vec![line("b", 2), line("a", 1)]).unwrap();
        assert_eq!(lines.skus().collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!((lines.quantity_of("b"), lines.quantity_of("c")), (2, 0));
    }

    #[test]
    fn invalid_lines_are_rejected_with_their_index() {
        let refused = |lines| Lines::new(lines).unwrap_err();
        assert_eq!(refused(vec![]), LinesError::Count(0));
        let many = (0..10_000).map(|n| line(&n.to_string(), 1)).collect();
        assert_eq!(refused(many), LinesError::Count(10_000));
        for quantity in [0, -1, i64::MIN, i64::MAX] {
            let wrong = refused(vec![line("a", 1), line("b", quantity)]);
            assert_eq!(wrong, LinesError::Quantity { index: 1 });
        }
        assert_eq!(refused(vec![line("", 1)]), LinesError::Sku { index: 0 });
        let twice = refused(vec![line("a", 1), line("a", 1)]);
        assert_eq!(twice, LinesError::Repeated { index: 1 });
    }
}
