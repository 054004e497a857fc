//! Parses requests written as `PUT /a value=1 ttl=5` and runs them against a v2 tree.

use quorate_store::v2::{
    Error, Event, Expected, Index, New, Path, Request, Tree, UnixNanos, Write, json,
};

/// The start time of the test clock, in 2026.
pub const BEGIN: UnixNanos = UnixNanos(1_797_859_764_000_000_000);

/// The internal writes that a new etcd member makes before the first client request.
pub const OWN_WRITES: [&str; 3] = ["PUT /own", "PUT /own", "DELETE /own"];

/// The interval at which the leader checks for expired nodes.
pub const EXPIRY_PAUSE_MS: i64 = 500;

/// A tree and a clock that advances one millisecond per request.
pub struct TestTree {
    pub tree: Tree,
    pub now: UnixNanos,
}

/// A parsed request.
pub struct Line<'a> {
    pub method: &'a str,
    pub path: Path,
    parameters: Vec<(&'a str, &'a str)>,
}

impl<'a> Line<'a> {
    /// A value that begins with `<` extends to the end of the line.
    pub fn parse(text: &'a str) -> Self {
        let (method, rest) = text.split_once(' ').unwrap();
        let (path, mut rest) = rest.split_once(' ').unwrap_or((rest, ""));
        let mut parameters = Vec::new();
        while let Some((name, more)) = rest.split_once('=') {
            let next = if more.starts_with('<') { None } else { more.split_once(' ') };
            let (value, more) = next.unwrap_or((more, ""));
            parameters.push((name, value));
            rest = more;
        }
        Self { method, path: Path::parse(path).unwrap(), parameters }
    }

    fn get(&self, name: &str) -> Option<&'a str> {
        self.parameters.iter().find(|(known, _)| *known == name).map(|(_, value)| *value)
    }

    pub fn has(&self, name: &str) -> bool {
        self.get(name) == Some("true")
    }

    pub fn number(&self, name: &str) -> Option<u64> {
        self.get(name).filter(|text| !text.is_empty()).map(|text| text.parse().unwrap())
    }

    /// The write that the request makes; `None` for a GET.
    pub fn write(&self, now: UnixNanos) -> Option<Write> {
        let path = self.path.clone();
        let prev_index = self.number("prevIndex").unwrap_or(0);
        let expected =
            Expected::from_parameters(self.get("prevValue").unwrap_or_default(), prev_index);
        let new = New {
            value: self.get("value").unwrap_or_default().into(),
            directory: self.has("dir"),
            expires: self.number("ttl").and_then(|ttl_s| now.after_s(ttl_s)),
            refresh: self.has("refresh"),
        };
        match self.method {
            "PUT" => {
                let prev_exist = self.get("prevExist").map(|value| value == "true");
                Some(Write::put(path, prev_exist, expected, new))
            }
            "POST" => Some(Write::CreateInOrder(path, new)),
            "DELETE" => Some(Write::delete(path, expected, self.has("dir"), self.has("recursive"))),
            _ => None,
        }
    }
}

impl TestTree {
    pub fn new() -> Self {
        Self { tree: Tree::default(), now: BEGIN }
    }

    pub fn later(&mut self, ms: i64) {
        self.now.0 += ms * 1_000_000;
    }

    /// Runs a request and returns its status, index and body in the recorded format.
    pub fn answer(&mut self, text: &str) -> String {
        self.later(1);
        let line = Line::parse(text);
        let outcome = match line.write(self.now) {
            Some(write) => self.write(write, line.has("noValueOnSuccess")),
            None if line.has("wait") => self.wait(&line),
            None => {
                let listing = self.tree.get(&line.path, line.has("recursive"), self.now);
                listing.map(|listing| (200, json::listing(&listing)))
            }
        };
        let (status, body) =
            outcome.unwrap_or_else(|error| (error.code.http_status(), json::error(&error)));
        format!("{status} {} {}", self.tree.index(), body.trim_end())
    }

    fn write(&mut self, write: Write, is_brief: bool) -> Result<(u16, String), Error> {
        let event = &self.tree.apply(&Request { at: self.now, write })?[0].event;
        let body = match event.action {
            action if is_brief && !action.removes() => json::acknowledgement(action),
            _ => json::event(event),
        };
        Ok((status(event), body))
    }

    fn wait(&self, line: &Line<'_>) -> Result<(u16, String), Error> {
        let since = line.number("waitIndex").map_or(self.tree.index().next(), Index);
        let found = self.tree.event_since(&line.path, line.has("recursive"), since)?;
        Ok((200, found.map_or("open".to_owned(), |event| json::event(&event))))
    }
}

pub fn status(event: &Event) -> u16 {
    if event.is_creation() { 201 } else { 200 }
}

/// Replaces the timestamps in a response with `*`, as in the recordings.
pub fn without_times(answer: &str) -> String {
    let mut parts = answer.split(r#""expiration":""#);
    let mut text = parts.next().unwrap().to_owned();
    for part in parts {
        let (_, rest) = part.split_once('"').unwrap();
        text.push_str(r#""expiration":"*""#);
        text.push_str(rest);
    }
    text
}
