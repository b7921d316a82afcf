//! The response to a request that the user may not send at all (`AbstractRequest.getErrorResponse`).

use crate::command::OperatorError;
use crate::error::ErrorCode;
use crate::messages::alter_replica_log_dirs::AlterReplicaLogDirsResponse;
use crate::messages::alter_share_group_offsets::AlterShareGroupOffsetsResponse;
use crate::messages::consumer_group_describe::ConsumerGroupDescribeResponse;
use crate::messages::delete_groups::DeleteGroupsResponse;
use crate::messages::delete_share_group_offsets::DeleteShareGroupOffsetsResponse;
use crate::messages::describe_acls::DescribeAclsResponse;
use crate::messages::describe_client_quotas::DescribeClientQuotasResponse;
use crate::messages::describe_configs::DescribeConfigsResponse;
use crate::messages::describe_groups::DescribeGroupsResponse;
use crate::messages::describe_log_dirs::DescribeLogDirsResponse;
use crate::messages::describe_share_group_offsets::DescribeShareGroupOffsetsResponse;
use crate::messages::describe_transactions::DescribeTransactionsResponse;
use crate::messages::describe_user_scram_credentials::DescribeUserScramCredentialsResponse;
use crate::messages::list_config_resources::ListConfigResourcesResponse;
use crate::messages::list_groups::ListGroupsResponse;
use crate::messages::offset_delete::OffsetDeleteResponse;
use crate::messages::share_group_describe::ShareGroupDescribeResponse;
use crate::messages::write_txn_markers::{TxnMarker, WriteTxnMarkersResponse};
use crate::messages::{Request, Response, Route, share_state};

/// Returns the message that Kafka defines for an authorization error.
pub(crate) fn message(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => "Topic authorization failed.",
        ErrorCode::GROUP_AUTHORIZATION_FAILED => "Group authorization failed.",
        ErrorCode::CLUSTER_AUTHORIZATION_FAILED => "Cluster authorization failed.",
        _ => "Authorization failed.",
    }
}

pub(super) fn operator_error(code: ErrorCode) -> OperatorError {
    OperatorError::new(code, message(code))
}

/// Returns the response with the error `code`, or `None` if the broker closes the connection instead. It does so after
/// a Produce request with `acks=0`.
pub(super) fn refusal(request: &Request, version: i16, code: ErrorCode) -> Option<Response> {
    let (api, error) = (request.api(), Some(code));
    let refused = operator_error(code);
    Some(match request {
        _ if matches!(api.route(), Route::ControllerAdmin | Route::RaftAdmin) => {
            api.refused(refused.error, &refused.message)
        }
        Request::DescribeGroups(_) => DescribeGroupsResponse { error, ..Default::default() }.into(),
        Request::ConsumerGroupDescribe(_) => {
            ConsumerGroupDescribeResponse { error: code, is_classic: false, group: None }.into()
        }
        Request::ListGroups(_) => ListGroupsResponse { error, groups: Vec::new() }.into(),
        Request::DeleteGroups(_) => DeleteGroupsResponse { error }.into(),
        Request::OffsetDelete(_) => OffsetDeleteResponse { error, partitions: Vec::new() }.into(),
        Request::DescribeGroupConfigs(_) => DescribeConfigsResponse { results: vec![Err(refused)] }.into(),

        Request::ShareGroupDescribe(_) => ShareGroupDescribeResponse { group: Err(code) }.into(),
        Request::DescribeShareGroupOffsets(_) => {
            DescribeShareGroupOffsetsResponse { partitions: Err(code) }.into()
        }
        Request::AlterShareGroupOffsets(_) => AlterShareGroupOffsetsResponse { partitions: Err(code) }.into(),
        Request::DeleteShareGroupOffsets(_) => DeleteShareGroupOffsetsResponse { topics: Err(code) }.into(),

        Request::DescribeTransactions(_) => DescribeTransactionsResponse { transaction: Err(code) }.into(),
        Request::WriteTxnMarkers(it) => {
            let result = |marker: &TxnMarker| {
                (
                    marker.producer.0,
                    marker.partitions.iter().map(|partition| (*partition, Some(code))).collect(),
                )
            };
            WriteTxnMarkersResponse { markers: it.markers.iter().map(result).collect() }.into()
        }

        Request::AlterReplicaLogDirs(_) => AlterReplicaLogDirsResponse { error }.into(),
        Request::DescribeLogDirs(_) => DescribeLogDirsResponse { directories: Vec::new(), error }.into(),
        Request::DescribeAcls(_) => DescribeAclsResponse::refused(code, message(code)).into(),
        Request::DescribeUserScramCredentials(_) => {
            DescribeUserScramCredentialsResponse { outcome: Err(refused) }.into()
        }
        Request::DescribeClientQuotas(_) => DescribeClientQuotasResponse { outcome: Err(refused) }.into(),
        Request::ListConfigResources(_) => ListConfigResourcesResponse { outcome: Err(refused) }.into(),
        _ => match share_state::calls(request) {
            Some(calls) => share_state::response(api, vec![Err(code); calls.len()]),
            None => request.error_response(code, version)?,
        },
    })
}
