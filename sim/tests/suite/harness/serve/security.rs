//! Tests SASL, TLS and ACLs in `trial serve` and `trial test`. `tools/differ` compares each API's checks with Kafka.

use super::services::trial;
use super::support::{Client, Server, connect, string, take_string};
use crate::kafka::vectors;
use bytes::{Buf, Bytes};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::sync::Arc;

const PASSWORD: &str = "hunter-7f3a";
const SHOP: &str = "shop:hunter-7f3a";
const AUTHORIZER: &str = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer";
const TOPIC: &str = r#"[{"create_topic": {"topic": "orders", "partitions": 1}}, {"skip": "1s"}]"#;
const TOPIC_AUTHORIZATION_FAILED: i16 = 29;
const SASL_AUTHENTICATION_FAILED: i16 = 58;

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as i32).to_be_bytes(), bytes].concat()
}

impl<S: Read + Write> Client<S> {
    /// Logs in with PLAIN. Returns the error code, and the lifetime of the session in milliseconds.
    fn log_in(&mut self, user: &str, password: &str) -> (i16, i64) {
        assert_eq!(self.call(17, 1, &string("PLAIN")).unwrap().get_i16(), 0);
        let response = self.call(36, 1, &sized(format!("\0{user}\0{password}").as_bytes())).unwrap();
        (response.clone().get_i16(), response.slice(response.len() - 8..).get_i64())
    }

    fn error_of_produce(&mut self) -> Option<i16> {
        self.produce("orders", 1, "m").map(|(error, _)| error)
    }
}

#[allow(deprecated, reason = "the server has only this provider")]
fn with_tls(
    address: &str,
    directory: &Path,
    has_certificate: bool,
) -> Client<StreamOwned<ClientConnection, TcpStream>> {
    let (certificate, mut roots) =
        (|name| CertificateDer::from_pem_file(directory.join(name)).unwrap(), RootCertStore::empty());
    roots.add_parsable_certificates(
        CertificateDer::pem_file_iter(directory.join("ca.pem")).unwrap().flatten(),
    );
    let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let builder = builder.with_safe_default_protocol_versions().unwrap().with_root_certificates(roots);
    let key = PrivateKeyDer::from_pem_file(directory.join("client.key")).unwrap();
    let config = match has_certificate {
        true => builder.with_client_auth_cert(vec![certificate("client.pem")], key).unwrap(),
        false => builder.with_no_client_auth(),
    };
    let tls = ClientConnection::new(Arc::new(config), "127.0.0.1".try_into().unwrap()).unwrap();
    Client::new(StreamOwned::new(tls, connect(address)), "tls")
}

#[test]
fn a_connection_can_only_log_in_until_it_has_and_no_file_has_the_password() {
    let folder = tempfile::tempdir().unwrap();
    let session = folder.path().join("session");
    let secret = format!("ssl.key.password={PASSWORD}");
    let server = Server::start(&[
        "--brokers",
        "1",
        "--user",
        SHOP,
        "--set",
        &secret,
        "--record",
        session.to_str().unwrap(),
    ]);
    server.steps(TOPIC);
    let mut early = server.client(0, "early");
    assert!(early.is_served() && early.error_of_produce().is_none());
    for (user, password) in [("shop", "wrong"), (PASSWORD, "shop")] {
        let mut wrong = server.client(0, "wrong");
        assert_eq!((wrong.log_in(user, password).0, wrong.receive()), (SASL_AUTHENTICATION_FAILED, None));
    }
    let mut other = server.client(0, "other");
    assert_eq!(other.call(17, 1, &string("OAUTHBEARER")).unwrap().get_i16(), 33);
    let token = sized(format!("\0shop\0{PASSWORD}").as_bytes());
    for bytes in [&token[..], &(1i32 << 20).to_be_bytes()] {
        let mut refused = server.client(0, "refused");
        refused.stream.write_all(bytes).unwrap();
        assert_eq!(refused.receive(), None);
    }

    let mut right = server.client(0, "right");
    assert_eq!(right.log_in("shop", PASSWORD), (0, 0));
    assert_eq!(right.produce("orders", 1, &"m".repeat(600_000)), Some((0, 0)));
    // After version 0 of the handshake, a token has no header. The next request does not wait for the response.
    let mut old = server.client(0, "old");
    old.send(17, 0, &string("PLAIN"));
    old.stream.write_all(&token).unwrap();
    old.send(18, 0, &[]);
    let mut empty = [1; 4];
    assert!(old.receive().is_some() && old.stream.read_exact(&mut empty).is_ok() && empty == [0; 4]);
    assert!(old.receive().is_some());
    assert_eq!(old.error_of_produce(), Some(0));

    let story = Vec::from_iter(server.text("/story").split_whitespace()).join(" ");
    for expected in [
        "the client `early` uses PLAINTEXT, but the brokers use SASL_PLAINTEXT",
        "REFUSES the login of client:wrong (user shop)",
        "not enabled. Set sasl.mechanism to one of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512",
    ] {
        assert!(story.contains(expected), "{expected}: {story}");
    }
    let page = server.text("/view");
    assert_eq!(server.stop().0, 0);
    let recorded = String::from_utf8_lossy(&std::fs::read(&session).unwrap()).into_owned();
    assert!([story, page, recorded].iter().all(|text| !text.contains(PASSWORD)));
    trial(folder.path(), "", &["replay", "session"]).has(0, &["the replay has the recorded hash"]);
}

