//! The five APIs with which brokers use a share coordinator (keys 83 to 87). A request has calls of its own kind, for
//! any number of share-partitions, and the response has a result for each call.

use super::{ApiKey, Request, Response};
use crate::common::share::{SharePartitionKey, StoredState};
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::LeaderEpoch;

/// What a broker asks of the share coordinator for one share-partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StateCall {
    /// Replaces the state with an empty one.
    Initialize {
        /// The new state epoch.
        state_epoch: i32,
        /// The start offset, if it is known.
        start: Option<i64>,
        /// Whether an operator has asked for this. Kafka's request does not say so, and no release's behaviour
        /// depends on it.
        is_reset: bool,
    },
    /// Returns the state, and fences the leaders of earlier epochs.
    Read(LeaderEpoch),
    /// Merges a leader's change into the state.
    Write(StoredState),
    /// Deletes the state.
    Delete,
    /// Returns the state without its batches.
    Summarize,
}

/// The calls of one request, each for one share-partition.
pub type StateCalls = Vec<(SharePartitionKey, StateCall)>;

/// The result of a call. Only [`StateCall::Read`] and [`StateCall::Summarize`] return a state.
pub type StateResult = Result<Option<StoredState>, ErrorCode>;

const FIRST: (Release, i16) = (Release::new(4, 1, 0), 0);

/// The first version of WriteShareGroupState with the number of finished records.
const HAS_FINISHED: (Release, i16) = (Release::new(4, 2, 0), 1);

macro_rules! state_apis {
    ($($module:ident: $api:ident($request:ident, $response:ident) for $call:pat, $versions:expr;)*) => {
        $(
            /// The messages of one API of the share coordinator.
            pub mod $module {
                use super::*;

                /// Pairs of a Kafka release and the newest version of this API that it supports.
                pub const VERSIONS: &[(Release, i16)] = $versions;

                /// The request, with its calls.
                #[derive(Clone, PartialEq, Eq, Debug)]
                pub struct $request(pub StateCalls);

                /// The response, with a result for each call.
                #[derive(Clone, PartialEq, Eq, Debug)]
                pub struct $response(pub Vec<StateResult>);

                impl crate::messages::Message for $request {
                    fn for_version(self, version: i16) -> Self {
                        $request(for_version(self.0, version))
                    }

                    fn wire_size(&self) -> u64 {
                        let batches = |call: &StateCall| if let StateCall::Write(it) = call { it.batches.len() } else { 0 };
                        self.0.iter().map(|(key, call)| (56 + key.group.len() + 20 * batches(call)) as u64).sum()
                    }
                }

                impl crate::messages::Message for $response {
                    fn wire_size(&self) -> u64 {
                        let batches = self.0.iter().flatten().flatten().map(|state| state.batches.len());
                        (48 * self.0.len() + 20 * batches.sum::<usize>()) as u64
                    }
                }
            }
        )*

        impl StateCall {
            pub(crate) fn api(&self) -> ApiKey {
                match self { $($call => ApiKey::$api,)* }
            }
        }

        /// Builds the request for calls of this API.
        pub(crate) fn request(api: ApiKey, calls: StateCalls) -> Request {
            match api {
                $(ApiKey::$api => $module::$request(calls).into(),)*
                other => unreachable!("{other:?} is not an API of the share coordinator"),
            }
        }

        /// Builds the response to a request of this API.
        pub(crate) fn response(api: ApiKey, results: Vec<StateResult>) -> Response {
            match api {
                $(ApiKey::$api => $module::$response(results).into(),)*
                other => unreachable!("{other:?} is not an API of the share coordinator"),
            }
        }

        /// Returns the calls of a request, if it is for a share coordinator.
        pub fn calls(request: &Request) -> Option<&StateCalls> {
            match request { $(Request::$api(request) => Some(&request.0),)* _ => None }
        }

        /// Returns the results of a response, if it is from a share coordinator.
        pub fn results(response: &Response) -> Option<&[StateResult]> {
            match response { $(Response::$api(response) => Some(&response.0),)* _ => None }
        }
    };
}

state_apis! {
    initialize_share_group_state: InitializeShareGroupState(InitializeShareGroupStateRequest, InitializeShareGroupStateResponse)
        for StateCall::Initialize { .. }, &[FIRST];
    read_share_group_state: ReadShareGroupState(ReadShareGroupStateRequest, ReadShareGroupStateResponse)
        for StateCall::Read(_), &[FIRST];
    write_share_group_state: WriteShareGroupState(WriteShareGroupStateRequest, WriteShareGroupStateResponse)
        for StateCall::Write(_), &[FIRST, HAS_FINISHED];
    delete_share_group_state: DeleteShareGroupState(DeleteShareGroupStateRequest, DeleteShareGroupStateResponse)
        for StateCall::Delete, &[FIRST];
    read_share_group_state_summary: ReadShareGroupStateSummary(ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse)
        for StateCall::Summarize, &[FIRST, HAS_FINISHED];
}

fn for_version(mut calls: StateCalls, version: i16) -> StateCalls {
    for (_, call) in &mut calls {
        if let StateCall::Write(change) = call {
            change.finished.take_if(|_| version < HAS_FINISHED.1);
        }
    }
    calls
}
