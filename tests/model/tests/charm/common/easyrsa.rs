//! The rules by which the easyrsa charm and its `tls-certificates` interface layer issue certificates.

use std::collections::BTreeMap;

use model::Bag;
use serde::Deserialize;
use serde_json::{Value, json};
use tls::make::{Authority, Request, Usage, Validity};

/// What the charm keeps on its disk.
#[derive(Debug, Default)]
pub(super) struct Easyrsa {
    /// The one certificate of each common name, whichever unit requested it, and whether for a server or a client.
    issued: BTreeMap<String, Issued>,
    /// The SANs of the last request that was answered, by unit and common name.
    handled: BTreeMap<(String, String), Vec<String>>,
    /// The certificates that were replaced by another of the same common name. The charm publishes no CRL.
    pub(super) revoked: Vec<String>,
}

#[derive(Debug, Clone)]
struct Issued {
    cert: String,
    key: String,
    /// `None` for a client certificate.
    sans: Option<Vec<String>>,
}

#[derive(Deserialize)]
struct Requested {
    sans: Vec<String>,
}

impl Easyrsa {
    /// Adds the responses to the `requests` of all units to the provider's databag. No response is ever deleted.
    pub(super) fn answer(
        &mut self,
        authority: &Authority,
        validity: Validity,
        requests: &[Bag],
        mut bag: Bag,
    ) -> Bag {
        let shared = self.issue(authority, validity, "client", None);
        bag.insert("ca".into(), authority.cert_pem().into());
        bag.extend([("client.cert".into(), shared.cert), ("client.key".into(), shared.key)]);
        for request in requests {
            let Some(name) = request.get("common_name") else { continue };
            let unit = &request["unit_name"];
            let sans: Vec<String> = serde_json::from_str(&request["sans"]).unwrap();
            let cert_key = format!("{unit}.server.cert");
            if self.is_changed(unit, name, &sans) || !bag.contains_key(&cert_key) {
                let Issued { cert, key, .. } = self.issue(authority, validity, name, Some(sans));
                bag.extend([(cert_key, cert), (format!("{unit}.server.key"), key)]);
            }
            for (list, responses, is_server) in [
                ("cert_requests", "processed_requests", true),
                ("client_cert_requests", "processed_client_requests", false),
            ] {
                let Some(list) = request.get(list) else { continue };
                let list: BTreeMap<String, Requested> = serde_json::from_str(list).unwrap();
                let text = bag.entry(format!("{unit}.{responses}")).or_insert_with(|| "{}".into());
                let mut responses: BTreeMap<String, Value> = serde_json::from_str(text).unwrap();
                for (name, Requested { sans }) in list {
                    if self.is_changed(unit, &name, &sans) || !responses.contains_key(&name) {
                        let issued =
                            self.issue(authority, validity, &name, is_server.then_some(sans));
                        responses.insert(name, json!({"cert": issued.cert, "key": issued.key}));
                    }
                }
                *text = json!(responses).to_string();
            }
        }
        bag
    }

    /// Records a request, and returns whether it has other SANs than the one before.
    fn is_changed(&mut self, unit: &str, name: &str, sans: &[String]) -> bool {
        let before = self.handled.insert((unit.to_owned(), name.to_owned()), sans.to_vec());
        before.as_deref() != Some(sans)
    }

    /// Signs again only for a server whose `sans` differ. A client gets the existing certificate, however old it is.
    fn issue(
        &mut self,
        authority: &Authority,
        validity: Validity,
        name: &str,
        sans: Option<Vec<String>>,
    ) -> Issued {
        if let Some(existing) = self.issued.get(name) {
            if sans.is_none() || sans == existing.sans {
                return existing.clone();
            }
            self.revoked.push(existing.cert.clone());
        }
        let usage = if sans.is_some() { Usage::Both } else { Usage::Client };
        let request = Request {
            common_name: name.to_owned(),
            sans: sans.clone().unwrap_or_default(),
            usage,
            validity,
        };
        let pair = authority.issue(&request).unwrap();
        let issued = Issued { cert: pair.cert_pem, key: pair.key_pem, sans };
        self.issued.insert(name.to_owned(), issued.clone());
        issued
    }
}
