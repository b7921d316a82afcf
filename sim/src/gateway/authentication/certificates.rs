//! The directory of `--tls`: reads its certificates, or creates them with a certificate authority of its own.

use super::der::{self, Validity};
use kafka::collections::SortedSet;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose,
};
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::ParsedCertificate;
use simulator::language::syntax::encoding::decode;
use simulator::language::syntax::problem::Problem;
use std::ffi::OsString;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

const AUTHORITY: &str = "ca.pem";
const CERTIFICATE: &str = "server.pem";
const KEY: &str = "server.key";
const TRUST_STORE: &str = "truststore.p12";
const CLIENT_CERTIFICATE: &str = "client.pem";
const CLIENT_KEY: &str = "client.key";
const KEY_STORE: &str = "keystore.pem";
/// The largest file of certificates or of a key, in bytes.
const LARGEST_FILE: u64 = 1 << 20;
/// The hosts for which a new certificate is valid, besides the advertised one.
const LOCAL_HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

pub(in crate::gateway) struct Certificates {
    /// An absolute path, because the user's command may change its working directory.
    directory: PathBuf,
    /// The certificates that clients trust. A client's own certificate must be issued by one of them.
    pub authorities: Vec<CertificateDer<'static>>,
    /// The brokers' certificate, followed by those of its issuers.
    pub chain: Vec<CertificateDer<'static>>,
    pub key: PrivateKeyDer<'static>,
}

impl Certificates {
    /// Reads the certificates in `directory`. If it has none, creates them first, for the advertised `host`.
    pub fn open(directory: &Path, host: &str) -> Result<Certificates, Problem> {
        let cannot = |error: std::io::Error| {
            Problem::new(format!("no certificates can be created in {}: {error}", directory.display()))
                .help("give `--tls` a new or empty directory, or one with ca.pem, server.pem and server.key")
        };
        let directory = std::path::absolute(directory).map_err(cannot)?;
        if [AUTHORITY, CERTIFICATE, KEY].iter().all(|name| !directory.join(name).exists()) {
            let files = generate(host).map_err(|error| cannot(std::io::Error::other(error)))?;
            create(&directory, &files).map_err(cannot)?;
        }
        Ok(Certificates {
            authorities: read(&directory.join(AUTHORITY), "certificate", all_in)?,
            chain: read(&directory.join(CERTIFICATE), "certificate", all_in)?,
            key: read(&directory.join(KEY), "unencrypted private key", PrivateKeyDer::from_pem_slice)?,
            directory,
        })
    }

    pub fn authority_file(&self) -> PathBuf {
        self.directory.join(AUTHORITY)
    }

    /// Returns when the brokers' certificate and its issuers are all valid.
    pub fn validity_of_brokers(&self) -> Option<Validity> {
        self.validity_of(&self.chain)
    }

    /// Returns when that is so for the client's certificate too, if the directory has one and there is such a date. A
    /// client need not use its certificate.
    pub fn validity(&self) -> Option<Validity> {
        let of_client =
            read(&self.directory.join(CLIENT_CERTIFICATE), "certificate", all_in).unwrap_or_default();
        let of_brokers = self.validity_of_brokers()?;
        let of_both = self.validity_of(&of_client).map(|of_client| of_brokers.and(of_client));
        Some(of_both.filter(|both| both.from <= both.until).unwrap_or(of_brokers))
    }

