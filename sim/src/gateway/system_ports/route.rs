//! The routes of a stub, and the requests that they match.

use hyper::Method;
use percent_encoding::percent_decode_str;
use std::str::FromStr;

/// The requests that get one answer, written as in `POST /orders/{id}/lines`.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    /// `None` is any method.
    pub(super) method: Option<Method>,
    segments: Vec<Segment>,
    /// Whether the path ends with `*`, which matches any number of further segments.
    has_rest: bool,
}

/// A pattern for one segment of a path.
#[derive(Clone, Debug)]
struct Segment {
    /// The texts before, between and after the placeholders. There is one more text than placeholders.
    texts: Vec<String>,
}

fn segments_of(path: &str) -> Vec<&str> {
    path.split('/').filter(|segment| !segment.is_empty()).collect()
}

fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

impl Segment {
    /// A placeholder is a name in braces, or a `*` that is the whole segment.
    fn new(written: &str) -> Segment {
        let mut rest = if written == "*" { "{any}" } else { written };
        let mut texts = Vec::new();
        while let Some((before, inside)) = rest.split_once('{')
            && let Some((_, after)) = inside.split_once('}')
        {
            texts.push(decoded(before));
            // The templates of some tools have double braces.
            rest = after.trim_start_matches('}');
        }
        texts.push(decoded(rest));
        Segment { texts }
    }

    /// A placeholder matches one or more characters.
    fn matches(&self, given: &str) -> bool {
        let [first, between @ .., last] = &self.texts[..] else { return self.texts == [given] };
        let Some(mut rest) = given.strip_prefix(first).and_then(|rest| rest.strip_suffix(last)) else {
            return false;
        };
        for text in between {
            let mut letters = rest.chars();
            letters.next();
            let Some((_, after)) = letters.as_str().split_once(text) else { return false };
            rest = after;
        }
        !rest.is_empty()
    }
}

impl FromStr for Route {
    type Err = String;

    fn from_str(text: &str) -> Result<Route, String> {
        let wrong = || {
            format!(
                "`{text}` is not a route: expected a method and a path without a query, as in POST /charges"
            )
        };
        let (method, path) = match text.split_whitespace().collect::<Vec<_>>()[..] {
            [path] | ["*", path] => (None, path),
            [method, path] => (Some(method.to_ascii_uppercase().parse().map_err(|_| wrong())?), path),
            _ => return Err(wrong()),
        };
        if !path.starts_with(['/', '*']) || path.contains('?') {
            return Err(wrong());
        }
        let mut segments = segments_of(path);
        let has_rest = segments.pop_if(|last| *last == "*").is_some();
        Ok(Route { method, segments: segments.into_iter().map(Segment::new).collect(), has_rest })
    }
}

impl Route {
    /// Returns the route that matches every request.
    pub(super) fn any() -> Route {
        Route { method: None, segments: Vec::new(), has_rest: true }
    }

    pub(super) fn matches(&self, method: &Method, path: &str) -> bool {
        // The path is divided before it is decoded, because `%2F` separates no segments.
        let given = segments_of(path);
        self.method.as_ref().is_none_or(|own| own == method)
            && (given.len() == self.segments.len() || self.has_rest && given.len() > self.segments.len())
            && self.segments.iter().zip(given).all(|(own, given)| own.matches(&decoded(given)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_matches(cases: &[(&str, &str, bool)]) {
        for (route, path, matches) in cases {
            assert_eq!(
                route.parse::<Route>().unwrap().matches(&Method::POST, path),
                *matches,
                "{route} {path}"
            );
        }
    }

    #[test]
    fn a_route_matches_its_method_and_segments() {
        assert_matches(&[
            ("POST /charges", "/charges/", true),
            ("post /charges", "/charges/1", false),
            ("GET /charges", "/charges", false),
            ("/orders/{id}/lines", "/orders/7/lines", true),
            ("POST /orders/*/lines", "/orders/7/lines", true),
            ("POST /orders/*/lines", "/orders/7", false),
            ("POST /v1/*", "/v1/a/b", true),
            ("*", "/", true),
        ]);
        assert!(["charges", "GET /a?b", "GET /a b", ""].iter().all(|text| text.parse::<Route>().is_err()));
    }

    #[test]
    fn the_text_around_a_placeholder_must_match() {
        assert_matches(&[
            ("/{id}:pay", "/7:pay", true),
            ("/{id}:pay", "/7:cancel", false),
            ("/{id}:pay", "/:pay", false),
            ("/order-{id}.json", "/order-7.1.json", true),
            ("/order-{id}.json", "/offer-7.json", false),
            ("/{from}-{to}", "/ä-b-c", true),
            ("/{from}-{to}", "/-b", false),
            ("/a{id}a", "/a", false),
            ("/{{id}}", "/7", true),
        ]);
    }

    #[test]
    fn a_character_matches_its_percent_encoding() {
        assert_matches(&[
            ("/users/a@b", "/users/a%40b", true),
            ("/users/a%40b", "/users/a@b", true),
            ("/büro/{id}:pay", "/b%c3%bcro/7%3Apay", true),
            ("/a/b", "/a%2Fb", false),
            ("/%7Bid%7D", "/7", false),
        ]);
    }
}
