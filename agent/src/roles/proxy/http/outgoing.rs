//! Which TLS flags of a member's command line a proxy uses where, and which would have no effect.

use anyhow::bail;
use tls::ClientFiles;

use crate::config::{Certificates, Config, Shown, Side, Url};

/// The files for forwarded requests. As in etcd, those of the client flags, or of the peer flags when
/// the client flags name no certificate.
pub fn for_requests(certificates: &Certificates) -> ClientFiles {
    let (client, peer) = (certificates.client.as_ref(), certificates.peer.as_ref());
    match (client, peer) {
        (Some(client), Some(peer)) if client.shown.is_none() && client.outgoing.is_none() => {
            let ca = client.trusted_ca.clone().or_else(|| peer.trusted_ca.clone());
            ClientFiles { ca, skip_verify: false, ..files(peer) }
        }
        _ => client.or(peer).map(files).unwrap_or_default(),
    }
}

/// The files to try, in order, when asking for the member list. Peer URLs need the peer flags, but
/// our members name their client URLs as the places to ask next.
pub fn for_member_list(certificates: &Certificates) -> Vec<ClientFiles> {
    let mut all = Vec::from_iter(certificates.peer.as_ref().map(files));
    all.push(for_requests(certificates));
    all.dedup();
    all
}

fn files(side: &Side) -> ClientFiles {
    let shown = match &side.shown {
        Some(Shown::Files(pair)) => Some(pair.clone()),
        _ => None,
    };
    ClientFiles {
        ca: side.trusted_ca.clone(),
        cert_and_key: side.outgoing.clone().or(shown).map(|pair| (pair.cert, pair.key)),
        // Members with --auto-tls have self-signed certificates; a member applies the same rule to peers.
        skip_verify: matches!(side.shown, Some(Shown::Made { .. })) && side.trusted_ca.is_none(),
        ..ClientFiles::default()
    }
}

/// Logs what the operator may wrongly expect of the TLS flags.
///
/// # Errors
/// When a flag that restricts clients restricts nobody. The proxy would pass everybody on with its own
/// certificate.
pub fn check(config: &Config) -> anyhow::Result<()> {
    let has_tls = config.urls.listen_client.iter().any(Url::speaks_tls);
    if let Some(flag) = config.proxy.client_restriction.filter(|_| !has_tls) {
        bail!(
            "--{flag} has no effect: no URL in --listen-client-urls uses TLS; listen on https:// \
             with --cert-file and --key-file, or remove the flag"
        );
    }
    let client = config.certificates.client.as_ref();
    let has_ca = client.is_some_and(|side| side.trusted_ca.is_some());
    let asks_clients = has_ca || client.is_some_and(|side| side.names_users);
    if let Some(flag) = config.proxy.client_restriction.filter(|_| !asks_clients) {
        bail!("--{flag} has no effect: clients need no certificate; add --trusted-ca-file");
    }
    if has_ca && !has_tls {
        tracing::warn!(
            "--trusted-ca-file only verifies the members; clients of this proxy need no certificate"
        );
    }
    if for_member_list(&config.certificates).iter().any(|files| files.skip_verify) {
        tracing::warn!(
            "with --auto-tls or --peer-auto-tls, members' certificates are not verified"
        );
    }
    Ok(())
}
