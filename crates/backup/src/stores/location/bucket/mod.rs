//! The clients of S3, Azure Blob Storage and Google Cloud Storage, configured by environment variables.
//!
//! No client contacts an instance metadata service unless [`Access::may_ask_instance`] allows it.

mod azure;
mod gcs;
mod http;
mod page;
mod retry;
mod s3;

use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, stream};
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path as Key;
use object_store::prefix::PrefixStore;
use object_store::{ListResult, ObjectStore, RetryConfig};

pub use self::retry::{Retries, SendOnce, Transient};

/// Limits the listing of one folder to about ten million names.
const PAGES_MAX: usize = 10_000;

/// How a bucket is accessed.
#[derive(Clone, Copy, Debug)]
pub struct Access {
    /// Without credentials in the environment, request them from the machine's metadata service.
    pub may_ask_instance: bool,
    /// How long a failing request is retried.
    pub retry_for: Duration,
}

/// A kind of object storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Provider {
    S3,
    Azure,
    Gcs,
}

/// A prefix in a bucket.
pub struct Bucket {
    pub provider: Provider,
    /// As in [`Access`].
    pub retry_for: Duration,
    prefix: Key,
    pages: Arc<dyn PaginatedListStore>,
}

/// Why a client cannot be built.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// There are no credentials; this is the usual variable for them.
    #[error("{0} is not set")]
    Unset(&'static str),
    /// The endpoint is not an HTTP or HTTPS URL.
    #[error("{variable} is {url:?}; expected https://host[:port]")]
    InvalidEndpoint { variable: &'static str, url: String },
    /// The switch for S3's virtual-hosted style is not a boolean.
    #[error("AWS_VIRTUAL_HOSTED_STYLE_REQUEST must be true or false")]
    InvalidHostStyle,
    /// The bucket cannot be prepended to the endpoint's host, for example an IP address.
    #[error("AWS_VIRTUAL_HOSTED_STYLE_REQUEST needs an endpoint with a host name")]
    NoHostName,
    /// Azure needs the account's name with every kind of credentials.
    #[error("AZURE_STORAGE_ACCOUNT is not set; set it to the storage account")]
    NoAzureAccount,
    /// `object_store` rejected a setting.
    #[error("{0}")]
    Rejected(Box<dyn std::error::Error + Send + Sync>),
}

impl From<object_store::Error> for OpenError {
    fn from(error: object_store::Error) -> Self {
        Self::Rejected(match error {
            object_store::Error::Generic { source, .. } => source,
            error => Box::new(error),
        })
    }
}

impl Provider {
    /// The provider of a URL scheme.
    pub fn of(scheme: &str) -> Option<Self> {
        match scheme {
            "s3" => Some(Self::S3),
            "az" | "azure" => Some(Self::Azure),
            "gs" | "gcs" => Some(Self::Gcs),
            _ => None,
        }
    }

    /// What to check when a request fails.
    pub fn remedy(self) -> &'static str {
        match self {
            Self::S3 => "check the bucket and the AWS_* variables",
            Self::Azure => "check the container and the AZURE_* variables",
            Self::Gcs => "check the bucket and the GOOGLE_* variables",
        }
    }
}

impl Bucket {
    /// Builds the client without connecting. Also returns the objects below `prefix`.
    pub fn open(
        provider: Provider,
        name: &str,
        prefix: Key,
        access: Access,
    ) -> Result<(Self, Box<dyn ObjectStore>), OpenError> {
        Ok(match provider {
            Provider::S3 => Self::of(provider, s3::open(name, access)?, prefix, access),
            Provider::Azure => Self::of(provider, azure::open(name, access)?, prefix, access),
            Provider::Gcs => Self::of(provider, gcs::open(name, access)?, prefix, access),
        })
    }

    fn of<C: ObjectStore + PaginatedListStore + Clone>(
        provider: Provider,
        client: C,
        prefix: Key,
        access: Access,
    ) -> (Self, Box<dyn ObjectStore>) {
        let objects = Box::new(PrefixStore::new(client.clone(), prefix.clone()));
        (Self { provider, retry_for: access.retry_for, prefix, pages: Arc::new(client) }, objects)
    }

    /// The pages that list the objects and folders directly in `folder`, or at the store's top level if it is empty.
    pub fn list(
        &self,
        folder: &str,
    ) -> impl Stream<Item = object_store::Result<ListResult>> + use<> {
        let mut prefix = self.full_name(folder);
        if !prefix.is_empty() && !prefix.ends_with('/') {
            prefix.push('/');
        }
        let client = self.pages.clone();
        // The state is the token and number of the next page.
        stream::try_unfold(Some((None::<String>, 1_usize)), move |next| {
            let (client, prefix) = (client.clone(), prefix.clone());
            async move {
                let Some((token, number)) = next else { return Ok(None) };
                let (delimiter, page_token) = (Some("/".into()), token.clone());
                let options = PaginatedListOptions { delimiter, page_token, ..Default::default() };
                let prefix = Some(prefix.as_str()).filter(|prefix| !prefix.is_empty());
                let page = client.list_paginated(prefix, options).await?;
                let next = page.page_token.filter(|token| !token.is_empty());
                if next.is_some() && (next == token || number == PAGES_MAX) {
                    let source = format!("the listing has not ended after {number} pages").into();
                    return Err(object_store::Error::Generic { store: "bucket", source });
                }
                Ok(Some((page.result, next.map(|token| (Some(token), number + 1)))))
            }
        })
    }

    /// Whether the listing shows the object `key`.
    pub async fn is_listed(&self, key: &Key) -> object_store::Result<bool> {
        let name = self.full_name(key.as_ref());
        let page = self.pages.list_paginated(Some(&name), PaginatedListOptions::default()).await?;
        Ok(page.result.objects.iter().any(|object| object.location.as_ref() == name))
    }

    fn full_name(&self, name: &str) -> String {
        if self.prefix.as_ref().is_empty() {
            name.to_owned()
        } else {
            format!("{}/{name}", self.prefix)
        }
    }
}

/// Turns off the retries of `object_store`: see [`retry`].
fn no_retries() -> RetryConfig {
    RetryConfig { max_retries: 0, ..RetryConfig::default() }
}

/// The variables that start with `prefix` and that the client knows. Unlike the clients' `from_env`, treats empty
/// variables as unset.
fn settings<K: FromStr>(prefix: &str) -> Vec<(K, String)> {
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    let setting = |name: String| Some((name.to_lowercase().parse().ok()?, variable(&name)?));
    names.filter(|name| name.starts_with(prefix)).filter_map(setting).collect()
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
}

/// Checks the URL in the variable `name`, because the clients panic on a malformed one.
fn endpoint(name: &'static str, url: &str) -> Result<String, OpenError> {
    let is_url = url.parse::<::http::Uri>().is_ok() && reqwest::Url::parse(url).is_ok();
    match url.split_once("://") {
        Some(("http" | "https", _)) if is_url => Ok(url.trim_end_matches('/').to_owned()),
        _ => Err(OpenError::InvalidEndpoint { variable: name, url: url.to_owned() }),
    }
}
