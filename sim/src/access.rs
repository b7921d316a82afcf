//! Decides who may use the control API or `trial play`. Another web page in the user's browser must not be able to:
//!
//! - A page that reaches the port under its own host name (DNS rebinding) fails the check of `Host`.
//! - A request from another origin has the header `Origin` or `Sec-Fetch-Site`.
//! - A form cannot send the JSON content type, and the API allows no cross-origin request that does.

use hyper::http::uri::Authority;
use hyper::{HeaderMap, Method, StatusCode};
use std::net::IpAddr;

pub(crate) struct Access {
    /// The host that the brokers advertise. It is accepted in `Host`, besides `localhost` and IP addresses.
    pub advertised: String,
    pub token: Option<String>,
}

impl Access {
    /// Returns the status and the message with which a request is refused, if it is.
    pub fn check(&self, method: &Method, headers: &HeaderMap) -> Result<(), (StatusCode, &'static str)> {
        let header = |name: &str| headers.get(name).map(|value| value.to_str().unwrap_or_default());
        let host = header("host").unwrap_or_default();
        if !host.parse().is_ok_and(|host| self.is_own(&host)) {
            return Err((
                StatusCode::FORBIDDEN,
                "`Host` must be localhost, an IP address or the host that this server has printed",
            ));
        }
        if header("origin").is_some_and(|origin| origin.strip_prefix("http://") != Some(host))
            || header("sec-fetch-site").is_some_and(|site| !matches!(site, "none" | "same-origin"))
        {
            return Err((StatusCode::FORBIDDEN, "requests from web pages of other origins are refused"));
        }
        let credentials = header("authorization").and_then(|value| value.split_once(' '));
        let bearer = credentials.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
        let bearer = bearer.map_or("", |(_, token)| token.trim_start_matches(' '));
        if self.token.as_ref().is_some_and(|token| !is_equal_in_constant_time(token, bearer)) {
            return Err((
                StatusCode::UNAUTHORIZED,
                "the header `Authorization: Bearer TOKEN` must have the server's token",
            ));
        }
        let media_type = header("content-type").and_then(|value| value.split(';').next()).unwrap_or_default();
        if method == Method::POST && !media_type.trim().eq_ignore_ascii_case("application/json") {
            return Err((
                StatusCode::UNSUPPORTED_MEDIA_TYPE,
                "a POST needs the header `Content-Type: application/json`",
            ));
        }
        Ok(())
    }

    fn is_own(&self, host: &Authority) -> bool {
        let name = host.host();
        name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
            || name.eq_ignore_ascii_case("localhost")
            || name.eq_ignore_ascii_case(&self.advertised)
    }
}

pub(crate) fn is_equal_in_constant_time(one: &str, other: &str) -> bool {
    one.len() == other.len() && one.bytes().zip(other.bytes()).fold(0, |bits, (a, b)| bits | (a ^ b)) == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(token: Option<&str>, method: Method, headers: &[(&'static str, &'static str)]) -> u16 {
        let access = Access { advertised: "kafka.test".to_owned(), token: token.map(str::to_owned) };
        let headers =
            headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect();
        access.check(&method, &headers).map_or_else(|(status, _)| status.as_u16(), |()| 200)
    }

    #[test]
    fn only_own_hosts_are_accepted() {
        for host in ["127.0.0.1:9", "[::1]:9", "LocalHost", "kafka.test:9"] {
            assert_eq!(status(None, Method::GET, &[("host", host)]), 200, "{host}");
        }
        for host in ["", "elsewhere.test", "127.0.0.1.elsewhere.test:9", "localhost@elsewhere.test"] {
            assert_eq!(status(None, Method::GET, &[("host", host)]), 403, "{host}");
        }
    }

    #[test]
    fn other_origins_are_refused() {
        let with = |header| status(None, Method::GET, &[("host", "localhost:9"), header]);
        assert_eq!(with(("origin", "http://localhost:9")), 200);
        assert_eq!(with(("sec-fetch-site", "none")), 200);
        for header in [("origin", "http://localhost:8"), ("origin", "null"), ("sec-fetch-site", "same-site")]
        {
            assert_eq!(with(header), 403, "{header:?}");
        }
    }

    #[test]
    fn a_post_needs_json_and_a_token_must_match() {
        let host = ("host", "localhost");
        assert_eq!(
            status(None, Method::POST, &[host, ("content-type", "Application/JSON; charset=utf-8")]),
            200
        );
        assert_eq!(
            status(None, Method::POST, &[host, ("content-type", "text/plain; application/json")]),
            415
        );
        assert_eq!(status(None, Method::POST, &[host]), 415);
        assert_eq!(status(Some("secret"), Method::GET, &[host, ("authorization", "Bearer secret")]), 200);
        assert_eq!(status(Some("secret"), Method::GET, &[host, ("authorization", "Bearer secreT")]), 401);
        assert_eq!(status(Some("secret"), Method::GET, &[host, ("authorization", "bearer  secret")]), 200);
        assert_eq!(status(Some("secret"), Method::GET, &[host, ("authorization", "Basic secret")]), 401);
        assert_eq!(status(Some("secret"), Method::GET, &[host]), 401);
    }
}
