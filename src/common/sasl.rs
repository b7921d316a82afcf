//! The SASL mechanisms, and what the cluster knows of its users.
//!
//! A simulated cluster holds no password and no key, so that none can reach a recording or a story. The server that
//! real clients connect to keeps them, does the cryptography, and tells the broker the outcome.

use crate::era::Release;
use crate::ids::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The user of a connection that has neither logged in nor shown a certificate.
pub const ANONYMOUS: &str = "ANONYMOUS";

/// A SASL mechanism that a broker can enable.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Mechanism {
    /// The client sends its password.
    Plain,
    /// The client proves that it knows its password (RFC 7677).
    ScramSha256,
    /// The same with SHA-512.
    ScramSha512,
    /// The client sends a token, which is not signed (KIP-255).
    OAuthBearer,
}

impl Mechanism {
    /// All mechanisms.
    pub const ALL: [Mechanism; 4] =
        [Mechanism::Plain, Mechanism::ScramSha256, Mechanism::ScramSha512, Mechanism::OAuthBearer];
    /// The SCRAM mechanisms, each with its code in admin requests.
    pub const SCRAM: [(i8, Mechanism); 2] = [(1, Mechanism::ScramSha256), (2, Mechanism::ScramSha512)];

    /// Returns the name in `sasl.mechanism`.
    pub fn name(self) -> &'static str {
        match self {
            Mechanism::Plain => "PLAIN",
            Mechanism::ScramSha256 => "SCRAM-SHA-256",
            Mechanism::ScramSha512 => "SCRAM-SHA-512",
            Mechanism::OAuthBearer => "OAUTHBEARER",
        }
    }

    /// Returns the mechanism with this name.
    pub fn named(name: &str) -> Option<Mechanism> {
        Mechanism::ALL.into_iter().find(|mechanism| mechanism.name() == name)
    }

    /// Returns the SCRAM mechanism with this code.
    pub fn of_scram(code: i8) -> Option<Mechanism> {
        Mechanism::SCRAM.into_iter().find_map(|(own, mechanism)| (own == code).then_some(mechanism))
    }

    /// Returns whether a release has this mechanism.
    pub fn exists_in(self, release: Release) -> bool {
        self != Mechanism::OAuthBearer || release.is_in(&[(Release::new(2, 0, 0), Release::NEXT)])
    }
}

/// A SCRAM credential without its salt and keys.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Credential {
    /// The number of iterations with which the password is salted.
    pub iterations: i32,
    /// The number under which the server keeps the salt and the keys. `None` if they follow from the password that
    /// the user has had since the server started.
    pub secret: Option<u64>,
}

impl Credential {
    /// The credential of a user whom the server was started with.
    pub const INITIAL: Credential = Credential { iterations: 4096, secret: None };
    /// The setting of a credential that was deleted. It hides an initial credential, which has no setting.
    pub(crate) const DELETED: &str = "deleted";

    /// Returns the setting that stores a credential which a request has added.
    pub(crate) fn text(iterations: i32, secret: u64) -> String {
        format!("iterations={iterations},secret={secret}")
    }

    /// Reads what [`Credential::text`] has written.
    pub(crate) fn from_text(text: &str) -> Option<Credential> {
        let (iterations, secret) = text.strip_prefix("iterations=")?.split_once(",secret=")?;
        Some(Credential { iterations: iterations.parse().ok()?, secret: Some(secret.parse().ok()?) })
    }
}

/// The clients and users of a cluster. Every broker has the same, and keeps them when it restarts.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Accounts {
    /// The users that have a password. If there is one, real clients must log in.
    pub users: Arc<BTreeSet<Arc<str>>>,
    /// The users that cannot log in at present, with any mechanism.
    pub invalid: BTreeSet<Arc<str>>,
    /// The nodes of real clients.
    pub real: BTreeSet<NodeId>,
    /// The simulated clients that have a user. The others are trusted, like brokers and admin tools.
    pub simulated: BTreeMap<NodeId, Arc<str>>,
}

impl Accounts {
    /// Returns whether real clients must log in.
    pub fn has_sasl(&self) -> bool {
        !self.users.is_empty()
    }
}
