//! Writes the provider's databags.

use std::collections::{BTreeMap, BTreeSet};

use juju::{Bag, RelationId, Scope, SecretId};
use serde_json::{Value, json};

use super::{ENDPOINT, Refusal, Request, Requirer, SharedSecrets};
use crate::agent::AgentStatus;
use crate::auth::Grant;
use crate::databag::{self, Entries};
use crate::error::Error;
use crate::relations::{listed, unless_gone};
use crate::run::Unit;

/// All keys that the provider writes, in either version.
const KEYS: [&str; 8] = [
    "data",
    "encryption-secret",
    "endpoints",
    "requests",
    "secret-tls",
    "secret-user",
    "status",
    "version",
];

/// Status code of a refusal. Codes in the 4000s tell the requirer that the relation can recover.
const REFUSED: u32 = 4001;

/// How requirers reach the cluster.
pub(crate) struct Connection<'a> {
    /// `host:port` of each voter. A learner serves no writes.
    addresses: Vec<String>,
    version: &'a str,
    /// The members' CA certificates, PEM.
    authorities: &'a str,
}

impl<'a> Connection<'a> {
    pub(crate) fn new(agent: &'a AgentStatus, authorities: &'a str) -> Self {
        let voters: Vec<_> = agent.members.iter().filter(|one| !one.is_learner).cloned().collect();
        let urls = databag::connection_string(&voters);
        let addresses = urls.split(',').filter_map(|url| Some(url.split_once("://")?.1.to_owned()));
        Self { addresses: addresses.collect(), version: agent.workload_version(), authorities }
    }
}

/// Answers the requests whose grant is ready, and removes the secrets of all others.
///
/// # Errors
///
/// When a hook tool fails.
pub(crate) fn respond(
    unit: &Unit,
    requirers: &[Requirer],
    grants: &[Grant],
    refusals: &[Refusal],
    connection: &Connection<'_>,
    secrets: &mut SharedSecrets,
) -> Result<(), Error> {
    let mut responder = Responder { unit, connection, secrets, used: BTreeSet::new() };
    for requirer in requirers {
        let mut responses = Vec::new();
        for request in &requirer.requests {
            if let Some(grant) =
                grants.iter().find(|one| one.is_ready && one.is_for(requirer, request))
            {
                responses.push((request, responder.response(requirer, grant)?));
            }
        }
        let mut entries = match requirer.is_v1 {
            true => version_1(responses),
            false => responses.pop().map(|(_, response)| response).unwrap_or_default(),
        };
        if let Some(id) = &requirer.encryption_secret {
            entries.insert("encryption-secret", responder.uri(requirer, id.clone()));
        }
        if let Some(refusal) = refusals.iter().find(|one| one.relation == requirer.relation) {
            let status = json!({ "code": REFUSED, "message": "request refused", "resolution": refusal.reason });
            entries.insert("status", json!([status]).to_string());
        }
        write(unit, &requirer.relation, entries)?;
    }
    responder.secrets.retain(&unit.tools, &responder.used)
}

/// Removes all responses and their secrets.
///
/// # Errors
///
/// When a hook tool fails.
pub(crate) fn withdraw(unit: &Unit, secrets: &mut SharedSecrets) -> Result<(), Error> {
    for relation in listed(&unit.tools, &unit.environment, ENDPOINT)? {
        write(unit, &relation, Entries::new())?;
    }
    secrets.retain(&unit.tools, &BTreeSet::new())
}

struct Responder<'a> {
    unit: &'a Unit,
    connection: &'a Connection<'a>,
    secrets: &'a mut SharedSecrets,
    /// The secrets that a databag refers to.
    used: BTreeSet<SecretId>,
}

impl Responder<'_> {
    /// The keys that both versions have.
    fn response(&mut self, requirer: &Requirer, grant: &Grant) -> Result<Entries, Error> {
        let Connection { addresses, version, authorities } = self.connection;
        let uris: Vec<_> = addresses.iter().map(|address| format!("https://{address}")).collect();
        let mut entries =
            Entries::from([("endpoints", addresses.join(",")), ("version", (*version).to_owned())]);
        // Version 1 parses the value as JSON.
        let is_tls = if requirer.is_v1 { "true" } else { "True" };
        for (key, values) in [
            ("secret-user", [("username", grant.user.as_str()), ("uris", &uris.join(","))]),
            ("secret-tls", [("tls", is_tls), ("tls-ca", authorities)]),
        ] {
            let name = format!("{}/{}/{key}", grant.relation, grant.request);
            let id = self.secrets.share(&self.unit.tools, &requirer.relation, name, &values)?;
            entries.insert(key, self.uri(requirer, id));
        }
        Ok(entries)
    }

    /// Another model finds a secret only by the URI that includes this model.
    fn uri(&mut self, requirer: &Requirer, id: SecretId) -> String {
        let uri = match id.as_str().strip_prefix("secret:") {
            Some(bare) if requirer.encryption_secret.is_some() && !bare.starts_with("//") => {
                format!("secret://{}/{bare}", self.unit.environment.model.uuid)
            }
            _ => id.to_string(),
        };
        self.used.insert(id);
        uri
    }
}

/// The requirer's library fails on a response that `data` does not list.
fn version_1(responses: Vec<(&Request, Entries)>) -> Entries {
    let (mut list, mut data) = (Vec::new(), BTreeMap::new());
    for (request, mut response) in responses {
        let repeated = Entries::from([
            ("request-id", request.id.clone()),
            ("resource", request.prefix.clone()),
            ("salt", request.salt.clone()),
        ]);
        response.extend(repeated.clone());
        list.push(json!(response));
        data.insert(&request.id, repeated);
    }
    Entries::from([
        ("version", "v1".to_owned()),
        ("requests", Value::from(list).to_string()),
        ("data", json!(data).to_string()),
    ])
}

/// Makes the databag hold exactly `entries`.
fn write(unit: &Unit, relation: &RelationId, mut entries: Entries) -> Result<(), Error> {
    let own = Bag::App(unit.environment.unit.app().to_owned());
    let Some(bag) = unless_gone(unit.tools.relation_get(relation, &own))? else { return Ok(()) };
    for key in KEYS {
        entries.entry(key).or_default();
    }
    Ok(unit.tools.relation_set(relation, Scope::App, &databag::changes(&bag, &entries))?)
}
