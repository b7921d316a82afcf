//! The server's side of SCRAM (RFC 5802), as `ScramSaslServer` has it.

use super::tokens::OTHER_IDENTITY;
use super::users::LONGEST_NAME;
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use kafka::messages::sasl_authenticate::Claim;
use kafka::security::Mechanism;
use ring::rand::{SecureRandom, SystemRandom};
use ring::{digest, hmac, pbkdf2};
use std::num::NonZero;
use std::sync::Arc;

/// What the server needs to verify a password.
#[derive(Clone)]
pub(super) struct Keys {
    salt: Vec<u8>,
    salted_password: Vec<u8>,
}

/// The client's first message.
pub(super) struct ClientFirst {
    pub user: Arc<str>,
    nonce: String,
    /// The message without its GS2 header.
    bare: String,
}

/// An exchange that waits for the client's final message.
pub(super) struct Challenge {
    pub user: Arc<str>,
    algorithm: hmac::Algorithm,
    keys: Keys,
    nonce: String,
    client_first: String,
    server_first: String,
}

fn algorithms(mechanism: Mechanism) -> (hmac::Algorithm, pbkdf2::Algorithm) {
    match mechanism {
        Mechanism::ScramSha256 => (hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256),
        Mechanism::ScramSha512 => (hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512),
        other => unreachable!("{other:?} is not SCRAM"),
    }
}

fn random() -> [u8; 18] {
    let mut bytes = [0; 18];
    SystemRandom::new().fill(&mut bytes).expect("the system has entropy");
    bytes
}

impl Keys {
    pub fn new(salt: &[u8], salted_password: &[u8]) -> Keys {
        Keys { salt: salt.to_vec(), salted_password: salted_password.to_vec() }
    }

    /// Salts a password with a new salt. Without a password, no client can match the keys.
    pub fn derive(mechanism: Mechanism, password: Option<&str>, iterations: i32) -> Keys {
        let (mac, algorithm) = algorithms(mechanism);
        let salt = random();
        let unknown = random();
        let iterations = NonZero::new(iterations as u32).expect("a credential has iterations");
        let mut salted_password = vec![0; mac.digest_algorithm().output_len()];
        pbkdf2::derive(
            algorithm,
            iterations,
            &salt,
            password.map_or(&unknown[..], str::as_bytes),
            &mut salted_password,
        );
        Keys { salt: salt.to_vec(), salted_password }
    }
}

impl ClientFirst {
    /// # Errors
    /// The message for the client, if Kafka has one besides the usual.
    pub fn read(token: &str) -> Result<ClientFirst, Option<&'static str>> {
        // Kafka's grammar has only ASCII without the zero byte, although RFC 5802 allows UTF-8.
        if !token.is_ascii() || token.contains('\0') {
            return Err(None);
        }
        let parts = || {
            let (identity, bare) = token.strip_prefix("n,")?.split_once(',')?;
            let identity =
                if identity.is_empty() { None } else { Some(unescaped(identity.strip_prefix("a=")?)?) };
            let mut fields = bare.split(',').skip_while(|field| field.starts_with("m="));
            let user = unescaped(fields.next()?.strip_prefix("n=")?)?;
            let nonce = fields.next()?.strip_prefix("r=").filter(|nonce| is_nonce(nonce))?;
            // This extension asks for a login with a delegation token.
            fields.all(|extension| !extension.eq_ignore_ascii_case("tokenauth=true")).then_some(())?;
            Some((
                identity,
                ClientFirst { user: user.into(), nonce: nonce.to_owned(), bare: bare.to_owned() },
            ))
        };
        match parts().ok_or(None)? {
            (Some(identity), first) if *identity != *first.user => Err(Some(OTHER_IDENTITY)),
            (_, first) => Ok(first),
        }
    }

    pub fn challenge(self, mechanism: Mechanism, keys: Keys, iterations: i32) -> Challenge {
        // Kafka's nonce has only letters and digits.
        let nonce = self.nonce + &BASE64_STANDARD.encode(random()).replace(['+', '/'], "0");
        let server_first = format!("r={nonce},s={},i={iterations}", BASE64_STANDARD.encode(&keys.salt));
        let (algorithm, _) = algorithms(mechanism);
        Challenge { user: self.user, algorithm, keys, nonce, client_first: self.bare, server_first }
    }
}

fn is_nonce(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic())
}

