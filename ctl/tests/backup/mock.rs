//! An object store on loopback that speaks the parts of S3, GCS's XML API and Azure Blob Storage that backups use.
//!
//! It rejects what the services reject: an unknown bucket, missing credentials, a wrong Azure signature, a body without
//! a length, and on S3 an upload without its checksum, as with Object Lock. Listings have three names a page.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};

use base64::prelude::{BASE64_STANDARD, Engine};
use sha2::{Digest, Sha256};

pub const ACCOUNT: &str = "account";
/// The key ID for S3, the token for GCS, and in base64 the account key for Azure.
pub const CREDENTIAL: &str = "bW9jay1rZXk=";
/// The token with which a pod obtains [`CREDENTIAL`].
pub const POD_TOKEN: &str = "pod-token";

const PAGE_NAMES: usize = 3;
const DATE: &str = "Sat, 31 Jan 2026 12:00:00 GMT";

#[derive(Clone, Copy, PartialEq)]
pub enum Dialect {
    S3,
    Gcs,
    Azure,
}

#[derive(Default)]
pub struct State {
    pub objects: BTreeMap<String, Vec<u8>>,
    /// This many of the next requests get status 503.
    pub overloads: usize,
    /// Every download breaks off after this many bytes.
    pub cut_after: Option<usize>,
    /// Requests get no response.
    pub is_hung: bool,
    /// The bucket is not recognized in the host name.
    pub is_path_style_only: bool,
    /// Objects whose names contain this text can be neither replaced nor deleted.
    pub locked: Option<String>,
    /// Uploads of objects whose names end with this text get status 503.
    pub unavailable_suffix: Option<&'static str>,
    /// This many of the next parts get status 500.
    pub failing_parts: usize,
    /// A request that creates an object gets no response.
    pub loses_responses: bool,
    pub requests: usize,
    /// The number of multipart uploads that S3 or GCS has begun.
    pub uploads: usize,
    /// The number of attempts to upload an object that exists.
    pub rewrites: usize,
    parts: BTreeMap<String, Vec<u8>>,
}

pub struct Mock {
    pub url: String,
    state: Arc<Mutex<State>>,
}

struct Request {
    method: String,
    /// As sent, percent-encoded.
    path: String,
    query: BTreeMap<String, String>,
    headers: BTreeMap<String, String>,
    body: Vec<u8>,
}

/// Status, header lines and body.
struct Response(u16, String, Vec<u8>);

impl Mock {
    pub fn start(dialect: Dialect) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let this = Self { url, state: Arc::default() };
        let state = this.state.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let state = state.clone();
                std::thread::spawn(move || serve(&stream, dialect, &state));
            }
        });
        this
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

fn serve(mut stream: &TcpStream, dialect: Dialect, state: &Mutex<State>) -> io::Result<()> {
    let request = Request::read(&mut BufReader::new(stream))?;
    let mut state = state.lock().unwrap();
    if state.is_hung {
        drop(state);
        return stream.read(&mut [0]).map(drop);
    }
    let objects_before = state.objects.len();
    let Response(status, headers, body) = state.respond(dialect, &request);
    if state.loses_responses && state.objects.len() > objects_before {
        return Ok(());
    }
    let is_object = headers.contains("Last-Modified");
    let sent = state.cut_after.filter(|_| is_object).unwrap_or(usize::MAX).min(body.len());
    drop(state);
    let length = body.len();
    let head = format!(
        "HTTP/1.1 {status} Mock\r\n{headers}Connection: close\r\nContent-Length: {length}\r\n\r\n"
    );
    stream.write_all(&[head.as_bytes(), &body[..sent]].concat())
}

