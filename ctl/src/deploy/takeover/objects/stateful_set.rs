//! A StatefulSet.

use super::pod::PodSpec;
use super::{Claim, Metadata, StringMap};

pub const ROLLING_UPDATE: &str = "RollingUpdate";
pub const ON_DELETE: &str = "OnDelete";

api_structs! {
    pub struct StatefulSet {
        pub metadata: Metadata,
        pub spec: StatefulSetSpec,
        pub status: StatefulSetStatus,
    }

    pub struct StatefulSetSpec {
        pub replicas: Option<u64>,
        pub service_name: String,
        pub selector: LabelSelector,
        pub template: PodTemplate,
        pub volume_claim_templates: Vec<Claim>,
        pub pod_management_policy: String,
        pub update_strategy: UpdateStrategy,
        pub persistent_volume_claim_retention_policy: ClaimRetention,
    }

    pub struct LabelSelector {
        pub match_labels: StringMap,
    }

    pub struct PodTemplate {
        pub metadata: Metadata,
        pub spec: PodSpec,
    }

    pub struct UpdateStrategy {
        #[serde(rename = "type")]
        pub kind: String,
        pub rolling_update: Option<RollingUpdate>,
    }

    pub struct RollingUpdate {
        pub partition: Option<u64>,
    }

    pub struct ClaimRetention {
        pub when_scaled: String,
    }

    pub struct StatefulSetStatus {
        pub observed_generation: Option<u64>,
        pub ready_replicas: Option<u64>,
        pub updated_replicas: Option<u64>,
        pub current_revision: String,
        pub update_revision: String,
    }
}

impl StatefulSet {
    pub fn pod_spec(&self) -> &PodSpec {
        &self.spec.template.spec
    }

    pub fn replicas(&self) -> u64 {
        self.spec.replicas.unwrap_or(1)
    }

    /// The number of pods that a rolling update leaves alone.
    pub fn partition(&self) -> u64 {
        let rolling_update = self.spec.update_strategy.rolling_update.as_ref();
        rolling_update.and_then(|update| update.partition).unwrap_or(0)
    }
}

impl UpdateStrategy {
    pub fn of(kind: &str) -> Self {
        Self { kind: kind.to_owned(), ..Self::default() }
    }

    pub fn with_partition(partition: u64) -> Self {
        let update = RollingUpdate { partition: Some(partition), ..RollingUpdate::default() };
        Self { rolling_update: Some(update), ..Self::of(ROLLING_UPDATE) }
    }
}
