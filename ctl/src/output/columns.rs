//! Aligned columns without borders.

/// How a column's cells are padded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Align {
    /// For text.
    Left,
    /// For numbers.
    Right,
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
        .map(|column| {
            (column, lines().map(|row| row[column].chars().count()).max().unwrap_or_default())
        })
        .collect();
    let mut text = String::new();
    for row in lines() {
        let cells = shown.iter().map(|&(column, width)| match columns[column].1 {
            Align::Left => format!("{:width$}  ", row[column]),
            Align::Right => format!("{:>width$}  ", row[column]),
        });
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
}
