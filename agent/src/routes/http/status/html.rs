//! An HTML builder. Only string literals can be markup; all other text is escaped.

use std::fmt::{self, Display, Write};

/// An HTML document or fragment under construction.
#[derive(Debug, Default)]
pub struct Html(String);

impl Html {
    /// Adds markup: a literal of this program.
    pub fn markup(&mut self, markup: &'static str) -> &mut Self {
        self.0.push_str(markup);
        self
    }

    /// Adds text, within an element or within the quotes of an attribute.
    pub fn text(&mut self, text: impl Display) -> &mut Self {
        write!(Escaped(&mut self.0), "{text}").expect("writing to a String cannot fail");
        self
    }

    /// Returns the complete HTML text.
    pub fn finish(self) -> String {
        self.0
    }
}

struct Escaped<'a>(&'a mut String);

impl Write for Escaped<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for character in text.chars() {
            match character {
                '&' => self.0.push_str("&amp;"),
                '<' => self.0.push_str("&lt;"),
                '>' => self.0.push_str("&gt;"),
                '"' => self.0.push_str("&#34;"),
                '\'' => self.0.push_str("&#39;"),
                // Control characters are invalid in HTML, even when escaped.
                _ if character.is_control() && character != '\n' => self.0.push('\u{fffd}'),
                _ => self.0.push(character),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_become_markup() {
        let mut page = Html::default();
        page.markup("<p title=\"").text("a\" onclick='x' b").markup("\">");
        page.text("</p><script>&\0").text(3).markup("</p>");
        let expected = "<p title=\"a&#34; onclick=&#39;x&#39; b\">\
                        &lt;/p&gt;&lt;script&gt;&amp;\u{fffd}3</p>";
        assert_eq!(page.finish(), expected);
    }
}
