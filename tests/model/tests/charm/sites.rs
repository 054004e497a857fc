//! The guide to two rooms and a distant replica, with Juju.

use model::Version;
use quorate_tests::Recipes;

use super::lifecycle::Workstation;
use super::readme::result;

pub fn guide_for_sites_runs_as_printed_with_juju() {
    let (mut guide, mut juju) = (Recipes::of("juju sites"), Workstation::new(Version::V3_6, 74));
    juju.voters_max = 3;
    juju.run(&guide.take("Set up"));
    juju.settle("the first room leads", || juju.admin("etcd/0", "status")["is_leader"] == true);
    let expected = ["east leader", "west follower", "office tiebreaker", "far replica"];
    assert_eq!(placements(&juju, "etcd/0"), expected);
    tiebreaker_is_no_endpoint(&juju);

    let drill = guide.take("Lose one site");
    for (lost, other) in
        [("etcd/0", "etcd/3"), ("etcd/1", "etcd/3"), ("etcd/2", "etcd/3"), ("etcd/3", "etcd/0")]
    {
        juju.power_off(lost);
        let script = drill.replace("etcd/3", other);
        juju.settle("the others serve", || juju.try_run(&script).is_ok_and(|it| it.contains("ok")));
        juju.power_on(lost);
        juju.becomes_healthy();
    }

    // The replica in the far zone has been there for longer, and its zone has no voter either.
    juju.run(&guide.take("Replace a voter"));
    juju.settle("the new unit votes", || {
        juju.units().len() == 4 && juju.admin("etcd/4", "status")["is_learner"] == false
    });
    assert_eq!(juju.admin("etcd/3", "status")["is_replica"], true);

    juju.run("juju exec --unit etcd/3 -- quoratectl put last kept");
    ["etcd/0", "etcd/2", "etcd/4"].into_iter().for_each(|unit| juju.power_off(unit));
    juju.settle("the action shows a plan", || {
        juju.results("etcd/3", "rebuild-cluster")["confirm"].is_string()
    });
    let script = guide.take("Continue on the replica");
    let (show, rest) = script.split_once('\n').unwrap();
    let plan = juju.try_run(show).unwrap();
    juju.run(&rest.replace("TOKEN", result(&plan, "confirm")));
    assert_eq!(juju.store().get_everywhere("last"), vec![Some("kept".to_owned()); 3]);
}

/// The zone and role of each member, in the order of their names.
fn placements(juju: &Workstation, unit: &str) -> Vec<String> {
    let members = juju.admin(unit, "status")["members"].take();
    let mut members: Vec<hooks::model::agent::Member> = serde_json::from_value(members).unwrap();
    members.sort_by_key(|member| member.name.clone());
    members
        .iter()
        .map(|it| format!("{} {}", it.zone.as_deref().unwrap_or("-"), it.role()))
        .collect()
}

fn tiebreaker_is_no_endpoint(juju: &Workstation) {
    juju.run("juju deploy myapp\njuju integrate etcd:db myapp:etcd");
    let urls = |bag: &model::Bag| bag.get("connection_string").cloned();
    juju.settle("the client has endpoints", || {
        juju.published("myapp", "db").values().filter_map(urls).count() == 4
    });
    let url = |unit| format!("https://{}:2379", juju.address(unit));
    let expected = ["etcd/0", "etcd/1", "etcd/3"].map(url).join(",");
    for bag in juju.published("myapp", "db").values() {
        assert_eq!(urls(bag), Some(expected.clone()));
    }
}
