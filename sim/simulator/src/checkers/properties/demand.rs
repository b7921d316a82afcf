//! What a contract requires of the response to a request.

use crate::checkers::findings::{Breach, Context, Property, report};
use crate::history::observation::exchange::Exchange;
use kafka::error::ErrorCode;
use kafka::group::metadata::CommittedRecord;
use kafka::ids::{Offset, ProducerIdAndEpoch, TopicPartition};
use kafka::messages::Response;

/// What a contract requires of a response.
#[derive(Clone, PartialEq, Debug)]
pub enum Required {
    /// An error. The server decides when the request arrives.
    Refusal,
    /// An error, if the reason still holds when the response leaves. The server may decide at any time until then.
    RefusalWhileUnchanged,
    /// An error or a diverging epoch in a Fetch response, if the reason still holds when that leaves.
    RefusalOrDivergence,
    /// A Vote response that does not grant the vote.
    NoVote,
    /// The same, if the reason still holds when the response leaves. A voter first handles its expired timers.
    NoVoteWhileUnchanged,
    /// None of these errors, if the response is immediate.
    NoneOf(&'static [ErrorCode]),
    /// This offset in a successful ListOffsets response, if it is immediate.
    Listed(Offset),
    /// At least this low watermark in a successful DeleteRecords response.
    DeletedBelow(Offset),
    /// A producer id and epoch that fence these, in a successful InitProducerId response.
    Successor(ProducerIdAndEpoch),
    /// The offset of this commit in a successful OffsetFetch response, if it is still the latest.
    Committed(Option<CommittedRecord>),
    /// An error in an OffsetFetch response, if the commit at this offset of `__consumer_offsets` is still pending.
    RefusalWhilePending(Offset),
}

/// A requirement on the response to one request.
#[derive(Clone, PartialEq, Debug)]
pub struct Demand {
    pub property: &'static Property,
    /// The partition whose log has the state that the demand follows from.
    pub partition: TopicPartition,
    /// The partition of the response that the demand is about. `None` stands for the whole response.
    pub entry: Option<TopicPartition>,
    pub required: Required,
    /// The state of the server, as a clause that follows "although".
    pub because: &'static str,
}

/// A requirement with its reason, as a clause that follows "although".
pub(crate) type Verdict = (Required, &'static str);

pub(crate) const NOT_LEADER: Verdict = (Required::Refusal, "it is not the leader");
pub(crate) const NOT_GROUP_COORDINATOR: Verdict =
    (Required::RefusalWhileUnchanged, "it is not the coordinator of the group");

impl Demand {
    /// Returns a demand on the entry that a response has for a partition.
    pub(crate) fn on_entry(
        property: &'static Property,
        partition: TopicPartition,
        verdict: Verdict,
    ) -> Demand {
        Demand { entry: Some(partition), ..Demand::on_whole(property, partition, verdict) }
    }

    /// Returns a demand on a whole response.
    pub(crate) fn on_whole(
        property: &'static Property,
        partition: TopicPartition,
        verdict: Verdict,
    ) -> Demand {
        let (required, because) = verdict;
        Demand { property, partition, entry: None, required, because }
    }
}

impl Required {
    pub(crate) fn is_only_for_immediate_response(&self) -> bool {
        matches!(self, Required::NoneOf(_) | Required::Listed(_))
    }

    pub(crate) fn depends_on_later_state(&self) -> bool {
        matches!(
            self,
            Required::RefusalWhileUnchanged
                | Required::RefusalOrDivergence
                | Required::NoVoteWhileUnchanged
                | Required::Committed(_)
                | Required::RefusalWhilePending(_)
        )
    }
}

/// Reports what a server has answered. `entry` is the partition of the response that has the answer, if any.
pub(crate) fn report_answer(
    property: &Property,
    exchange: Exchange,
    response: &Response,
    entry: Option<TopicPartition>,
    answer: Breach,
    context: &mut Context<'_>,
) {
    let api = response.api().map_or("a", |api| api.name_in(&context.nodes.slot(exchange.server).era));
    let of = entry.map(|partition| format!(" for {partition}")).unwrap_or_default();
    let Breach { subject, clause } = answer;
    report!(context, property, { node: exchange.server, peer: exchange.client, ..subject },
        "{node} answers the {api} request of {peer}{of} with {clause}.");
}
