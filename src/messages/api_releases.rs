//! The names and the versions that an API has in each Kafka release.

use super::ApiKey;
use crate::era::{Era, Release};

impl ApiKey {
    /// Returns all names that Kafka has used for this API, each with the first release that uses the name. Returns an
    /// empty list if the API was never renamed.
    fn names(self) -> &'static [(Release, &'static str)] {
        // KIP-704 renamed AlterIsr to AlterPartition.
        const ALTER_PARTITION: &[(Release, &str)] =
            &[(Release::FIRST, "AlterIsr"), (Release::new(3, 2, 0), "AlterPartition")];
        // KIP-98, which added transaction coordinators, renamed GroupCoordinator to FindCoordinator.
        const FIND_COORDINATOR: &[(Release, &str)] =
            &[(Release::FIRST, "GroupCoordinator"), (Release::new_0(11, 0, 0), "FindCoordinator")];
        match self {
            ApiKey::AlterPartition => ALTER_PARTITION,
            ApiKey::FindCoordinator => FIND_COORDINATOR,
            _ => &[],
        }
    }

    /// Returns the name of the API in a release. AlterPartition was called AlterIsr up to 3.1, and FindCoordinator was
    /// called GroupCoordinator up to 0.10.2.
    pub fn name_in(self, era: &Era) -> &'static str {
        era.release.look_up(self.names()).copied().unwrap_or(self.name())
    }

    /// Returns the API with this current or former name.
    pub fn called(name: &str) -> Option<ApiKey> {
        let is = |api: &ApiKey| api.name() == name || api.names().iter().any(|(_, old)| *old == name);
        ApiKey::ALL.iter().copied().find(is)
    }

    /// Returns whether the API is used only in ZooKeeper clusters, and so was removed in 4.0.
    pub(super) fn is_zookeeper_only(self) -> bool {
        matches!(
            self,
            ApiKey::LeaderAndIsr
                | ApiKey::StopReplica
                | ApiKey::UpdateMetadata
                | ApiKey::ControlledShutdown
                | ApiKey::ZooKeeper
        )
    }

    /// Returns the oldest version of this API that a Kafka release supports. The release must have the API. Kafka 4.0
    /// removed many API versions that only releases before 2.1 need (KIP-896).
    #[inline]
    pub fn oldest_version(self, release: Release) -> i16 {
        const V4: Release = Release::new(4, 0, 0);
        let versions: &[(Release, i16)] = match self {
            ApiKey::Produce => &[(V4, 3)],
            ApiKey::Fetch => &[(V4, 4)],
            ApiKey::ListOffsets | ApiKey::OffsetFetch | ApiKey::DeleteTopics => &[(V4, 1)],
            ApiKey::WriteTxnMarkers | ApiKey::AlterReplicaLogDirs => &[(V4, 1)],
            ApiKey::OffsetCommit | ApiKey::CreateTopics => &[(V4, 2)],
            ApiKey::DescribeAcls | ApiKey::DescribeConfigs | ApiKey::DescribeLogDirs => &[(V4, 1)],
            ApiKey::CreateAcls | ApiKey::DeleteAcls => &[(V4, 1)],
            ApiKey::CreateDelegationToken | ApiKey::RenewDelegationToken => &[(V4, 1)],
            ApiKey::ExpireDelegationToken | ApiKey::DescribeDelegationToken => &[(V4, 1)],
            ApiKey::OffsetsForLeaderEpoch | ApiKey::AlterPartition => &[(V4, 2)],
            ApiKey::JoinGroup => &[(V4, 2), (Release::new(4, 0, 1), 0)],
            ApiKey::ShareGroupHeartbeat | ApiKey::ShareGroupDescribe => &[(V4, 1)],
            ApiKey::ShareFetch | ApiKey::ShareAcknowledge => &[(V4, 1)],
            ApiKey::ControlledShutdown => &[(Release::FIRST, 1), (Release::new(1, 0, 0), 0)],
            _ => &[],
        };
        release.look_up(versions).copied().unwrap_or(0)
    }

    /// Returns the newest version of this API that both the local Kafka release and the peer's release support. Returns
    /// `None` if they have no version in common.
    pub fn version(self, own: &Era, peer: &Era) -> Option<i16> {
        let mut newest = self.newest_version(own.release)?;
        let mut oldest = self.oldest_version(own.release);
        if peer.release != own.release {
            newest = newest.min(self.newest_version(peer.release)?);
            oldest = oldest.max(self.oldest_version(peer.release));
        }
        (oldest <= newest).then_some(newest)
    }
}
