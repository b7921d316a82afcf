//! Controller registration (`ControllerRegistrationManager`, KIP-919). From `metadata.version` 3.7-IV0 on, the active
//! controller knows which feature levels the other controllers support. It rejects an update to a level that one of the
//! controllers does not support.
//!
//! Each controller process retries until its registration is in the metadata log. Before Kafka 4.2.1, however, it does
//! not retry a registration request that has timed out (see `rules::quorum::late_registration`). The registration of a
//! permanently removed controller is still checked, until UnregisterController removes it (KIP-1312, 4.4).

use super::topic_control::decide;
use super::{ControllerResult, QuorumController};
use crate::command::{OperatorError, refuse};
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::ids::IncarnationId;
use crate::messages::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse,
};
use crate::messages::unregister_controller::UnregisterControllerResponse;
use crate::metadata::features;
use crate::metadata::image::ControllerRegistration;
use crate::metadata::records::MetadataRecord;
use crate::metadata::records::UnregisterControllerRecord;
use crate::node::{Env, Purpose};
use crate::raft::client::RaftClient;
use crate::time::{Micros, Time};

/// How long a controller waits for its registration to appear in the metadata log before it sends the registration
/// again.
const REGISTRATION_RETRY_INTERVAL: Micros = Micros::from_millis(2000);

/// This controller's progress in registering itself with the active controller.
#[derive(Clone, Default, Debug)]
pub(super) struct Registration {
    /// The incarnation id of this process, generated at the first registration attempt.
    incarnation: Option<IncarnationId>,
    /// Whether the committed metadata log has a registration with this incarnation id.
    is_registered: bool,
    retry_at: Time,
    /// The time at which this controller first tried to register, if its registration has not succeeded yet.
    first_attempt_at: Option<Time>,
}

impl QuorumController {
    pub(super) fn unregister_controller(&self, controller_id: BrokerId) -> ControllerResult {
        let outcome = if controller_id == self.own {
            refuse(ErrorCode::INVALID_REQUEST, "Controller cannot unregister itself while it is active.")
        } else if self.state.controllers.contains_key(&controller_id) {
            Ok(vec![UnregisterControllerRecord { controller_id }.into()])
        } else {
            let message = format!("Controller ID {controller_id} is not currently registered.");
            Err(OperatorError::new(ErrorCode::CONTROLLER_ID_NOT_REGISTERED, message))
        };
        decide(outcome, |outcome| UnregisterControllerResponse { outcome }.into())
    }

    /// Updates `is_registered`: whether the committed metadata has a registration with this controller's incarnation
    /// id.
    pub(super) fn check_registration(&mut self) {
        let known = self.committed.controllers.get(&self.own).map(|known| known.incarnation);
        self.registration.is_registered = known.is_some() && known == self.registration.incarnation;
        if self.registration.is_registered {
            self.registration.first_attempt_at = None;
        }
    }

    /// Sends this controller's registration. Does nothing if the controller is already registered, if the next retry is
    /// not due yet, or if `metadata.version` is too low.
    pub(crate) fn register(&mut self, raft: &mut RaftClient, env: &mut Env<'_>) {
        let is_due = !self.registration.is_registered && self.registration.retry_at <= env.now;
        if !is_due || !self.committed.metadata_version().is_controller_registration_supported() {
            return;
        }
        let waited = env.now.since(*self.registration.first_attempt_at.get_or_insert(env.now));
        if env.decide(self.era.rules.late_registration, |rule| rule.has_given_up(waited)) {
            self.registration.retry_at = Time::NEVER;
            return;
        }
        let mut draw = || u128::from(env.entropy.draw(Purpose::Identifier));
        let incarnation =
            *self.registration.incarnation.get_or_insert_with(|| IncarnationId(draw() << 64 | draw()));
        self.registration.retry_at = env.now + REGISTRATION_RETRY_INTERVAL;
        let features = features::supported_by(self.era.release);
        let request = ControllerRegistrationRequest { controller: self.own, incarnation, features };
        if self.active.is_some() {
            let records = register_controller(request);
            self.write(records, raft, env);
        } else {
            raft.register(request.into(), env);
        }
    }

    /// Handles another controller's registration request. The response is sent immediately, because the other
    /// controller learns the result from the metadata log.
    pub(super) fn on_registration(
        &mut self,
        request: ControllerRegistrationRequest,
        raft: &mut RaftClient,
        env: &mut Env<'_>,
    ) -> ControllerRegistrationResponse {
        let is_written = self.write(register_controller(request), raft, env);
        ControllerRegistrationResponse { error: (!is_written).then_some(ErrorCode::NOT_CONTROLLER) }
    }

    /// If another controller prevents the use of a feature level, returns the reason. Returns `None` if all other
    /// controllers support the level, or if the cluster's `metadata.version` does not support controller registration.
    pub(super) fn unsupported_by_controller(
        &self,
        raft: &RaftClient,
        why: impl Fn(&ControllerRegistration) -> Option<String>,
    ) -> Option<String> {
        if !self.state.metadata_version().is_controller_registration_supported() {
            return None;
        }
        let mut others = self.state.controllers.iter().filter(|(id, _)| **id != self.own);
        let against = others.find_map(|(controller_id, known)| {
            let why_feature_is_unsupported = why(known)?;
            Some(format!("Controller {controller_id} {why_feature_is_unsupported}"))
        });
        let silent = || {
            // In a static quorum, reject the feature level if a voter has not registered. That voter may not support
            // the level. In a dynamic quorum, ignore unregistered controllers.
            let fixed = if raft.can_voters_change() { &[] } else { raft.voters() };
            let unknown = |id: &BrokerId| *id != self.own && !self.state.controllers.contains_key(id);
            let voter_id = fixed.iter().map(|voter| voter.id).find(unknown)?;
            Some(format!("controller {voter_id} has not registered, and may not support this feature"))
        };
        against.or_else(silent)
    }
}

fn register_controller(request: ControllerRegistrationRequest) -> Vec<MetadataRecord> {
    let ControllerRegistrationRequest { controller, incarnation, features } = request;
    vec![ControllerRegistration { incarnation, features }.to_record(controller).into()]
}
