//! The online upgrade from a static to a dynamic quorum, which raises `kraft.version` from 0 to 1. Kafka supports it
//! from 4.1 on (KAFKA-16538, `LeaderState.maybeAppendUpgradedKRaftVersion`).
//!
//! The leader writes the voter set to the log, with each voter's directory id. A voter's fetch tells the current leader
//! that id, and whether the voter supports `kraft.version` 1. In Kafka, voters also send UpdateRaftVoter.

use super::Voter;
use super::client::RaftClient;
use super::control_record::ControlRecord;
use super::quorum_state::Role;
use super::voters::records;
use crate::command::OperatorError;
use crate::error::ErrorCode;
use crate::ids::DirectoryId;
use crate::node::Env;
use crate::safety::RaftCheck;

impl RaftClient {
    /// Returns whether the quorum is dynamic: `kraft.version` is 1 and the voter set is in the metadata log.
    pub fn can_voters_change(&self) -> bool {
        self.voters.can_change()
    }

    /// Upgrades `kraft.version` to 1 by appending the voter set to the metadata log.
    ///
    /// # Errors
    /// If this node is not the leader, or does not know the directory id of every voter.
    pub fn free_voters(&mut self, env: &mut Env<'_>) -> Result<(), OperatorError> {
        if self.voters.can_change() {
            return Ok(());
        }
        let directory_of = |voter: &Voter| match &self.role {
            _ if voter.id == self.own => Some(self.directory),
            Role::Leader(leader) => leader.directory_of(voter.id),
            _ => None,
        };
        let with_disk = |voter: &Voter| {
            let directory = directory_of(voter).filter(|directory| {
                !RaftCheck::UpgradeWithoutDirectory.decides(*directory == DirectoryId::default())
            })?;
            Some(Voter { directory, ..*voter })
        };
        let voters: Option<Vec<Voter>> = self.voters.now().iter().map(with_disk).collect();
        let (Some(voters), Role::Leader(leader)) = (voters, &mut self.role) else {
            let message = "Invalid upgrade of kraft.version to 1 because not all of the voters support it";
            return Err(OperatorError::new(ErrorCode::INVALID_UPDATE_VERSION, message));
        };
        leader.append(ControlRecord::build(env.wall, &records(&voters)), env.now);
        Ok(())
    }
}