impl Request {
    fn read(stream: &mut impl BufRead) -> io::Result<Self> {
        let lines = stream.lines().map_while(Result::ok).take_while(|line| !line.is_empty());
        let lines: Vec<String> = lines.collect();
        let mut words = lines.first().ok_or(io::ErrorKind::UnexpectedEof)?.split(' ');
        let (method, target) = (words.next().unwrap().to_owned(), words.next().unwrap());
        // A request to a proxy has the whole URL.
        let target =
            target.strip_prefix("http://").map_or(target, |it| &it[it.find('/').unwrap()..]);
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let pairs = query.split('&').filter(|it| !it.is_empty());
        let pairs = pairs.map(|it| it.split_once('=').unwrap_or((it, "")));
        let query = pairs.map(|(name, value)| (name.to_owned(), decode(value))).collect();
        let headers = lines[1..].iter().filter_map(|line| line.split_once(": "));
        let headers: BTreeMap<_, _> =
            headers.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
        let mut body = vec![0; headers.get("content-length").map_or(0, |it| it.parse().unwrap())];
        stream.read_exact(&mut body)?;
        Ok(Self { method, path: path.to_owned(), query, headers, body })
    }

    fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    fn parameter(&self, name: &str) -> &str {
        self.query.get(name).map_or("", String::as_str)
    }

    fn is_authorized(&self, dialect: Dialect) -> bool {
        let given = self.header("authorization");
        match dialect {
            Dialect::S3 => given.contains(&format!("Credential={CREDENTIAL}/")),
            Dialect::Gcs => given == format!("Bearer {CREDENTIAL}"),
            Dialect::Azure => given == format!("SharedKey {ACCOUNT}:{}", self.azure_signature()),
        }
    }

    /// The signature of Azure's Shared Key authorization.
    fn azure_signature(&self) -> String {
        let standard = "content-encoding content-language content-length content-md5 content-type date \
                        if-modified-since if-match if-none-match if-unmodified-since range";
        let mut text = format!("{}\n", self.method);
        for name in standard.split(' ') {
            let is_empty_body = name == "content-length" && self.body.is_empty();
            let is_replaced = name == "date" && self.headers.contains_key("x-ms-date");
            text +=
                &format!("{}\n", if is_empty_body || is_replaced { "" } else { self.header(name) });
        }
        for (name, value) in self.headers.iter().filter(|(name, _)| name.starts_with("x-ms-")) {
            text += &format!("{name}:{value}\n");
        }
        text += &format!("/{ACCOUNT}{}", self.path);
        self.query.iter().for_each(|(name, value)| text += &format!("\n{name}:{value}"));
        let mut key = BASE64_STANDARD.decode(CREDENTIAL).unwrap();
        key.resize(64, 0);
        let keyed =
            |pad: u8| Sha256::new().chain_update(Vec::from_iter(key.iter().map(|it| it ^ pad)));
        BASE64_STANDARD
            .encode(keyed(0x5c).chain_update(keyed(0x36).chain_update(text).finalize()).finalize())
    }
}

impl State {
    fn respond(&mut self, dialect: Dialect, request: &Request) -> Response {
        self.requests += 1;
        if request.path == "/pod-role" && request.header("authorization") == POD_TOKEN {
            return ok(format!(
                r#"{{"AccessKeyId":"{CREDENTIAL}","SecretAccessKey":"s","Token":"t","Expiration":"2999-01-01T00:00:00Z"}}"#
            ));
        } else if let Some(left) = self.overloads.checked_sub(1) {
            self.overloads = left;
            return error(503, "Please reduce your request rate.");
        } else if !request.is_authorized(dialect) {
            return error(403, "The credentials are not valid.");
        } else if request.method != "GET" && request.headers.contains_key("transfer-encoding") {
            return error(411, "Content-Length is required.");
        }
        let is_virtual = request.header("host").starts_with("bucket.") && !self.is_path_style_only;
        let key =
            if is_virtual { Some(&*request.path) } else { request.path.strip_prefix("/bucket") };
        match key {
            Some(key) => self.in_bucket(dialect, request, decode(key.trim_start_matches('/'))),
            None if request.path == "/" => {
                ok("<ListAllMyBucketsResult><Buckets/></ListAllMyBucketsResult>")
            }
            None => error(404, "The bucket does not exist."),
        }
    }

