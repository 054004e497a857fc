//! Sends requests written as lines, such as `PUT /a?prevExist=true value=1`, and normalises the responses.

use http::Method;
use quorate_tests::{Page, WebRequest, fetch};
use regex::Regex;

const FORM: &str = "application/x-www-form-urlencoded";

/// Headers with the same value everywhere, and those of which only the presence counts.
const SAME: [&str; 4] = ["content-type", "allow", "location", "x-etcd-index"];
const THERE: [&str; 3] = ["x-etcd-cluster-id", "x-raft-index", "x-raft-term"];

/// Sends a line: method, path below `/v2/keys`, and optional form data. A content type after the method, as in
/// `PUT:text/plain`, replaces the form content type.
pub async fn ask(address: &str, line: &str) -> Result<Page, String> {
    let mut words = line.splitn(3, ' ');
    let method = words.next().unwrap_or_default();
    let path = format!("/v2/keys{}", words.next().unwrap_or_default());
    let (method, kind) = method.split_once(':').unwrap_or((method, FORM));
    let method = Method::from_bytes(method.as_bytes()).unwrap();
    let mut request = WebRequest::get(address, &path).method(method);
    if let Some(form) = words.next() {
        request = request.header("content-type", kind);
        request.body = form.to_owned().into();
    }
    fetch(request).await
}

/// As [`ask`], where there has to be an answer.
pub async fn answer(address: &str, line: &str) -> Page {
    ask(address, line).await.unwrap_or_else(|error| panic!("{line}: {error}"))
}

/// `X-Etcd-Index`.
pub fn index(page: &Page) -> u64 {
    page.headers["x-etcd-index"].to_str().unwrap().parse().unwrap()
}

/// Status, headers and body, with times and raft log positions replaced by asterisks.
pub fn shown(page: &Page) -> String {
    let value = |name: &str| page.headers.get(name).map(|value| value.to_str().unwrap());
    let same = SAME.iter().filter_map(|name| Some(format!("{name}: {}", value(name)?)));
    let there = THERE.iter().filter(|name| page.headers.contains_key(**name));
    let headers: Vec<String> = same.chain(there.map(|name| format!("{name}: *"))).collect();
    let times = Regex::new(r#""expiration":"[^"]*""#).unwrap();
    // A busy machine may take a moment between two requests.
    let hundred_seconds = Regex::new(r#""ttl":(100|9\d)\b"#).unwrap();
    let body = times.replace_all(&page.body, r#""expiration":"*""#);
    let body = hundred_seconds.replace_all(&body, r#""ttl":100"#);
    format!("{} {}\n{body}", page.status.as_u16(), headers.join(", "))
}