    fn validity_of(&self, chain: &[CertificateDer<'_>]) -> Option<Validity> {
        let last = chain.last()?;
        // The file may have other authorities, and earlier certificates of this one.
        let issuers = self.authorities.iter().filter(|authority| der::names_as_issuer(last, authority));
        let of_issuer =
            issuers.filter_map(|issuer| der::validity(issuer).ok()).max_by_key(|valid| valid.until);
        let of_chain = chain.iter().filter_map(|certificate| der::validity(certificate).ok());
        of_chain.chain(of_issuer).reduce(Validity::and)
    }

    /// Returns the error for certificates that can be read, but that TLS does not accept.
    pub fn unusable(&self, error: impl std::fmt::Display) -> Problem {
        Problem::new(format!("the certificates in {} cannot be used: {error}", self.directory.display())).help(format!(
            "{CERTIFICATE} must be an X.509 version 3 certificate for {KEY}, which must be an Ed25519 key, an RSA \
             key of 2048 to 4096 bits, or an ECDSA key with the curve P-256 or P-384"
        ))
    }

    /// Returns the variables that name the files for clients, as far as the directory has them.
    pub fn variables(&self) -> Vec<(&'static str, OsString)> {
        let files = [
            ("KAFKA_SSL_CA_LOCATION", AUTHORITY, None),
            ("KAFKA_SSL_CERTIFICATE_LOCATION", CLIENT_CERTIFICATE, None),
            ("KAFKA_SSL_KEY_LOCATION", CLIENT_KEY, None),
            ("KAFKA_SSL_TRUSTSTORE_LOCATION", TRUST_STORE, Some(("KAFKA_SSL_TRUSTSTORE_TYPE", "PKCS12"))),
            ("KAFKA_SSL_KEYSTORE_LOCATION", KEY_STORE, Some(("KAFKA_SSL_KEYSTORE_TYPE", "PEM"))),
        ];
        let mut variables = Vec::new();
        for (variable, file, kind) in
            files.into_iter().filter(|(_, file, _)| self.directory.join(file).exists())
        {
            variables.push((variable, self.directory.join(file).into()));
            variables.extend(kind.map(|(variable, kind)| (variable, kind.into())));
        }
        variables
    }

    /// Returns a warning if the brokers' certificate is not valid for the advertised `host`.
    pub fn missing_name(&self, host: &str) -> Option<String> {
        let certificate = ParsedCertificate::try_from(&self.chain[0]).ok()?;
        let name = ServerName::try_from(host).ok()?;
        rustls::client::verify_server_name(&certificate, &name).err().map(|_| {
            format!(
                "warning: {} is not valid for {host}, which the brokers advertise, so a client that checks host names \
                 cannot connect. Use `--advertise` with a host of the certificate, or `--tls` with a new directory",
                self.directory.join(CERTIFICATE).display()
            )
        })
    }
}

fn all_in(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, pem::Error> {
    let all: Vec<CertificateDer<'static>> = CertificateDer::pem_slice_iter(pem).collect::<Result<_, _>>()?;
    if all.is_empty() { Err(pem::Error::NoItemsFound) } else { Ok(all) }
}

fn read<T>(path: &Path, what: &str, parse: impl Fn(&[u8]) -> Result<T, pem::Error>) -> Result<T, Problem> {
    let problem = |reason: String| {
        Problem::new(format!("{} {reason}", path.display())).help(format!(
            "the directory needs {AUTHORITY}, {CERTIFICATE} and {KEY} in PEM format. If it has none of them, Trial \
             creates them"
        ))
    };
    let unreadable = |error| problem(format!("cannot be read: {error}"));
    let metadata = path.metadata().map_err(unreadable)?;
    if !metadata.is_file() || metadata.len() > LARGEST_FILE {
        return Err(problem(format!("is not a file of at most {} MiB", LARGEST_FILE >> 20)));
    }
    let bytes = std::fs::read(path).map_err(unreadable)?;
    parse(decode(&bytes).text.as_bytes()).map_err(|_| problem(format!("has no {what}")))
}

/// Returns the name and the contents of each file of a new directory. The certificates are valid from 1975 on, and
/// therefore in virtual time too.
fn generate(host: &str) -> Result<Vec<(&'static str, Vec<u8>)>, rcgen::Error> {
    let named = |name: &str, mut params: CertificateParams| {
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, name);
        params
    };
    let mut params = named("Trial test CA", CertificateParams::default());
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let key = KeyPair::generate()?;
    let authority = params.self_signed(&key)?;
    let authority_key = key.serialize_pem();
    let issuer = Issuer::new(params, key);
    let issue = |name: &str, hosts: SortedSet<&str>, purpose: ExtendedKeyUsagePurpose| {
        let mut params =
            named(name, CertificateParams::new(Vec::from_iter(hosts.into_iter().map(str::to_owned)))?);
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![purpose];
        let key = KeyPair::generate()?;
        Ok::<_, rcgen::Error>((params.signed_by(&key, &issuer)?.pem(), key.serialize_pem()))
    };
    let hosts = LOCAL_HOSTS.into_iter().chain([host]).collect();
    let (server, server_key) = issue("broker", hosts, ExtendedKeyUsagePurpose::ServerAuth)?;
    let (client, client_key) = issue("client", SortedSet::new(), ExtendedKeyUsagePurpose::ClientAuth)?;
    Ok(vec![
        (AUTHORITY, authority.pem().into()),
        ("ca.key", authority_key.into()),
        (TRUST_STORE, der::trust_store(authority.der())),
        (KEY_STORE, format!("{client_key}{client}").into()),
        (CLIENT_CERTIFICATE, client.into()),
        (CLIENT_KEY, client_key.into()),
        (CERTIFICATE, server.into()),
        (KEY, server_key.into()),
    ])
}

/// Creates `files` in `directory`, and replaces none. If another process creates a new directory first, its files stay.
fn create(directory: &Path, files: &[(&str, Vec<u8>)]) -> std::io::Result<()> {
    if directory.exists() {
        return write(directory, files);
    }
    let parent = directory.parent().unwrap_or(directory);
    std::fs::create_dir_all(parent)?;
    let complete = tempfile::tempdir_in(parent)?;
    write(complete.path(), files)?;
    std::fs::rename(complete.path(), directory)
        .or_else(|error| if directory.is_dir() { Ok(()) } else { Err(error) })
}

fn write(directory: &Path, files: &[(&str, Vec<u8>)]) -> std::io::Result<()> {
    if let Some((name, _)) = files.iter().find(|(name, _)| directory.join(name).exists()) {
        return Err(std::io::Error::new(ErrorKind::AlreadyExists, format!("it already has a file {name}")));
    }
    for (name, contents) in files {
        let mut options = std::fs::File::options();
        #[cfg(unix)]
        if name.ends_with(".key") || *name == KEY_STORE {
            std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        }
        options.write(true).create_new(true).open(directory.join(name))?.write_all(contents)?;
    }
    Ok(())
}
