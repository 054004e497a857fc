//! Tables with borders.

use std::io::{self, Write};

use unicode_width::UnicodeWidthStr;

use super::columns::Align;

/// Cells wrap at this width; a longer word widens its column.
const CELL_WIDTH_MAX: usize = 30;

/// The wrapping penalty for a line that exceeds the width.
const TOO_LONG: usize = 100_000;

/// Prints rows under their titles, with right-aligned cells.
///
/// # Errors
/// When stdout is closed.
pub fn table(out: &mut dyn Write, titles: &[&str], rows: &[Vec<String>]) -> io::Result<()> {
    let cells: Vec<Vec<Vec<String>>> =
        rows.iter().map(|row| row.iter().map(|cell| wrapped(cell)).collect()).collect();
    let width_of = |column: usize| {
        let lines = cells.iter().flat_map(|row| &row[column]).map(|line| line.width());
        lines.max().unwrap_or_default().max(titles[column].width())
    };
    let widths: Vec<usize> = (0..titles.len()).map(width_of).collect();
    let border = widths.iter().map(|width| format!("{}+", "-".repeat(width + 2)));
    let border = format!("+{}", border.collect::<String>());
    writeln!(out, "{border}")?;
    line(out, titles.iter().zip(&widths).map(|(title, width)| centred(title, *width)))?;
    writeln!(out, "{border}")?;
    for row in &cells {
        for number in 0..row.iter().map(Vec::len).max().unwrap_or_default() {
            let texts = row.iter().map(|lines| lines.get(number).map_or("", String::as_str));
            line(out, texts.zip(&widths).map(|(text, width)| Align::Right.pad(text, *width)))?;
        }
    }
    writeln!(out, "{border}")
}

fn line(out: &mut dyn Write, cells: impl Iterator<Item = String>) -> io::Result<()> {
    let cells: String = cells.map(|cell| format!(" {cell} |")).collect();
    writeln!(out, "|{cells}")
}

fn centred(title: &str, width: usize) -> String {
    let title = title.to_uppercase();
    // An odd space of padding goes on the right.
    let left = (width - title.width()) / 2;
    format!("{}{title:<rest$}", " ".repeat(left), rest = width - left)
}

/// Wraps a cell into lines of as even a length as possible.
fn wrapped(cell: &str) -> Vec<String> {
    let words: Vec<&str> = cell.split(' ').collect();
    let longest = words.iter().map(|word| word.width()).max().unwrap_or_default();
    let limit = longest.max(cell.width().min(CELL_WIDTH_MAX));
    let length = |from: usize, to: usize| words[from..to].join(" ").width();
    // Working backwards, `best[i]` is the lowest cost of wrapping the words from `i` on, and where their first line
    // ends.
    let mut best = vec![(0, words.len()); words.len() + 1];
    for from in (0..words.len()).rev() {
        if length(from, words.len()) <= limit {
            continue;
        }
        let ends = (from + 1..words.len()).map(|to| {
            let gap = length(from, to).abs_diff(limit);
            let penalty = if length(from, to) > limit { TOO_LONG } else { 0 };
            (gap * gap + penalty + best[to].0, to)
        });
        best[from] = ends.min().unwrap_or((0, words.len()));
    }
    let (mut lines, mut from) = (Vec::new(), 0);
    while from < words.len() {
        let to = best[from].1;
        lines.push(words[from..to].join(" "));
        from = to;
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(titles: &[&str], rows: &[Vec<String>]) -> String {
        let mut out = Vec::new();
        table(&mut out, titles, rows).unwrap();
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn titles_are_centered_and_cells_right_aligned() {
        let expected = "\
+-------+------+
|  ID   | NAME |
+-------+------+
| 1234f |   m1 |
+-------+------+
";
        assert_eq!(printed(&["id", "name"], &[vec!["1234f".into(), "m1".into()]]), expected);
        let wide = printed(&["id", "name"], &[vec!["1234f".into(), "東".into()]]);
        assert_eq!(wide, expected.replace("m1", "東"));
    }

    #[test]
    fn long_cells_are_wrapped() {
        let cell = "memberID:8630161756594109333 alarm:NOSPACE ";
        assert_eq!(wrapped(cell), ["memberID:8630161756594109333", "alarm:NOSPACE "]);
        assert_eq!(wrapped(""), [""]);
    }
}
