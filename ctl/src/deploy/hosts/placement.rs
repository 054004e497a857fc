//! What `cluster.yaml` says about zones and roles: its checks, and the settings that follow for each member.

use health::{REPLICAS_MAX, ZONE_RULE, is_zone_name};
use serde_yaml::Mapping;

use super::file::{ClusterFile, Host};
use crate::deploy::tls::member::{self, Member};
use crate::flags::wrong;
use crate::model::failure::Failure;

/// Above the members' default of 1.
const PREFERRED_PRIORITY: u8 = 2;

impl ClusterFile {
    /// The hosts whose members vote.
    pub fn voters(&self) -> impl Iterator<Item = &Host> {
        self.hosts.iter().filter(|host| !host.is_replica)
    }

    /// The members to which clients connect.
    pub fn endpoints(&self) -> Vec<Member> {
        let serving = self.hosts.iter().filter(|host| !self.is_tiebreaker(host));
        serving.map(|host| host.member.clone()).collect()
    }

    /// The settings for the zone and the role of `member`. They are empty for a plain voter, which any release can run.
    pub(super) fn placement_settings(&self, member: &Member) -> Mapping {
        let mut settings = Mapping::new();
        let Some(host) = self.hosts.iter().find(|host| host.member.has_address_of(member)) else {
            return settings;
        };
        if let Some(zone) = &host.zone {
            settings.insert("zone".into(), zone.as_str().into());
        }
        if host.is_replica {
            settings.insert("replica".into(), true.into());
        } else if self.is_tiebreaker(host) {
            settings.insert("leader-priority".into(), 0.into());
        } else if host.zone.is_some() && host.zone == self.leader_zone {
            settings.insert("leader-priority".into(), PREFERRED_PRIORITY.into());
        }
        settings
    }

    pub(super) fn check_placement(&self) -> Result<(), Failure> {
        let voters = Vec::from_iter(self.voters().map(|host| host.member.clone()));
        if voters.is_empty() && !self.hosts.is_empty() {
            return Err(wrong(
                "all hosts are replicas; remove replica from those that should vote",
            ));
        }
        member::check_list(&voters)?;
        if self.hosts.len() - voters.len() > REPLICAS_MAX {
            return Err(wrong(format!("a cluster has at most {REPLICAS_MAX} replicas")));
        }
        if let Some(zone) =
            self.hosts.iter().flat_map(|host| &host.zone).find(|it| !is_zone_name(it))
        {
            return Err(wrong(format!("{zone:?} is not a zone: {ZONE_RULE}")));
        }
        for (key, zone) in
            [("leader-zone", &self.leader_zone), ("tiebreaker-zone", &self.tiebreaker_zone)]
        {
            if let Some(name) = zone
                && self.voters().all(|host| host.zone != *zone)
            {
                return Err(wrong(format!(
                    "{key} is {name:?}, but no voter has that zone; correct the name, or remove {key}"
                )));
            }
        }
        let leads_in_tiebreaker_zone =
            self.leader_zone.is_some() && self.leader_zone == self.tiebreaker_zone;
        if leads_in_tiebreaker_zone || self.voters().all(|host| self.is_tiebreaker(host)) {
            return Err(wrong(
                "the leader must be outside tiebreaker-zone; name a zone that only votes",
            ));
        }
        Ok(())
    }

    fn is_tiebreaker(&self, host: &Host) -> bool {
        !host.is_replica && host.zone.is_some() && host.zone == self.tiebreaker_zone
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::deploy::tls::host_files::yaml;

    const HOSTS: &str = "hosts:\n- {address: a, zone: east}\n- {address: b, zone: 2}\n\
                         - {address: c, zone: office}\n- {address: d, zone: east, replica: true}\n";

    #[test]
    fn each_host_gets_the_settings_of_its_zone_and_role() {
        let file =
            ClusterFile::parse(&format!("{HOSTS}leader-zone: east\ntiebreaker-zone: office"))
                .unwrap();
        let settings =
            |host: &Host| yaml(&file.placement_settings(&host.member)).replace('\n', " ");
        assert_eq!(
            Vec::from_iter(file.hosts.iter().map(settings)),
            [
                "zone: east leader-priority: 2 ",
                "zone: '2' ",
                "zone: office leader-priority: 0 ",
                "zone: east replica: true "
            ]
        );
        assert_eq!(Vec::from_iter(file.endpoints().into_iter().map(|it| it.name)), ["a", "b", "d"]);
        assert_eq!(ClusterFile::parse(&file.text()).unwrap(), file);
    }

    #[test]
    fn mistakes_are_refused_by_name() {
        for (text, part) in [
            (format!("{HOSTS}leader-zone: East"), "no voter has that zone"),
            (format!("{HOSTS}tiebreaker-zone: attic"), "no voter has that zone"),
            (format!("{HOSTS}leader-zone: 2\ntiebreaker-zone: 2"), "outside tiebreaker-zone"),
            (format!("{HOSTS}settings: {{zone: east}}"), "the setting zone"),
            (
                "hosts: [{address: a, zone: x}]\ntiebreaker-zone: x".to_owned(),
                "outside tiebreaker-zone",
            ),
            ("hosts: [{address: a, replica: true}]".to_owned(), "all hosts are replicas"),
            ("hosts: [{address: a, zone: ''}]".to_owned(), "not a zone"),
            ("hosts: [a, {address: a, replica: true}]".to_owned(), "repeats"),
        ] {
            let error = ClusterFile::parse(&text).unwrap_err().to_string();
            assert!(error.contains(part), "{text}: {error}");
        }
    }
}
