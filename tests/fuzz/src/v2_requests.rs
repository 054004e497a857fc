//! Requests for `/v2/keys`: parsed, encoded for the raft log, applied to a tree, and answered in JSON.
//!
//! Each piece is one request, a second after the one before: a byte that selects the method, the URI, and after a line
//! feed the form.

use agent::routes::v2::fuzzing::{KeysRequest, parse};
use http::{Method, Uri};
use store::v2::{Event, Path, Request, Tree, UnixNanos, Write, json};

use crate::{Target, input};

/// See the module.
pub const TARGET: Target = Target { run, seeds };

const METHODS: [Method; 4] = [Method::GET, Method::PUT, Method::POST, Method::DELETE];

const START: UnixNanos = UnixNanos(1_800_000_000_000_000_000);

fn run(input: &[u8]) -> bool {
    let (mut tree, mut is_valid) = (Tree::default(), true);
    for (second, piece) in (0..).zip(input::pieces(input)) {
        let at = START.after_s(second).expect("a time before 2262");
        apply(&mut tree, Request { at, write: Write::Expire(u32::MAX) });
        match request(piece, at) {
            Some(KeysRequest::Read(path, is_recursive)) => read(&tree, &path, is_recursive, at),
            Some(KeysRequest::Write(write)) => apply(&mut tree, Request { at, write }),
            None => is_valid = false,
        }
    }
    check_reload(&tree);
    is_valid
}

fn request(piece: &[u8], at: UnixNanos) -> Option<KeysRequest> {
    let (selector, rest) = piece.split_first()?;
    let mut lines = rest.splitn(2, |byte| *byte == b'\n');
    let uri = Uri::try_from(lines.next()?).ok()?;
    parse(
        &METHODS[usize::from(*selector) % METHODS.len()],
        &uri,
        lines.next().unwrap_or_default(),
        at,
    )
}

fn read(tree: &Tree, path: &Path, is_recursive: bool, at: UnixNanos) {
    match tree.get(path, is_recursive, at) {
        Ok(listing) => {
            let text = json::listing(&listing);
            assert_is_json(&text);
            // The root's listing of an empty tree has its own small size.
            assert!(
                listing.nodes.is_empty() || text.len() <= json::listing_bytes_max(&listing, true)
            );
        }
        Err(error) => assert_is_json(&json::error(&error)),
    }
}

fn apply(tree: &mut Tree, request: Request) {
    assert_eq!(Request::from_bytes(&request.to_bytes()).as_ref(), Ok(&request));
    let before = (tree.index(), tree.bytes_in_use());
    match tree.apply(&request) {
        Ok(applied) => {
            for event in applied.iter().map(|applied| &*applied.event) {
                assert_is_json(&json::event(event));
                assert_eq!(Event::from_bytes(&event.to_bytes()).as_ref(), Ok(event));
            }
        }
        Err(error) => {
            assert_is_json(&json::error(&error));
            assert_eq!((tree.index(), tree.bytes_in_use()), before, "{request:?} failed");
        }
    }
}

/// A restarted member must load the same tree.
fn check_reload(tree: &Tree) {
    let mut loaded = Tree::default();
    for (path, node) in tree.nodes() {
        loaded.load_node(path.as_str(), &node.to_bytes()).expect("a stored node");
        assert!(path.parent().is_none_or(|it| it.is_root() || tree.is_directory(&it)), "{path}");
    }
    tree.events().for_each(|event| loaded.load_event(&event.to_bytes()).expect("a stored event"));
    let summary = |tree: &Tree| (tree.index(), tree.bytes_in_use(), tree.next_expiry());
    assert_eq!(summary(&loaded), summary(tree));
}

/// A listing may nest deeper than serde_json reads.
fn assert_is_json(text: &str) {
    if let Err(error) = serde_json::from_str::<serde_json::Value>(text) {
        assert!(error.to_string().contains("recursion limit"), "{error}: {text}");
    }
}

fn seeds() -> Vec<Vec<u8>> {
    let sessions: [&[&str]; 4] = [
        &[
            "1/v2/keys/a/b\nvalue=%22%c3%a9+x&ttl=2",
            "0/v2/keys/?recursive=true&sorted=true",
            "0/v2/keys/a/b",
        ],
        &[
            "1/v2/keys/k?value=1&prevExist=false",
            "1/v2/keys/k?value=2&prevValue=1&prevIndex=1",
            "1/v2/keys/k?refresh=true&ttl=9&prevExist=true&noValueOnSuccess=true",
            "3/v2/keys/k?prevValue=2",
        ],
        &[
            "1/v2/keys/d?dir=true&ttl=3",
            "2/v2/keys/d\nvalue=q",
            "3/v2/keys/d?dir=true",
            "3/v2/keys/d?recursive=true",
        ],
        &[
            "1/v2/keys/_h/%2e%2e/_x?value=",
            "0/v2/keys/_x?wait=true&waitIndex=1&quorum=t\nBasic dTpw",
        ],
    ];
    sessions.map(input::join).into()
}
