//! Decides whether a client's certificate is trusted, as Java's PKIX trust manager does.
//!
//! `rustls` refuses a client certificate with `CA:TRUE`, which `openssl req -x509` sets by default. Java accepts it, so
//! the signatures of such a chain are checked here.

use super::der::{self, KeyUsage, Signed};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use std::sync::Arc;

#[derive(Debug)]
pub(super) struct ClientTrust {
    pub strict: Arc<dyn ClientCertVerifier>,
    pub authorities: Vec<CertificateDer<'static>>,
    pub algorithms: WebPkiSupportedAlgorithms,
}

impl ClientTrust {
    /// Returns whether `rustls` refuses a certificate for being an authority's. It checks the dates before that.
    fn is_current_authority(&self, certificate: &CertificateDer<'_>, now: UnixTime) -> bool {
        let verdict = self.strict.verify_client_cert(certificate, &[], now);
        matches!(verdict, Err(Error::InvalidCertificate(CertificateError::Other(_))))
            && der::is_authority(certificate)
    }

    fn has_issued(&self, issuer: &[u8], certificate: &[u8]) -> bool {
        let (Ok(Signed { content, algorithm, signature }), Ok(key)) =
            (der::signed(certificate), der::public_key(issuer))
        else {
            return false;
        };
        let mut verifiers =
            self.algorithms.all.iter().filter(|it| it.signature_alg_id().as_ref() == algorithm);
        der::names_as_issuer(certificate, issuer)
            && verifiers.any(|verifier| verifier.verify_signature(&key, &content, &signature).is_ok())
    }

    /// Returns whether the certificates that a client has sent lead, in their order, to a trusted authority.
    fn is_trusted(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> bool {
        let mut issuers = (0..).zip(intermediates);
        let mut certificate = own;
        while !self.authorities.iter().any(|authority| self.has_issued(authority, certificate)) {
            match issuers.next() {
                Some((below, issuer))
                    if self.is_current_authority(issuer, now)
                        && der::allows(issuer, KeyUsage::KeyCertSign)
                        && der::path_length(issuer).is_none_or(|most| below <= most)
                        && self.has_issued(issuer, certificate) =>
                {
                    certificate = issuer;
                }
                _ => return false,
            }
        }
        true
    }
}

impl ClientCertVerifier for ClientTrust {
    fn offer_client_auth(&self) -> bool {
        self.strict.offer_client_auth()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.strict.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.strict.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if !der::allows(own, KeyUsage::DigitalSignature) {
            Err(CertificateError::InvalidPurpose.into())
        } else if !self.is_current_authority(own, now) {
            self.strict.verify_client_cert(own, intermediates, now)
        } else if !der::is_for_clients(own) {
            Err(CertificateError::InvalidPurpose.into())
        } else if !self.is_trusted(own, intermediates, now) {
            Err(CertificateError::UnknownIssuer.into())
        } else {
            Ok(ClientCertVerified::assertion())
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.strict.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.strict.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.strict.supported_verify_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{
        BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    };
    use rustls::RootCertStore;
    use rustls::server::WebPkiClientVerifier;

    type Party = (CertificateDer<'static>, Issuer<'static, KeyPair>);

    fn party(name: &str, issuer: Option<&Party>, change: impl Fn(&mut CertificateParams)) -> Party {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        change(&mut params);
        let certificate = match issuer {
            Some((_, issuer)) => params.signed_by(&key, issuer),
            None => params.self_signed(&key),
        };
        (certificate.unwrap().der().clone(), Issuer::new(params, key))
    }

    #[test]
    #[allow(deprecated, reason = "the listener uses this provider")]
    fn a_client_may_be_an_authority_but_needs_a_trusted_issuer() {
        let root = party("root", None, |_| {});
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let mut roots = RootCertStore::empty();
        roots.add(root.0.clone()).unwrap();
        let trust = ClientTrust {
            algorithms: provider.signature_verification_algorithms,
            strict: WebPkiClientVerifier::builder_with_provider(roots.into(), provider).build().unwrap(),
            authorities: vec![root.0.clone()],
        };
        let now = UnixTime::since_unix_epoch(std::time::Duration::from_secs(1_700_000_000));
        let accepts = |own: &Party, chain: &[&Party]| {
            let chain: Vec<_> = chain.iter().map(|it| it.0.clone()).collect();
            trust.verify_client_cert(&own.0, &chain, now).is_ok()
        };
        let middle = party("middle", Some(&root), |_| {});
        assert!(accepts(&middle, &[]));
        assert!(accepts(&party("shop", Some(&middle), |_| {}), &[&middle]));

        let forged_root = party("root", None, |_| {});
        assert!(!accepts(&party("shop", Some(&forged_root), |_| {}), &[&forged_root]));
        let client = party("client", Some(&root), |it| it.is_ca = IsCa::ExplicitNoCa);
        assert!(accepts(&client, &[]));
        assert!(!accepts(&party("shop", Some(&client), |_| {}), &[&client]));
        assert!(!accepts(
            &party("shop", Some(&root), |it| it.not_after = rcgen::date_time_ymd(2000, 1, 1)),
            &[]
        ));
        let server = party("shop", Some(&root), |it| {
            it.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth]
        });
        assert!(!accepts(&server, &[]));
        let signs_only_certificates =
            party("shop", Some(&root), |it| it.key_usages = vec![rcgen::KeyUsagePurpose::KeyCertSign]);
        assert!(!accepts(&signs_only_certificates, &[]));
        let last = party("last", Some(&root), |it| it.is_ca = IsCa::Ca(BasicConstraints::Constrained(0)));
        let below = party("below", Some(&last), |_| {});
        assert!(
            accepts(&below, &[&last]) && !accepts(&party("shop", Some(&below), |_| {}), &[&below, &last])
        );
    }
}
