//! A YAML document whose scalars are as they were written.
//!
//! serde loses the spelling of numbers: 2024.10 becomes 2024.1. So the document is parsed twice, first for
//! its shape and then, guided by that shape, for the text of each scalar.

use std::cell::Cell;
use std::fmt;

use serde::de::{
    Deserialize, DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor,
};

/// The key that puts another mapping's entries into this one (YAML 1.1, as etcd reads it).
pub(super) const MERGE: &str = "<<";

/// Nesting of brackets. The parser has the same limit, but applies it only after a scan whose time grows with the
/// nesting times the length of the text.
const BRACKET_LEVELS_MAX: usize = 128;

/// Opening brackets in a text. Levels are counted without parsing, so closing brackets in quotes can hide some.
const BRACKETS_MAX: usize = 1024;

/// Size of a document with its aliases expanded: its scalars, and [`NODE_BYTES`] for each key and value.
const EXPANDED_BYTES_MAX: usize = 2 << 20;
const NODE_BYTES: usize = 64;

/// A part of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Node {
    Null,
    /// A number by YAML's rules, in its own spelling.
    Number(String),
    /// Any other scalar.
    Text(String),
    Sequence(Vec<Self>),
    /// In the file's order; a key may come several times.
    Mapping(Vec<(String, Self)>),
}

/// Formats the node as one line of YAML, for messages.
impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Number(text) | Self::Text(text) => f.write_str(text),
            Self::Sequence(items) => {
                let items: Vec<String> = items.iter().map(Self::to_string).collect();
                write!(f, "[{}]", items.join(", "))
            }
            Self::Mapping(entries) => {
                let entries: Vec<String> =
                    entries.iter().map(|(key, value)| format!("{key}: {value}")).collect();
                write!(f, "{{{}}}", entries.join(", "))
            }
        }
    }
}

/// The first document of a text.
pub(super) struct Document {
    pub root: Node,
    /// Whether more YAML documents follow this document.
    pub has_more: bool,
}

/// Reads the first document.
///
/// # Errors
/// When it is not YAML, is nested too deeply, or is too large with its aliases expanded.
pub(super) fn parse(text: &str) -> Result<Document, serde_yaml::Error> {
    check_brackets(text).map_err(serde_yaml::Error::custom)?;
    let mut documents = serde_yaml::Deserializer::from_str(text);
    let Some(first) = documents.next() else {
        return Ok(Document { root: Node::Null, has_more: false });
    };
    let budget = Cell::new(EXPANDED_BYTES_MAX);
    let shape =
        ShapeSeed { budget: &budget, number_bytes: longest_number(text) }.deserialize(first)?;
    let has_more = documents.next().is_some();
    let again = serde_yaml::Deserializer::from_str(text).next();
    let root = match again {
        Some(first) => NodeSeed(&shape).deserialize(first)?,
        None => Node::Null,
    };
    Ok(Document { root, has_more })
}

#[derive(Debug, thiserror::Error)]
#[error(
    "the file has more than {BRACKETS_MAX} opening brackets or {BRACKET_LEVELS_MAX} levels of \
     nesting; check that it is the right file"
)]
struct TooManyBrackets;

fn check_brackets(text: &str) -> Result<(), TooManyBrackets> {
    let (mut level, mut opened) = (0_usize, 0);
    for byte in text.bytes() {
        match byte {
            b'[' | b'{' => (level, opened) = (level + 1, opened + 1),
            b']' | b'}' => level = level.saturating_sub(1),
            _ => {}
        }
        if level > BRACKET_LEVELS_MAX || opened > BRACKETS_MAX {
            return Err(TooManyBrackets);
        }
    }
    Ok(())
}

/// An upper bound of the length of any number in the text. A visitor is not told how long a number was.
fn longest_number(text: &str) -> usize {
    let runs = text.split(|it: char| !it.is_ascii_hexdigit() && !"+-._xo".contains(it));
    runs.map(str::len).max().unwrap_or_default()
}

