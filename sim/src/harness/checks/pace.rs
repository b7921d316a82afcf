//! Says that a service is slower than its feed, or has recovered much later than the cluster.

use super::stalls::{Stall, in_seconds};
use crate::harness::run_history::controls::Slowness;
use crate::harness::run_history::{ClusterHistory, ServiceHistory};
use kafka::time::{Micros, Time};

/// How long before a wait a fault may have hit the service, to be taken as its cause.
const CAUSE_WINDOW: Micros = Micros(5_000_000);

/// Returns a rate per hour as one per second, with two digits for a low one.
fn per_second(per_hour: u64) -> String {
    let hundredths = (per_hour + 18) / 36;
    match hundredths {
        0..100 => format!("0.{hundredths:02}"),
        _ => format!("{}.{}", (hundredths + 5) / 100, (hundredths + 5) / 10 % 10),
    }
}

/// Returns a sentence about a service that is slower than its feed.
pub(super) fn slowness(service: &ServiceHistory) -> Option<String> {
    let Slowness { topic, handled_per_hour, written_per_hour } =
        service.observed.controls.slowness.as_ref()?;
    Some(format!(
        "the service is slower than the feed: it manages about {} records of {topic} a second, and gets {}; lower `--rate`",
        per_second(*handled_per_hour),
        per_second(*written_per_hour)
    ))
}

/// Returns for how long a fault has kept the service from working, during a wait and just before it.
fn hindered(stall: &Stall, service: &ServiceHistory) -> Micros {
    service.observed.controls.calm.hindered_up_to(stall.since, stall.until)
}

/// Returns the longest wait that has followed a fault, and has lasted at least twice as long as the fault's effect.
pub(super) fn slow_recovery(service: &ServiceHistory, cluster: &ClusterHistory) -> Option<Stall> {
    let observed = &service.observed;
    let follows_fault = |stall: &Stall| {
        let is_near = |at: Time| (stall.since - CAUSE_WINDOW..stall.until).contains(&at);
        let mut troubles = observed.conduct.troubles.iter().filter(|series| !series.trouble.is_routine());
        hindered(stall, service) > Micros::ZERO
            || troubles.any(|series| is_near(series.began))
            || cluster.incidents.iter().any(|incident| incident.what.is_fault() && is_near(incident.at))
    };
    let waits =
        observed.controls.unusual_waits.iter().filter(|_| cluster.had_fault()).map(Stall::of_partition);
    let slow = waits.filter(|stall| stall.waited.0 >= 2 * hindered(stall, service).0 && follows_fault(stall));
    slow.max_by_key(|stall| stall.waited)
}

/// Returns the sentence for a result of [`slow_recovery`].
pub(super) fn recovery_in_words(stall: &Stall, service: &ServiceHistory) -> String {
    let cluster = match hindered(stall, service) {
        Micros::ZERO => "the cluster could serve it all that time".to_owned(),
        span => format!("a fault kept the cluster or an instance from working for only {}", in_seconds(span)),
    };
    format!("slow recovery: {}; {cluster}", stall.sentence())
}
