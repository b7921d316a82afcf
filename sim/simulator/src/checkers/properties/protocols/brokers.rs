//! Follows the requests to a broker's coordinators and share sessions, and passes them to the properties.

use super::broker_step::{BrokerStep, Objection, Waiting};
use super::coordinator_responses;
use super::led_logs::{Contents, LedLogs};
use super::offset_retention::may_refuse_appends;
use super::rebalance_protocol::{self, Kept};
use super::report::Report;
use super::share_sessions::{self, ShareSessions};
use super::transaction_markers::Markers;
use crate::checkers::findings::Breach;
use crate::checkers::properties::requests::{led, session_of, subject_of};
use crate::history::observation::history::History;
use crate::history::observation::steps::FinishedStep;
use kafka::broker::Broker;
use kafka::collections::SortedSet;
use kafka::coordinator::is_internal;
use kafka::ids::NodeId;
use kafka::messages::{Request, Response};
use kafka::node::{Effect, Input, ReplyTo};
use kafka::share::{Change, SharePartitionKey};
use kafka::time::Time;
use std::sync::Arc;

/// What a broker has received, sent and appended.
#[derive(Clone, Default)]
pub(super) struct BrokerSeen {
    waiting: Vec<Waiting>,
    logs: LedLogs,
    markers: Markers,
    shares: ShareSessions,
    /// What the request of this step must not take from a group.
    kept: Option<Kept>,
    latest_millis: i64,
    deleted_groups: SortedSet<Arc<str>>,
}

impl BrokerSeen {
    pub fn before_step(&mut self, input: &Input, broker: &Broker, now: Time) {
        if matches!(input, Input::Command(_)) {
            return;
        }
        match input {
            Input::Request { request: Request::Fetch(_) | Request::Produce(_), .. } => {}
            Input::Request { reply_to, from, request, .. } => {
                self.on_request(*from, *reply_to, request, broker, now)
            }
            Input::Answer { call, answer } => {
                self.markers.on_answer(*call, answer.as_ref().ok(), &mut self.logs)
            }
            Input::PeerGone { connection } => self.shares.on_disconnect(*connection),
            _ => {}
        }
    }

    fn on_request(
        &mut self,
        client: NodeId,
        reply_to: ReplyTo,
        request: &Request,
        broker: &Broker,
        now: Time,
    ) {
        match request {
            Request::DeleteGroups(it) => self.deleted_groups.extend([it.group.clone()]),
            Request::OffsetDelete(it) => self.deleted_groups.extend([it.group.clone()]),
            _ => {}
        }
        let mut arrivals = coordinator_responses::arrivals(request, broker, &self.logs);
        let is_held_back = !broker.is_serving() || broker.holds_back_request(client, reply_to.connection);
        let mut objection = match session_of(request) {
            Some(session) => {
                let is_order_known =
                    !is_held_back && self.waiting.iter().all(|earlier| !earlier.is_held_back);
                self.shares.on_request(reply_to, session, is_order_known)
            }
            None if arrivals.is_empty() => return,
            None => rebalance_protocol::objection(request, broker.groups()),
        };
        let mut misleading_error = None;
        if is_held_back {
            arrivals.clear();
            objection = None;
        } else {
            misleading_error = rebalance_protocol::misleading_error(request, broker.groups());
            self.kept = Kept::of(request, broker.groups(), now);
        }
        self.waiting.push(Waiting {
            reply_to,
            request: request.clone(),
            is_held_back,
            arrivals,
            objection,
            misleading_error,
            stored_at: None,
        });
    }

