//! Requests to the API server, as the pod's service account and within its namespace.

use std::path::{Path, PathBuf};
use std::time::Duration;

use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, USER_AGENT};
use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tls::ClientFiles;
use tokio::time::timeout;

use super::error::ApiError;
use crate::config::read_text;
use crate::roles::boot::environment::{Variables, as_host};
use crate::roles::web_client::{Page, WebClient, encoded};

/// Where the kubelet mounts `token`, `ca.crt` and `namespace`.
const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

const FILE_BYTES_MAX: u64 = 64 << 10;
const ANSWER_MAX: Duration = Duration::from_secs(5);

const JSON: HeaderValue = HeaderValue::from_static("application/json");
const AGENT: HeaderValue = HeaderValue::from_static(concat!("quorate/", env!("CARGO_PKG_VERSION")));

/// The kinds of objects that are asked for.
#[derive(Clone, Copy, Debug)]
pub enum Resource {
    ConfigMaps,
    Pods,
    StatefulSets,
}

/// The API server. Each error is one line that names it.
#[derive(Clone, Debug)]
#[cfg_attr(test, derive(Default))]
pub struct Api {
    server: String,
    namespace: String,
    account: PathBuf,
}

impl Api {
    /// Finds the server by the variables that every pod has. Blocks; sends nothing.
    ///
    /// # Errors
    /// Outside a pod, or in one without a service account.
    pub fn in_cluster(variables: &Variables, account: Option<&Path>) -> Result<Self, ApiError> {
        let host = variables.get("KUBERNETES_SERVICE_HOST");
        let host = host.ok_or(ApiError::OutsidePod)?;
        let port = variables.get("KUBERNETES_SERVICE_PORT").unwrap_or("443");
        let account = account.unwrap_or(Path::new(SERVICE_ACCOUNT)).to_owned();
        let namespace = match variables.get("POD_NAMESPACE") {
            Some(namespace) => namespace.to_owned(),
            None => read(&account, "namespace")?,
        };
        Ok(Self { server: format!("https://{}:{port}", as_host(host)), namespace, account })
    }

    /// The API server's URL.
    pub fn server(&self) -> &str {
        &self.server
    }

    /// The path of the namespace's objects of one kind.
    pub fn path(&self, resource: Resource) -> String {
        let (group, plural) = match resource {
            Resource::ConfigMaps => ("api", "configmaps"),
            Resource::Pods => ("api", "pods"),
            Resource::StatefulSets => ("apis/apps", "statefulsets"),
        };
        format!("/{group}/v1/namespaces/{}/{plural}", self.namespace)
    }

    /// One object; `None` when the server says that there is none.
    pub async fn get<T: DeserializeOwned>(
        &self,
        resource: Resource,
        name: &str,
    ) -> Result<Option<T>, ApiError> {
        let page = self.send(&Method::GET, resource, &format!("/{}", encoded(name)), "").await?;
        // A 404 from a proxy in front of the API server does not mean that the object is missing.
        if page.status == StatusCode::NOT_FOUND && status(&page)["reason"] == "NotFound" {
            return Ok(None);
        }
        self.decode(&page).map(Some)
    }

    /// The objects with these labels.
    pub async fn list<T: DeserializeOwned>(
        &self,
        resource: Resource,
        selector: &str,
    ) -> Result<Vec<T>, ApiError> {
        #[derive(serde::Deserialize)]
        struct List<T> {
            items: Vec<T>,
        }
        let query = format!("?labelSelector={}", encoded(selector));
        let page = self.send(&Method::GET, resource, &query, "").await?;
        self.decode::<List<T>>(&page).map(|list| list.items)
    }

    /// Updates an object that has a `resourceVersion`, or creates one that has none. Returns `false` on a
    /// conflict.
    pub async fn save(&self, resource: Resource, object: &Value) -> Result<bool, ApiError> {
        let metadata = &object["metadata"];
        let (method, rest) = match (metadata["resourceVersion"].as_str(), metadata["name"].as_str())
        {
            (Some(_), Some(name)) => (Method::PUT, format!("/{}", encoded(name))),
            _ => (Method::POST, String::new()),
        };
        let page = self.send(&method, resource, &rest, &object.to_string()).await?;
        if page.status == StatusCode::CONFLICT {
            return Ok(false);
        }
        self.decode::<Value>(&page).map(|_| true)
    }

    async fn send(
        &self,
        method: &Method,
        resource: Resource,
        rest: &str,
        body: &str,
    ) -> Result<Page, ApiError> {
        let url = format!("{}{}{rest}", self.server, self.path(resource));
        let url: Uri = url.parse().map_err(|_| ApiError::InvalidUrl { url: url.clone() })?;
        let account = self.account.clone();
        let opened = tokio::task::spawn_blocking(move || credentials(&account)).await;
        let (client, headers) = opened.map_err(ApiError::CredentialsTask)??;
        let sent = timeout(ANSWER_MAX, client.send(method, &url, headers, body)).await;
        let sent = sent.map_err(|_| ApiError::TimedOut { server: self.server.clone() })?;
        sent.map_err(|cause| ApiError::Unreachable {
            server: self.server.clone(),
            cause: Box::new(cause),
        })
    }

    fn decode<T: DeserializeOwned>(&self, page: &Page) -> Result<T, ApiError> {
        let server = self.server.clone();
        if page.status.is_success() {
            return serde_json::from_slice(&page.body)
                .map_err(|cause| ApiError::InvalidResponse { server, cause });
        }
        let message = status(page)["message"].as_str().map(str::to_owned);
        Err(ApiError::Rejected { server, status: page.status, message })
    }
}

/// The `Status` object of a failure; null when the body is something else.
fn status(page: &Page) -> Value {
    serde_json::from_slice(&page.body).unwrap_or_default()
}

/// Read for every request: the kubelet rotates the token every hour, and the CA certificate when it
/// changes.
fn credentials(account: &Path) -> Result<(WebClient, HeaderMap), ApiError> {
    let bearer = HeaderValue::try_from(format!("Bearer {}", read(account, "token")?));
    let mut bearer = bearer.map_err(|_| ApiError::InvalidToken { account: account.to_owned() })?;
    bearer.set_sensitive(true);
    let files = ClientFiles { ca: Some(account.join("ca.crt")), ..ClientFiles::default() };
    let client = WebClient::new(files, None).map_err(ApiError::CaCertificate)?;
    let headers =
        [(AUTHORIZATION, bearer), (ACCEPT, JSON), (CONTENT_TYPE, JSON), (USER_AGENT, AGENT)];
    Ok((client, headers.into_iter().collect()))
}

fn read(account: &Path, file: &str) -> Result<String, ApiError> {
    let path = account.join(file);
    let text =
        read_text(&path, FILE_BYTES_MAX).map_err(|cause| ApiError::AccountFile { path, cause })?;
    Ok(text.trim().to_owned())
}
