//! Controllers register, too (`ControllerRegistrationManager`, KIP-919): from `metadata.version` 3.7-IV0 on the active one knows which
//! levels of features the others support, and raises none that one of them does not.
//!
//! Each process asks until its registration stands in the log (but see rule `late-registration`).
//! That of a controller that is gone for good stays there, and counts.
//!
//! Left out: taking it away (KIP-1312, 4.4).

use super::QuorumController;
use crate::ids::IncarnationId;
use crate::messages::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse,
};
use crate::metadata::features;
use crate::metadata::image::ControllerRegistration;
use crate::metadata::records::MetadataRecord;
use crate::node::{Env, Purpose};
use crate::raft::client::RaftClient;
use crate::time::{Micros, Time};

/// How long it waits for its record before it asks again.
const PATIENCE: Micros = Micros::from_millis(2000);

/// This controller's own registration.
#[derive(Clone, Default, Debug)]
pub(super) struct Registration {
    /// Its process; drawn when it registers first.
    incarnation: Option<IncarnationId>,
    /// Whether that stands in the log.
    is_there: bool,
    asks_again_at: Time,
    /// Since when it has asked in vain.
    asks_since: Option<Time>,
}

impl QuorumController {
    /// Controllers have registered: whether this one still stands in the log.
    pub(super) fn see_registration(&mut self) {
        let known = self.committed.controllers.get(&self.own).map(|known| known.incarnation);
        self.registration.is_there = known.is_some() && known == self.registration.incarnation;
        if self.registration.is_there {
            self.registration.asks_since = None;
        }
    }

    /// Registers, unless that is done or not known yet.
    pub(super) fn register(&mut self, raft: &mut RaftClient, env: &mut Env<'_>) {
        let is_due = !self.registration.is_there && self.registration.asks_again_at <= env.now;
        if !is_due || !self.committed.metadata_version().is_controller_registration_supported() {
            return;
        }
        let waited = env.now.since(*self.registration.asks_since.get_or_insert(env.now));
        if env.decide(self.era.rules.late_registration, |rule| rule.has_given_up(waited)) {
            self.registration.asks_again_at = Time::NEVER;
            return;
        }
        let mut draw = || u128::from(env.entropy.draw(Purpose::Identifier));
        let incarnation =
            *self.registration.incarnation.get_or_insert_with(|| IncarnationId(draw() << 64 | draw()));
        self.registration.asks_again_at = env.now + PATIENCE;
        let features = features::supported_by(self.era.release);
        let request = ControllerRegistrationRequest { controller: self.own, incarnation, features };
        if self.active.is_some() {
            let records = register_controller(request);
            self.write(records, raft, env);
        } else {
            raft.register(request.into(), env);
        }
    }

    /// Another controller registers. It is answered at once, and sees in the log when it is done.
    pub(super) fn on_registration(
        &mut self,
        request: ControllerRegistrationRequest,
        raft: &mut RaftClient,
        env: &mut Env<'_>,
    ) -> ControllerRegistrationResponse {
        self.write(register_controller(request), raft, env);
        ControllerRegistrationResponse { error: None }
    }

    /// Which controller cannot live with a level of a feature, and why; none if all can, or nothing is known of them.
    pub(super) fn controller_against(
        &self,
        raft: &RaftClient,
        why: impl Fn(&ControllerRegistration) -> Option<String>,
    ) -> Option<String> {
        if !self.state.metadata_version().is_controller_registration_supported() {
            return None;
        }
        let mut others = self.state.controllers.iter().filter(|(id, _)| **id != self.own);
        let against = others.find_map(|(id, known)| Some(format!("Controller {id} {}", why(known)?)));
        let silent = || {
            // Where voters can change the settings name none.
            let fixed = if raft.can_voters_change() { &[] } else { raft.voters() };
            let unknown =
                |id: &crate::ids::BrokerId| *id != self.own && !self.state.controllers.contains_key(id);
            let silent = fixed.iter().map(|voter| voter.id).find(unknown)?;
            Some(format!("controller {silent} has not registered, and may not support this feature"))
        };
        against.or_else(silent)
    }
}

fn register_controller(request: ControllerRegistrationRequest) -> Vec<MetadataRecord> {
    let ControllerRegistrationRequest { controller, incarnation, features } = request;
    vec![ControllerRegistration { incarnation, features }.to_record(controller).into()]
}
