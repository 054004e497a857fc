//! Permissions: ranges of keys, as they are typed and printed.

use std::ffi::OsString;
use std::io::{self, Write};

use api::authpb::Permission;
use api::authpb::permission::Type;
use bytes::Bytes;
use clap::Args;

use crate::flags::{bytes, wrong};
use crate::model::failure::Failure;
use crate::model::ranges;

/// A role, and a range of keys.
#[derive(Args, Debug)]
pub struct Keys {
    #[arg(hide = true)]
    words: Vec<OsString>,
    /// Apply to all keys with this prefix
    #[arg(long)]
    prefix: bool,
    /// Apply to all keys greater than or equal to the key
    #[arg(long)]
    from_key: bool,
}

impl Keys {
    /// Parses the arguments of `grant-permission` into the role and the permission.
    pub fn granted(mut self) -> Result<(String, Permission), Failure> {
        let need = "role grant command requires role name, permission type, and key [endkey] as its argument";
        if self.words.len() < 3 {
            return Err(wrong(need));
        }
        let kind = self.words.remove(1).to_string_lossy().into_owned();
        let found = Type::from_str_name(&kind.to_uppercase()).ok_or_else(|| {
            wrong(format!("invalid permission type: {kind} (read, write or readwrite)"))
        })?;
        let (role, key, range_end) = self.range()?;
        Ok((role, Permission { perm_type: found.into(), key, range_end }))
    }

    /// The key as it was typed.
    pub fn typed(&self) -> Bytes {
        self.words.get(1).cloned().map(bytes).unwrap_or_default()
    }

    /// Parses the arguments of `revoke-permission` into the role, key and range end.
    pub fn revoked(self) -> Result<(String, Bytes, Bytes), Failure> {
        let need =
            "role revoke-permission command requires role name and key [endkey] as its argument";
        if self.words.len() < 2 {
            return Err(wrong(need));
        }
        self.range()
    }

    fn range(self) -> Result<(String, Bytes, Bytes), Failure> {
        let mut words = self.words.into_iter();
        let role = words.next().expect("the argument count was checked").into_string();
        let role = role.map_err(|_| wrong("role names must be valid UTF-8"))?;
        let mut keys = words.map(bytes);
        let (key, end) = (keys.next().expect("the argument count was checked"), keys.next());
        if self.prefix && self.from_key {
            return Err(wrong("--from-key and --prefix flags are mutually exclusive"));
        }
        if (self.prefix || self.from_key) && end.is_some() && !key.is_empty() {
            let flag = if self.prefix { "--prefix" } else { "--from-key" };
            return Err(wrong(format!("unexpected endkey argument with {flag} flag")));
        }
        let range = if self.prefix {
            ranges::prefixed(key)
        } else if self.from_key {
            ranges::from(key)
        } else if key.is_empty() {
            // etcdctl reads the empty key as the smallest key, and ignores an end after it.
            (Bytes::from_static(b"\0"), Bytes::new())
        } else {
            (key, end.unwrap_or_default())
        };
        Ok((role, range.0, range.1))
    }
}

/// The confirmation message of `revoke-permission`.
pub fn revoked_text(role: &str, key: &[u8], end: &[u8]) -> String {
    let (key, end) = (String::from_utf8_lossy(key), String::from_utf8_lossy(end));
    match &*end {
        "" => format!("Permission of key {key} is revoked from role {role}"),
        "\0" => format!("Permission of range [{key}, <open ended> is revoked from role {role}"),
        end => format!("Permission of range [{key}, {end}) is revoked from role {role}"),
    }
}

/// What a role may read, and what it may write.
pub fn describe(out: &mut dyn Write, role: &str, permissions: &[Permission]) -> io::Result<()> {
    writeln!(out, "Role {role}")?;
    for (title, kind) in [("KV Read:", Type::Read), ("KV Write:", Type::Write)] {
        writeln!(out, "{title}")?;
        let allowed = permissions
            .iter()
            .filter(|permission| [kind, Type::Readwrite].contains(&permission.perm_type()));
        for permission in allowed {
            range(out, &permission.key, &permission.range_end)?;
        }
    }
    Ok(())
}

fn range(out: &mut dyn Write, key: &[u8], end: &[u8]) -> io::Result<()> {
    let parts: &[&[u8]] = match end {
        b"" => &[b"\t", key],
        b"\0" => &[b"\t[", key, b", <open ended>"],
        _ => &[b"\t[", key, b", ", end, b")"],
    };
    out.write_all(&parts.concat())?;
    if !key.is_empty() && !end.is_empty() && ranges::after(key) == end {
        out.write_all(&[b" (prefix ", key, b")"].concat())?;
    }
    out.write_all(b"\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_formatted_by_their_range_end() {
        let grant = |kind: Type, key: &'static str, end: &'static str| Permission {
            perm_type: kind.into(),
            key: key.into(),
            range_end: end.into(),
        };
        let all = [
            grant(Type::Read, "a", ""),
            grant(Type::Write, "b", "c"),
            grant(Type::Readwrite, "z", "\0"),
        ];
        let mut out = Vec::new();
        describe(&mut out, "r", &all).unwrap();
        let expected = "Role r\nKV Read:\n\ta\n\t[z, <open ended>\n\
            KV Write:\n\t[b, c) (prefix b)\n\t[z, <open ended>\n";
        assert_eq!(String::from_utf8(out).unwrap(), expected);
    }
}