#[test]
fn steps_change_acls_passwords_and_sessions() {
    for era in ["4.4", "2.8"] {
        let options = ["--brokers", "1", "--era", era, "--user", SHOP, "--set", AUTHORIZER];
        let server = Server::start(&[&options[..], &["--set", "connections.max.reauth.ms=3600000"]].concat());
        let step = |step: &str| server.steps(&format!(r#"[{step}, {{"skip": "1s"}}]"#));
        let logged_in = || {
            let mut client = server.client(0, "shop");
            (client.log_in("shop", PASSWORD), client)
        };
        server.steps(TOPIC);
        let (outcome, mut client) = logged_in();
        assert_eq!((outcome, client.error_of_produce()), ((0, 3_600_000), Some(TOPIC_AUTHORIZATION_FAILED)));
        let acl = r#"{"user": "shop", "operations": "Write", "topic": "ord", "prefixed": true}"#;
        step(&format!(r#"{{"grant_acl": {acl}}}"#));
        assert_eq!(client.error_of_produce(), Some(0));
        assert_eq!(server.post("/steps", &format!(r#"[{{"grant_acl": {acl}}}]"#)).0, 409);
        assert_eq!(server.post("/steps", r#"[{"invalidate_password": "shpo"}]"#).0, 409);

        step(r#"{"invalidate_password": "shop"}"#);
        assert_eq!((client.error_of_produce(), logged_in().0.0), (Some(0), SASL_AUTHENTICATION_FAILED));
        step(r#"{"restore_password": "shop"}"#);
        assert_eq!(client.log_in("shop", PASSWORD).0, 0, "a second login on the same connection");
        step(r#"{"expire_user_sessions": "shop"}"#);
        assert_eq!(client.error_of_produce(), None);

        step(r#"{"shutdown": "broker-0"}, {"skip": "40s"}, {"restart": "broker-0"}, {"skip": "20s"}"#);
        let (_, mut client) = logged_in();
        assert_eq!(client.error_of_produce(), Some(0), "{era}: the ACL survives a restart");
        step(&format!(r#"{{"revoke_acl": {acl}}}"#));
        assert_eq!(client.error_of_produce(), Some(TOPIC_AUTHORIZATION_FAILED));
        assert!(server.text("/story").contains("DENIES user shop Write on topic orders"));
    }
}

#[test]
fn a_member_with_a_user_stays_in_its_group_during_a_skip() {
    let server =
        Server::start(&["--brokers", "1", "--user", SHOP, "--set", "group.initial.rebalance.delay.ms=0"]);
    let mut client = server.client(0, "shop");
    client.log_in("shop", PASSWORD);
    server.retry(|| client.call(10, 0, &string("g")).unwrap().get_i16());
    let protocols = [vec![0, 0, 0, 1], string("range"), sized(&[])].concat();
    let join =
        [string("g"), 10_000i32.to_be_bytes().to_vec(), string(""), string("other"), protocols].concat();
    let mut joined = Bytes::new();
    server.retry(|| {
        joined = client.call(11, 0, &join).unwrap();
        joined.get_i16()
    });
    let (generation, _, member) = (joined.get_i32(), take_string(&mut joined), take_string(&mut joined));
    let own = [string("g"), generation.to_be_bytes().to_vec(), string(&member)].concat();
    assert_eq!(client.call(14, 0, &[&own[..], &[0; 4]].concat()).unwrap().get_i16(), 0);
    server.steps(r#"[{"skip": "1m"}]"#);
    assert_eq!(client.call(12, 0, &own).unwrap().get_i16(), 0);
}

#[test]
fn a_certificate_names_a_user_and_is_kept() {
    let folder = tempfile::tempdir().unwrap();
    let directory = folder.path().join("new/certs");
    let mut keys = Vec::new();
    for (setting, without) in [("requested", Some(TOPIC_AUTHORIZATION_FAILED)), ("required", None)] {
        let (asks, rules) =
            (format!("ssl.client.auth={setting}"), "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/U");
        let settings =
            [&asks, rules, AUTHORIZER, "super.users=User:CLIENT"].map(|setting| ["--set", setting]);
        let server = Server::start(
            &[&["--brokers", "1", "--tls", directory.to_str().unwrap()], settings.as_flattened()].concat(),
        );
        server.steps(TOPIC);
        let mut certified = with_tls(&server.brokers[0], &directory, true);
        assert_eq!(certified.produce("orders", 1, &"m".repeat(300_000)), Some((0, 0)));
        // The broker answers the end of the TLS session with its own alert. Without that, the read is an error.
        certified.stream.conn.send_close_notify();
        assert_eq!(certified.stream.read(&mut [0]).unwrap(), 0);
        assert_eq!(with_tls(&server.brokers[0], &directory, false).error_of_produce(), without);
        keys.push(std::fs::read(directory.join("server.key")).unwrap());
    }
    assert_eq!(keys[0], keys[1]);
    for name in ["ca.key", "server.key", "client.key", "keystore.pem"] {
        let permissions = directory.join(name).metadata().unwrap().permissions();
        assert_eq!(std::os::unix::fs::PermissionsExt::mode(&permissions) & 0o777, 0o600, "{name}");
    }
    let serve = |more: &[&str]| {
        trial(folder.path(), "", &[&["serve", "--tls", "new/certs"], more, &["--", "true"]].concat())
    };
    serve(&["--advertise", "kafka"]).has(0, &["is not valid for kafka"]);
    std::fs::copy(directory.join("client.key"), directory.join("server.key")).unwrap();
    serve(&[]).has(2, &["cannot be used"]);
    std::fs::remove_file(directory.join("server.key")).unwrap();
    serve(&[]).has(2, &["server.key cannot be read"]);
}

/// The program of the next test. It connects as its environment says, and also with the wrong protocol.
#[test]
#[ignore = "a program that another test runs"]
fn program() {
    let Ok(authority) = std::env::var("KAFKA_SSL_CA_LOCATION") else { return };
    let variable = |name: &str| std::env::var(name).unwrap();
    let address = variable("BOOTSTRAP_SERVERS");
    assert_eq!(variable("KAFKA_SECURITY_PROTOCOL"), "SASL_SSL");
    let mut plain = Client::new(connect(&address), "plain");
    plain.send(18, 0, &[]);
    plain.stream.read_to_end(&mut Vec::new()).ok();
    let mut client = with_tls(&address, Path::new(&authority).parent().unwrap(), false);
    assert_eq!(client.log_in(&variable("KAFKA_SASL_USERNAME"), &variable("KAFKA_SASL_PASSWORD")).0, 0);
    assert!(client.produce("orders", 1, &"m".repeat(600_000)).is_some());
    println!("logged in with {}", variable("KAFKA_SASL_JAAS_CONFIG"));
    std::process::exit(3);
}

#[test]
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
fn a_run_with_tls_repeats_in_virtual_time_and_its_files_have_no_password() {
    let (folder, own) = (tempfile::tempdir().unwrap(), std::env::current_exe().unwrap());
    let options =
        ["test", "--clock", "virtual", "--seed", "65", "--chaos", "none", "--brokers", "1", "--tls", "certs"];
    let command =
        [own.to_str().unwrap(), "--ignored", "--exact", "--nocapture", "harness::serve::security::program"];
    let ran = trial(folder.path(), "", &[&options[..], &["--user", SHOP, "--"], &command].concat());
    let mismatch = "uses PLAINTEXT or SASL_PLAINTEXT, but the brokers use SASL_SSL";
    ran.has(
        1,
        &["repeats exactly", r#"password="[hidden]""#, mismatch, "--user shop:PASSWORD --tls certs --"],
    );
    let files = std::fs::read_dir(folder.path().join("found"))
        .unwrap()
        .map(|file| std::fs::read(file.unwrap().path()).unwrap());
    let texts =
        Vec::from_iter(files.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).chain([ran.output]));
    assert!(texts.len() == 4 && texts.iter().all(|text| !text.contains(PASSWORD)));
}

/// The program of the next test. It connects with its certificate at once, and again after two hours.
#[test]
#[ignore = "a program that another test runs"]
fn certified_program() {
    let Ok(authority) = std::env::var("KAFKA_SSL_CA_LOCATION") else { return };
    let address = std::env::var("BOOTSTRAP_SERVERS").unwrap();
    let connect = || with_tls(&address, Path::new(&authority).parent().unwrap(), true);
    assert!(connect().is_served());
    println!("served at first");
    std::thread::sleep(std::time::Duration::from_secs(7200));
    assert!(connect().is_served());
}

#[test]
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
fn a_run_begins_when_its_certificates_are_valid_and_says_when_they_no_longer_are() {
    for (expiring, reason) in [("server", "It is valid from 2040"), ("client", "is valid only until 2040")] {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: String, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
        let mut authorities = String::new();
        for name in ["server", "client"] {
            let mut params = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
            params.distinguished_name.push(rcgen::DnType::CommonName, name);
            if name == expiring {
                params.not_before = rcgen::date_time_ymd(2040, 2, 3);
                params.not_after = params.not_before + std::time::Duration::from_secs(3600);
            }
            let key = rcgen::KeyPair::generate().unwrap();
            let certificate = params.self_signed(&key).unwrap().pem();
            write(format!("{name}.pem"), &certificate);
            write(format!("{name}.key"), &key.serialize_pem());
            authorities += &certificate;
        }
        write("ca.pem".to_owned(), &authorities);
        let options =
            "test --seed 1 --chaos none --brokers 1 --era 2.8 --tls . --set ssl.client.auth=required --";
        let own = std::env::current_exe().unwrap();
        let command = [
            own.to_str().unwrap(),
            "--ignored",
            "--exact",
            "--nocapture",
            "harness::serve::security::certified_program",
        ];
        let ran = trial(folder.path(), "", &options.split(' ').chain(command).collect::<Vec<_>>());
        ran.has(1, &["so the runs begin at 2040-02-03T00:00:00Z", reason, "but not at the date of this run"]);
        let saved = std::fs::read_dir(folder.path().join("found")).unwrap();
        let saved: String = saved.flat_map(|file| std::fs::read_to_string(file.unwrap().path())).collect();
        assert!(saved.contains("served at first") && saved.contains("2040-02-03T00:00:00Z"), "{saved}");
    }
}

#[test]
fn api_versions_lists_the_apis_that_kafka_lists() {
    let (table, folder) = (vectors::read("api-keys/api-keys.tsv"), tempfile::tempdir().unwrap());
    let of_zookeeper =
        ["0.10.2.2", "1.1.1", "2.7.2", "2.8.2", "3.9.1"].map(|release| (release, "zookeeper", "ZK_BROKER"));
    let of_kraft = ["3.3.2", "3.9.1", "4.0.1", "4.4.0"].map(|release| (release, "kraft", "BROKER"));
    for (release, controller, listener) in of_zookeeper.into_iter().chain(of_kraft) {
        let key_if_listed = |line: &str| {
            let cells = Vec::from_iter(line.split('\t'));
            vectors::at(cells[2], release)
                .filter(|versions| *versions != "none" && !versions.ends_with("(all unstable)"))?;
            // Before 2.8 a broker lists all APIs but those of KRaft. It lists those of telemetry only with a plugin.
            let is_listed = match vectors::at(cells[5], release).filter(|_| release >= "2.8") {
                Some(all) => all.split(['[', ']', ',', ' ']).any(|one| one == listener),
                None => !["VOTE", "QUORUM"].iter().any(|word| cells[1].contains(word)),
            };
            (is_listed && !cells[1].contains("TELEMETRY")).then(|| cells[0].parse::<i16>().unwrap())
        };
        let file = folder.path().join("cluster.json");
        std::fs::write(&file, format!(r#"{{"cluster": {{"brokers": 1, "controller": "{controller}"}}}}"#))
            .unwrap();
        let response = Server::start(&[file.to_str().unwrap(), "--era", release])
            .client(0, "c")
            .call(18, 0, &[])
            .unwrap();
        let keys = Vec::from_iter(response[6..].chunks(6).map(|mut api| api.get_i16()));
        assert_eq!(
            keys,
            Vec::from_iter(table.lines().skip(1).filter_map(key_if_listed)),
            "{release} {controller}"
        );
    }
}
