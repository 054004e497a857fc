//! The Prometheus scrape job for this member.

use serde_json::{Value, json};

use crate::model::databag::Entries;
use crate::model::settings::Settings;

/// The flag in `extra-args` that serves metrics on a separate URL.
const FLAG: &str = "listen-metrics-urls";

/// Wildcard listen addresses.
const ANY_HOST: [&str; 2] = ["0.0.0.0", "[::]"];

/// Builds the scrape job. Certificates are inlined, because a confined collector cannot read other programs' files.
pub fn of(app: &str, settings: &Settings, trust: &str, client: &Entries) -> Value {
    let url = metrics_url(settings);
    let (scheme, target) = url.split_once("://").unwrap_or(("http", &url));
    let mut job = json!({
        "job_name": job_name(app),
        "metrics_path": "/metrics",
        "scheme": scheme,
        "static_configs": [{ "targets": [target] }],
    });
    if scheme == "https" {
        let mut tls = json!({ "ca": trust });
        for (name, key) in [("cert", "client_cert"), ("key", "client_key")] {
            if let Some(text) = client.get(key).filter(|text| !text.is_empty()) {
                tls[name] = text.as_str().into();
            }
        }
        job["tls_config"] = tls;
    }
    job
}

/// etcd's published alerts select only jobs whose name contains `etcd`.
fn job_name(app: &str) -> String {
    if app.contains("etcd") { app.to_owned() } else { format!("{app}-etcd") }
}

/// The dedicated metrics URL if there is one, otherwise the client URL.
fn metrics_url(settings: &Settings) -> String {
    let client_url = &settings.client_url;
    let Some(url) = own_url(&settings.options.extra_args) else { return client_url.clone() };
    let host = |url: &str| {
        let (_, authority) = url.split_once("://")?;
        Some(authority.rsplit_once(':')?.0.to_owned())
    };
    match (host(url), host(client_url)) {
        (Some(any), Some(own)) if ANY_HOST.contains(&any.as_str()) => url.replacen(&any, &own, 1),
        _ => url.trim_end_matches('/').to_owned(),
    }
}

/// The first URL of the flag, whose value may follow `=` or be the next argument.
fn own_url(arguments: &[String]) -> Option<&str> {
    let mut words = arguments.iter().map(String::as_str);
    let urls = loop {
        let flag = words.next()?.trim_start_matches('-');
        match flag.strip_prefix(FLAG) {
            Some("") => break words.next()?,
            Some(rest) if rest.starts_with('=') => break &rest[1..],
            _ => {}
        }
    };
    urls.split(',').next().filter(|url| !url.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn etcds_alerts_select_the_job_of_any_application() {
        assert_eq!(
            ["etcd", "my-etcd", "quorate"].map(job_name),
            ["etcd", "my-etcd", "quorate-etcd"]
        );
    }
}
