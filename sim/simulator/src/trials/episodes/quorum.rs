//! Changes of the metadata quorum: its leader, its voters, their disks, and the start of its log.

use super::script::{Script, eventually};
use crate::language::grammar::step::{ChangeVoter, Step};
use crate::language::grammar::words::Role;
use crate::trials::random_faults::fault::{Fault, Stop};
use crate::trials::shape::control_plane;
use crate::trials::steps::{heal_links, requests_of};
use kafka::messages::ApiKey;

/// The milliseconds between two deletions of old metadata. Kafka has no setting for them.
const CLEANING_INTERVAL: u64 = 60_000;

impl Script<'_> {
    /// Stops the active controller until another one is elected.
    pub(super) fn change_controller(&mut self) {
        let stops: [Stop; 2] = [Fault::kill, Fault::shut_down];
        let stop = self.random.of(&stops);
        self.inject(stop(&Role::Controller).ended_on(&self.cast.controllers()), &[200, 3_500]);
        self.wait_one_of(&[100, 2_500]);
    }

    /// Keeps voters from fetching. Returns the steps that end this.
    pub(super) fn stall_voters(&mut self, voters: Vec<Role>) -> Vec<Step> {
        voters.into_iter().flat_map(|voter| self.hold(requests_of(ApiKey::Fetch, Some(voter)))).collect()
    }

    /// Cuts the active controller off from the other controllers. Returns the steps that end this.
    pub(super) fn isolate_controller(&mut self) -> Vec<Step> {
        self.start(Fault::cut(vec![Role::Controller], vec![control_plane()], false));
        // Another controller is active by the end.
        vec![heal_links(vec![control_plane()], vec![control_plane()])]
    }

    /// Removes voters and adds them again, often while the quorum cannot commit either change. The leader must refuse
    /// to remove the last voter, and to begin a change before the previous one is committed.
    pub(super) fn change_voters(&mut self) {
        let mut voters = self.cast.controllers();
        if let Some(replaced) = &self.cast.permissions.replaced_controller {
            voters = vec![replaced.clone()];
        } else if !self.random.one_in(3) {
            voters = vec![self.random.of(&voters)];
        }
        let changes = voters.iter().map(|voter| ChangeVoter { controller: voter.clone(), refused: None });
        let mut ending = match self.random.up_to(3) {
            0 => self.isolate_controller(),
            1 => self.stall_voters(self.cast.controllers()),
            _ => Vec::new(),
        };
        for change in changes.clone() {
            self.operate(Step::RemoveVoter(change));
        }
        self.wait_one_of(&[1, 500, 2_500]);
        if self.random.one_in(3) {
            ending.extend(self.stall_voters(voters.clone()));
        }
        let additions: Vec<Step> = changes.map(Step::AddVoter).collect();
        for addition in &additions {
            self.operate(addition.clone());
        }
        if !ending.is_empty() {
            self.wait_one_of(&[300, 3_000]);
            self.add_all(ending);
        }
        // An addition may be refused, or be followed by a late removal.
        self.repairs.push(eventually(additions));
    }

    /// Gives a controller an empty disk, with which it is no longer the voter that the others know.
    pub(super) fn replace_controller_disk(&mut self) {
        let at = self.cast.permissions.replaced_controller.clone().expect("the plan replaces a disk");
        let restart = self.start(Fault::replace_disk(&at));
        self.wait(100);
        self.add_all(restart);
    }

    /// Stops a node until the quorum has deleted the metadata that it would fetch next.
    pub(super) fn miss_metadata(&mut self, server: &Role) {
        let restart = self.start(Fault::kill(server));
        for _ in 0..24 {
            self.change_quota();
            self.elect_next_replica(self.focus);
            self.wait(300);
        }
        self.wait(CLEANING_INTERVAL);
        self.add_all(restart);
    }
}
