//! Runs a case, checks its history and returns its measurements.

use futures::future::join_all;
use quorate_tests::{CALL_TIMEOUT, pb};
use serde_json::{Value, json};

use super::history::{PREFIX, Record, SurvivingWrites};
use super::{Kubelet, Pod, until};

/// How many of the last lines of each log a failure prints, unless `QUORATE_LOG_LINES` says.
const LOG_LINES: usize = 40;

/// Prints the logs when it is dropped by a panic.
struct Logs(Kubelet);

/// Runs a case in the sandbox. Returns its measurements.
pub async fn play(case: impl AsyncFnOnce(Kubelet)) -> Value {
    let kubelet = Kubelet::new();
    let _logs = Logs(kubelet.clone());
    tokio::task::LocalSet::new().run_until(case(kubelet.clone())).await;
    let record = kubelet.0.writer.stop();
    let writes = record.writes().count();
    assert!(writes > 0, "no write was acknowledged: the case must wait for `Kubelet::writes`");
    record.check_order().unwrap();
    until("a member has a quorum, to show that nothing is lost", async || {
        let pods = kubelet.pods();
        let checked = join_all(pods.iter().map(|pod| check_member(pod, &record))).await;
        let may_be_gone = record.successions.last() == Some(&SurvivingWrites::Nothing);
        (checked.contains(&Some(())) || may_be_gone).then_some(())
    })
    .await;
    let clock = kubelet.0.clock.lock();
    let gap = clock.first.and_then(|first| record.longest_gap(first));
    json!({"writes": writes, "gap_s": gap.map(|gap| gap.as_secs_f64()), "times_s": clock.times_s})
}

/// `None` if it has no quorum.
async fn check_member(pod: &Pod, record: &Record) -> Option<()> {
    (pod.is_running() && pod.spec().is_written_to).then_some(())?;
    pod.members().await?;
    let range_end = PREFIX.replace('/', "0").into();
    let request = pb::RangeRequest { key: PREFIX.into(), range_end, ..Default::default() };
    let answer = pod.session(CALL_TIMEOUT).await?.range(request).await.ok()?;
    if let Err(violation) = record.check_stored(answer.header?.cluster_id, &answer.kvs) {
        panic!("{pod:?}: {violation}");
    }
    Some(())
}

impl Drop for Logs {
    fn drop(&mut self) {
        let asked = std::env::var("QUORATE_LOG_LINES").ok().and_then(|lines| lines.parse().ok());
        if asked.is_none() && !std::thread::panicking() {
            return;
        }
        for pod in self.0.pods() {
            let log = pod.whole_log();
            eprintln!("---- {pod:?} at {}, exit code {:?}", pod.ip(), pod.exit_code());
            let earlier = log.lines().count().saturating_sub(asked.unwrap_or(LOG_LINES));
            log.lines().skip(earlier).for_each(|line| eprintln!("{line}"));
        }
    }
}
