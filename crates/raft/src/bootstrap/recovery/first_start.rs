//! Between a recovery and the first start of the recovered member, the lost members may come back with their data.
//! As a quorum of the old cluster they then accept writes, and the recovered member would tell them to stop.

use std::collections::BTreeSet;

use futures::future::join_all;
use host::task::blocking;
use storage::DataDir;

use crate::bootstrap::config::Config;
use crate::bootstrap::start::StartError;
use crate::model::url::PeerAddress;
use crate::peer::discover_at;

/// Rejects the first start while the old cluster has a quorum: an operator must choose between the two clusters.
///
/// # Errors
/// If the old cluster has a quorum, or the directory cannot be read or written.
pub(crate) async fn check_parent(config: &Config) -> Result<(), StartError> {
    let Some(parent) = blocking(|| DataDir::parent(&config.data_dir))? else { return Ok(()) };
    let dialer = config.dialer();
    let asked = parent.peer_urls.iter().filter_map(|url| PeerAddress::parse(url));
    let asked = asked.map(async |at| discover_at(&dialer, &at).await.ok());
    let found = join_all(asked).await.into_iter().flatten();
    let found = found.filter(|it| it.cluster == parent.cluster && !it.members.is_empty());
    let running: BTreeSet<_> = found.filter_map(|it| Some(it.responder?.member)).collect();
    if 2 * running.len() > parent.peer_urls.len() + 1 {
        return Err(StartError::OriginalClusterRunning { running: running.len() });
    }
    Ok(blocking(|| DataDir::forget_parent(&config.data_dir))?)
}
