//! Adds incidents to the story and to the list of a run.

use super::World;
use crate::base::programs::incident::{Incident, Moment, What};
use crate::base::programs::instance::InstanceId;

impl World {
    /// Adds an incident to the story, and to the run's list of incidents. `client` names a client that belongs to no
    /// instance.
    pub(super) fn add_incident(
        &mut self,
        (instance, client): (Option<InstanceId>, &str),
        what: What,
        moment: Option<Moment>,
    ) {
        let incident = Incident { at: self.nodes.now, instance, what, moment };
        let (_, broker) = self.nodes.broker_nodes().next().expect("a cluster has a broker");
        self.recorder.step(incident.at, &incident.text(client, &self.nodes.slot(broker).era));
        self.incidents.push(incident);
    }
}
