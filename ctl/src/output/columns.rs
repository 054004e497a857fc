//! Aligned columns without borders.

use unicode_width::UnicodeWidthStr;

/// How a column's cells are padded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Align {
    /// For text.
    Left,
    /// For numbers.
    Right,
}

impl Align {
    /// Pads `text` to `width` columns of a terminal. The padding of `format!` counts characters instead.
    pub(super) fn pad(self, text: &str, width: usize) -> String {
        let spaces = " ".repeat(width.saturating_sub(text.width()));
        match self {
            Self::Left => format!("{text}{spaces}"),
            Self::Right => format!("{spaces}{text}"),
        }
    }
}

/// A column's title and alignment.
pub type Column = (&'static str, Align);

/// Renders the rows under their titles. A column that is empty in every row is left out.
pub fn columns(columns: &[Column], rows: &[Vec<String>]) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let titles: Vec<String> = columns.iter().map(|(title, _)| (*title).to_owned()).collect();
    let lines = || std::iter::once(&titles).chain(rows);
    let shown: Vec<(usize, usize)> = (0..columns.len())
        .filter(|column| rows.iter().any(|row| !row[*column].is_empty()))
        .map(|column| (column, lines().map(|row| row[column].width()).max().unwrap_or_default()))
        .collect();
    let mut text = String::new();
    for row in lines() {
        let cells =
            shown.iter().map(|&(column, width)| columns[column].1.pad(&row[column], width) + "  ");
        text += cells.collect::<String>().trim_end();
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned_and_empty_ones_left_out() {
        let titles = [("N", Align::Right), ("NONE", Align::Left), ("NAME", Align::Left)];
        let rows = [["1", "", "a"], ["100", "", "b"]].map(|row| row.map(str::to_owned).to_vec());
        assert_eq!(columns(&titles, &rows), "  N  NAME\n  1  a\n100  b\n");
    }

    #[test]
    fn wide_characters_take_two_columns() {
        let titles = [("KEY", Align::Left), ("N", Align::Right)];
        let rows = [["東京", "1"], ["e\u{301}", "2"]].map(|row| row.map(str::to_owned).to_vec());
        assert_eq!(columns(&titles, &rows), "KEY   N\n東京  1\ne\u{301}     2\n");
    }
}
