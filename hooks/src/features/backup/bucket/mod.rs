//! The relations to the integrator charms of S3, Azure and GCS. Both sides use their application databag. The provider
//! responds only to a request, and passes the keys in a secret if the request asks for that.

mod azure;
mod gcs;
mod s3;
mod settings;

use juju::{Bag, Changes, RelationId, Scope};

use super::BackupError;
use crate::machine::relations::{live_relations, unless_gone};
use crate::machine::unit::Unit;
use settings::{Databag, Settings};

pub(super) use settings::Bucket;

/// An object storage service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Service {
    S3,
    Azure,
    Gcs,
}

/// A related integrator charm.
pub(super) struct Integrator {
    pub(super) service: Service,
    relation: RelationId,
    bag: Databag,
}

impl Service {
    /// The service of a [`Bucket::url`].
    pub(super) fn of(url: &str) -> Self {
        match url.split_once("://") {
            Some(("az", _)) => Self::Azure,
            Some(("gs", _)) => Self::Gcs,
            _ => Self::S3,
        }
    }

    /// Name of the endpoint in metadata.yaml.
    pub(super) fn endpoint(self) -> &'static str {
        match self {
            Self::S3 => "s3-credentials",
            Self::Azure => "azure-credentials",
            Self::Gcs => "gcs-credentials",
        }
    }

    /// The key that names the bucket in both databags, if the request has one.
    fn requested_bucket_key(self) -> Option<&'static str> {
        match self {
            Self::S3 => Some("bucket"),
            Self::Azure => Some("container"),
            Self::Gcs => None,
        }
    }
}

/// The related integrators. A relation that was removed by force does not count.
pub(super) fn integrators(unit: &Unit) -> Result<Vec<Integrator>, juju::Error> {
    let (tools, mut found) = (&unit.tools, Vec::new());
    for service in [Service::S3, Service::Azure, Service::Gcs] {
        for relation in live_relations(unit, service.endpoint())? {
            let bag = tools.relation_app(&relation).and_then(|provider| match provider {
                Some(app) => tools.relation_get(&relation, &Bag::App(app)),
                None => Ok(Databag::new()),
            });
            // Juju also refuses both calls, with other errors, while the provider is being removed.
            if !bag.as_ref().is_err_and(juju::Error::is_relation_gone) {
                let bag = unit.tolerate(bag).unwrap_or_default();
                found.push(Integrator { service, relation, bag });
                break;
            }
        }
    }
    Ok(found)
}

impl Integrator {
    /// Writes the request once, and then keeps its bucket equal to the provider's; Juju leader only.
    ///
    /// Track 1 of s3-integrator responds only to a request that names a bucket. Track 2 prefers the bucket of its own
    /// option, but is `blocked` while the requested bucket does not exist.
    pub(super) fn request(&self, unit: &Unit) -> Result<(), juju::Error> {
        let (tools, app) = (&unit.tools, unit.environment.unit.app());
        if !tools.is_leader()? {
            return Ok(());
        }
        let name = format!("{app}-backups");
        let request = match self.service {
            Service::S3 => s3::request(&name, unit.has_secrets()),
            Service::Azure => azure::request(&name),
            Service::Gcs => gcs::REQUEST.to_vec(),
        };
        let own = unless_gone(tools.relation_get(&self.relation, &Bag::App(app.to_owned())))?;
        let Some(own) = own else { return Ok(()) };
        let mut changes = Changes::new();
        if !request.iter().any(|(key, _)| own.contains_key(*key)) {
            changes.extend(
                request.iter().map(|(key, value)| ((*key).to_owned(), Some((*value).to_owned()))),
            );
        }
        if let Some(key) = self.service.requested_bucket_key()
            && let Some(bucket) = self.bag.get(key)
            && own.get(key) != Some(bucket)
        {
            changes.insert(key.to_owned(), Some(bucket.clone()));
        }
        tools.relation_set(&self.relation, Scope::App, &changes)
    }

    /// Reads the provider's response.
    pub(super) fn bucket(&self, unit: &Unit) -> Result<Bucket, BackupError> {
        let settings = Settings::read(unit, self.service.endpoint(), self.bag.clone())?;
        match self.service {
            Service::S3 => s3::parse(&settings),
            Service::Azure => azure::parse(&settings),
            Service::Gcs => gcs::parse(&settings),
        }
    }
}
