//! Keeps new CA keys out of a directory that git ignores, such as `tls` in a checkout of Quorate.

use std::path::Path;
use std::time::Duration;

use tokio::process::Command;
use tokio::time::timeout;

use super::ca_directory::CaDirectory;

/// git reads only a few files, so it takes longer only on a file system that hangs.
const GIT_TIMEOUT: Duration = Duration::from_secs(10);

/// The risk of creating CAs in the `tls` of `directory`, if git ignores their keys.
///
/// A directory that has a CA is in use, and its unattended renewals must not start to need a confirmation.
pub async fn risk(directory: &Path) -> Option<String> {
    let tls = directory.join("tls");
    if CaDirectory::exists(&tls) || !git_ignores(directory, "tls/ca.key").await {
        return None;
    }
    Some(format!(
        "git ignores the CA keys in {}, so git clean -x would delete them; use a directory outside the checkout \
         (--dir)",
        tls.display()
    ))
}

/// The warning about CAs that have just been created in `tls`, if git ignores their keys.
pub async fn warning(tls: &Path) -> Option<String> {
    if !git_ignores(tls, "ca.key").await {
        return None;
    }
    Some(format!(
        "Warning: git ignores the CA keys in {}, so git clean -x would delete them; move that directory out of \
         the checkout.",
        tls.display()
    ))
}

/// False also without git, and outside a work tree.
async fn git_ignores(directory: &Path, file: &str) -> bool {
    let mut git = Command::new("git");
    git.args(["check-ignore", "--quiet", "--no-index", file]).current_dir(directory);
    let outcome = timeout(GIT_TIMEOUT, git.kill_on_drop(true).output()).await;
    matches!(outcome, Ok(Ok(output)) if output.status.success())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;
    use crate::deploy::tls::pki::Pki;

    /// A work tree with the subdirectory `prod`.
    async fn checkout(ignored: &str) -> TempDir {
        let checkout = TempDir::new().unwrap();
        let init = Command::new("git").arg("init").arg(checkout.path()).output().await.unwrap();
        assert!(init.status.success(), "{init:?}");
        fs::write(checkout.path().join(".gitignore"), ignored).unwrap();
        fs::create_dir(checkout.path().join("prod")).unwrap();
        checkout
    }

    #[tokio::test]
    async fn keys_are_at_risk_whichever_pattern_ignores_them() {
        for pattern in ["/prod/tls", "tls/", "/prod", "*.key"] {
            let checkout = checkout(pattern).await;
            let risk = risk(&checkout.path().join("prod")).await.expect(pattern);
            assert!(risk.contains("prod/tls, so git clean -x would delete them"), "{risk}");
        }
    }

    #[tokio::test]
    async fn keys_that_git_does_not_ignore_need_no_confirmation() {
        let checkout = checkout("/tls\n!*.key").await;
        assert_eq!(risk(&checkout.path().join("prod")).await, None);
        assert_eq!(risk(TempDir::new().unwrap().path()).await, None);
    }

    #[tokio::test]
    async fn ignored_directory_that_is_in_use_needs_no_confirmation() {
        let checkout = checkout("/tls").await;
        assert!(risk(checkout.path()).await.is_some());
        Pki::create(&checkout.path().join("tls"), None).unwrap();
        assert_eq!(risk(checkout.path()).await, None);
    }
}
