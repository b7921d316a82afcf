//! Tests `trial serve --chaos`.

use super::CREATE_ORDERS;
use super::support::Server;
use std::process::Command;

/// Skips enough time for about `count` random faults to begin. A fault can begin only between two `skip` steps.
fn skip_through_faults(server: &Server, count: usize) {
    (0..2 * count).for_each(|_| server.steps(r#"[{"skip": "13s"}]"#));
}

/// Returns the headings of the random faults' steps in `GET /story`. The test's own `skip` steps are left out.
fn faults(server: &Server) -> Vec<String> {
    let story = server.text("/story");
    let headings = story.lines().flat_map(|line| line.split("── ").skip(1)).map(str::trim);
    headings.filter(|heading| !heading.starts_with("skip")).map(str::to_owned).collect()
}

#[test]
fn a_seed_gives_the_same_faults_after_a_reset_and_another_seed_does_not() {
    let first = |server: &Server| {
        skip_through_faults(server, 4);
        faults(server)[..8].to_vec()
    };
    let [server, other] =
        ["1", "2"].map(|seed| Server::start(&["--era", "2.8", "--chaos", "network", "--seed", seed]));
    let before = first(&server);
    assert_eq!(server.post("/reset", "").0, 200);
    assert_eq!(first(&server), before);
    assert_ne!(first(&other), before);
    let (_, output) = server.stop();
    let line = "repeat these faults with: trial serve --era 2.8.2 --chaos network --seed 1 -- cat\n";
    assert!(output.starts_with(line) && output.contains(" faults were injected"), "{output}");
}

#[test]
fn every_fault_is_executed_and_ends_and_no_acknowledged_record_is_lost() {
    for era in ["2.8", "4.4"] {
        let server = Server::start(&["--era", era, "--chaos", "everything", "--seed", "3"]);
        server.steps(CREATE_ORDERS);
        assert_eq!(server.client(0, "shop").produce("orders", -1, "kept"), Some((0, 0)));
        skip_through_faults(&server, 20);
        assert!(faults(&server).len() > 40 && !server.text("/story").contains("has no effect"));
        assert_eq!(server.get("/verdict")["records"]["lost"], serde_json::json!([]));
        let (code, output) = server.stop();
        assert_eq!(code, 0, "{output}");
    }
}

#[test]
fn a_profile_that_does_not_fit_is_refused_and_a_run_without_faults_gets_a_warning() {
    for (arguments, code, message) in [
        (&["--chaos", "load"][..], 2, "only `trial explore` has it"),
        (&["--chaos", "nothing"], 2, "expected one of `elections`"),
        (&["--chaos", "quorum", "--era", "2.8"], 2, "needs a cluster with separate KRaft controllers"),
        (&["--chaos", "clients", "--era", "2.8"], 0, "warning: `--chaos` injected no fault"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
        let output = command.arg("serve").args(arguments).args(["--", "true"]).output().unwrap();
        let errors = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.code() == Some(code) && errors.contains(message), "{arguments:?}: {errors}");
    }
}
