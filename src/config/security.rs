//! The broker settings for authentication and authorization.

use super::values::{Values, parse_boolean};
use super::{ConfigError, ConfigProblem};
use crate::common::sasl::Mechanism;
use crate::era::{Release, ReleaseRange};
use crate::time::Micros;
use regex_lite::Regex;
use std::sync::Arc;

/// The settings that decide what a simulated client with a user may do.
pub(super) const AUTHORIZER_SETTINGS: &[&str] = &["authorizer.class.name", ALLOWS_WITHOUT_ACL, "super.users"];
const ALLOWS_WITHOUT_ACL: &str = "allow.everyone.if.no.acl.found";
/// The releases in which the limit on requests before a login is a constant, if they lack the setting.
const HAS_FIXED_LIMIT: &[ReleaseRange] = &[(Release::new_0(11, 0, 0), Release::NEXT)];

/// Kafka's own authorizers. Each is accepted in every release, so that one scenario can run in several.
pub(super) const AUTHORIZERS: &[&str] = &[
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "kafka.security.authorizer.AclAuthorizer",
    "kafka.security.auth.SimpleAclAuthorizer",
];

/// The settings for SASL, TLS and ACLs.
#[derive(Clone, PartialEq, Debug)]
pub struct SecurityConfig {
    /// Whether `authorizer.class.name` is one of Kafka's own authorizers.
    pub has_authorizer: bool,
    /// `super.users`: the principals that need no ACL.
    pub super_users: Vec<Arc<str>>,
    /// `allow.everyone.if.no.acl.found`.
    pub allows_without_acl: bool,
    /// Those of `sasl.enabled.mechanisms` that Trial and the release have. The default is PLAIN and SCRAM.
    pub mechanisms: Vec<Mechanism>,
    /// `connections.max.reauth.ms`, unless it is 0.
    pub max_session: Option<Micros>,
    /// `connection.failed.authentication.delay.ms`.
    pub failure_delay: Micros,
    /// `sasl.server.max.receive.size`: the largest request before a login, if the release has this limit.
    pub largest_login_request: Option<u32>,
    /// `ssl.client.auth`.
    pub client_certificates: ClientCertificates,
    /// `ssl.principal.mapping.rules`.
    mapping_rules: Arc<str>,
}

/// Whether a TLS client must show a certificate.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the variants are the values of `ssl.client.auth`")]
pub enum ClientCertificates {
    None,
    Requested,
    Required,
}

impl SecurityConfig {
    pub(super) fn of_broker(values: &Values<'_>) -> Result<SecurityConfig, ConfigError> {
        let given = |name: &str| values.all_given().iter().rfind(|it| it.0 == name).map(|it| it.1.trim());
        let allows_without_acl = given(ALLOWS_WITHOUT_ACL).unwrap_or("false");
        if !["true", "false"].iter().any(|word| word.eq_ignore_ascii_case(allows_without_acl)) {
            let (given, expected) = (allows_without_acl.to_owned(), "true or false".to_owned());
            let problem = ConfigProblem::BadValue { given, expected };
            return Err(ConfigError { name: ALLOWS_WITHOUT_ACL.to_owned(), problem });
        }
        let list = |name, separator| {
            given(name).into_iter().flat_map(move |all| all.split(separator)).map(str::trim)
        };
        let mechanisms = match given("sasl.enabled.mechanisms") {
            None => Mechanism::ALL.into_iter().filter(|it| *it != Mechanism::OAuthBearer).collect(),
            Some(_) => Vec::from_iter(list("sasl.enabled.mechanisms", ',').filter_map(Mechanism::named)),
        };
        Ok(SecurityConfig {
            has_authorizer: given("authorizer.class.name").is_some_and(|class| AUTHORIZERS.contains(&class)),
            super_users: list("super.users", ';').map(Arc::from).collect(),
            allows_without_acl: parse_boolean(allows_without_acl),
            mechanisms: mechanisms.into_iter().filter(|it| it.exists_in(values.release)).collect(),
            max_session: given("connections.max.reauth.ms")
                .and_then(|millis| millis.parse().ok().filter(|millis| *millis > 0))
                .map(Micros::from_millis),
            failure_delay: values
                .span(&["connection.failed.authentication.delay.ms"])?
                .unwrap_or(Micros::ZERO),
            largest_login_request: values
                .number::<i64>(&["sasl.server.max.receive.size"])?
                .or(values.release.is_in(HAS_FIXED_LIMIT).then_some(512 << 10))
                .and_then(|size| size.try_into().ok()),
            client_certificates: match given("ssl.client.auth") {
                Some("required") => ClientCertificates::Required,
                Some("requested") => ClientCertificates::Requested,
                _ => ClientCertificates::None,
            },
            mapping_rules: given("ssl.principal.mapping.rules").unwrap_or("DEFAULT").into(),
        })
    }

