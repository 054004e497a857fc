//! Queries members' state and waits for conditions.

use std::time::{Duration, Instant};

use quorate_tests::{Client, Page, WebRequest, eventually_every, fetch, pb};

use super::Pod;

/// The deadline of every wait. Sized for a busy machine; not a performance target.
const DEADLINE: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Timeout for one request to a member.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Polls until `condition` returns a value.
pub async fn until<T>(what: &str, condition: impl AsyncFnMut() -> Option<T>) -> T {
    eventually_every(POLL_INTERVAL, DEADLINE, what, condition).await
}

/// Asserts that `condition` holds at every poll for this many seconds.
pub async fn holds(seconds: u64, what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let began = Instant::now();
    while began.elapsed().as_secs() < seconds {
        assert!(condition().await, "stopped being true after {:.1?}: {what}", began.elapsed());
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Waits until these pods agree on one of them as leader.
pub async fn leader(pods: &[Pod]) -> Pod {
    until(&format!("{pods:?} have a leader"), async || {
        let mut seen = Vec::new();
        for pod in pods {
            let status = pod.status().await?;
            seen.push((status.header?.member_id, status.leader));
        }
        let leads = |(id, _): &(u64, u64)| seen.iter().all(|(_, leader)| leader == id);
        seen.iter().position(leads).map(|at| pods[at].clone())
    })
    .await
}

/// All but the leader.
pub async fn followers(pods: &[Pod]) -> Vec<Pod> {
    without(pods, &leader(pods).await)
}

pub fn without(pods: &[Pod], one: &Pod) -> Vec<Pod> {
    pods.iter().filter(|&pod| pod != one).cloned().collect()
}

/// Waits until the cluster is exactly these pods, each a ready voter. Returns their member ids.
pub async fn voters(pods: &[Pod]) -> Vec<u64> {
    until(&format!("{pods:?} are the members, and ready voters"), async || {
        let mut ids = Vec::new();
        for pod in pods {
            pod.is_ready().await.then_some(())?;
            ids.push(pod.status().await?.header?.member_id);
        }
        for pod in pods {
            let members = pod.members().await?;
            let all_vote = members.iter().all(|one| !one.is_learner && ids.contains(&one.id));
            (all_vote && members.len() == pods.len()).then_some(())?;
        }
        Some(ids)
    })
    .await
}

impl Pod {
    /// The client URL at the pod's current IP address.
    pub fn client_url(&self) -> String {
        format!("http://{}:{}", self.ip(), self.spec().client_port)
    }

    pub fn client(&self) -> Client {
        Client::new(&self.client_url())
    }

    /// A client that is logged in as root, if the pod has a root password.
    pub async fn session(&self, timeout: Duration) -> Option<Client> {
        let client = self.client().with_timeout(timeout);
        match self.spec().root_password {
            Some(password) => client.logged_in("root", password).await.ok(),
            None => Some(client),
        }
    }

    pub async fn status(&self) -> Option<pb::StatusResponse> {
        self.session(ANSWER_TIMEOUT).await?.status(pb::Empty {}).await.ok()
    }

    /// Waits for a response and returns its header.
    pub async fn header(&self) -> pb::Header {
        until(&format!("{self:?} answers"), async || self.status().await?.header).await
    }

    /// The linearizable member list: none without a quorum.
    pub async fn members(&self) -> Option<Vec<pb::Member>> {
        let request = pb::MemberListRequest { linearizable: true };
        Some(self.session(ANSWER_TIMEOUT).await?.member_list(request).await.ok()?.members)
    }

    /// A page of its metrics port.
    pub async fn get(&self, path: &str) -> Option<Page> {
        let address = format!("{}:{}", self.ip(), self.spec().metrics_port);
        let page = fetch(WebRequest::get(&address, path));
        tokio::time::timeout(ANSWER_TIMEOUT, page).await.ok()?.ok()
    }

    pub async fn is_ready(&self) -> bool {
        self.is_running()
            && self.get("/readyz?exclude=disk_space").await.is_some_and(|page| page.status == 200)
    }

    /// The value of a series, named with its labels if it has any.
    pub async fn metric(&self, series: &str) -> Option<f64> {
        let page = self.get("/metrics").await?.body;
        page.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.parse().ok())
    }
}
