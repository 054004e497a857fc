//! `quoratectl backup`, with one backup store for all locations.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use super::cluster::Data;
use super::{Call, World};

#[derive(Debug)]
pub(super) struct Backup {
    pub(super) id: String,
    pub(super) cluster: u64,
    pub(super) data: Data,
}

impl Backup {
    fn describe(&self) -> Value {
        json!({
            "id": self.id, "kind": "full", "cluster_id": format!("{:x}", self.cluster), "line": 1,
            "revision": self.data.revision, "time": "2026-01-01T00:00:00Z", "bytes": self.data.keys.len(),
        })
    }
}

impl World {
    pub(super) fn quoratectl(&mut self, call: &Call) -> Result<Value, String> {
        let words: Vec<&str> = call
            .args
            .iter()
            .map(String::as_str)
            .filter(|word| !word.starts_with("--write-out"))
            .collect();
        match words[..2] {
            ["role", "list"] => self.log_in(&call.variables).map(|_| json!({})),
            ["backup", "list"] => Ok(self.backups.iter().map(Backup::describe).collect()),
            ["backup", "create"] => {
                let (cluster, data) = self.log_in(&call.variables)?;
                Ok(self.add_backup(cluster, data))
            }
            ["backup", "export"] => {
                let backup = self
                    .backups
                    .iter()
                    .find(|backup| Some(backup.id.as_str()) == call.flag("--id"))
                    .ok_or("no such backup")?;
                fs::write(words.last().unwrap(), &backup.id).unwrap();
                Ok(backup.describe())
            }
            _ => panic!("quoratectl {words:?} is not simulated"),
        }
    }

    /// The ID and the data of the cluster that these variables lead to.
    fn log_in(&mut self, variables: &BTreeMap<String, String>) -> Result<(u64, Data), String> {
        let variable = |name: &str| variables.get(name).map_or("", String::as_str);
        let file = |name: &str| fs::read_to_string(variable(name)).unwrap_or_default();
        let cluster = self.connect(
            // The first endpoint is the member of this unit.
            variable("ETCDCTL_ENDPOINTS").split(',').next().unwrap_or_default(),
            &file("ETCDCTL_CACERT"),
            &file("ETCDCTL_CERT"),
            variable("ETCDCTL_USER"),
        )?;
        Ok((cluster.id, cluster.data.clone()))
    }

    fn add_backup(&mut self, cluster: u64, data: Data) -> Value {
        // Juju would read this ID as a number.
        let backup = Backup { id: format!("{}e1", self.backups.len() + 10), cluster, data };
        let output = backup.describe();
        self.backups.push(backup);
        output
    }

    /// Each backup service saves the changes since the last backup, if its settings work.
    pub(super) fn run_backup_services(&mut self) {
        let is_saved = |cluster: u64| {
            let mut own = self.backups.iter().filter(|backup| backup.cluster == cluster);
            own.any(|backup| backup.data.revision == self.clusters[&cluster].data.revision)
        };
        let has_work = |root: &Path| {
            let beside = self
                .members
                .iter()
                .filter(|(name, _)| name.0 == root)
                .filter_map(|(_, member)| member.identity);
            beside.into_iter().any(|(cluster, id)| {
                self.clusters.get(&cluster).is_some_and(|one| one.leader == Some(id))
                    && !is_saved(cluster)
            })
        };
        let due = self.services.iter().filter(|(name, service)| {
            service.is_active && name.1.ends_with("-backup.service") && has_work(&name.0)
        });
        for variables in due.map(|(_, service)| service.variables()).collect::<Vec<_>>() {
            if let Ok((cluster, data)) = self.log_in(&variables) {
                self.add_backup(cluster, data);
            }
        }
    }
}
