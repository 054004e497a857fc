//! An acknowledged change of alarms, users or members is in effect on every member.

use std::time::Duration;

use agent::member::Member;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{
    AlarmRequest, AlarmResponse, AlarmType, AuthRoleAddRequest, MemberAddRequest,
    MemberAddResponse, MemberRemoveRequest, PutRequest,
};

use super::{Scenario, Script};
use crate::faults::Fault;
use crate::machine::clock;
use crate::machine::disk::Disks;
use crate::machine::network::MachineId;
use crate::setup::Setup;

pub const ALL: &[Scenario] = &[
    ("acknowledged_change_has_reached_a_distant_member", change_has_reached_a_distant_member),
    ("paused_member_delays_only_one_change", paused_member_delays_only_one_change),
    ("resumed_member_does_not_enforce_a_cleared_alarm", resumed_member_knows_a_cleared_alarm),
];

fn change_has_reached_a_distant_member() -> Script {
    let mut script = Script::running(Setup { is_self_healing: false, ..Setup::of_size(3) });
    let (near, distant) = (script.followers()[0], script.followers()[1]);
    script.begin(Fault::Delay(distant, Duration::from_millis(100)));
    for at in [script.leader(), near] {
        for (action, is_raised) in [(AlarmAction::Activate, true), (AlarmAction::Deactivate, false)]
        {
            alarm(&mut script, at, action, AlarmType::Nospace, at);
            assert_eq!(view(&script, distant, |it| it.applied.is_out_of_space()), is_raised);
        }

        let role = format!("added at {at}");
        add_role(&mut script, at, &role);
        let has_role = |it: &Member| it.store.read(|store| store.auth().role(&role).is_some());
        assert!(view(&script, distant, has_role));

        let add =
            MemberAddRequest { peer_ur_ls: vec!["http://absent:2380".into()], is_learner: true };
        let added: MemberAddResponse = script.call(at, "Cluster/MemberAdd", add).expect("added");
        assert_eq!(view(&script, distant, |it| it.node.members().len()), 4);
        let remove = MemberRemoveRequest { id: added.member.expect("the new member").id };
        script.call::<()>(at, "Cluster/MemberRemove", remove).expect("removed");
        assert_eq!(view(&script, distant, |it| it.node.members().len()), 3);
    }
    script
}

fn paused_member_delays_only_one_change() -> Script {
    let mut script = Script::running(Setup::of_size(3));
    let (leader, paused) = (script.leader(), script.followers()[0]);
    script.begin(Fault::Pause(paused));
    let began = clock::now();
    for number in 0..5 {
        add_role(&mut script, leader, &number.to_string());
    }
    assert!(clock::now() - began < Duration::from_secs(2));
    script
}

fn resumed_member_knows_a_cleared_alarm() -> Script {
    let mut script = Script::running(Setup { is_self_healing: false, ..Setup::of_size(3) });
    for (kind, lists) in
        [(AlarmType::Nospace, false), (AlarmType::Corrupt, false), (AlarmType::Nospace, true)]
    {
        let (leader, behind) = (script.leader(), script.followers()[0]);
        alarm(&mut script, leader, AlarmAction::Activate, kind, behind);
        script.begin(Fault::Pause(behind));
        alarm(&mut script, leader, AlarmAction::Deactivate, kind, behind);
        script.end_faults();
        // The member takes the request before it has applied the change.
        script.begin(Fault::SlowDisk(vec![behind], Disks::Both, Duration::from_millis(100)));
        if lists {
            assert_eq!(alarm(&mut script, behind, AlarmAction::Get, kind, behind).alarms, []);
        } else {
            let put = PutRequest { key: kind.as_str_name().into(), ..Default::default() };
            script.call::<()>(behind, "KV/Put", put).expect("the alarm is cleared");
        }
        script.end_faults();
        script.expect_healthy(30);
    }
    script
}

/// Sends `at` a request about the alarm of the member on the server `of`.
fn alarm(
    script: &mut Script,
    at: MachineId,
    action: AlarmAction,
    kind: AlarmType,
    of: MachineId,
) -> AlarmResponse {
    let member_id = view(script, of, |member| member.id());
    let request = AlarmRequest { action: action.into(), alarm: kind.into(), member_id };
    script.call(at, "Maintenance/Alarm", request).expect("there is a quorum")
}

fn add_role(script: &mut Script, at: MachineId, name: &str) {
    let request = AuthRoleAddRequest { name: name.to_owned() };
    script.call::<()>(at, "Auth/RoleAdd", request).expect("a new role");
}

fn view<T>(script: &Script, server: MachineId, read: impl FnOnce(&Member) -> T) -> T {
    script.cluster.servers[server].with_member(read).expect("the member runs")
}
