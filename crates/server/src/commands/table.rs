//! Aligned columns for commands that print lists.

use std::io::{self, Write as _};

use tabwriter::TabWriter;

use super::printable;

/// Returns one line for each row, with at least two spaces between columns. Control characters are
/// removed from the cells.
pub(super) fn lines<const N: usize>(rows: impl IntoIterator<Item = [String; N]>) -> Vec<String> {
    let mut table = TabWriter::new(Vec::new());
    for row in rows {
        let row = row.map(|cell| printable(&cell)).join("\t");
        writeln!(table, "{row}").expect("writing to memory cannot fail");
    }
    let bytes = table.into_inner().expect("writing to memory cannot fail");
    let text = String::from_utf8_lossy(&bytes);
    text.lines().map(str::to_owned).collect()
}

/// Prints the [`lines`] of a table on standard output.
pub(super) fn print<const N: usize>(rows: impl IntoIterator<Item = [String; N]>) -> io::Result<()> {
    lines(rows).into_iter().try_for_each(super::print)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_fit_their_widest_cell_without_control_characters() {
        let rows = [["café", "1"], ["ware\thouse\n", "2"]];
        let rows = rows.map(|row| row.map(str::to_owned));
        assert_eq!(lines(rows), ["café       1", "warehouse  2"]);
    }
}
