//! The APIs of features that Trial lacks: delegation tokens (keys 38 to 41) and streams groups (keys 88, 89 and 93). A
//! broker offers them, and rejects each request as Kafka does if the feature is switched off.

use super::{ApiKey, Request, Response};
use crate::era::Release;
use crate::error::ErrorCode;
use std::sync::Arc;

/// The response to a request of any of these APIs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rejection {
    /// Why the request is rejected.
    pub error: ErrorCode,
    /// The user of the connection.
    pub requester: Arc<str>,
}

/// Declares each API in a module of its own. A version is given by the major and minor number of its first release.
macro_rules! disabled_apis {
    ($($module:ident: $api:ident($request:ident, $response:ident) $($major:literal $minor:literal = $version:literal),*;)*) => {
        $(
            #[doc = concat!(stringify!($api), ".")]
            pub mod $module {
                use super::*;

                /// The newest version of each release, from that release on.
                pub const VERSIONS: &[(Release, i16)] = &[$((Release::new($major, $minor, 0), $version)),*];

                /// The request, with the principal that would own a new delegation token, if it names one.
                #[derive(Clone, PartialEq, Eq, Debug)]
                pub struct $request(pub Option<Arc<str>>);

                /// The response.
                #[derive(Clone, PartialEq, Eq, Debug)]
                pub struct $response(pub Rejection);

                small!($request $response);
            }
        )*

        /// Creates a request of one of these APIs.
        pub fn request(api: ApiKey, owner: Option<Arc<str>>) -> Request {
            match api {
                $(ApiKey::$api => $module::$request(owner).into(),)*
                other => unreachable!("{other:?} is not disabled"),
            }
        }

        pub(crate) fn response(api: ApiKey, rejection: Rejection) -> Response {
            match api {
                $(ApiKey::$api => $module::$response(rejection).into(),)*
                other => unreachable!("{other:?} is not disabled"),
            }
        }

        /// Returns the contents of a response of one of these APIs.
        pub fn rejection(response: &Response) -> Option<&Rejection> {
            match response { $(Response::$api(response) => Some(&response.0),)* _ => None }
        }
    };
}

disabled_apis! {
    create_delegation_token: CreateDelegationToken(CreateDelegationTokenRequest, CreateDelegationTokenResponse) 1 1 = 0, 2 0 = 1, 2 4 = 2, 3 3 = 3;
    renew_delegation_token: RenewDelegationToken(RenewDelegationTokenRequest, RenewDelegationTokenResponse) 1 1 = 0, 2 0 = 1, 2 5 = 2;
    expire_delegation_token: ExpireDelegationToken(ExpireDelegationTokenRequest, ExpireDelegationTokenResponse) 1 1 = 0, 2 0 = 1, 2 5 = 2;
    describe_delegation_token: DescribeDelegationToken(DescribeDelegationTokenRequest, DescribeDelegationTokenResponse) 1 1 = 0, 2 0 = 1, 2 5 = 2, 3 3 = 3;
    streams_group_heartbeat: StreamsGroupHeartbeat(StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse) 4 2 = 0, 4 4 = 1;
    streams_group_describe: StreamsGroupDescribe(StreamsGroupDescribeRequest, StreamsGroupDescribeResponse) 4 2 = 0, 4 4 = 1;
    streams_topology_update: StreamsGroupTopologyDescriptionUpdate(StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse) 4 4 = 0;
}
