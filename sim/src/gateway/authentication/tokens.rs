//! The mechanisms in which a client sends one token: PLAIN (RFC 4616), and OAUTHBEARER (RFC 7628) with the unsecured
//! JSON Web Tokens of `OAuthBearerUnsecuredValidatorCallbackHandler`.

use super::users::{LONGEST_NAME, Users};
use crate::access::is_equal_in_constant_time;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use kafka::messages::sasl_authenticate::Claim;
use kafka::time::Timestamp;
use regex_lite::Regex;
use serde_json::Value;
use std::sync::{Arc, LazyLock};

pub(super) const OTHER_IDENTITY: &str =
    "Authentication failed: Client requested an authorization id that is different from username";
/// The server's response to an OAUTHBEARER token that is not valid.
pub(super) const INVALID_TOKEN: &str = r#"{"status":"invalid_token"}"#;

pub(super) fn refused(user: Option<Arc<str>>, message: Option<&str>) -> Claim {
    Claim::Refused { user, message: message.map(Arc::from) }
}

pub(super) fn plain(token: &str, users: &Users) -> Claim {
    let parts = Vec::from_iter(token.splitn(4, '\0'));
    let [identity, user, password] = parts[..] else {
        return refused(
            None,
            Some(&format!("Invalid SASL/PLAIN response: expected 3 tokens, got {}", parts.len())),
        );
    };
    match users.password(user) {
        _ if user.is_empty() => refused(None, Some("Authentication failed: username not specified")),
        _ if password.is_empty() => refused(None, Some("Authentication failed: password not specified")),
        // An unknown name may be a password in the wrong field.
        None => refused(None, None),
        Some(right) if !is_equal_in_constant_time(right, password) => refused(Some(user.into()), None),
        Some(_) if !identity.is_empty() && identity != user => {
            refused(Some(user.into()), Some(OTHER_IDENTITY))
        }
        Some(_) => Claim::Verified(user.into()),
    }
}

/// Returns the authorization id and the token of a client's first message, if it has the grammar of
/// `OAuthBearerClientInitialResponse`. The id is empty if there is none.
fn initial_response(message: &str) -> Option<(&str, &str)> {
    static MESSAGE: LazyLock<Regex> = LazyLock::new(|| {
        let name = r"(?:[\x01-\x2B\x2D-\x3C\x3E-\x7F]|=2C|=3D)+";
        let pair = r"[A-Za-z]+=[\x21-\x7E \t\r\n]+\x01";
        Regex::new(&format!(r"^n,(?:a=({name}))?,\x01((?:{pair})*)\x01$")).expect("the pattern is valid")
    });
    static AUTH: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"^(?i:bearer) +([-_~+/.a-zA-Z0-9]+=*)$").expect("the pattern is valid"));
    let parts = MESSAGE.captures(message)?;
    let auth = parts.get(2)?.as_str().rsplit('\u{1}').find_map(|pair| pair.strip_prefix("auth="))?;
    Some((parts.get(1).map_or("", |identity| identity.as_str()), AUTH.captures(auth)?.get(1)?.as_str()))
}

pub(super) fn bearer(message: &str) -> Claim {
    let Some((identity, token)) = initial_response(message) else { return refused(None, None) };
    match claims(token).unwrap_or(Claim::InvalidToken) {
        Claim::Token { user, .. } if !identity.is_empty() && *identity != *user => {
            let identity = simulator::base::layout::abbreviated(identity, LONGEST_NAME);
            let message = format!(
                "Authentication failed: Client requested an authorization id ({identity}) that is different from the \
                 token's principal name ({user})"
            );
            refused(Some(user), Some(&message))
        }
        claim => claim,
    }
}

/// Returns what an unsecured JSON Web Token says, if it is well-formed.
fn claims(token: &str) -> Option<Claim> {
    let json = |part: &str| serde_json::from_slice(&BASE64_URL_SAFE_NO_PAD.decode(part).ok()?).ok();
    let (header, claims) = token.strip_suffix('.')?.split_once('.')?;
    let (header, claims): (Value, Value) = (json(header)?, json(claims)?);
    let user = claims["sub"].as_str().filter(|user| !user.trim().is_empty() && user.len() <= LONGEST_NAME)?;
    let time = |name: &str| claims[name].as_f64().map(|seconds| Timestamp((seconds * 1000.0).round() as i64));
    let issued = time("iat");
    let expires = time("exp")?;
    let is_valid =
        header["alg"] == "none" && (claims["iat"].is_null() || issued.is_some_and(|issued| issued < expires));
    is_valid.then(|| Claim::Token { user: user.into(), issued, expires })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_needs_the_password_of_the_named_user() {
        let users = Users::read(&["a:one".to_owned(), "b:two".to_owned()], None).unwrap();
        for right in ["\0a\0one", "a\0a\0one"] {
            assert_eq!(plain(right, &users), Claim::Verified("a".into()));
        }
        for wrong in ["", "\0a\0two", "\0a\0on", "\0a\0", "b\0a\0one", "\0a\0one\0", "\0c\0one"] {
            assert!(matches!(plain(wrong, &users), Claim::Refused { .. }), "{wrong:?}");
        }
    }

    #[test]
    fn the_first_message_of_oauthbearer_has_kafkas_grammar() {
        let read = |text: &str| {
            initial_response(&text.replace('|', "\u{1}")).map(|(id, token)| format!("{id}:{token}"))
        };
        assert_eq!(read("n,,|auth=bearer  a.b.==|trace=1||").unwrap(), ":a.b.==");
        assert_eq!(read("n,a=x=2Cy,|auth=Bearer a.b.||").unwrap(), "x=2Cy:a.b.");
        for wrong in
            ["n,,|auth=Bearer a=.b.||", "n,a=,|auth=Bearer a.b.||", "n,,|auth=Bearer a.b.|trace-id=1||"]
        {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_bearer_token_is_unsigned_and_has_a_subject_and_an_expiry() {
        let of = |algorithm: &str, claims: &str, signature: &str| {
            let [header, claims] =
                [&format!(r#"{{"alg":"{algorithm}"}}"#), claims].map(|it| BASE64_URL_SAFE_NO_PAD.encode(it));
            bearer(&format!("n,,\u{1}auth=Bearer {header}.{claims}.{signature}\u{1}trace=1\u{1}\u{1}"))
        };
        let right = r#"{"sub":"a","iat":1.5,"exp":2}"#;
        let expected =
            Claim::Token { user: "a".into(), issued: Some(Timestamp(1500)), expires: Timestamp(2000) };
        assert_eq!(of("none", right, ""), expected);
        assert_eq!(
            [of("HS256", right, ""), of("none", right, "c2ln")],
            [Claim::InvalidToken, Claim::InvalidToken]
        );
        for wrong in [r#"{"sub":" ","exp":2}"#, r#"{"sub":"a"}"#, r#"{"sub":"a","iat":3,"exp":2}"#, "[]"] {
            assert_eq!(of("none", wrong, ""), Claim::InvalidToken, "{wrong}");
        }
    }
}