enum Shape {
    Null,
    Number,
    Text,
    Sequence(Vec<Self>),
    /// The values alone.
    Mapping(Vec<Self>),
}

/// Reads the shape of a document, and stops when the expanded document exceeds the budget.
#[derive(Clone, Copy)]
struct ShapeSeed<'a> {
    /// Bytes that remain of [`EXPANDED_BYTES_MAX`].
    budget: &'a Cell<usize>,
    /// Bytes charged to the budget for each number: the length of the longest number in the text.
    number_bytes: usize,
}

impl ShapeSeed<'_> {
    fn charge<E: Error>(self, bytes: usize) -> Result<(), E> {
        let left = self.budget.get().checked_sub(bytes).ok_or_else(|| {
            E::custom("too many values, or aliases that expand too far; keep only the settings")
        })?;
        self.budget.set(left);
        Ok(())
    }

    fn number<E: Error>(self) -> Result<Shape, E> {
        self.charge(self.number_bytes).map(|()| Shape::Number)
    }
}

impl<'de> DeserializeSeed<'de> for ShapeSeed<'_> {
    type Value = Shape;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Shape, D::Error> {
        self.charge(NODE_BYTES)?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for ShapeSeed<'_> {
    type Value = Shape;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a scalar, a list or a mapping")
    }

    fn visit_unit<E>(self) -> Result<Shape, E> {
        Ok(Shape::Null)
    }

    fn visit_none<E>(self) -> Result<Shape, E> {
        Ok(Shape::Null)
    }

    fn visit_bool<E>(self, _: bool) -> Result<Shape, E> {
        Ok(Shape::Text)
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<Shape, E> {
        self.number()
    }

    fn visit_i128<E: Error>(self, _: i128) -> Result<Shape, E> {
        self.number()
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<Shape, E> {
        self.number()
    }

    fn visit_u128<E: Error>(self, _: u128) -> Result<Shape, E> {
        self.number()
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<Shape, E> {
        self.number()
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Shape, E> {
        self.charge(text.len()).map(|()| Shape::Text)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Shape, A::Error> {
        let mut shapes = Vec::new();
        while let Some(shape) = items.next_element_seed(self)? {
            shapes.push(shape);
        }
        Ok(Shape::Sequence(shapes))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Shape, A::Error> {
        let mut shapes = Vec::new();
        while let Some((_key, shape)) = entries.next_entry_seed(self, self)? {
            shapes.push(shape);
        }
        Ok(Shape::Mapping(shapes))
    }
}

/// Reads the texts of what has this shape.
struct NodeSeed<'a>(&'a Shape);

impl<'de> DeserializeSeed<'de> for NodeSeed<'_> {
    type Value = Node;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Node, D::Error> {
        match self.0 {
            Shape::Null => IgnoredAny::deserialize(deserializer).map(|_| Node::Null),
            Shape::Number => String::deserialize(deserializer).map(Node::Number),
            Shape::Text => String::deserialize(deserializer).map(Node::Text),
            Shape::Sequence(items) => deserializer.deserialize_seq(SequenceVisitor(items)),
            Shape::Mapping(values) => deserializer.deserialize_map(MappingVisitor(values)),
        }
    }
}

struct SequenceVisitor<'a>(&'a [Shape]);

impl<'de> Visitor<'de> for SequenceVisitor<'_> {
    type Value = Node;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Node, A::Error> {
        let mut nodes = Vec::with_capacity(self.0.len());
        for shape in self.0 {
            nodes.extend(items.next_element_seed(NodeSeed(shape))?);
        }
        Ok(Node::Sequence(nodes))
    }
}

struct MappingVisitor<'a>(&'a [Shape]);

