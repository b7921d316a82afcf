//! Starts `trial serve`, and calls its control API. Copy this module into your project.

use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

/// A running `trial serve`, which stops when this value is dropped.
///
/// Cargo runs tests in parallel, so each test starts its own server instead of resetting a shared one.
pub struct Trial {
    /// The address of each broker.
    pub bootstrap_servers: Vec<String>,
    control: String,
    http: ureq::Agent,
    server: Child,
}

impl Trial {
    /// Starts the server, and waits for its addresses.
    pub fn start() -> Self {
        let program = std::env::var_os("TRIAL").unwrap_or_else(|| "trial".into());
        let server = Command::new(program).arg("serve").stdout(Stdio::piped()).spawn();
        let mut server = server.expect("`trial` is in PATH, or TRIAL is its path");
        let mut lines = BufReader::new(server.stdout.as_mut().expect("the output is piped")).lines();
        let mut read_address = |prefix: &str| {
            let line = lines.next().and_then(Result::ok).expect("`trial serve` prints two lines");
            line.strip_prefix(prefix).expect("the line has an address").to_owned()
        };
        let bootstrap_servers = read_address("bootstrap.servers=").split(',').map(str::to_owned).collect();
        let control = read_address("control=");
        let http = ureq::Agent::config_builder().http_status_as_error(false).build().into();
        Self { bootstrap_servers, control, http, server }
    }

    /// Executes a list of scenario steps, and returns when they are done.
    #[track_caller]
    pub fn steps(&self, steps: Value) {
        read_json(self.http.post(format!("{}/steps", self.control)).send_json(steps));
    }

    /// Returns the verdict on the run so far.
    #[track_caller]
    pub fn verdict(&self) -> Value {
        read_json(self.http.get(format!("{}/verdict", self.control)).call())
    }
}

impl Drop for Trial {
    fn drop(&mut self) {
        // Both calls fail only if the server has already exited.
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

/// Returns the body of a response. Panics with the server's error message unless the status is 200.
#[track_caller]
fn read_json(response: Result<ureq::http::Response<ureq::Body>, ureq::Error>) -> Value {
    let mut response = response.expect("the control API responds");
    let body: Value = response.body_mut().read_json().expect("the response is JSON");
    assert_eq!(response.status(), 200, "{}", body["error"]);
    body
}
