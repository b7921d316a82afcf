//! The lines that Trial adds to the saved log of an instance: its starts and exits, and the faults that may concern it.

use super::wording::{Event, seconds};
use crate::harness::run_history::{Mark, RunHistory};
use kafka::collections::SharedSort;
use simulator::base::real_programs::incident::What;
use simulator::base::real_programs::instance::InstanceId;

/// Returns the marks in the order of time. A run with resets has none, because the time of each cluster begins anew.
pub(crate) fn marks_for(instance: InstanceId, history: &RunHistory) -> Vec<Mark> {
    let [cluster] = &history.clusters[..] else { return Vec::new() };
    let mut events = Vec::new();
    for incident in &cluster.incidents {
        // An injected error is listed only for its first request, and may have hit all instances.
        if incident.instance.is_none_or(|own| own == instance)
            || matches!(incident.what, What::Refused { .. })
        {
            events.push(Event::of_incident(incident, cluster));
        }
    }
    let faults = cluster.recording.as_ref().map_or(Vec::new(), |recording| recording.faults());
    events.extend(faults.iter().filter(|fault| cluster.is_fault_of_cluster(fault)).map(Event::of_fault));
    // An added instance has not met the earlier faults.
    if let Some(start) = cluster.incidents.iter().find(|incident| incident.instance == Some(instance)) {
        events.retain(|event| event.at >= start.at);
    }
    events.shared_sort_by_key(|event| event.at);
    events
        .into_iter()
        .map(|event| Mark { at: event.at, text: format!("[trial] {}  {event}", seconds(event.at)) })
        .collect()
}
