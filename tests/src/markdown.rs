//! The shell commands of a documentation page, for tests that run them as printed.

use std::path::Path;

/// The `sh` code blocks of a Markdown page.
pub struct PrintedCommands {
    /// Each block's text, with the heading above it.
    blocks: Vec<(String, String)>,
}

impl PrintedCommands {
    /// Reads a page, by its path in the repository.
    pub fn of(page: &str) -> Self {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(page);
        let text = std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{page}: {error}"));
        let (mut blocks, mut heading) = (Vec::new(), "");
        let mut lines = text.lines();
        while let Some(line) = lines.next() {
            if let Some(language) = line.trim_start().strip_prefix("```") {
                let block = lines.by_ref().take_while(|line| line.trim_start() != "```");
                let block: String = block.map(|line| format!("{line}\n")).collect();
                if language == "sh" {
                    blocks.push((heading.to_owned(), block));
                }
            } else if line.starts_with('#') {
                heading = line.trim_start_matches(['#', ' ']);
            }
        }
        Self { blocks }
    }

    /// The blocks under the headings that start with `prefix`, as one script. Panics if there is none.
    pub fn under(&self, prefix: &str) -> String {
        let blocks = self.blocks.iter().filter(|(heading, _)| heading.starts_with(prefix));
        let script: String = blocks.map(|(_, block)| block.as_str()).collect();
        assert!(!script.is_empty(), "no commands under a heading that starts with {prefix:?}");
        script
    }

    /// Each heading that has blocks, with those blocks as one script.
    pub(crate) fn sections(&self) -> impl Iterator<Item = (&str, String)> {
        self.blocks.chunk_by(|one, next| one.0 == next.0).map(|blocks| {
            (blocks[0].0.as_str(), blocks.iter().map(|(_, block)| block.as_str()).collect())
        })
    }

    /// All blocks, as one script.
    pub fn script(&self) -> String {
        self.under("")
    }

    /// All lines of a page with one command per line, without their comments.
    pub fn lines(&self) -> Vec<String> {
        let command = |line: &str| line.split(" #").next().unwrap_or(line).trim().to_owned();
        self.script().lines().map(command).filter(|line| !line.is_empty()).collect()
    }
}
