//! Users and roles: the same requests to real etcd and to us.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::Method;
use quorate_tests::{Server, Suite, WebRequest, cases, fetch, readable_diff};

use crate::v2::ask::shown;
use crate::v2::compare::{one, reference};

/// Each row has the user (`-` for none), the method, the path below `/v2`, and the body.
const ROWS: &str = r#"
- GET /auth/enable
- GET /auth/users
- GET /auth/roles
- GET /auth/roles/guest
- PUT /auth/enable
- DELETE /auth/enable
- PUT /auth/users/root {"user":"root","password":"r"}
- PUT /auth/users/a {"user":"b","password":"r"}
- PUT /auth/users/a {"user":"a"}
- PUT /auth/users/a {"user":"a","password":"x","roles":["w"]}
- PUT /auth/users/a {"user":"a","password":"x","roles":["w"]}
- PUT /auth/users/c {"user":"c","password":"x"}
- PUT /auth/users/c {"user":"c","password":"y"}
- GET /auth/users/c
- GET /auth/users/a
- GET /auth/users/none
- GET /auth/users
- PUT /auth/roles/w {"role":"w","permissions":{"kv":{"read":["/a/*"],"write":["/a/*"]}}}
- PUT /auth/roles/w {"role":"w","grant":{"kv":{"read":["/b"],"write":[]}}}
- PUT /auth/roles/w {"role":"w","grant":{"kv":{"read":["/b"],"write":[]}}}
- PUT /auth/roles/w {"role":"w","revoke":{"kv":{"read":["/c"],"write":[]}}}
- PUT /auth/roles/x {"role":"x"}
- PUT /auth/roles/x {"role":"x"}
- PUT /auth/roles/root {"role":"root"}
- PUT /auth/roles/none {"role":"none","grant":{"kv":{"read":["/b"]}}}
- GET /auth/roles
- GET /auth/roles/w
- PUT /auth/users/a {"user":"a","grant":["w"]}
- PUT /auth/users/a {"user":"a","grant":["x"]}
- PUT /auth/users/a {"user":"a","revoke":["x"]}
- PUT /auth/users/a {"user":"a","password":"y"}
- PUT /auth/users/a x
- GET /auth/users/a
- DELETE /auth/users/none
- DELETE /auth/roles/root
- DELETE /auth/roles/none
- DELETE /auth/roles/x
- POST /auth/users
- PUT /auth/roles/guest {"role":"guest","permissions":{"kv":{"read":["/*"],"write":["/*"]}}}
- PUT /auth/enable
- GET /auth/enable
- GET /auth/users
a:y GET /auth/users
root:wrong GET /auth/users
root:r GET /auth/users
root:r GET /auth/roles/guest
root:r PUT /auth/enable
root:r DELETE /auth/users/root
- GET /keys/
- PUT /keys/q?value=1
a:y PUT /keys/a/b?value=1
a:y GET /keys/a/b
a:y GET /keys/a?recursive=true
a:y GET /keys/z
a:bad GET /keys/a/b
nobody:bad GET /keys/a/b
root:r PUT /auth/roles/guest {"role":"guest","revoke":{"kv":{"read":["/*"],"write":["/*"]}}}
- GET /keys/
a:y GET /keys/a
a:y GET /keys/a/
a:y GET /keys/a%2F
a:y GET /keys/a/?recursive=true&sorted=true
a:y GET /keys/b/
a:y DELETE /keys/a/b
a:y DELETE /keys/a?recursive=true
a:y DELETE /keys/a/?recursive=true
a:y PUT /keys/a?dir=true
a:y PUT /keys/a/?dir=true
root:r GET /keys/q
- POST /members {"peerURLs":["http://127.0.0.1:1"]}
- GET /members/none
root:r DELETE /auth/enable
root:r DELETE /auth/enable
- GET /keys/q
"#;

pub fn add(suite: &mut Suite) {
    let skip = reference().is_none().then(|| "no etcd 3.4 or 3.5 installed".to_owned());
    cases!(suite.on_ours(skip), users_and_roles_are_as_in_etcd);
    cases!(suite.on_ours(None), users_are_not_readable_through_the_keys_api);
}

async fn users_and_roles_are_as_in_etcd(ours: Server) {
    let reference = reference().unwrap();
    let (expected, actual) = (transcript(&reference).await, transcript(&ours).await);
    if expected != actual {
        panic!("{} and ours differ:\n{}", reference.label(), readable_diff(&expected, &actual));
    }
}

async fn transcript(server: &Server) -> String {
    let (_cluster, address, _) = one(server, None).await;
    // The v2 index differs, because etcd writes some keys of its own.
    let indexes = regex::Regex::new(r#"x-etcd-index: \d+|"(modified|created)Index":\d+"#).unwrap();
    let mut text = String::new();
    for line in ROWS.lines().filter(|line| !line.is_empty()) {
        let mut words = line.splitn(4, ' ');
        let mut next = || words.next().unwrap_or_default();
        let (who, method, path, body) = (next(), next(), next(), next());
        let method = Method::from_bytes(method.as_bytes()).unwrap();
        let mut request = WebRequest::get(&address, &format!("/v2{path}")).method(method);
        request.body = body.to_owned().into();
        request = request.header("content-type", "application/json");
        if who != "-" {
            request =
                request.header("authorization", &format!("Basic {}", BASE64_STANDARD.encode(who)));
        }
        let page = shown(&fetch(request).await.unwrap());
        text.push_str(&format!("{line}\n{}\n", indexes.replace_all(page.trim_end(), "*")));
    }
    text
}

async fn users_are_not_readable_through_the_keys_api(server: Server) {
    let (_cluster, address, _) = one(&server, None).await;
    let user = WebRequest::get(&address, "/v2/auth/users/a").method(Method::PUT);
    let user = WebRequest { body: r#"{"user":"a","password":"secret"}"#.into(), ..user };
    assert!(fetch(user).await.unwrap().status.is_success());
    for path in ["/_%01auth", "/_%01auth/users/a", "/?recursive=true", "/x/../_%01auth/users"] {
        for method in [Method::GET, Method::PUT, Method::DELETE] {
            let request = WebRequest::get(&address, &format!("/v2/keys{path}")).method(method);
            let page = fetch(request).await.unwrap();
            assert!(!page.body.contains("$2a$"), "{path}: {}", page.body);
        }
    }
    let page = fetch(WebRequest::get(&address, "/v2/auth/users/a")).await.unwrap();
    assert_eq!(page.body, "{\"user\":\"a\"}\n");
}