    /// The response to a request that a lock or an injected fault rejects.
    fn rejection(&mut self, request: &Request, key: &str) -> Option<Response> {
        let has = |name: &str| request.query.contains_key(name);
        let is_put = request.method == "PUT" && request.parameter("comp") != "blocklist";
        let is_rewrite = (is_put || has("uploads")) && self.objects.contains_key(key);
        self.rewrites += usize::from(is_rewrite);
        let is_batch = request.parameter("comp") == "batch";
        let is_deletion = is_batch || request.method == "DELETE" && !has("uploadId");
        let names = if is_batch { String::from_utf8_lossy(&request.body) } else { key.into() };
        let is_locked = self.locked.as_deref().is_some_and(|text| names.contains(text));
        if is_locked && (is_rewrite || is_deletion) {
            Some(error(403, "The object is subject to a retention policy."))
        } else if is_put && self.unavailable_suffix.is_some_and(|end| key.ends_with(end)) {
            Some(error(503, "The service is unavailable."))
        } else if self.failing_parts > 0 && (has("partNumber") || has("blockid")) {
            self.failing_parts -= 1;
            Some(error(500, "Please try again."))
        } else {
            self.uploads += usize::from(has("uploads"));
            None
        }
    }

    fn in_bucket(&mut self, dialect: Dialect, request: &Request, key: String) -> Response {
        if let Some(response) = self.rejection(request, &key) {
            return response;
        }
        let checksum = BASE64_STANDARD.encode(Sha256::digest(&request.body));
        let part = [request.parameter("partNumber"), request.parameter("blockid")].concat();
        let (body, has) =
            (String::from_utf8_lossy(&request.body[..request.body.len().min(1 << 16)]), |name| {
                request.query.contains_key(name)
            });
        match (&*request.method, request.parameter("comp")) {
            ("GET", _) if key.is_empty() => self.list(dialect, request),
            ("GET", _) => self.get(&key, request.header("range")),
            ("PUT", _)
                if dialect == Dialect::S3
                    && request.header("x-amz-checksum-sha256") != checksum =>
            {
                error(400, "A checksum is required for uploads to a bucket with Object Lock.")
            }
            ("PUT", "blocklist") => self.assemble(key, &body, "Uncommitted"),
            ("PUT", _) if !part.is_empty() => {
                self.parts.insert(format!("{key} {part}"), request.body.clone());
                let headers = format!("ETag: \"{part}\"\r\nx-amz-checksum-sha256: {checksum}\r\n");
                Response(200, headers, Vec::new())
            }
            ("PUT", _)
                if dialect == Dialect::Azure && request.header("x-ms-blob-type") != "BlockBlob" =>
            {
                error(400, "x-ms-blob-type is missing.")
            }
            ("PUT", _) => {
                self.objects.insert(key, request.body.clone());
                ok("")
            }
            ("POST", "batch") => self.delete_batch(&body),
            ("POST", _) if has("uploads") => ok(
                "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>",
            ),
            ("POST", _) if has("uploadId") => self.assemble(key, &body, "PartNumber"),
            ("DELETE", _) if has("uploadId") || self.objects.remove(&key).is_some() => ok(""),
            _ => error(404, "The object does not exist."),
        }
    }

    fn get(&self, key: &str, range: &str) -> Response {
        let Some(data) = self.objects.get(key) else {
            return error(404, "The object does not exist.");
        };
        let headers = format!("ETag: \"1\"\r\nLast-Modified: {DATE}\r\n");
        let Some((start, _)) = range.trim_start_matches("bytes=").split_once('-') else {
            return Response(200, headers, data.clone());
        };
        let range = format!("Content-Range: bytes {start}-{}/{}\r\n", data.len() - 1, data.len());
        Response(206, headers + &range, data[start.parse().unwrap()..].to_vec())
    }

