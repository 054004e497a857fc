//! The clients of S3, Azure Blob Storage and Google Cloud Storage, configured by environment variables.
//!
//! No client contacts an instance metadata service unless [`Access::may_ask_instance`] allows it.

mod azure;
mod gcs;
mod http;
mod s3;

use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path as Key;
use object_store::prefix::PrefixStore;
use object_store::{BackoffConfig, ObjectStore, RetryConfig};

/// The longest pause between two attempts of a request.
const BACKOFF_MAX: Duration = Duration::from_secs(5);
/// Bounds the attempts of one request; [`Access::retry_for`] normally ends them first.
const RETRIES_MAX: usize = 10_000;
/// Limits the listing of a store's top level to about 100,000 names.
const TOP_PAGES_MAX: usize = 100;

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
    prefix: Key,
    pages: Arc<dyn PaginatedListStore>,
}

/// Why a client cannot be built.
#[derive(Debug, PartialEq, Eq)]
pub enum OpenError {
    /// There are no credentials; this is the usual variable for them.
    Unset(&'static str),
    /// A setting is invalid.
    Invalid(String),
}

impl From<String> for OpenError {
    fn from(why: String) -> Self {
        Self::Invalid(why)
    }
}

impl From<object_store::Error> for OpenError {
    fn from(error: object_store::Error) -> Self {
        Self::Invalid(match error {
            object_store::Error::Generic { source, .. } => source.to_string(),
            error => error.to_string(),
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
            Provider::S3 => Self::of(provider, s3::open(name, access)?, prefix),
            Provider::Azure => Self::of(provider, azure::open(name, access)?, prefix),
            Provider::Gcs => Self::of(provider, gcs::open(name, access)?, prefix),
        })
    }

    fn of<C: ObjectStore + PaginatedListStore + Clone>(
        provider: Provider,
        client: C,
        prefix: Key,
    ) -> (Self, Box<dyn ObjectStore>) {
        let objects = Box::new(PrefixStore::new(client.clone(), prefix.clone()));
        (Self { provider, prefix, pages: Arc::new(client) }, objects)
    }

    /// The folders directly below the prefix; `None` if there are too many names to list.
    pub async fn folders(&self) -> object_store::Result<Option<Vec<Key>>> {
        let prefix = (!self.prefix.as_ref().is_empty()).then(|| format!("{}/", self.prefix));
        let (mut folders, mut page_token) = (Vec::new(), None);
        for _ in 0..TOP_PAGES_MAX {
            let delimiter = Some("/".into());
            let options = PaginatedListOptions { delimiter, page_token, ..Default::default() };
            let page = self.pages.list_paginated(prefix.as_deref(), options).await?;
            let names = page.result.common_prefixes.iter();
            folders.extend(names.filter_map(|it| Some(it.prefix_match(&self.prefix)?.collect())));
            page_token = page.page_token.filter(|token| !token.is_empty());
            if page_token.is_none() {
                return Ok(Some(folders));
            }
        }
        Ok(None)
    }
}

impl Access {
    fn retries(self) -> RetryConfig {
        let max_backoff =
            BACKOFF_MAX.min(self.retry_for / 4).max(BackoffConfig::default().init_backoff);
        let backoff = BackoffConfig { max_backoff, ..BackoffConfig::default() };
        RetryConfig { backoff, max_retries: RETRIES_MAX, retry_timeout: self.retry_for }
    }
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
fn endpoint(name: &str, url: &str) -> Result<String, String> {
    let is_url = url.parse::<::http::Uri>().is_ok() && reqwest::Url::parse(url).is_ok();
    match url.split_once("://") {
        Some(("http" | "https", _)) if is_url => Ok(url.trim_end_matches('/').to_owned()),
        _ => Err(format!("{name} is {url:?}; expected https://host[:port]")),
    }
}
