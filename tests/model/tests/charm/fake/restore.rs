//! `quorate admin restore`. Every member of the replaced cluster gives way: conflicts need real members.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use model::Answer;
use serde_json::json;

use super::admin::hex;
use super::member::{State, write_identity};
use super::systemd::ServiceName;
use super::{World, refusal, success};

impl World {
    /// `file` holds the ID of a backup.
    pub(super) fn restore(&mut self, name: &ServiceName, file: &str, flags: &[&str]) -> Answer {
        assert_eq!(
            fs::metadata(file).unwrap().permissions().mode() & 0o077,
            0,
            "others can read {file}"
        );
        let id = fs::read_to_string(file).unwrap();
        let backup = self.backups.iter().find(|backup| backup.id == id).unwrap();
        let member = &self.members[name];
        let old = member.identity.map(|(cluster, _)| cluster);
        let token = format!("{old:?}-{id}");
        match flags {
            [] => {
                let source =
                    json!({ "cluster_id": hex(backup.cluster), "revision": backup.data.revision });
                return success(&json!({
                    "cluster_id": old.map(hex), "source": source, "fits_quota": true, "confirmation": token,
                }));
            }
            ["--confirm", given] if *given == token => {}
            _ => return refusal("plan-changed"),
        }
        let mut data = backup.data.clone();
        data.revision = self.unix_time().as_micros().try_into().unwrap();
        let revision = data.revision;
        let (own, peer_url) =
            (member.variable("ETCD_NAME").to_owned(), member.peer_url().to_owned());
        let identity = self.create_cluster(&own, &peer_url, data);
        let earlier = old.iter().flat_map(|old| self.clusters[old].replaced.clone());
        self.clusters.get_mut(&identity.0).unwrap().replaced = earlier.chain(old).collect();
        let (now, member) = (self.unix_time(), self.members.get_mut(name).unwrap());
        let archive = old.map(|_| member.archive(now));
        write_identity(member.data_dir(), identity);
        (member.identity, member.state) = (Some(identity), State::Starting);
        self.archive_replaced_members();
        success(&json!({ "cluster_id": hex(identity.0), "revision": revision, "archive": archive }))
    }

    pub(super) fn archive_replaced_members(&mut self) {
        let now = self.unix_time();
        for member in self.members.values_mut().filter(|member| member.state != State::Left) {
            let Some((own, _)) = member.identity else { continue };
            if self.clusters.values().any(|cluster| cluster.replaced.contains(&own)) {
                member.archive(now);
            }
        }
    }
}
