//! Which TLS flags of a member's command line a proxy uses where, and which would have no effect.

use anyhow::bail;
use tls::ClientFiles;

use crate::config::{CertificateSource, Certificates, Config, Side, Url};

/// The files for forwarded requests. As in etcd, those of the client flags, or of the peer flags when
/// the client flags name no certificate. `--peer-auto-tls` says nothing about the members' client
/// ports, so it never turns verification off here: requests carry passwords and tokens.
pub fn for_requests(certificates: &Certificates) -> ClientFiles {
    let (client, peer) = (certificates.client.as_ref(), certificates.peer.as_ref());
    match (client, peer) {
        (Some(client), Some(peer)) if client.shown.is_none() && client.outgoing.is_none() => {
            let ca = client.trusted_ca.clone().or_else(|| peer.trusted_ca.clone());
            ClientFiles { ca, skip_verify: false, ..files(peer) }
        }
        (Some(client), _) => files(client),
        (None, Some(peer)) => ClientFiles { skip_verify: false, ..files(peer) },
        (None, None) => ClientFiles::default(),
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
        Some(CertificateSource::Files(pair)) => Some(pair.clone()),
        _ => None,
    };
    ClientFiles {
        ca: side.trusted_ca.clone(),
        cert_and_key: side.outgoing.clone().or(shown).map(|pair| (pair.cert, pair.key)),
        // Members with --auto-tls have self-signed certificates; a member applies the same rule to peers.
        skip_verify: matches!(side.shown, Some(CertificateSource::Made { .. }))
            && side.trusted_ca.is_none(),
        ..ClientFiles::default()
    }
}

/// Logs what the operator may wrongly expect of the TLS flags.
///
/// # Errors
/// If a flag that restricts clients would have no effect, so that the proxy would forward any client's
/// requests with its own certificate.
pub fn check(config: &Config) -> anyhow::Result<()> {
    let has_tls = config.urls.listen_client.iter().any(Url::speaks_tls);
    if let Some(flag) = config.proxy.client_restriction
        && !has_tls
    {
        bail!(
            "--{flag} has no effect: no URL in --listen-client-urls uses TLS; listen on https:// \
             with --cert-file and --key-file, or remove the flag"
        );
    }
    let client = config.certificates.client.as_ref();
    let has_ca = client.is_some_and(|side| side.trusted_ca.is_some());
    let asks_clients = has_ca || client.is_some_and(|side| side.names_users);
    if let Some(flag) = config.proxy.client_restriction
        && !asks_clients
    {
        bail!("--{flag} has no effect: clients need no certificate; add --trusted-ca-file");
    }
    if has_ca && !has_tls {
        tracing::warn!(
            "--trusted-ca-file only verifies the members; clients of this proxy need no certificate"
        );
    }
    if for_requests(&config.certificates).skip_verify {
        tracing::warn!(
            "with --auto-tls, members' certificates are not verified; to verify them, use \
             --cert-file and --key-file instead"
        );
    }
    if config.certificates.peer.as_ref().is_some_and(|peer| files(peer).skip_verify) {
        tracing::warn!(
            "with --peer-auto-tls, the source of the member list is not verified; to verify it, \
             add --peer-trusted-ca-file"
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn auto_tls(trusted_ca: Option<&str>) -> Option<Side> {
        Some(Side {
            shown: Some(CertificateSource::Made {
                directory: "made".into(),
                hosts: Vec::new(),
                years: 1,
            }),
            outgoing: None,
            trusted_ca: trusted_ca.map(Into::into),
            revoked: None,
            names_users: false,
            is_cert_optional: false,
            checks_origin: true,
            is_required: true,
            policy: tls::Policy::default(),
        })
    }

    #[test]
    fn only_auto_tls_without_a_ca_sends_requests_to_unverified_members() {
        let skips = |client, peer| for_requests(&Certificates { client, peer }).skip_verify;
        assert!(skips(auto_tls(None), None));
        assert!(!skips(auto_tls(Some("ca.pem")), auto_tls(None)));
        assert!(!skips(None, auto_tls(None)));
        assert!(!skips(None, None));
    }

    #[test]
    fn peer_auto_tls_gets_the_member_list_from_self_signed_peers() {
        let files = for_member_list(&Certificates { client: None, peer: auto_tls(None) });
        assert!(files[0].skip_verify);
    }
}
