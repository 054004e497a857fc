//! Writes the provider's databags.

use std::collections::BTreeMap;

use juju::{Bag, RelationId, Scope, SecretId};
use serde_json::{Value, json};

use super::requests::{Refusal, Request, Requirer};
use super::secrets::Sharer;
use crate::machine::relations::{unless_gone, write_entries};
use crate::machine::unit::Unit;
use crate::model::agent::AgentStatus;
use crate::model::auth::Grant;
use crate::model::databag::{self, Entries};
use crate::model::error::Error;

/// Changes with the content of the relation's secrets, because a requirer in another model may get no `secret-changed`.
/// The requirer's library takes the value of a key that begins with `secret-` for a URI.
const CHECKSUM: &str = "credentials-checksum";

/// All keys that the provider writes, in either version.
const KEYS: [&str; 9] = [
    CHECKSUM,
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
        let serving: Vec<_> =
            agent.members.iter().filter(|one| !one.is_plain_learner()).cloned().collect();
        let urls = databag::connection_string(&serving);
        let addresses = urls.split(',').filter_map(|url| Some(url.split_once("://")?.1.to_owned()));
        Self { addresses: addresses.collect(), version: agent.workload_version(), authorities }
    }
}

/// Answers the requests whose grant is ready, and removes the secrets of all others.
pub(crate) fn respond(
    mut sharer: Sharer<'_>,
    requirers: &[Requirer],
    grants: &[Grant],
    refusals: &[Refusal],
    connection: &Connection<'_>,
) -> Result<(), Error> {
    for requirer in requirers {
        let mut responses = Vec::new();
        for request in &requirer.requests {
            if let Some(grant) =
                grants.iter().find(|one| one.is_ready && one.is_for(requirer, request))
            {
                responses.extend(
                    response(&mut sharer, requirer, grant, connection)?
                        .map(|response| (request, response)),
                );
            }
        }
        let mut entries = if requirer.is_v1 {
            version_1(responses)
        } else {
            responses.pop().map(|(_, response)| response).unwrap_or_default()
        };
        if requirer.is_remote
            && let Some(id) = sharer.share_key(requirer)?
        {
            entries.insert("encryption-secret", uri(sharer.unit, requirer, &id));
        }
        entries.extend(sharer.checksum(&requirer.relation).map(|checksum| (CHECKSUM, checksum)));
        if let Some(refusal) = refusals.iter().find(|one| one.relation == requirer.relation) {
            let status = json!({ "code": REFUSED, "message": "request refused", "resolution": refusal.reason });
            entries.insert("status", json!([status]).to_string());
        }
        write(sharer.unit, &requirer.relation, entries)?;
    }
    sharer.finish()
}

/// Removes all responses and their secrets.
pub(crate) fn withdraw(sharer: Sharer<'_>, relations: &[RelationId]) -> Result<(), Error> {
    for relation in relations {
        write(sharer.unit, relation, Entries::new())?;
    }
    sharer.finish()
}

/// The keys that both versions have; `None` while the secrets cannot be granted.
fn response(
    sharer: &mut Sharer<'_>,
    requirer: &Requirer,
    grant: &Grant,
    connection: &Connection<'_>,
) -> Result<Option<Entries>, Error> {
    let Connection { addresses, version, authorities } = connection;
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
        let Some(id) = sharer.share(&requirer.relation, name, &values)? else { return Ok(None) };
        entries.insert(key, uri(sharer.unit, requirer, &id));
    }
    Ok(Some(entries))
}

/// Another model finds a secret only by the URI that includes this model.
fn uri(unit: &Unit, requirer: &Requirer, id: &SecretId) -> String {
    match id.as_str().strip_prefix("secret:") {
        Some(bare) if requirer.is_remote && !bare.starts_with("//") => {
            format!("secret://{}/{bare}", unit.environment.model.uuid)
        }
        _ => id.to_string(),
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
    write_entries(unit, relation, Scope::App, &bag, &entries)
}
