//! Names of nodes, and their order.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use super::error::{Error, ErrorCode};
use super::ids::Index;

/// The path of a node, such as `/a/b`. The root's path is empty.
///
/// `/` sorts before every other character, so a directory is directly followed by all its descendants. Siblings sort
/// bytewise.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Path(Arc<str>);

/// The character that sorts immediately after `/` in paths.
const AFTER_SEPARATOR: char = '\0';

/// Names that begin with `_` are hidden from listings and from watches on their ancestors.
const HIDDEN: &str = "/_";

/// The directory of the v2 auth data. Its name begins with `_`, so lists and watches omit the directory.
pub(crate) const AUTH_DIRECTORY: &str = "_\u{1}auth";

const PIECE_BYTES: usize = 8;

/// Maximum components of a path. Every directory stores its full path, so the memory that a single write can take grows
/// with the square of the depth.
const PARTS_MAX: usize = 256;

impl Path {
    /// The root.
    pub fn root() -> Self {
        Self(Arc::from(""))
    }

    /// Parses and normalizes a path. Accepts leading and trailing `/`, empty components, `.` and `..`. A `..` cannot
    /// escape the root.
    ///
    /// # Errors
    /// `InvalidField` for more than 256 components, which etcd would accept.
    pub fn parse(text: &str) -> Result<Self, Error> {
        let mut parts: Vec<&str> = Vec::new();
        for part in text.split('/') {
            match part {
                "" | "." => {}
                ".." => drop(parts.pop()),
                name => parts.push(name),
            }
        }
        if parts.len() > PARTS_MAX {
            let cause =
                format!("the key has {} path segments; the limit is {PARTS_MAX}", parts.len());
            return Err(Error::new(ErrorCode::InvalidField, cause, Index(0)));
        }
        let mut path = String::with_capacity(text.len() + 1);
        for part in parts {
            path.push('/');
            path.push_str(part);
        }
        Ok(Self(path.into()))
    }

    /// The path as it appears in responses. Empty for the root, whose key is omitted.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The inverse of [`Self::text`]; `None` if `text` is not a normalized path. Does not check the depth, because an
    /// in-order key can exceed the limit by one component.
    pub(crate) fn from_stored(text: Arc<str>) -> Option<Self> {
        let mut parts = text.split('/');
        let is_path =
            parts.next() == Some("") && parts.all(|part| !matches!(part, "" | "." | ".."));
        is_path.then_some(Self(text))
    }

    pub(super) fn text(&self) -> &Arc<str> {
        &self.0
    }

    /// Whether this is the root's path.
    pub fn is_root(&self) -> bool {
        self.0.is_empty()
    }

    /// The last part; empty for the root.
    pub fn name(&self) -> &str {
        self.0.rsplit('/').next().unwrap_or_default()
    }

    /// A node in this directory; `name` is a single part.
    pub fn child(&self, name: &str) -> Self {
        Self(format!("{}/{name}", self.0).into())
    }

    /// The parent directory; `None` for the root.
    pub fn parent(&self) -> Option<Self> {
        self.0.rfind('/').map(|end| Self(self.0[..end].into()))
    }

    /// Whether this path is a descendant of `directory`.
    pub fn is_below(&self, directory: &Self) -> bool {
        self.below(directory).is_some_and(|rest| !rest.is_empty())
    }

    /// Whether this path is hidden from its ancestor `place`: some component below `place` begins with `_`.
    pub fn is_hidden_from(&self, place: &Self) -> bool {
        self.below(place).is_some_and(|rest| rest.contains(HIDDEN))
    }

