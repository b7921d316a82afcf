//! The quota settings of a client (`producer_byte_rate`, `consumer_byte_rate`, `request_percentage`), and the names
//! under which they are stored.

use super::entity::{CLIENT_ID, QuotaEntity};
use crate::era::Release;
use std::sync::Arc;

/// One percent of a thread's time, in microseconds per second.
const ONE_PERCENT: u64 = 10_000;

/// A kind of client quota.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ClientQuota {
    /// `producer_byte_rate`: the bytes of Produce requests per second.
    Produce,
    /// `consumer_byte_rate`: the bytes of Fetch responses per second.
    Fetch,
    /// `request_percentage`: the time of network and request handler threads, in percent of one thread (KIP-124).
    Request,
}

impl ClientQuota {
    /// All kinds of client quotas.
    pub const ALL: &[ClientQuota] = &[ClientQuota::Produce, ClientQuota::Fetch, ClientQuota::Request];

    /// Returns the name of the quota's setting.
    pub fn name(self) -> &'static str {
        match self {
            ClientQuota::Produce => "producer_byte_rate",
            ClientQuota::Fetch => "consumer_byte_rate",
            ClientQuota::Request => "request_percentage",
        }
    }

    /// Returns the quota whose setting has this name.
    pub fn named(name: &str) -> Option<ClientQuota> {
        ClientQuota::ALL.iter().copied().find(|quota| quota.name() == name)
    }

    /// Returns whether a release has this quota. Kafka 0.11 added `request_percentage`.
    pub fn exists_in(self, release: Release) -> bool {
        const HAS_REQUEST_QUOTA: &[(Release, ())] = &[(Release::new_0(11, 0, 0), ())];
        self != ClientQuota::Request || release.look_up(HAS_REQUEST_QUOTA).is_some()
    }

    /// Parses a value of the quota's setting to a limit per second: bytes, or microseconds of thread time.
    /// The error describes the valid values.
    fn parse(self, text: &str) -> Result<u64, &'static str> {
        let whole = |digits: &str| digits.parse::<i64>().ok().and_then(|number| u64::try_from(number).ok());
        if self != ClientQuota::Request {
            return whole(text)
                .filter(|limit| *limit > 0)
                .ok_or("a whole number of bytes per second, at least 1");
        }
        let (percent, decimals) = text.split_once('.').unwrap_or((text, ""));
        let is_valid = decimals.len() <= 4 && decimals.bytes().all(|byte| byte.is_ascii_digit());
        let limit =
            || whole(percent)?.checked_mul(ONE_PERCENT)?.checked_add(whole(&format!("{decimals:0<4}"))?);
        let limit = limit().filter(|limit| is_valid && !text.starts_with('-') && *limit > 0);
        limit.ok_or("a percentage above 0 with at most four decimals, such as 50 or 0.25")
    }

    /// Checks that `name` is a quota, and that `value` is valid for it. `None` stands for the removal of the quota.
    ///
    /// # Errors
    /// A message that says what would be valid.
    pub fn validate(name: &str, value: Option<&str>) -> Result<(), String> {
        let Some(quota) = ClientQuota::named(name) else {
            let known: Vec<&str> = ClientQuota::ALL.iter().map(|quota| quota.name()).collect();
            return Err(format!("`{name}` is not a client quota; expected one of {}", known.join(", ")));
        };
        let Some(value) = value else { return Ok(()) };
        quota
            .parse(value)
            .map(drop)
            .map_err(|expected| format!("`{name}` cannot be `{value}`: expected {expected}"))
    }

    /// Returns the name under which the quotas of a client id are stored, or those of the default client for `None`.
    /// Special characters in the client id are percent-encoded, as in Kafka's ZooKeeper paths (`Sanitizer`).
    pub fn entity(client_id: Option<&str>) -> Arc<str> {
        QuotaEntity::of([(CLIENT_ID, client_id)]).name()
    }
}

/// The limit per second of each kind of quota, if it is set.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Limits([Option<u64>; 3]);

impl Limits {
    /// Creates limits for the bytes that are produced and fetched.
    pub fn of_bytes(produce: Option<u64>, fetch: Option<u64>) -> Limits {
        Limits([produce, fetch, None])
    }

    /// Reads the limits from stored settings. Ignores invalid settings, and quotas that the release does not have.
    pub fn read<'a>(settings: impl Iterator<Item = (&'a str, &'a str)>, release: Release) -> Limits {
        let mut limits = Limits::default();
        for (name, value) in settings {
            if let Some(quota) = ClientQuota::named(name).filter(|quota| quota.exists_in(release)) {
                // A real client can store more decimals than a limit has.
                let shortened = value.find('.').and_then(|point| value.get(..point + 5)).unwrap_or(value);
                limits.0[quota as usize] = quota.parse(shortened).ok();
            }
        }
        limits
    }

    pub fn get(self, quota: ClientQuota) -> Option<u64> {
        self.0[quota as usize]
    }

    /// Returns these limits, with each one that is not set taken from `fallback`.
    pub fn or(self, fallback: Limits) -> Limits {
        Limits(std::array::from_fn(|index| self.0[index].or(fallback.0[index])))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentage_becomes_microseconds_per_second() {
        let parsed = ["200", "0.25", "0.0001", "0", "-0.5", "1.00001", "1.+1", "x"]
            .map(|text| ClientQuota::Request.parse(text).ok());
        assert_eq!(parsed, [Some(2_000_000), Some(2500), Some(1), None, None, None, None, None]);
        assert!(ClientQuota::Produce.parse("1.5").is_err() && ClientQuota::Fetch.parse("0").is_err());
    }

    #[test]
    fn no_client_id_is_stored_under_the_name_of_the_default_client() {
        assert_eq!(&*ClientQuota::entity(None), "clients/<default>");
        assert_eq!(&*ClientQuota::entity(Some("<default>/a-1")), "clients/%3Cdefault%3E%2Fa-1");
    }
}
