//! The part of `transaction-log` that compares a coordinator's markers with its logs.

use super::led_logs::{Contents, LedLog, LedLogs};
use super::report::Report;
use super::transaction_log::{Commitment, Exception, INFO};
use crate::checkers::findings::breach;
use crate::checkers::properties::requests::led;
use kafka::broker::Broker;
use kafka::ids::{CallId, Offset};
use kafka::messages::Response;
use kafka::messages::write_txn_markers::{TxnMarker, WriteTxnMarkersRequest};
use kafka::transaction::records::TransactionState::{PrepareAbort, PrepareCommit};

/// A broker's WriteTxnMarkers requests that are in flight.
#[derive(Clone, Default)]
pub(super) struct Markers(Vec<(CallId, Vec<TxnMarker>)>);

impl Markers {
    pub fn on_request(
        &mut self,
        call: CallId,
        request: &WriteTxnMarkersRequest,
        logs: &LedLogs,
        resigned: &[LedLog],
        broker: &Broker,
        report: &mut Report<'_>,
    ) {
        self.0.push((call, request.markers.clone()));
        for marker in &request.markers {
            let state = if marker.committed { PrepareCommit } else { PrepareAbort };
            let commitment_in = |log: &LedLog, below: Offset| match &log.contents {
                Contents::Transactions(transactions) if log.epoch.0 == marker.coordinator_epoch => {
                    transactions.commitment(None, below, |logged| {
                        logged.state == state && logged.producer == marker.producer
                    })
                }
                Contents::Unreadable => Commitment::Committed,
                _ => Commitment::Missing,
            };
            let in_led = logs.0.iter().map(|(partition, log)| {
                commitment_in(log, led(broker, *partition).map_or(Offset::ZERO, |view| view.high_watermark))
            });
            // A broker can repeat a marker and then resign in one step, after which its high watermark is a follower's.
            let commitment = in_led.chain(resigned.iter().map(|log| commitment_in(log, log.read_to))).max();
            if commitment != Some(Commitment::Committed)
                && !report.excuses(Exception::LoadedOutcome, commitment == Some(Commitment::Loaded))
            {
                let deed = breach!({ producer: marker.producer.0 },
                    "sends markers for producer id {producer} in coordinator epoch {epoch}, although no log that \
                     it leads in that epoch has the committed state {state} for that producer",
                    epoch = marker.coordinator_epoch, state = state.name());
                report.add(&INFO, deed);
            }
        }
    }

    pub fn on_answer(&mut self, call: CallId, response: Option<&Response>, logs: &mut LedLogs) {
        let Some(index) = self.0.iter().position(|(id, _)| *id == call) else { return };
        let (_, markers) = self.0.remove(index);
        let Some(Response::WriteTxnMarkers(response)) = response else { return };
        for (marker, (producer_id, results)) in markers.iter().zip(&response.markers) {
            for log in logs.0.values_mut().filter(|log| log.epoch.0 == marker.coordinator_epoch) {
                if let Contents::Transactions(log) = &mut log.contents {
                    let written = results.iter().filter(|(_, error)| error.is_none());
                    log.marked.extend(written.map(|(partition, _)| (*producer_id, *partition)));
                }
            }
        }
    }
}