    /// The suffix after `place`, including its leading `/`. Empty if the paths are equal; `None` if unrelated.
    fn below(&self, place: &Self) -> Option<&str> {
        self.0.strip_prefix(&*place.0).filter(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// Whether this is the directory of users and roles, or a path below that directory.
    pub(crate) fn is_auth_record(&self) -> bool {
        let rest = self.0.strip_prefix('/').and_then(|name| name.strip_prefix(AUTH_DIRECTORY));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// A search bound, not normalized. The paths that start with `text` follow the bound without a gap.
    pub(crate) fn lower_bound(text: &str) -> Self {
        Self(text.into())
    }

    /// The smallest path that sorts after all descendants of this one.
    pub(crate) fn end(&self) -> Self {
        Self(format!("{}{AFTER_SEPARATOR}", self.0).into())
    }
}

impl Ord for Path {
    fn cmp(&self, other: &Self) -> Ordering {
        let rank = |byte: u8| (byte != b'/', byte);
        let (left, right) = (self.0.as_bytes(), other.0.as_bytes());
        // Neighbouring paths share long prefixes, which are faster to compare in chunks.
        let pieces =
            left.as_chunks::<PIECE_BYTES>().0.iter().zip(right.as_chunks::<PIECE_BYTES>().0);
        let same_bytes = pieces.take_while(|(left, right)| left == right).count() * PIECE_BYTES;
        let mut rest = left[same_bytes..].iter().zip(&right[same_bytes..]);
        match rest.find(|(left, right)| left != right) {
            Some((left, right)) => rank(*left).cmp(&rank(*right)),
            None => left.len().cmp(&right.len()),
        }
    }
}

impl PartialOrd for Path {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_root() { "/" } else { &self.0 })
    }
}

impl fmt::Debug for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn path(text: &str) -> Path {
        Path::parse(text).expect("not too deep")
    }

    #[test]
    fn path_depth_is_limited() {
        assert!(Path::parse(&"/a".repeat(PARTS_MAX)).is_ok());
        assert!(Path::parse(&"/a".repeat(PARTS_MAX + 1)).is_err());
    }

    #[test]
    fn any_stored_path_can_be_read_back() {
        let deepest = path(&"/a".repeat(PARTS_MAX)).child("00000000000000000001");
        for stored in [Path::root(), path("/a/b"), deepest] {
            assert_eq!(Path::from_stored(stored.text().clone()), Some(stored));
        }
        for text in ["a", "/", "/a/", "/a//b", "/a/../b", "/."] {
            assert_eq!(Path::from_stored(text.into()), None, "{text}");
        }
    }

    #[test]
    fn paths_are_normalised_as_in_a_file_system() {
        for (text, expected) in [
            ("", ""),
            ("/", ""),
            ("a", "/a"),
            ("//a/./b//", "/a/b"),
            ("/a/../../b/..", ""),
            ("/a b/\0", "/a b/\0"),
        ] {
            assert_eq!(path(text).as_str(), expected, "{text:?}");
        }
    }

    #[test]
    fn directory_sorts_directly_before_its_descendants() {
        let sorted = ["", "/a", "/a/b", "/a/b/c", "/a\0", "/a ", "/a-b", "/a-b/c", "/a0", "/b"];
        let mut paths: Vec<Path> = sorted.iter().rev().map(|text| path(text)).collect();
        paths.sort();
        assert_eq!(paths.iter().map(Path::as_str).collect::<Vec<_>>(), sorted);
        assert!(path("/a/z").cmp(&path("/a").end()).is_lt());
        assert!(path("/a\0").cmp(&path("/a").end()).is_ge());
    }

    #[test]
    fn underscore_segment_hides_a_path() {
        for (node, place, is_hidden) in [
            ("/_a", "/", true),
            ("/_a", "/_a", false),
            ("/_a/b", "/_a", false),
            ("/a/_b/c", "/a", true),
            ("/a/_b/c", "/a/_b", false),
            ("/a/b_", "/", false),
            ("/a_/_b", "/a", false),
        ] {
            assert_eq!(path(node).is_hidden_from(&path(place)), is_hidden, "{node} from {place}");
        }
    }

    #[test]
    fn path_reports_its_name_and_ancestors() {
        let deep = path("/a/b/c");
        assert_eq!((deep.name(), deep.parent()), ("c", Some(path("/a/b"))));
        assert_eq!(path("/a").parent(), Some(Path::root()));
        assert_eq!(Path::root().parent(), None);
        assert!(deep.is_below(&Path::root()) && deep.is_below(&path("/a/b")));
        assert!(!deep.is_below(&deep) && !deep.is_below(&path("/a/bb")));
        assert!(!path("/a/bb").is_below(&path("/a/b")));
    }
}
