//! The `--write-out` formats, identical to those of etcdutl 3.7.

use crate::format::status::Status;
use crate::support::size::size;

/// The output format of `snapshot status`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    /// One line, the values separated by commas.
    #[default]
    Simple,
    /// One line of JSON.
    Json,
    /// One line per field.
    Fields,
    /// A table.
    Table,
}

const HEADS: [&str; 5] = ["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"];

impl Status {
    /// The text, with an end of line.
    pub fn to_text(&self, format: Format) -> String {
        match format {
            Format::Simple => self.cells().join(", ") + "\n",
            Format::Json => {
                serde_json::to_string(self).expect("numbers and strings serialize to JSON") + "\n"
            }
            Format::Fields => format!(
                "\"Hash\" : {}\n\"Revision\" : {}\n\"Keys\" : {}\n\"Size\" : {}\n\"Version\" : {}\n",
                self.hash, self.revision, self.total_key, self.total_size, self.version
            ),
            Format::Table => self.table(),
        }
    }

    fn cells(&self) -> [String; 5] {
        [
            format!("{:x}", self.hash),
            self.revision.to_string(),
            self.total_key.to_string(),
            size(self.total_size),
            self.version.clone(),
        ]
    }

    /// Headings are centered, with any odd space on the right. Values are right-aligned.
    fn table(&self) -> String {
        let (mut rule, mut head, mut row) = ("+".to_owned(), "|".to_owned(), "|".to_owned());
        for (title, cell) in HEADS.iter().zip(self.cells()) {
            let width = title.len().max(cell.len());
            rule += &format!("{:-<1$}+", "", width + 2);
            head += &format!(" {title:^width$} |");
            row += &format!(" {cell:>width$} |");
        }
        format!("{rule}\n{head}\n{rule}\n{row}\n{rule}\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first four columns are what etcdutl 3.5 printed of a file.
    #[test]
    fn output_formats_match_etcdutl() {
        let status = Status {
            hash: 0x77c2_e140,
            revision: 2001,
            total_key: 1_000_006,
            total_size: 376_107_008,
            version: "3.7.0".to_owned(),
        };
        assert_eq!(status.to_text(Format::Simple), "77c2e140, 2001, 1000006, 376 MB, 3.7.0\n");
        assert_eq!(
            status.to_text(Format::Json),
            r#"{"hash":2009260352,"revision":2001,"totalKey":1000006,"totalSize":376107008,"version":"3.7.0"}"#
                .to_owned()
                + "\n"
        );
        let fields = status.to_text(Format::Fields);
        assert!(fields.starts_with("\"Hash\" : 2009260352\n\"Revision\" : 2001\n\"Keys\" : "));
        assert_eq!(
            status.to_text(Format::Table),
            "\
+----------+----------+------------+------------+---------+
|   HASH   | REVISION | TOTAL KEYS | TOTAL SIZE | VERSION |
+----------+----------+------------+------------+---------+
| 77c2e140 |     2001 |    1000006 |     376 MB |   3.7.0 |
+----------+----------+------------+------------+---------+
"
        );
        let short = Status { hash: 0x07c2_e140, ..status };
        assert!(short.to_text(Format::Table).contains("|  HASH   |"));
    }
}
