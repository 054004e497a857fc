//! The table `limits`: for each target, its limit as text.

use api::limits::Limit;
use rusqlite::Connection;
use store::Loader;

use super::digest::{self, Digests};
use super::table::Table;
use super::tables::Tables;
use crate::backend::error::damaged;

/// Sets or removes a limit.
pub(crate) fn write(tables: &Tables, limit: &Limit) -> rusqlite::Result<()> {
    let target = limit.target.to_text();
    if limit.is_removal() {
        return tables.remove(Table::LIMIT, &[target.as_str().into()]);
    }
    tables.put(Table::LIMIT, target.as_str().into(), limit.to_text().as_bytes().into())
}

/// Reads the value of a row; `None` when it is damaged.
pub(crate) fn limit(value: &[u8]) -> Option<Limit> {
    Limit::from_text(str::from_utf8(value).ok()?)
}

pub(crate) fn load(
    connection: &Connection,
    loader: &mut Loader,
    found: &mut Digests,
) -> rusqlite::Result<()> {
    digest::check_structure(connection, Table::LIMIT)?;
    Table::LIMIT.each(connection, found, |row| {
        let stored = limit(row.get_ref(1)?.as_blob()?);
        loader.limit(&stored.ok_or_else(|| damaged(1, "a limit is malformed"))?);
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use store::{Change, Options};

    use super::*;
    use crate::backend::Backend;
    use crate::backend::error::BackendError;
    use crate::backend::tests::{batch, directory, open};

    fn loaded(backend: &Backend) -> Vec<String> {
        let store = backend.load(Options::default()).unwrap();
        let limits = store.limits().iter();
        limits.map(|(target, values)| Limit { target: target.clone(), values }.to_text()).collect()
    }

    #[test]
    fn limits_last_through_a_restart_and_are_exported_as_roles() {
        let place = directory();
        let backend = open(&place);
        let changes = ["keys=1/prefix=a", "leases=2/user=b", "keys=3/prefix=a", "/user=b"];
        let changes = changes.map(|text| Change::Limit(Box::new(Limit::from_text(text).unwrap())));
        backend.enqueue(batch(1, changes.to_vec()));
        backend.close();
        drop(backend);

        let backend = open(&place);
        assert_eq!(loaded(&backend), ["keys=3/prefix=a"]);
        let mut roles = Vec::new();
        let note = |name: &str, _: &[u8]| {
            roles.push(name.to_owned());
            Ok::<_, BackendError>(())
        };
        backend.export(None).unwrap().each_role(note).unwrap();
        assert_eq!(roles, ["quorate-limit/0/keys=3/prefix=a"]);
    }
}
