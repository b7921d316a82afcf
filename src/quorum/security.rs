//! Authorizes forwarded admin requests, and handles those that change ACLs, SCRAM credentials and quotas.

use super::{ControllerResult, QuorumController};
use crate::ids::{Topic, TopicId};
use crate::messages::envelope::Envelope;
use crate::messages::{Request, Response};
use crate::metadata::image::MetadataImage;
use crate::metadata::records::MetadataRecord;
use crate::node::Env;
use crate::security::{Access, Capabilities, KnownTopics, Stored, Withheld, screen};

impl KnownTopics for MetadataImage {
    fn exists(&self, topic: Topic) -> bool {
        self.topic_ids.contains_key(&topic)
    }

    fn name_of(&self, id: TopicId) -> Option<Topic> {
        Some(self.topics.get(&id)?.name)
    }
}

/// What must be added to the response to a screened request.
pub(super) struct Screened(Option<(Withheld, Access)>);

impl Screened {
    pub fn complete(self, mut response: Response) -> Response {
        self.0.into_iter().for_each(|(withheld, access)| withheld.complete(&mut response, &access));
        response
    }
}

impl QuorumController {
    /// Takes a request out of its envelope, if it has one, and removes the parts that its user may not use.
    ///
    /// # Errors
    /// The response, if the user may not send the request or this controller is not the active one.
    pub(super) fn authorize(
        &mut self,
        request: Request,
        env: &mut Env<'_>,
    ) -> Result<(Request, Screened), Box<Response>> {
        let Request::Envelope(envelope) = request else { return Ok((request, Screened(None))) };
        let Envelope { user, mut request } = *envelope;
        let api = request.api();
        if self.active.is_none() {
            return Err(Box::new(api.not_controller()));
        }
        Stored::update(&mut self.stored, self.state.entities.iter());
        let Some(access) = Access::of(user, &self.stored, (&self.config, &self.era, false)) else {
            return Ok((request, Screened(None)));
        };
        // No admin request needs other permissions in another version.
        let screened = screen(&mut request, 0, &access, &self.state);
        if let Some(denial) = access.take_denial() {
            env.note(|| denial.note(api, access.user.clone()));
        }
        match screened {
            Ok(withheld) => Ok((request, Screened(Some((withheld, access))))),
            Err(response) => Err(response.expect("every admin request has a response")),
        }
    }

    pub(super) fn change_entities(&mut self, request: &Request) -> ControllerResult {
        Stored::update(&mut self.stored, self.state.entities.iter());
        let has_scram = self.state.metadata_version().is_scram_supported();
        let capabilities = Capabilities { has_authorizer: self.config.security.has_authorizer, has_scram };
        let (changes, response) = self.stored.plan(request, capabilities);
        let records = changes.iter().flat_map(|(entity, settings)| {
            settings.iter().map(|(name, value)| MetadataRecord::of_setting(entity, name, value.as_deref()))
        });
        ControllerResult { records: records.collect(), response }
    }
}