/// Returns the user that a `saslname` stands for.
fn unescaped(name: &str) -> Option<String> {
    let is_valid = name.split('=').skip(1).all(|rest| rest.starts_with("2C") || rest.starts_with("3D"));
    let user = name.replace("=2C", ",").replace("=3D", "=");
    (is_valid && (1..=LONGEST_NAME).contains(&user.len())).then_some(user)
}

impl Challenge {
    /// Returns the server's first message.
    pub fn message(&self) -> Bytes {
        self.server_first.clone().into()
    }

    /// Returns the claim and the server's final message, if the client's final message proves that it knows the
    /// password.
    pub fn verify(&self, token: &str) -> Option<(Claim, Bytes)> {
        let (without_proof, proof) = token.rsplit_once(",p=")?;
        let nonce = without_proof.strip_prefix("c=")?.split(',').nth(1)?.strip_prefix("r=")?;
        let claim =
            if nonce.strip_suffix(&self.nonce)?.is_empty() { Claim::Verified } else { Claim::LongerNonce };
        let message = format!("{},{},{without_proof}", self.client_first, self.server_first);
        let key = |bytes: &[u8]| hmac::Key::new(self.algorithm, bytes);
        let named = |name: &str| hmac::sign(&key(&self.keys.salted_password), name.as_bytes());
        let client_key = named("Client Key");
        let proof = BASE64_STANDARD.decode(proof).ok()?;
        (proof.len() == client_key.as_ref().len()).then_some(())?;
        let signature = Vec::from_iter(proof.iter().zip(client_key.as_ref()).map(|(one, other)| one ^ other));
        let stored_key = digest::digest(self.algorithm.digest_algorithm(), client_key.as_ref());
        hmac::verify(&key(stored_key.as_ref()), message.as_bytes(), &signature).ok()?;
        let own = hmac::sign(&key(named("Server Key").as_ref()), message.as_bytes());
        Some((claim(self.user.clone()), format!("v={}", BASE64_STANDARD.encode(own)).into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The exchange of section 3 of RFC 7677.
    #[test]
    fn the_example_of_the_standard_is_accepted_and_a_changed_one_is_not() {
        let first = ClientFirst::read("n,,n=user,r=rOprNGfwEbeRWgbNEkqO").unwrap();
        let salt = BASE64_STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap();
        let mut salted = [0; 32];
        pbkdf2::derive(
            pbkdf2::PBKDF2_HMAC_SHA256,
            NonZero::new(4096).unwrap(),
            &salt,
            b"pencil",
            &mut salted,
        );
        let mut challenge = first.challenge(Mechanism::ScramSha256, Keys::new(&salt, &salted), 4096);
        let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let last = format!("c=biws,r={nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
        assert!(challenge.verify(&last).is_none(), "the proof is for another nonce");
        challenge.server_first = challenge.server_first.replace(&challenge.nonce, nonce);
        challenge.nonce = nonce.to_owned();
        assert_eq!(challenge.verify(&last).unwrap().1, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
        assert!(challenge.verify(&last.replace("p=d", "p=e")).is_none());
        assert!(challenge.verify(&format!("c=biws,r={nonce},p=")).is_none());
    }

    #[test]
    fn a_first_message_names_its_user() {
        let user = |token: &str| ClientFirst::read(token).map(|first| first.user.to_string());
        assert_eq!(user("n,a=a=2Cb=3D,n=a=2Cb=3D,r=x,other=1"), Ok("a,b=".to_owned()));
        assert_eq!(user("n,a=admin,n=guest,r=x"), Err(Some(OTHER_IDENTITY)));
        for invalid in ["", "y,,n=a,r=x", "n,,n=,r=x", "n,,n=a=b,r=x", "n,,n=a", "n,,n=a,r=x,tokenauth=true"]
        {
            assert_eq!(user(invalid), Err(None), "{invalid}");
        }
    }

    #[test]
    fn a_first_message_has_only_ascii() {
        for invalid in ["n,,n=büro,r=x", "n,a=büro,n=a,r=x", "n,,n=a\0,r=x", "n,,n=a,r=x y", "n,,n=a,r=x,b=ü"]
        {
            assert_eq!(ClientFirst::read(invalid).err(), Some(None), "{invalid}");
        }
        assert!(ClientFirst::read("n,,n=a b,r=x").is_ok());
    }
}