    /// Returns the user of a client whose certificate has this subject (`SslPrincipalMapper`).
    ///
    /// # Errors
    /// If `ssl.principal.mapping.rules` is invalid, or none of its rules applies.
    pub fn user_of_certificate(&self, subject: &str) -> Result<String, String> {
        self.mapped(subject)?
            .ok_or_else(|| format!("no rule of `ssl.principal.mapping.rules` applies to `{subject}`"))
    }

    /// Checks the syntax of `ssl.principal.mapping.rules`.
    ///
    /// # Errors
    /// Where the setting is invalid.
    pub fn check_mapping_rules(&self) -> Result<(), String> {
        self.mapped("").map(drop)
    }

    fn mapped(&self, subject: &str) -> Result<Option<String>, String> {
        let syntax = r"^\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)";
        let syntax = Regex::new(syntax).expect("the pattern is valid");
        let group = Regex::new(r"\$(\d+)").expect("the pattern is valid");
        let (mut rest, mut user) = (&*self.mapping_rules, None);
        while !rest.is_empty() {
            let invalid = || format!("`ssl.principal.mapping.rules` has no valid rule at `{rest}`");
            let rule = syntax.captures(rest).ok_or_else(invalid)?;
            let mapped = match rule.get(1) {
                None => Some(subject.to_owned()),
                Some(pattern) => {
                    let whole = Regex::new(&format!("^(?:{})$", pattern.as_str())).map_err(|_| invalid())?;
                    let replacement = group.replace_all(&rule[2], "$${$1}").replace("\\/", "/");
                    whole.is_match(subject).then(|| whole.replace(subject, &replacement)).map(|user| {
                        match &rule[3] {
                            "L" => user.to_lowercase(),
                            "U" => user.to_uppercase(),
                            _ => user.into_owned(),
                        }
                    })
                }
            };
            (user, rest) = (user.or(mapped), &rest[rule[0].len()..]);
        }
        Ok(user)
    }
}

#[cfg(test)]
mod tests {
    use crate::config::BrokerConfig;
    use crate::era::Era;
    use crate::ids::BrokerId;

    #[test]
    fn the_first_rule_that_applies_gives_the_user() {
        let user = |rules: &str, subject| {
            let settings = [("ssl.principal.mapping.rules".to_owned(), rules.to_owned())];
            let config = BrokerConfig::new(&Era::parse("4.4").unwrap(), BrokerId(0), &settings).unwrap();
            config.security.user_of_certificate(subject)
        };
        let rules = "RULE:^CN=(.*?),OU=(.*?)$/$1_$2/L, RULE:^CN=a\\/(.*)$/$1/U, DEFAULT";
        assert_eq!(user(rules, "CN=Shop,OU=Sales").unwrap(), "shop_sales");
        assert_eq!(user(rules, "CN=a/b").unwrap(), "B");
        assert_eq!(user(rules, "O=Other").unwrap(), "O=Other");
        assert!(user("RULE:CN=(.*)/$1/", "O=Other").unwrap_err().starts_with("no rule"));
        assert!(user("DEFAULT,RULE:(/x/", "O=Other").unwrap_err().contains("no valid rule"));
    }
}
