//! What a broker's port accepts, and why it has refused a client.

use super::certificates::Certificates;
use super::client_trust::ClientTrust;
use super::der::{self, Validity};
use super::logins::{OTHER_DATE, Protocol};
use crate::host::Date;
use kafka::config::{ClientCertificates, SecurityConfig};
use rustls::pki_types::UnixTime;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::time_provider::TimeProvider;
use rustls::{
    AlertDescription, CertificateError, Error, InvalidMessage, RootCertStore, ServerConfig, ServerConnection,
};
use simulator::language::syntax::problem::Problem;
use std::path::PathBuf;
use std::sync::Arc;

/// The largest frame: Kafka's default of `socket.request.max.bytes`.
const LARGEST_FRAME: usize = 100 << 20;
/// The first bytes that a TLS client sends: the type of a handshake record, and the major version.
const TLS_HELLO: [u8; 2] = [22, 3];

pub(in crate::gateway) struct Listener {
    pub protocol: Protocol,
    tls: Option<ServerConfig>,
    /// When the brokers' certificate is valid, with TLS.
    validity: Option<Validity>,
    /// The file that clients must trust, with TLS.
    authority: Option<PathBuf>,
    config: SecurityConfig,
}

impl TimeProvider for Date {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Date(0).until(*self)))
    }
}

impl Listener {
    pub fn new(
        protocol: Protocol,
        config: SecurityConfig,
        certificates: Option<&Certificates>,
    ) -> Result<Listener, Problem> {
        let tls = |it: &Certificates| {
            server_config(it, config.client_certificates).map_err(|error| it.unusable(error))
        };
        let tls = certificates.map(tls).transpose()?;
        config.check_mapping_rules().map_err(|what| {
            Problem::new(what)
                .help("expected rules such as RULE:^CN=(.*?),.*$/$1/L or DEFAULT, separated by commas")
        })?;
        Ok(Listener {
            protocol,
            tls,
            validity: certificates.and_then(Certificates::validity_of_brokers),
            authority: certificates.map(Certificates::authority_file),
            config,
        })
    }

    /// Begins TLS, if the listener has it, for a client that sees this date.
    pub fn accept_tls(&self, date: Date) -> Option<ServerConnection> {
        let mut config = self.tls.clone()?;
        config.time_provider = Arc::new(date);
        Some(ServerConnection::new(Arc::new(config)).expect("the configuration is valid"))
    }

    /// Checks the size with which a frame begins.
    ///
    /// # Errors
    /// The reason why the frame is refused.
    pub fn frame_size(&self, size: i32, is_before_login: bool) -> Result<usize, String> {
        let of_login =
            self.config.largest_login_request.filter(|_| is_before_login).map(|limit| limit as usize);
        let limit = of_login.unwrap_or(LARGEST_FRAME).min(LARGEST_FRAME);
        usize::try_from(size).ok().filter(|size| *size <= limit).ok_or_else(|| match of_login {
            _ if self.tls.is_none() && size.to_be_bytes().starts_with(&TLS_HELLO) => {
                self.protocol.other_than_tls()
            }
            Some(_) => format!(
                "a frame before the login has the size {size}, and `sasl.server.max.receive.size` is {limit}"
            ),
            None => format!("a frame has the size {size}, and the limit is {limit}"),
        })
    }

    /// Returns the user that the client's certificate names, if it has shown one.
    ///
    /// # Errors
    /// The reason why the certificate names no user.
    pub fn certified_user(&self, tls: &ServerConnection) -> Result<Option<Arc<str>>, String> {
        let certificate = tls.peer_certificates().and_then(<[_]>::first).filter(|_| !self.protocol.has_sasl);
        let Some(certificate) = certificate else { return Ok(None) };
        let subject =
            der::subject(certificate).map_err(|_| "the subject of a client's certificate cannot be read")?;
        Ok(Some(self.config.user_of_certificate(&subject)?.into()))
    }

    /// Returns why TLS has failed at this date, and what the user can do.
    pub fn explain(&self, error: &Error, date: Date) -> String {
        use AlertDescription::{BadCertificate, CertificateUnknown, DecryptError, UnknownCA};
        let authority = self.authority.as_ref().expect("the listener has TLS").display();
        // Most clients send the same alert for a wrong date as for an unknown authority.
        if let Error::AlertReceived(_) = error
            && let Some(validity) = self.validity.filter(|validity| !validity.includes(date))
        {
            return format!(
                "a client has rejected the brokers' certificate. It is valid {validity}, {OTHER_DATE}"
            );
        }
        let wrong_date = |limit: &str, time: &UnixTime| {
            format!(
                "a client's certificate is valid only {limit} {}, {OTHER_DATE}",
                Date(time.as_secs() as i64)
            )
        };
        match error {
            Error::InvalidCertificate(CertificateError::NotValidYetContext { not_before, .. }) => {
                wrong_date("from", not_before)
            }
            Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }) => {
                wrong_date("until", not_after)
            }
            Error::AlertReceived(AlertDescription::CertificateExpired) => {
                "a client has rejected the brokers' certificate or its issuer as expired at the date of this run".into()
            }
            Error::InvalidMessage(InvalidMessage::InvalidContentType) => self.protocol.other_than_tls(),
            Error::AlertReceived(BadCertificate | CertificateUnknown | DecryptError | UnknownCA) => {
                format!("a client has rejected the brokers' certificate. It must trust {authority}")
            }
            Error::NoCertificatesPresented => {
                "a client has no certificate, but `ssl.client.auth` is required".into()
            }
            Error::InvalidCertificate(CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. }) => {
                "a client's certificate has a key usage without `digitalSignature`, or an extended one without `clientAuth`".into()
            }
            Error::InvalidCertificate(why) => {
                format!(
                    "a client's certificate is not valid ({why}). It must be an X.509 version 3 certificate that {authority} has issued"
                )
            }
            other => format!("TLS has failed: {other}"),
        }
    }
}

#[allow(
    deprecated,
    reason = "`ring` lacks post-quantum algorithms, but the other provider takes minutes to build"
)]
fn server_config(
    certificates: &Certificates,
    of_clients: ClientCertificates,
) -> Result<ServerConfig, Box<dyn std::error::Error>> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let mut roots = RootCertStore::empty();
    certificates.authorities.iter().try_for_each(|authority| roots.add(authority.clone()))?;
    let verifier = WebPkiClientVerifier::builder_with_provider(roots.into(), Arc::clone(&provider));
    let strict = match of_clients {
        ClientCertificates::None => WebPkiClientVerifier::no_client_auth(),
        ClientCertificates::Requested => verifier.allow_unauthenticated().build()?,
        ClientCertificates::Required => verifier.build()?,
    };
    let authorities = certificates.authorities.clone();
    let trust = ClientTrust { strict, authorities, algorithms: provider.signature_verification_algorithms };
    let mut config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_client_cert_verifier(Arc::new(trust))
        .with_single_cert(certificates.chain.clone(), certificates.key.clone_key())?;
    // A resumed session would make a connection depend on earlier runs.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(config)
}
