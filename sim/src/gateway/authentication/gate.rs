//! Stands between the connections and the session of one cluster. It takes the secrets out of each frame, checks the
//! SASL tokens, and builds the responses to them. The simulated broker decides whether a login succeeds.

use super::logins::Login;
use super::scram::{Challenge, ClientFirst, Keys};
use super::tokens::{self, refused};
use super::users::Users;
use bytes::Bytes;
use kafka::collections::SortedMap;
use kafka::messages::ApiKey;
use kafka::messages::api_error::ApiError;
use kafka::messages::sasl_authenticate::{Claim, Progress};
use kafka::security::Mechanism;
use kafka::wire::secrets::{self, Inspected, TokenRequest};
use std::collections::VecDeque;
use std::sync::Arc;

/// The most bytes that the SCRAM credentials of AlterUserScramCredentials requests may take in one cluster.
const MOST_KEY_BYTES: usize = 64 << 20;
/// No API has a version above this.
const HIGHEST_VERSION: u8 = 31;

/// A frame without its secrets.
pub(crate) enum Checked {
    Frame(Bytes),
    /// The frame was a SASL token.
    Login(Login),
}

pub(crate) struct Gate<'a> {
    users: &'a Users,
    /// The credentials that requests have added. The cluster knows each by its index.
    added: Vec<Keys>,
    added_bytes: usize,
    /// The credentials that follow from the passwords of `users`, as far as they were needed.
    initial: SortedMap<(Arc<str>, Mechanism), Keys>,
    connections: SortedMap<u64, Connection>,
}

#[derive(Default)]
struct Connection {
    is_logged_in: bool,
    /// Whether the next frames are tokens without a request header.
    has_raw_tokens: bool,
    exchange: Exchange,
    /// The tokens that the broker has not answered yet, each with its request and the response if it is accepted.
    unanswered: VecDeque<(Option<TokenRequest>, Bytes)>,
}

/// How the next token of a connection is read.
#[derive(Default)]
enum Exchange {
    #[default]
    None,
    First(Mechanism),
    /// The broker has not yet said which credential the user has.
    Named(Mechanism, ClientFirst),
    Challenged(Box<Challenge>),
    /// The client confirms that its OAUTHBEARER token was invalid.
    Confirmation,
}