    pub fn after_step(
        &mut self,
        finished: &FinishedStep<'_>,
        broker: &Broker,
        history: &History,
        initialized: &mut SortedSet<SharePartitionKey>,
        report: &mut Report<'_>,
    ) {
        self.latest_millis = self.latest_millis.max(finished.wall.0);
        let step = BrokerStep {
            finished,
            broker,
            history,
            latest_millis: self.latest_millis,
            deleted_groups: &self.deleted_groups,
        };
        let internal = || finished.changed.iter().copied().filter(|it| is_internal(it.topic.name()));
        let mut resigned = Vec::new();
        for partition in internal() {
            resigned.extend(self.logs.remove_if_resigned(partition, broker));
            self.logs.on_change(partition, &step, &mut self.waiting, report);
        }
        for change in broker.share_changes() {
            match change {
                Change::Led(key, partition, change) => {
                    self.shares.on_change(key, *partition, change, &step, report)
                }
                Change::Committed(commit) => initialized.extend([commit.key.clone()]),
                Change::Loaded(_, _, states) => initialized.extend(states.iter().map(|(key, _)| key.clone())),
                Change::Pruned(..) => {}
            }
        }
        share_sessions::check_leadership(&step, report);
        if let Some(kept) = self.kept.take() {
            kept.check(&step, report);
        }
        for effect in finished.effects {
            match effect {
                Effect::Send { call, request: Request::WriteTxnMarkers(request), .. } => {
                    self.markers.on_request(*call, request, &self.logs, &resigned, broker, report);
                }
                Effect::Send { request, .. } => {
                    rebalance_protocol::check_share_initialization(request, initialized, &step, report)
                }
                Effect::Reply { to, response } => {
                    let Some(index) = self.waiting.iter().position(|it| it.reply_to == *to) else { continue };
                    let waiting = self.waiting.remove(index);
                    waiting.check_objection(response, report);
                    coordinator_responses::check(&waiting, response, &self.logs, &step, report);
                    rebalance_protocol::check_share_assignment(
                        &waiting.request,
                        response,
                        initialized,
                        report,
                    );
                    self.shares.on_response(*to, &waiting.request, response, broker, report);
                }
                _ => {}
            }
        }
        if let Some(waiting) = self.waiting.last_mut() {
            waiting.check_delay(report);
        }
        for (partition, log) in self.logs.0.iter_mut() {
            match &mut log.contents {
                Contents::Transactions(log) if finished.changed.contains(partition) => {
                    if let Some(view) = broker.replica(*partition) {
                        log.settle(&view, finished.now);
                    }
                }
                // A change of the settings does not count as a change of the replica.
                Contents::Offsets(log) if !log.groups.is_empty() => {
                    log.may_have_failed |=
                        led(broker, *partition).is_some_and(|view| may_refuse_appends(&view))
                }
                _ => {}
            }
        }
    }
}

impl Waiting {
    /// Checks that a SyncGroup request which must fail does not wait, because its member cannot rejoin until then.
    fn check_delay(&mut self, report: &mut Report<'_>) {
        if matches!(self.request, Request::SyncGroup(_))
            && let Some(objection) = self.objection.take()
        {
            let Objection { property, because, .. } = objection;
            let clause = format!("lets a SyncGroup request wait, although {because}");
            report.add(property, Breach { subject: subject_of(&self.request), clause });
        }
    }

    fn check_objection(&self, response: &Response, report: &mut Report<'_>) {
        let api = self.request.api();
        let (property, clause) = match (response.first_error(None), self.objection, self.misleading_error) {
            (None, Some(Objection { exception: Some(exception), .. }), _)
                if report.excuses(exception, true) =>
            {
                return;
            }
            (None, Some(Objection { property, because, .. }), _) => {
                (property, format!("answers {api:?} without an error, although {because}"))
            }
            (Some(error), _, Some((misleading, objection))) if error == misleading => {
                (&rebalance_protocol::INFO, format!("answers {api:?} with {error:?}, although {objection}"))
            }
            _ => return,
        };
        let deed = Breach { subject: subject_of(&self.request), clause };
        match self.arrivals.first() {
            Some(arrival) => report.add_under(arrival.partition, property, deed),
            None => report.add(property, deed),
        }
    }
}
