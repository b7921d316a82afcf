//! Matches the responses that a client receives with its requests.

use kafka::client::Route;
use kafka::ids::CallId;
use kafka::messages::{Request, Response};
use kafka::node::{ChannelEvent, Effect, Input};

/// A request that waits for its response.
#[derive(Clone)]
pub(super) struct Call {
    pub id: CallId,
    pub route: Route,
    pub request: Request,
}

/// The requests of a client that are in flight, oldest first.
#[derive(Clone, Default)]
pub(super) struct InFlight(pub Vec<Call>);

impl InFlight {
    /// Returns the request that an input answers, unless the client has given up that request's connection.
    pub fn on_input<'a>(&mut self, input: &'a Input) -> Option<(Call, &'a Response)> {
        match input {
            Input::Answer { call, answer } => {
                let index = self.0.iter().position(|it| it.id == *call)?;
                match answer {
                    Ok(response) => return Some((self.0.remove(index), response)),
                    Err(_) => self.close(self.0[index].route),
                }
            }
            Input::Channel { to, channel, event: ChannelEvent::Disconnected } => {
                self.close(Route { node: *to, channel: *channel });
            }
            _ => {}
        }
        None
    }

    pub fn on_effect(&mut self, effect: &Effect) {
        match *effect {
            Effect::Send { to, channel, call, expects_answer: true, ref request, .. } => {
                self.0.push(Call { id: call, route: Route { node: to, channel }, request: request.clone() });
            }
            Effect::Disconnect { to, channel } => self.close(Route { node: to, channel }),
            _ => {}
        }
    }

    fn close(&mut self, route: Route) {
        self.0.retain(|call| call.route != route);
    }
}