impl<'a> Gate<'a> {
    pub fn new(users: &'a Users) -> Gate<'a> {
        Gate {
            users,
            added: Vec::new(),
            added_bytes: 0,
            initial: SortedMap::new(),
            connections: SortedMap::new(),
        }
    }

    /// Returns what the cluster may see of a frame.
    ///
    /// # Errors
    /// The reason why the connection must be closed.
    pub fn on_frame(&mut self, connection: u64, frame: Bytes) -> Result<Checked, String> {
        let own = self.connections.entry(connection).or_default();
        let is_before_login = !self.users.is_empty() && !own.is_logged_in;
        if own.has_raw_tokens {
            return Ok(own.on_token(None, &frame, self.users));
        }
        // Some old clients send their password without a handshake.
        if is_before_login && !has_request_header(&frame) {
            return Err("a client has sent something other than a request before its login".to_owned());
        }
        let mut is_full = false;
        let mut keep = |salt: &[u8], salted_password: &[u8]| {
            let number = self.added.len() as u64;
            let size = size_of::<Keys>() + salt.len() + salted_password.len();
            is_full |= self.added_bytes + size > MOST_KEY_BYTES;
            if !is_full && !is_before_login {
                self.added.push(Keys::new(salt, salted_password));
                self.added_bytes += size;
            }
            number
        };
        let frame = match secrets::inspect(frame, &mut keep) {
            Inspected::Frame(_) if is_full => {
                return Err(format!(
                    "the SCRAM credentials have reached their limit of {} MiB",
                    MOST_KEY_BYTES >> 20
                ));
            }
            Inspected::Frame(frame) => frame,
            Inspected::Handshake { frame, mechanism, has_raw_tokens } => {
                own.exchange = Mechanism::named(&mechanism).map_or(Exchange::None, Exchange::First);
                own.has_raw_tokens = has_raw_tokens && is_before_login;
                frame
            }
            Inspected::Token(request, token) => {
                return Ok(own.on_token(Some(request), &token, self.users));
            }
        };
        Ok(Checked::Frame(frame))
    }

    /// Returns the response to the oldest unanswered token of a connection, in pieces. A token without a request
    /// header gets no response to an error.
    pub fn on_outcome(&mut self, connection: u64, outcome: Result<Progress, ApiError>) -> Option<Vec<Bytes>> {
        let own = self.connections.get_mut(&connection)?;
        let (request, mut token) = own.unanswered.pop_front().expect("an outcome belongs to a token");
        let mut lifetime = None;
        match outcome {
            Ok(Progress::Challenged(credential)) => {
                // A client that has sent further tokens without waiting gets an empty challenge.
                if let Exchange::Named(mechanism, first) = std::mem::take(&mut own.exchange) {
                    let derive =
                        || Keys::derive(mechanism, self.users.password(&first.user), credential.iterations);
                    let keys = match credential.secret.and_then(|number| self.added.get(number as usize)) {
                        Some(added) => added,
                        None => self.initial.entry((first.user.clone(), mechanism)).or_insert_with(derive),
                    };
                    let challenge = first.challenge(mechanism, keys.clone(), credential.iterations);
                    token = challenge.message();
                    own.exchange = Exchange::Challenged(Box::new(challenge));
                }
            }
            Ok(Progress::InvalidToken) => {
                (token, own.exchange) = (tokens::INVALID_TOKEN.into(), Exchange::Confirmation)
            }
            Ok(Progress::LoggedIn(limit)) => {
                (own.is_logged_in, own.has_raw_tokens, lifetime) = (true, false, limit)
            }
            Err(error) => return request.map(|request| request.respond(Err(error))),
        }
        Some(match request {
            Some(request) => request.respond(Ok((token, lifetime))),
            None => vec![Bytes::copy_from_slice(&(token.len() as u32).to_be_bytes()), token],
        })
    }

    pub fn close(&mut self, connection: u64) {
        self.connections.remove(&connection);
    }
}

impl Connection {
    fn on_token(&mut self, request: Option<TokenRequest>, token: &[u8], users: &Users) -> Checked {
        let token = std::str::from_utf8(token).unwrap_or_default();
        let mut response = Bytes::new();
        let claim = match std::mem::take(&mut self.exchange) {
            Exchange::First(Mechanism::Plain) => tokens::plain(token, users),
            Exchange::First(Mechanism::OAuthBearer) => tokens::bearer(token),
            Exchange::First(mechanism) => match ClientFirst::read(token) {
                Ok(first) => {
                    let user = first.user.clone();
                    self.exchange = Exchange::Named(mechanism, first);
                    Claim::User(user)
                }
                Err(message) => refused(None, message),
            },
            Exchange::Challenged(challenge) => match challenge.verify(token) {
                Some((claim, signature)) => {
                    response = signature;
                    claim
                }
                None => refused(Some(challenge.user), None),
            },
            Exchange::Confirmation => Claim::InvalidToken,
            Exchange::None | Exchange::Named(..) => refused(None, None),
        };
        let header = request.as_ref().map(|request| (request.client_id.clone(), request.version));
        self.unanswered.push_back((request, response));
        Checked::Login(Login { header, claim })
    }
}

/// Returns whether a frame begins with the key of an API and a version that the API might have.
fn has_request_header(frame: &[u8]) -> bool {
    matches!(frame, [0, key, 0, ..=HIGHEST_VERSION, ..] if ApiKey::ALL.iter().any(|api| api.key() == i16::from(*key)))
}
