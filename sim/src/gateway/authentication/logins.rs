//! What a session knows of SASL and TLS: the protocol of its listener, and tokens without their secrets.

use crate::host::Date;
use kafka::messages::sasl_authenticate::Claim;
use kafka::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Ends a message that says when something is valid. It leaves out the date, so that each retry has the same message.
pub(super) const OTHER_DATE: &str = "but not at the date of this run. In virtual time, `--date` sets it";

/// How long before its issue a simulated broker accepts a token, because its clock can be behind that of a real client.
const EARLIEST_TOKEN_MILLIS: i64 = 600_000;

/// The `security.protocol` of the brokers' listener for real clients.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Protocol {
    pub has_sasl: bool,
    pub has_tls: bool,
}

impl Protocol {
    pub fn name(self) -> &'static str {
        match (self.has_sasl, self.has_tls) {
            (false, false) => "PLAINTEXT",
            (false, true) => "SSL",
            (true, false) => "SASL_PLAINTEXT",
            (true, true) => "SASL_SSL",
        }
    }

    /// Returns what to do about a client that differs from this protocol in its use of TLS.
    pub fn other_than_tls(self) -> String {
        let (theirs, option) = if self.has_tls {
            ("PLAINTEXT or SASL_PLAINTEXT", "without `--tls`")
        } else {
            ("SSL or SASL_SSL", "with `--tls DIRECTORY`")
        };
        self.mismatch("a client", theirs, option)
    }

    /// Returns what to do about a client that differs from this protocol in its use of SASL.
    pub fn other_than_sasl(self, client: &str) -> String {
        let option = if self.has_sasl { "without `--user`" } else { "with `--user NAME:PASSWORD`" };
        self.mismatch(client, Protocol { has_sasl: !self.has_sasl, ..self }.name(), option)
    }

    fn mismatch(self, client: &str, theirs: &str, option: &str) -> String {
        let own = self.name();
        format!(
            "{client} uses {theirs}, but the brokers use {own}. Set security.protocol={own} in the client, or start \
             Trial {option}"
        )
    }
}

/// One SASL token of a client.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(from = "StoredLogin", into = "StoredLogin")]
pub(crate) struct Login {
    /// The `client.id` and the version of the SaslAuthenticate request. `None` for a token without a request header.
    pub header: Option<(Arc<str>, i16)>,
    pub claim: Claim,
}

impl Login {
    /// Returns why a broker refuses the token at this date, if the date is the reason.
    pub fn why_not_valid_at(&self, date: Timestamp) -> Option<String> {
        let Claim::Token { issued, expires, .. } = &self.claim else { return None };
        let limit = match issued {
            _ if *expires <= date => format!("until {}", Date::from_millis(expires.0)),
            Some(issued) if issued.0 > date.0 + EARLIEST_TOKEN_MILLIS => {
                format!("from {}", Date::from_millis(issued.0))
            }
            _ => return None,
        };
        Some(format!("a client's OAUTHBEARER token is valid only {limit}, {OTHER_DATE}"))
    }
}

/// The JSON form of a [`Login`].
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredLogin {
    header: Option<(String, i16)>,
    claim: StoredClaim,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum StoredClaim {
    User(String),
    Verified(String),
    LongerNonce(String),
    Token { user: String, issued_ms: Option<i64>, expires_ms: i64 },
    InvalidToken,
    Refused { user: Option<String>, message: Option<String> },
}

impl From<Login> for StoredLogin {
    fn from(Login { header, claim }: Login) -> StoredLogin {
        let text = |text: Arc<str>| text.to_string();
        let claim = match claim {
            Claim::User(user) => StoredClaim::User(text(user)),
            Claim::Verified(user) => StoredClaim::Verified(text(user)),
            Claim::Token { user, issued, expires } => StoredClaim::Token {
                user: text(user),
                issued_ms: issued.map(|at| at.0),
                expires_ms: expires.0,
            },
            Claim::LongerNonce(user) => StoredClaim::LongerNonce(text(user)),
            Claim::InvalidToken => StoredClaim::InvalidToken,
            Claim::Refused { user, message } => {
                StoredClaim::Refused { user: user.map(text), message: message.map(text) }
            }
        };
        StoredLogin { header: header.map(|(client_id, version)| (text(client_id), version)), claim }
    }
}

impl From<StoredLogin> for Login {
    fn from(StoredLogin { header, claim }: StoredLogin) -> Login {
        let claim = match claim {
            StoredClaim::User(user) => Claim::User(user.into()),
            StoredClaim::Verified(user) => Claim::Verified(user.into()),
            StoredClaim::Token { user, issued_ms, expires_ms } => Claim::Token {
                user: user.into(),
                issued: issued_ms.map(Timestamp),
                expires: Timestamp(expires_ms),
            },
            StoredClaim::LongerNonce(user) => Claim::LongerNonce(user.into()),
            StoredClaim::InvalidToken => Claim::InvalidToken,
            StoredClaim::Refused { user, message } => {
                Claim::Refused { user: user.map(Arc::from), message: message.map(Arc::from) }
            }
        };
        Login { header: header.map(|(client_id, version)| (client_id.into(), version)), claim }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_that_is_not_valid_at_the_date_says_so() {
        let hour = |number: i64| Timestamp(number * 3_600_000);
        let claim = Claim::Token { user: "shop".into(), issued: Some(hour(2)), expires: hour(4) };
        let at = |date| Login { header: None, claim: claim.clone() }.why_not_valid_at(hour(date));
        assert_eq!(at(3), None);
        assert!(at(1).unwrap().contains("valid only from 1970-01-01T02:00:00Z, but not at the date"));
        assert!(at(4).unwrap().contains("valid only until 1970-01-01T04:00:00Z"));
    }
}
