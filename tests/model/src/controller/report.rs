//! The output of `juju status`, `show-unit` and `debug-log`. Like Juju, it omits empty fields.

use serde_json::{Value, json};

use crate::error::Result;
use crate::journal::End;
use crate::model::Model;
use crate::random::Random;
use crate::server::lock;
use crate::state::{State, Status, app_of, dashed};
use crate::status::{ModelStatus, UnitStatus};
use crate::uniter;
use crate::wire::Answer;

/// Fields of `cmd/juju/status/formatted.go`.
pub(super) fn status(model: &Model) -> Answer {
    let mut state = lock(&model.state);
    uniter::tidy(&mut state);
    let (status, mut apps) = (ModelStatus::of(&state), json!({}));
    for (name, app) in &status.apps {
        apps[name] = json!({"application-status": shown(&app.status)});
    }
    for (name, unit) in &status.units {
        let Some(machine) = unit.machine else { continue };
        let workload = if unit.is_up { shown(&unit.status) } else { json!({"current": "unknown"}) };
        let mut fields = json!({
            "workload-status": workload,
            "juju-status": {"current": agent_status(&state, name, unit)},
            "machine": machine.to_string(),
            "public-address": unit.address,
        });
        if !unit.ports.is_empty() {
            fields["open-ports"] = json!(unit.ports);
        }
        apps[app_of(name)]["units"][name] = fields;
    }
    Answer::printing(format!("{}\n", json!({"applications": apps})))
}

/// A real agent is still `idle` until it learns of a pending hook.
fn agent_status(state: &State, name: &str, unit: &UnitStatus) -> &'static str {
    if !unit.is_up {
        return "lost";
    }
    let has_pending_hook = uniter::next(state, &mut Random::new(0), name).is_some();
    if has_pending_hook || !unit.running.is_empty() { "executing" } else { "idle" }
}

fn shown(status: &Status) -> Value {
    if status.message.is_empty() {
        return json!({"current": status.status});
    }
    json!({"current": status.status, "message": status.message})
}

/// Fields of `cmd/juju/application/showunit.go`: what the units of other applications publish to this unit.
pub(super) fn unit(model: &Model, unit: &str) -> Result<Answer> {
    let state = lock(&model.state);
    state.unit(unit)?;
    let mut relations = Vec::new();
    for relation in state.relations.values() {
        let Some(own) = relation.end(app_of(unit)) else { continue };
        let Some(other) = relation.ends.iter().find(|end| end.app != own.app) else { continue };
        let mut fields = json!({"endpoint": own.endpoint, "related-endpoint": other.endpoint});
        for name in relation.in_scope.iter().filter(|name| app_of(name) == other.app) {
            let data = relation.bags.get(name).map(|bag| bag.values.clone()).unwrap_or_default();
            fields["related-units"][name] = json!({"in-scope": true, "data": data});
        }
        relations.push(fields);
    }
    let fields = if relations.is_empty() { json!({}) } else { json!({"relation-info": relations}) };
    Ok(Answer::printing(format!("{}\n", json!({ unit: fields }))))
}

/// The line that `uniter/operation/runhook.go` logs for each failed hook. The journal has no times.
pub(super) fn failed_hooks(model: &Model) -> Answer {
    let mut log = String::new();
    for entry in model.journal() {
        if let End::Failed(why) | End::Refused(why) = &entry.end {
            log += &format!(
                "unit-{}: 00:00:00 ERROR juju.worker.uniter.operation hook {:?} (via explicit, bespoke hook script) failed: {why}\n",
                dashed(&entry.unit),
                entry.hook
            );
        }
    }
    Answer::printing(log)
}
