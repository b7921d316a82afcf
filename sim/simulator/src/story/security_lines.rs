//! The lines of the story about logins and ACLs.

use super::Zoom;
use super::wording::{LineContext, Wording, plain};
use kafka::note::{BrokerNote, ClientNote};
use std::sync::Arc;

/// Returns the line for a denied request or a failed login, or `None` for any other event.
pub(super) fn of_broker(note: &BrokerNote, context: &LineContext<'_>) -> Option<Wording> {
    let of = |user: &Option<Arc<str>>| user.as_ref().map_or(String::new(), |user| format!(" (user {user})"));
    let text = match note {
        BrokerNote::Denied { api, user, operation, resource, .. } => {
            format!("DENIES user {user} {operation} on {resource} ({})", api.name())
        }
        BrokerNote::LoginFailed { client, user, reason } => {
            format!("REFUSES the login of {}{}: {reason}", context.nodes.name(*client), of(user))
        }
        BrokerNote::NotLoggedIn { client, user, reason } => {
            format!("CLOSES a connection of {}{}: {reason}", context.nodes.name(*client), of(user))
        }
        _ => return None,
    };
    Some(Wording { once: true, ..plain(Zoom::Story, text) })
}

/// Returns the line for an authorization error that a client reports.
pub(super) fn of_client(note: &ClientNote, context: &LineContext<'_>) -> Wording {
    let text = match note {
        ClientNote::TopicDenied { topic } => {
            format!("gets TOPIC_AUTHORIZATION_FAILED for the metadata of {topic}")
        }
        ClientNote::ProducerDenied { error, is_fatal: true, .. } => {
            format!("has a FATAL error, and can send NO further records: {}", error.name(context.era()))
        }
        ClientNote::ProducerDenied { error, .. } => {
            format!("gets {}: its waiting sends fail, and later ones try again", error.name(context.era()))
        }
        other => unreachable!("{other:?} is not about authorization"),
    };
    Wording { once: true, ..plain(Zoom::Story, text) }
}
