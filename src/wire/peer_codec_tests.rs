//! Compares the codec with the crate `kafka-protocol`. That crate takes long to compile, so only `.ci/long codec`
//! builds this test, with `--cfg peer_codec`.

use super::codec_tests::{decoded, encoded};
use crate::collections::SortedSet;
use crate::era::RELEASES;
use crate::wire::fuzzing::Random;
use crate::wire::{apis, schema};
use bytes::{Bytes, BytesMut};
use kafka_protocol::messages as theirs;
use kafka_protocol::protocol::{Decodable, Encodable, Request};

/// Decodes a message with `kafka-protocol`, and encodes it again.
fn through<M: Decodable + Encodable>(mut bytes: Bytes, version: i16) -> Result<Bytes, String> {
    let message = M::decode(&mut bytes, version).map_err(|error| error.to_string())?;
    let mut again = BytesMut::new();
    message.encode(&mut again, version).map_err(|error| error.to_string())?;
    Ok(again.freeze())
}

type Through = fn(Bytes, i16) -> Result<Bytes, String>;

/// Returns an API's key, the versions that the crate `kafka-protocol` supports, and the functions that decode and
/// re-encode its request and its response ([`through`]).
fn api<R: Request>() -> (i16, std::ops::RangeInclusive<i16>, [Through; 2]) {
    (R::KEY, R::VERSIONS.min..=R::VERSIONS.max, [through::<R>, through::<R::Response>])
}

#[test]
fn kafka_protocol_reads_random_messages_and_writes_the_same_bytes() {
    macro_rules! apis {
        ($($request:ident)*) => { [$(api::<theirs::$request>()),*] };
    }
    let all = apis! {
        ProduceRequest FetchRequest ListOffsetsRequest MetadataRequest OffsetCommitRequest OffsetFetchRequest
        FindCoordinatorRequest JoinGroupRequest HeartbeatRequest LeaveGroupRequest SyncGroupRequest
        DescribeGroupsRequest ListGroupsRequest ApiVersionsRequest CreateTopicsRequest DeleteTopicsRequest
        DeleteRecordsRequest InitProducerIdRequest OffsetForLeaderEpochRequest AddPartitionsToTxnRequest
        AddOffsetsToTxnRequest EndTxnRequest TxnOffsetCommitRequest DescribeAclsRequest DescribeConfigsRequest
        AlterConfigsRequest DescribeLogDirsRequest CreatePartitionsRequest DeleteGroupsRequest
        ElectLeadersRequest IncrementalAlterConfigsRequest AlterPartitionReassignmentsRequest
        ListPartitionReassignmentsRequest OffsetDeleteRequest DescribeClusterRequest DescribeProducersRequest
        DescribeTransactionsRequest ListTransactionsRequest ConsumerGroupDescribeRequest
        DescribeTopicPartitionsRequest SaslHandshakeRequest ConsumerGroupHeartbeatRequest
        ShareGroupHeartbeatRequest ShareGroupDescribeRequest ShareFetchRequest ShareAcknowledgeRequest
        DescribeShareGroupOffsetsRequest AlterShareGroupOffsetsRequest DeleteShareGroupOffsetsRequest
        WriteTxnMarkersRequest InitializeShareGroupStateRequest ReadShareGroupStateRequest WriteShareGroupStateRequest
        DeleteShareGroupStateRequest ReadShareGroupStateSummaryRequest AlterReplicaLogDirsRequest
        ListConfigResourcesRequest DescribeClientQuotasRequest AlterClientQuotasRequest DescribeQuorumRequest
        UpdateFeaturesRequest AddRaftVoterRequest RemoveRaftVoterRequest UnregisterBrokerRequest SaslAuthenticateRequest
        DescribeUserScramCredentialsRequest AlterUserScramCredentialsRequest CreateDelegationTokenRequest
        RenewDelegationTokenRequest ExpireDelegationTokenRequest DescribeDelegationTokenRequest CreateAclsRequest
        DeleteAclsRequest
    };
    let offered = apis::offered(*RELEASES.last().unwrap(), false).map(|(api, _)| api.key);
    // The crate `kafka-protocol` does not have these APIs.
    let is_theirs = |api: &crate::messages::ApiKey| {
        !api.name().starts_with("Streams") && api.name() != "UnregisterController"
    };
    let offered = offered.filter(is_theirs).map(|api| api.key());
    assert_eq!(offered.collect::<SortedSet<_>>(), all.iter().map(|(key, ..)| *key).collect());
    let mut random = Random::new(0);
    for (key, versions, codecs) in all {
        for (message, through) in schema::of(key).unwrap().iter().zip(codecs) {
            for version in versions.clone().flat_map(|version| [version; 20]) {
                let fields = random.any_struct(&message.fields, version);
                let bytes = encoded(message, version, &fields);
                assert!(decoded(message, version, &bytes) == fields, "{} v{version}", message.name);
                let again = through(bytes.clone(), version).map(|again| again == bytes);
                assert_eq!(again, Ok(true), "{} v{version}: {:.2000}", message.name, format!("{fields:?}"));
            }
        }
    }
}
