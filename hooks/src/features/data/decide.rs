//! Pure functions that decide where the member's data goes, whether its storage is present, and who owns the data found
//! there.

use crate::model::data::{DataDir, DataDirClaim, DataLocation, Disk, Owner, Storage};
use crate::model::facts::Facts;
use crate::model::status::DataText;

/// Chooses the data location. Existing data is never moved or replaced, because an empty directory would lose the
/// member's identity.
pub(crate) fn decide(facts: &Facts) -> DataLocation {
    let token = facts.peer.as_ref().and_then(|peer| peer.app("token")).unwrap_or_default();
    let local = &facts.local;
    let noted = facts.stored.data_dir.as_ref();
    let is_local = noted == Some(&local.path);
    if is_local && local.has_member {
        return claim(facts, local, token);
    }
    match &facts.storage {
        Storage::Attached(disk) if is_storage_present(facts, disk) => {
            claim(facts, &disk.data, token)
        }
        Storage::Attached(disk) => {
            let text = DataText::NotMounted { storage: &disk.id, location: &disk.location };
            DataLocation::Waiting(text.to_string())
        }
        Storage::Attaching(id) => {
            DataLocation::Waiting(DataText::Attaching { storage: id }.to_string())
        }
        Storage::None => match noted {
            Some(_) if !is_local => {
                let text = DataText::Detached { unit: &facts.unit };
                DataLocation::Missing(text.to_string())
            }
            _ => claim(facts, local, token),
        },
    }
}

/// False if the location is only an empty mount point. A missing mount does not prove that: in a container that cannot
/// mount, the directory itself is the storage. The owner marker decides then, because it exists only on the storage.
fn is_storage_present(facts: &Facts, disk: &Disk) -> bool {
    if disk.is_mounted {
        return true;
    }
    let stored = &facts.stored;
    let was_used_before = stored.data_dir.as_ref() == Some(&disk.data.path);
    if !was_used_before {
        return true;
    }
    if stored.is_marked {
        return disk.data.has_mark;
    }
    // For units from before owner markers, the member directory serves as the marker, once a member has run.
    if stored.running.is_none() {
        return true;
    }
    disk.data.has_member
}

fn claim(facts: &Facts, data: &DataDir, token: &str) -> DataLocation {
    let owner = Owner {
        model: facts.model.uuid.clone(),
        model_name: facts.model.name.clone(),
        application: facts.unit.app().to_owned(),
        token: token.to_owned(),
    };
    let is_foreign = data.has_contents && !is_own(facts, data, &owner);
    DataLocation::Ready(Box::new(DataDirClaim { data: data.clone(), owner, is_foreign }))
}

/// True if the directory holds this application's data. The directory in this unit's stored state counts, unless
/// another application has used the storage since.
fn is_own(facts: &Facts, data: &DataDir, own: &Owner) -> bool {
    let is_noted = facts.stored.data_dir.as_ref() == Some(&data.path);
    if let Some(found) = &data.owner {
        if found.token == own.token {
            return true;
        }
        // While this unit exists, no other application in its model has the same name.
        let has_own_name = found.model == own.model && found.application == own.application;
        return is_noted && has_own_name;
    }
    // Storage that was last used before owner markers existed.
    if is_noted {
        return true;
    }
    let Some(own_cluster_id) = facts.peer.as_ref().and_then(|peer| peer.cluster_id()) else {
        return false;
    };
    data.cluster_id.as_deref() == Some(own_cluster_id)
}
