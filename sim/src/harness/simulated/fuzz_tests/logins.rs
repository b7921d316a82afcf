//! A client that logs in with a random mechanism and user, and sometimes damages its tokens.

use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD, Engine};
use kafka::messages::ApiKey;
use kafka::security::Mechanism;
use kafka::time::Timestamp;
use kafka::wire::fuzzing::{Frame, Generator, Random, USERS};
use ring::{digest, hmac, pbkdf2};

pub const PASSWORD: &str = "secret";

pub struct Client {
    pub mechanism: Mechanism,
    user: &'static str,
    /// The version of SaslHandshake.
    version: i16,
    /// The number of frames that the client has sent.
    sent: usize,
    /// The first message of the SCRAM server.
    challenge: String,
}

impl Client {
    pub fn new(random: &mut Random) -> Client {
        // SCRAM is rare, because salting a password takes as long as a hundred other frames.
        let mechanism = if random.one_in(4) { random.pick(&Mechanism::ALL) } else { Mechanism::Plain };
        let user = random.pick(&USERS);
        let version = random.pick(&[0, 1, 1]);
        Client { mechanism, user, version, sent: 0, challenge: String::new() }
    }

    /// Returns the next frame of the login, if there is one.
    pub fn next(&mut self, random: &mut Random, generator: &mut Generator, now: Timestamp) -> Option<Frame> {
        self.sent += 1;
        let user = self.user;
        let mut token = match (self.sent, self.mechanism) {
            (1, mechanism) => mechanism.name().to_owned(),
            (2, Mechanism::Plain) => format!("\0{user}\0{PASSWORD}"),
            (2, Mechanism::OAuthBearer) => {
                let expires = random.pick(&[-1e300, 0.0, 2.0, 60.0, 3600.0, 1e300]) + now.0 as f64 / 1000.0;
                let parts =
                    [r#"{"alg":"none"}"#.to_owned(), format!(r#"{{"sub":"{user}","exp":{expires:?}}}"#)];
                format!(
                    "n,,\u{1}auth=Bearer {}.\u{1}\u{1}",
                    parts.map(|it| BASE64_URL_SAFE_NO_PAD.encode(it)).join(".")
                )
            }
            (2, _) => format!("n,,n={user},r=nonce"),
            (3, Mechanism::ScramSha256) => self.proof(hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256)?,
            (3, Mechanism::ScramSha512) => self.proof(hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512)?,
            _ => return None,
        }
        .into_bytes();
        // The server's nonce differs from run to run, so a position in a token must not depend on its contents.
        let position = random.below(token.len());
        match random.below(30) {
            0 => token.truncate(position),
            1 => token[position] = random.pick(b"\0\x01,=. \xff"),
            2 => token.extend_from_within(position..),
            _ => {}
        }
        Some(match (self.sent, self.version) {
            (1, version) => generator.login_frame(ApiKey::SaslHandshake, version, &token),
            (_, 0) => generator.raw_token(&token),
            _ => generator.login_frame(ApiKey::SaslAuthenticate, random.pick(&[0, 0, 0, 1, 2]), &token),
        })
    }

    pub fn on_response(&mut self, response: &[u8]) {
        let text = String::from_utf8_lossy(response);
        let rest = text.find("r=nonce").map_or("", |start| &text[start..]);
        self.challenge = rest.chars().take_while(char::is_ascii_graphic).collect();
    }

    fn proof(&self, mac: hmac::Algorithm, salting: pbkdf2::Algorithm) -> Option<String> {
        let [nonce, salt, iterations] = Vec::from_iter(self.challenge.split(','))[..] else { return None };
        let salt = BASE64_STANDARD.decode(salt.get(2..)?).ok()?;
        let iterations = iterations.get(2..)?.parse().ok()?;
        let mut salted = vec![0; mac.digest_algorithm().output_len()];
        pbkdf2::derive(salting, iterations, &salt, PASSWORD.as_bytes(), &mut salted);
        let key = hmac::sign(&hmac::Key::new(mac, &salted), b"Client Key");
        let stored = digest::digest(mac.digest_algorithm(), key.as_ref());
        let message = format!("n={},r=nonce,{},c=biws,{nonce}", self.user, self.challenge);
        let signature = hmac::sign(&hmac::Key::new(mac, stored.as_ref()), message.as_bytes());
        let proof =
            Vec::from_iter(key.as_ref().iter().zip(signature.as_ref()).map(|(one, other)| one ^ other));
        Some(format!("c=biws,{nonce},p={}", BASE64_STANDARD.encode(proof)))
    }
}