    /// Joins the parts that `document` lists in elements named `element`.
    fn assemble(&mut self, key: String, document: &str, element: &str) -> Response {
        let open = format!("<{element}>");
        let names = document.split(&open).skip(1).map(|it| it.split('<').next().unwrap());
        let parts: Option<Vec<_>> =
            names.map(|name| self.parts.remove(&format!("{key} {name}"))).collect();
        let Some(parts) = parts else { return error(404, "The upload does not exist.") };
        self.objects.insert(key, parts.concat());
        ok("<CompleteMultipartUploadResult><ETag>\"1\"</ETag></CompleteMultipartUploadResult>")
    }

    fn delete_batch(&mut self, document: &str) -> Response {
        let paths = document
            .lines()
            .filter_map(|line| line.strip_prefix("DELETE /bucket/")?.split(' ').next());
        let mut body = String::new();
        for (id, path) in paths.enumerate() {
            let status = if self.objects.remove(&decode(path)).is_some() { 202 } else { 404 };
            body += &format!(
                "--b\r\nContent-Type: application/http\r\nContent-ID: {id}\r\n\r\nHTTP/1.1 {status} Mock\r\n\
                 x-ms-version: 2023-11-03\r\n\r\n\r\n"
            );
        }
        let headers = "Content-Type: multipart/mixed; boundary=b\r\n".to_owned();
        Response(202, headers, (body + "--b--\r\n").into())
    }

    fn list(&self, dialect: Dialect, request: &Request) -> Response {
        let (prefix, is_azure) = (request.parameter("prefix"), dialect == Dialect::Azure);
        let after = request.parameter(if is_azure { "marker" } else { "continuation-token" });
        let shown = |key: &String| {
            let slash = key
                .strip_prefix(prefix)?
                .find('/')
                .filter(|_| request.parameter("delimiter") == "/");
            Some(key[..slash.map_or(key.len(), |at| prefix.len() + at + 1)].to_owned())
        };
        let names: BTreeSet<String> =
            self.objects.keys().filter_map(shown).filter(|it| **it > *after).collect();
        let mut items = String::new();
        for name in names.iter().take(PAGE_NAMES) {
            items += &match (self.objects.get(name).map(Vec::len), is_azure) {
                (None, false) => {
                    format!("<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>")
                }
                (None, true) => format!("<BlobPrefix><Name>{name}</Name></BlobPrefix>"),
                (Some(size), false) => format!(
                    "<Contents><Key>{name}</Key><Size>{size}</Size><LastModified>2026-01-31T12:00:00Z</LastModified>\
                     </Contents>"
                ),
                (Some(size), true) => format!(
                    "<Blob><Name>{name}</Name><Properties><Last-Modified>{DATE}</Last-Modified><Content-Length>{size}\
                     </Content-Length><Content-Type>application/octet-stream</Content-Type></Properties></Blob>"
                ),
            };
        }
        let last = names.iter().nth(PAGE_NAMES - 1).filter(|_| names.len() > PAGE_NAMES);
        let next =
            |element| last.map(|last| format!("<{element}>{last}</{element}>")).unwrap_or_default();
        ok(if is_azure {
            format!(
                "<EnumerationResults><Blobs>{items}</Blobs>{}</EnumerationResults>",
                next("NextMarker")
            )
        } else {
            format!("<ListBucketResult>{items}{}</ListBucketResult>", next("NextContinuationToken"))
        })
    }
}

fn ok(body: impl Into<Vec<u8>>) -> Response {
    Response(200, "ETag: \"1\"\r\n".to_owned(), body.into())
}

fn error(status: u16, message: &str) -> Response {
    Response(status, String::new(), format!("<Error><Message>{message}</Message></Error>").into())
}

fn decode(text: &str) -> String {
    percent_encoding::percent_decode_str(text).decode_utf8().unwrap().into_owned()
}