impl<'de> Visitor<'de> for MappingVisitor<'_> {
    type Value = Node;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a mapping")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Node, A::Error> {
        let (mut merged, mut own) = (Vec::new(), Vec::with_capacity(self.0.len()));
        for shape in self.0 {
            let Some(key) = entries.next_key::<String>()? else { break };
            match entries.next_value_seed(NodeSeed(shape))? {
                Node::Mapping(others) if key == MERGE => merged.extend(others),
                // In a list of mappings to merge, an earlier one overrides a later one.
                Node::Sequence(items) if key == MERGE => {
                    for item in items.into_iter().rev() {
                        if let Node::Mapping(others) = item {
                            merged.extend(others);
                        }
                    }
                }
                value => own.push((key, value)),
            }
        }
        // A mapping's own entries come last, so that they override merged ones.
        merged.append(&mut own);
        Ok(Node::Mapping(merged))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn root(text: &str) -> Node {
        parse(text).expect("YAML").root
    }

    fn text(text: &str) -> Node {
        Node::Text(text.to_owned())
    }

    fn number(text: &str) -> Node {
        Node::Number(text.to_owned())
    }

    #[test]
    fn scalars_keep_their_spelling() {
        let Node::Mapping(entries) =
            root("a: 2024.10\nb: 853e1\nc: yes\nd: 'no'\ne: ~\nf: 99999999999999999999\ng: TRUE\n")
        else {
            panic!("a mapping")
        };
        let values: Vec<Node> = entries.into_iter().map(|(_, value)| value).collect();
        let expected = [
            number("2024.10"),
            number("853e1"),
            text("yes"),
            text("no"),
            Node::Null,
            number("99999999999999999999"),
            text("TRUE"),
        ];
        assert_eq!(values, expected);
    }

    #[test]
    fn mappings_keep_their_order_and_support_merge_keys() {
        let merged = root("x: &x {a: 1}\n<<: *x\nb: [1.50, c]\n");
        let list = Node::Sequence(vec![number("1.50"), text("c")]);
        let x = Node::Mapping(vec![("a".into(), number("1"))]);
        let expected = vec![("a".into(), number("1")), ("x".into(), x), ("b".into(), list)];
        assert_eq!(merged, Node::Mapping(expected));
    }

    #[test]
    fn deep_nesting_and_alias_expansion_are_refused() {
        let repeated =
            |value: &str, using: &str| format!("a: &a {value}\nb:\n{}", using.repeat(9000));
        let mut doubling = "a0: &a0 [x, x]\n".to_owned();
        for level in 1..60 {
            doubling += &format!("a{level}: &a{level} [*a{0}, *a{0}]\n", level - 1);
        }
        for (text, expected) in [
            ("[".repeat(1 << 20), "opening brackets"),
            ("{a: ".repeat(200) + &"}".repeat(200), "opening brackets"),
            ("[']', ".repeat(2000), "opening brackets"),
            ("- ".repeat(5000), "recursion limit"),
            ("a: &a [*a]".to_owned(), "recursion limit"),
            (doubling, "expand too far"),
            (repeated(&"z".repeat(100_000), "- *a\n"), "expand too far"),
            (repeated(&"z".repeat(100_000), "  *a : 1\n"), "expand too far"),
            (repeated(&format!("1.{}", "0".repeat(100_000)), "- *a\n"), "expand too far"),
        ] {
            let error = parse(&text).err().expect("refused").to_string();
            assert!(error.contains(expected), "{expected}: {error}");
        }
    }

    #[test]
    fn only_the_first_document_is_read() {
        let document = parse("---\na: 1\n---\nb: 2\n").expect("YAML");
        assert_eq!(document.root, Node::Mapping(vec![("a".into(), number("1"))]));
        assert!(document.has_more);
        for empty in ["", "# nothing\n", "---\n"] {
            assert_eq!(root(empty), Node::Null, "{empty:?}");
        }
        assert!(!parse("a: 1\n").expect("YAML").has_more);
    }
}
