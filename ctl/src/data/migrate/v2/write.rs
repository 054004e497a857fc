//! Writes the differences to the target. Authentication comes first, so that no key is ever unprotected there.

use backup::progress;
use http::Method;
use serde_json::json;

use super::api::{V2Api, key, record};
use super::contents::{Contents, Key};
use crate::data::migrate::say;
use crate::data::migrate::side::AttemptError;
use crate::process::now_s;
use crate::session::v2::Request;

/// Changes the target from `found` to `wanted`.
pub async fn apply(
    to: &mut V2Api<'_>,
    wanted: &Contents,
    mut found: Contents,
    keeps_passwords: bool,
) -> Result<(), AttemptError> {
    let switch = |method| Request::new(method, "/v2/auth/enable".to_owned());
    users(to, wanted, &found, keeps_passwords).await?;
    if wanted.has_auth && !found.has_auth {
        to.write(switch(Method::PUT)).await?;
        // Enabling auth may have created or changed the guest role.
        let locked_out = |_| AttemptError::fatal("the target rejects the v2 user; check --v2-user");
        found = Contents::read(to).await?.map_err(locked_out)?;
    } else if found.has_auth && !wanted.has_auth {
        say("warning: disabling v2 authentication on the target to match the source")?;
        to.write(switch(Method::DELETE)).await?;
    }
    roles(to, wanted, &found).await?;
    for name in found.users.keys().filter(|name| !wanted.users.contains_key(*name)) {
        to.write(record(Method::DELETE, "users", name)).await?;
    }
    if wanted.is_complete && !wanted.has_auth && !found.is_complete {
        say(
            "note: on etcd, v3 authentication does not protect v2 keys; only v2 authentication does",
        )?;
    }
    keys(to, wanted, found).await
}

/// The v2 API takes no password hash, so a user whose password is unknown gets a random one.
async fn users(
    to: &mut V2Api<'_>,
    wanted: &Contents,
    found: &Contents,
    keeps_passwords: bool,
) -> Result<(), AttemptError> {
    let mut locked = Vec::new();
    for (name, user) in &wanted.users {
        let there = found.users.get(name);
        let differs =
            |hash: &Option<String>| user.hash.is_some() && hash.is_some() && *hash != user.hash;
        let mut body = json!({ "user": name });
        if there.is_none_or(|there| !keeps_passwords && differs(&there.hash)) {
            let login = to.side.session.v2_login.as_ref().filter(|(user, _)| user == name);
            if login.is_none() {
                locked.push(name.as_str());
            }
            let random = || format!("{:x}", rand::random::<u128>());
            body["password"] = login.map_or_else(random, |(_, password)| password.clone()).into();
        }
        match there {
            None => body["roles"] = json!(user.roles),
            Some(there) if there.roles != user.roles => {
                body["grant"] = json!(&user.roles - &there.roles);
                body["revoke"] = json!(&there.roles - &user.roles);
            }
            Some(_) if body.get("password").is_none() => continue,
            Some(_) => {}
        }
        to.write(record(Method::PUT, "users", name).json(&body)).await?;
    }
    if !locked.is_empty() {
        say(&format!(
            "warning: the passwords of the v2 users {locked:?} cannot be copied and are random on the target; set them \
             with ETCDCTL_API=2 quoratectl user passwd"
        ))?;
    }
    Ok(())
}

async fn roles(
    to: &mut V2Api<'_>,
    wanted: &Contents,
    found: &Contents,
) -> Result<(), AttemptError> {
    for (name, _) in found.roles.iter().filter(|(name, it)| wanted.roles.get(*name) != Some(it)) {
        to.write(record(Method::DELETE, "roles", name)).await?;
    }
    let missing = wanted.roles.iter().filter(|(name, it)| found.roles.get(*name) != Some(it));
    for (name, [read, write]) in missing {
        let body =
            json!({ "role": name, "permissions": { "kv": { "read": read, "write": write } } });
        to.write(record(Method::PUT, "roles", name).json(&body)).await?;
    }
    Ok(())
}

async fn keys(to: &mut V2Api<'_>, wanted: &Contents, found: Contents) -> Result<(), AttemptError> {
    let (stale, kept): (Vec<_>, Vec<_>) =
        found.keys.into_iter().partition(|(path, key)| must_delete(path, key, wanted));
    let kept = std::collections::BTreeMap::from_iter(kept);
    let changed =
        wanted.keys.iter().filter(|(path, key)| kept.get(*path).is_none_or(|it| !it.is_like(key)));
    let changed: Vec<_> = changed.collect();
    let bar = progress::things((stale.len() + changed.len()) as u64, "v2 keys");
    for (path, _) in &stale {
        to.write(key(Method::DELETE, path).query("recursive", "true")).await?;
        bar.inc(1);
    }
    for (path, wanted) in &changed {
        // A listing omits hidden directories, so one may exist although it was not found.
        let is_hidden_directory = wanted.value.is_none() && is_hidden(path);
        let exists = kept.contains_key(*path) || (is_hidden_directory && to.has_key(path).await?);
        let mut request = key(Method::PUT, path);
        request = match &wanted.value {
            Some(value) => request.field("value", value),
            None => request.field("dir", "true").field("prevExist", exists.to_string()),
        };
        if let Some(expires_s) = wanted.expires_s {
            request = request.field("ttl", (expires_s - now_s()).max(1).to_string());
        }
        to.write(request).await?;
        bar.inc(1);
    }
    bar.finish_and_clear();
    let indexes = if changed.is_empty() { "" } else { "; the written keys have new indexes" };
    Ok(say(&format!(
        "v2 keys: {}, of which {} written now; {} deleted{indexes}",
        wanted.keys.len(),
        changed.len(),
        stale.len()
    ))?)
}

/// Whether the target's key at `path` must be deleted, with all keys below it, to match the `source`.
fn must_delete(path: &str, in_target: &Key, source: &Contents) -> bool {
    if let Some(in_source) = source.keys.get(path) {
        // A write cannot turn a directory into a value, or a value into a directory.
        return in_source.value.is_some() != in_target.value.is_some();
    }
    if is_hidden(path) && !source.is_complete {
        // The source may have the key without listing it.
        return false;
    }
    true
}

/// Whether the v2 API omits the key from listings.
fn is_hidden(path: &str) -> bool {
    path.contains("/_")
}
