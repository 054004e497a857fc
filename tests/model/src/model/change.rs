//! Operator changes to relations, options, charms, resources and leadership.

use std::path::Path;

use super::Model;
use super::grow::add_relation;
use crate::charm::{Charm, Role};
use crate::error::{Error, Result};
use crate::server::lock;
use crate::state::{Bag, End, Failure, State};
use crate::{refresh, server, uniter};

impl Model {
    /// `juju integrate app:endpoint app:endpoint`. Endpoints of consumers may have any name.
    pub fn relate(&self, one: &str, other: &str) -> Result<u32> {
        let mut state = lock(&self.state);
        let (one, other) = (end(&state, one)?, end(&state, other)?);
        let interface = |end: &End| {
            state.apps[&end.app]
                .charm
                .as_ref()
                .map(|charm| charm.endpoints[&end.endpoint].1.clone())
        };
        if let (Some(first), Some(second)) = (interface(&one), interface(&other))
            && (first != second || one.role == other.role)
        {
            return Err(Error::new(format!(
                "no relations found between {}:{} and {}:{}",
                one.app, one.endpoint, other.app, other.endpoint
            )));
        }
        Ok(add_relation(&mut state, vec![one, other]))
    }

    /// The number of an application's peer relation.
    pub fn peer_relation(&self, app: &str) -> Option<u32> {
        let state = lock(&self.state);
        let mut relations = state.relations.iter();
        relations.find(|(_, one)| one.is_peer() && one.ends[0].app == app).map(|(id, _)| *id)
    }

    /// The number of the relation between two applications, with or without their endpoints.
    /// Errors when there is none, or more than one.
    pub fn relation(&self, one: &str, other: &str) -> Result<u32> {
        let state = lock(&self.state);
        let text = |end: &End| format!("{}:{}", end.app, end.endpoint);
        let is_meant = |end: &End, word: &str| end.app == word || text(end) == word;
        let others = || {
            state.relations.iter().filter(|(_, relation)| !relation.is_peer() && !relation.is_gone)
        };
        let found: Vec<u32> = others()
            .filter(|(_, relation)| {
                let ends = &relation.ends;
                is_meant(&ends[0], one) && is_meant(&ends[1], other)
                    || is_meant(&ends[1], one) && is_meant(&ends[0], other)
            })
            .map(|(id, _)| *id)
            .collect();
        if let [id] = found[..] {
            return Ok(id);
        }
        let all: Vec<String> = others()
            .map(|(_, relation)| format!("{} {}", text(&relation.ends[0]), text(&relation.ends[1])))
            .collect();
        let count = if found.is_empty() { "no relation" } else { "more than one relation" };
        Err(Error::new(format!("{count} between {one} and {other}; there are: {}", all.join(", "))))
    }

    /// `juju remove-relation`, by the number that [`Model::relate`] returned.
    pub fn remove_relation(&self, relation: u32) -> Result<()> {
        let mut state = lock(&self.state);
        let found = state.relations.get_mut(&relation).filter(|relation| !relation.is_peer());
        found.ok_or_else(|| Error::new(format!("relation {relation} not found")))?.is_dying = true;
        Ok(())
    }

    /// `juju remove-relation --force` or `juju remove-saas --force`: the controller deletes the relation at once, and
    /// `relation-ids` still lists it. No `-broken` hook runs; in Juju 4, most units run the `-departed` hooks. Once the same
    /// endpoints are related again, the old ID leads to the new relation. [`Model::restart_agent`] clears the ID, and
    /// [`Model::remove_relation`] lets the agents notice.
    pub fn force_remove_relation(&self, relation: u32) -> Result<()> {
        let mut state = lock(&self.state);
        let State { relations, units, random, juju, .. } = &mut *state;
        let found = relations.get_mut(&relation).filter(|relation| !relation.is_peer());
        found.ok_or_else(|| Error::new(format!("relation {relation} not found")))?.is_gone = true;
        for scope in units.values_mut().filter_map(|unit| unit.scopes.get_mut(&relation)) {
            if juju.departs_gone_relations() && !random.next().is_multiple_of(4) {
                scope.found_gone = scope.members.keys().cloned().collect();
            }
        }
        Ok(())
    }

    /// `juju config app option=value`. Triggers config-changed, usually twice in Juju 4. If any value is rejected,
    /// nothing changes.
    pub fn set_config(&self, app: &str, config: &[(&str, &str)]) -> Result<()> {
        let mut state = lock(&self.state);
        let found = state.app_mut(app)?;
        let Some(charm) = &found.charm else { return Err(Error::new("a consumer has no options")) };
        let typed = |(option, typed): &(&str, &str)| {
            Ok(((*option).to_owned(), charm.option_value(option, typed)?))
        };
        let values = config.iter().map(typed).collect::<Result<Vec<_>>>()?;
        found.config.extend(values);
        found.reset_unannounced.clear();
        if state.juju.repeats_config_changed() {
            uniter::repeat_config_changed(&mut state, app);
        }
        Ok(())
    }

