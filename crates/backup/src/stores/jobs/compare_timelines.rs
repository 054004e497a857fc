//! Reads the manifests by which a store's timelines are compared.

use lineage::Ancestry;

use crate::stores::catalog::Catalog;
use crate::stores::catalog::entry::{Entry, Timeline};
use crate::stores::catalog::manifest::Manifest;
use crate::stores::catalog::selection::Selection;
use crate::stores::catalog::timelines::{self, Summary};
use crate::stores::error::{Error, note};
use crate::stores::repository::store::Store;

/// Manifests tried at either end of a timeline before it counts as unreadable.
const MANIFESTS_TRIED_MAX: usize = 8;

impl Selection {
    /// Fails, listing the candidates, if several timelines match and the newest may be the wrong one.
    pub async fn check_timeline(&self, store: &Store, catalog: &Catalog) -> Result<(), Error> {
        let mut all = Summary::all(catalog, |entry| self.admits(entry));
        if all.len() < 2 {
            return Ok(());
        }
        for timeline in &mut all {
            timeline.read(store, catalog).await?;
        }
        let listed = timelines::list(&all);
        let doubt =
            timelines::doubt_about_owner(&all).or_else(|| timelines::doubt_about_order(&all));
        let Some(doubt) = doubt else {
            note(format!("using the last of {listed}; --line selects another"));
            return Ok(());
        };
        let flag = if self.line.is_some() { "--cluster-id" } else { "--line" };
        Err(Error::Other(format!(
            "cannot tell which backup to restore: {doubt}; choose with {flag} among {listed}"
        )))
    }
}

impl Store {
    /// The lineage of the cluster that has written `line`, from the newest readable manifest.
    pub async fn lineage_of(&self, catalog: &Catalog, line: Timeline) -> Result<Ancestry, Error> {
        let manifest = first_readable(self, catalog.of(line).rev()).await?;
        Ok(manifest.unwrap_or_default().provenance.ancestry(line.cluster))
    }
}

impl Summary {
    /// Fills in what the manifests tell.
    pub async fn read(&mut self, store: &Store, catalog: &Catalog) -> Result<(), Error> {
        let (line, last) = (self.last.line, self.last);
        if let Some(manifest) = first_readable(store, catalog.of(line)).await? {
            self.samples[0] = manifest.samples;
        }
        let newest_first = catalog.of(line).rev().filter(|entry| **entry <= last);
        if let Some(manifest) = first_readable(store, newest_first).await? {
            (self.samples[1], self.provenance) = (manifest.samples, manifest.provenance);
            self.has_provenance = !self.provenance.members.is_empty();
        }
        Ok(())
    }
}

async fn first_readable(
    store: &Store,
    entries: impl Iterator<Item = &Entry>,
) -> Result<Option<Manifest>, Error> {
    for entry in entries.take(MANIFESTS_TRIED_MAX) {
        match store.manifest(entry).await {
            Err(Error::Damaged { .. }) => {}
            manifest => return Ok(Some(store.identities.unseal(manifest?))),
        }
    }
    Ok(None)
}