    /// `juju config app --reset option`. Triggers config-changed, except in Juju 4, where the next hook simply reads
    /// the default.
    pub fn reset_config(&self, app: &str, option: &str) -> Result<()> {
        let mut state = lock(&self.state);
        let is_told = state.juju.notifies_of_config_reset();
        let app = state.app_mut(app)?;
        if !app.charm.as_ref().is_some_and(|charm| charm.options.contains_key(option)) {
            return Err(Error::new(format!("unknown option \"{option}\"")));
        }
        if let (Some(value), false) = (app.config.remove(option), is_told) {
            app.reset_unannounced.insert(option.into(), value);
        }
        Ok(())
    }

    /// `juju refresh --path`: the units get upgrade-charm, config-changed, start.
    pub fn refresh(&self, app: &str, charm: &Path) -> Result<()> {
        self.refresh_with(app, charm, &[])
    }

    /// `juju refresh --path --resource name=file`. A refused refresh changes nothing.
    pub fn refresh_with(
        &self,
        name: &str,
        charm: &Path,
        resources: &[(&str, &Path)],
    ) -> Result<()> {
        let charm = Charm::read(charm)?;
        let mut state = lock(&self.state);
        let old =
            state.app(name)?.charm.as_ref().ok_or_else(|| Error::new("a consumer has no charm"))?;
        if let Some(reason) = refresh::refusal(&state, name, old, &charm, resources) {
            return Err(Error::new(reason));
        }
        let app = state.app_mut(name)?;
        app.resources
            .extend(resources.iter().map(|(name, file)| ((*name).to_owned(), file.into())));
        (app.charm, app.url_revision) = (Some(charm), app.url_revision + 1);
        let is_missed_while_down = state.juju.loses_refreshes();
        announce_upgrade(&mut state, name, is_missed_while_down)
    }

    /// `juju attach-resource`: upgrade-charm follows on the units whose agent runs.
    pub fn attach_resource(&self, app: &str, name: &str, file: &Path) -> Result<()> {
        let mut state = lock(&self.state);
        state.app_mut(app)?.resources.insert(name.into(), file.into());
        announce_upgrade(&mut state, app, true)
    }

    /// `juju model-config juju-http-proxy=...`: `kind` is HTTP, HTTPS, FTP or NO.
    pub fn set_proxy(&self, kind: &str, value: &str) {
        lock(&self.state).proxies.insert(format!("JUJU_CHARM_{kind}_PROXY"), value.into());
    }

    /// `juju model-config http-proxy=...`, which sets the conventional variables: `kind` is HTTP, HTTPS, FTP or NO.
    pub fn set_legacy_proxy(&self, kind: &str, value: &str) {
        let name = format!("{kind}_PROXY");
        lock(&self.state)
            .proxies
            .extend([name.to_lowercase(), name].map(|name| (name, value.into())));
    }

    /// Moves the leadership lease to a unit. Units learn of it through later hooks; from Juju 4 on, the old leader gets
    /// no hook.
    pub fn move_leader(&self, to: &str) -> Result<()> {
        let mut state = lock(&self.state);
        state.unit(to)?;
        server::move_leader(&mut state, to);
        Ok(())
    }

    /// `juju resolved`: runs the failed hook again, or (`retries` false) skips it.
    pub fn resolve(&self, unit: &str, retries: bool) -> Result<()> {
        let mut state = lock(&self.state);
        let Some(failure) = state.unit_mut(unit)?.error.take() else {
            return Err(Error::new(format!("unit \"{unit}\" is not in an error state")));
        };
        if retries {
            state.unit_mut(unit)?.error = Some(Failure { call: failure.call, tries: 0 });
        } else {
            uniter::complete(&mut state, unit, &failure.call, u64::MAX);
        }
        Ok(())
    }

    /// Writes a consumer unit's databag; an empty value deletes.
    pub fn write_databag(&self, relation: u32, unit: &str, values: &[(&str, &str)]) -> Result<()> {
        let mut state = lock(&self.state);
        let writes: Bag =
            values.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let relation = state
            .relations
            .get_mut(&relation)
            .ok_or_else(|| Error::new(format!("relation {relation} not found")))?;
        relation.bags.entry(unit.into()).or_default().apply(&writes);
        Ok(())
    }
}

/// Makes upgrade-charm due. With `is_missed_while_down`, an agent that is down now takes the new state for its own when it
/// starts, unless it has an earlier upgrade to run.
fn announce_upgrade(state: &mut State, app: &str, is_missed_while_down: bool) -> Result<()> {
    let previous = state.app(app)?.charm_revision;
    state.app_mut(app)?.charm_revision = previous + 1;
    for name in state.units_of(app) {
        let is_missed = is_missed_while_down && !state.is_agent_running(&name);
        let unit = state.unit_mut(&name)?;
        if is_missed && unit.charm_revision == previous {
            unit.charm_revision = previous + 1;
        }
    }
    Ok(())
}

fn end(state: &State, text: &str) -> Result<End> {
    let (app, endpoint) = text
        .split_once(':')
        .ok_or_else(|| Error::new(format!("\"{text}\": expected application:endpoint")))?;
    let role = match &state.app(app)?.charm {
        None => Role::Requires,
        Some(charm) => {
            charm
                .endpoints
                .get(endpoint)
                .ok_or_else(|| {
                    Error::new(format!("application \"{app}\" has no \"{endpoint}\" relation"))
                })?
                .0
        }
    };
    Ok(End { app: app.into(), endpoint: endpoint.into(), role })
}
