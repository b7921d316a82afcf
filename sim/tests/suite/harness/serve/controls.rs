//! Tests the controls of `trial test` from outside: before the faults, after them, and without the services.

use super::search::searched;
use super::services::{self, together};
use super::systems::{DIRECT, SYSTEM, WRITTEN, prepare, run, tested};
use std::collections::BTreeSet;

#[test]
fn a_service_that_does_not_work_without_faults_stops_the_search_with_the_cause() {
    let options = ["--for", "4s", "--catch-up", "5s", "--seeds", "0..5", "--jobs", "1", "--keep-going"];
    together(&[
        &|folder| {
            let parts =
                ["not judged: even without faults", "the topic missing, which does not exist", "1 of 1 seed"];
            searched(folder, "storms", &options).has(1, &parts);
        },
        &|folder| {
            let parts =
                ["not judged: even without faults, no record of orders has reached invoices", "1 of 1 seed"];
            searched(folder, "stuck", &options).has(1, &parts);
        },
    ]);
}

#[test]
fn a_service_must_still_accept_and_commit_after_the_faults() {
    together(&[
        &|_| {
            let fault = r#", {"lose_reply": {"server": "db", "after_id": 0}}"#;
            tested(SYSTEM, "never-reconnects", fault)
                .has(1, &["the service keeps refusing posts", "the reply is LOST"]);
        },
        &|folder| {
            let ran = services::tested(
                folder,
                ("stops-committing", "at-least-once"),
                r#", {"kill_instance": {}}"#,
                &[],
            );
            ran.has(1, &["the group billing has committed orders-0 only up to"]);
        },
    ]);
}

#[test]
fn a_test_that_passes_without_the_services_is_named() {
    let cases = [
        (DIRECT.replace("cat {dir}/rows", "cat {dir}/inbox"), 1, "kept even without the services"),
        (SYSTEM.replace("cat {dir}/rows", "cat {accepted}"), 1, "kept even without the services"),
        (format!("{DIRECT}check: test -d {{dir}}"), 0, "not tested: whether the check can fail"),
        (
            DIRECT.replace("cat {dir}/rows", "cat {dir}/other | sort").replace("exactly-once", "never"),
            1,
            "the store rows prints only the error",
        ),
    ];
    for (system, code, part) in cases {
        tested(&system, "right", "").has(code, &[part]);
    }
    let strict = tested(
        &format!(
            "{SYSTEM}check: test -z \"$(cat {{dir}}/rows | sed 's,.*/,,' | sort - {{accepted}} | uniq -u)\""
        ),
        "right",
        "",
    );
    strict.has(0, &["the check passed"]);
    assert!(!strict.output.contains("not tested"), "{}", strict.output);
}

#[test]
fn each_line_of_a_check_counts_and_its_passwords_are_hidden() {
    let folder = tempfile::tempdir().unwrap();
    let check =
        "check: |\n  echo postgres://app:first-secret@db host=db password=second-secret\n  false\n  true\n";
    prepare(folder.path(), &format!("{DIRECT}{check}"), "");
    run(folder.path(), "right", WRITTEN)
        .has(1, &["the check failed", "app:[hidden]@db host=db password=[hidden]"]);
    for file in std::fs::read_dir(folder.path().join("found")).unwrap() {
        let saved = std::fs::read(file.unwrap().path()).unwrap_or_default();
        assert!(!String::from_utf8_lossy(&saved).contains("-secret"));
    }
}

#[test]
fn no_kind_of_saved_file_has_a_line_of_a_secret() {
    let folder = tempfile::tempdir().unwrap();
    let system = r#"
services:
  idle:
    run: "printenv SIGNING_KEY_PEM DB_PASSWORD_PROD; ln -s inbox {dir}/rows; $PYTHON system.py api"
    port: 21003
    env: { SIGNING_KEY_PEM: "first-confidential\nsecond-confidential", DB_PASSWORD_PROD: third-confidential }
feed:
  writes: { run: "echo {number} {id} >> {dir}/inbox", rate: 1 }
stores:
  rows: cat {dir}/rows
expect: [writes:rows:exactly-once]
check: echo second-confidential third-confidential; false
"#;
    prepare(folder.path(), system, "");
    for format in ["text", "json"] {
        let ran =
            run(folder.path(), "right", &format!("{WRITTEN} --junit found/report.xml --format {format}"));
        ran.has(1, &["[hidden]"]);
        assert!(!ran.output.contains("confidential"), "{}", ran.output);
    }
    let session = services::saved_session(folder.path());
    services::trial(folder.path(), "", &["view", &session, "-o", "found/page.html"]).has(0, &[]);
    let mut kinds = BTreeSet::new();
    for file in std::fs::read_dir(folder.path().join("found")).unwrap() {
        let path = file.unwrap().path();
        let saved = std::fs::read(&path).unwrap_or_default();
        assert!(!String::from_utf8_lossy(&saved).contains("confidential"), "{}", path.display());
        kinds.extend(path.extension().map(|kind| kind.to_string_lossy().into_owned()));
    }
    assert_eq!(Vec::from_iter(kinds), ["html", "json", "log", "session", "xml"]);
}

#[test]
fn a_failure_is_printed_although_it_cannot_be_saved() {
    let folder = tempfile::tempdir().unwrap();
    // The directory can be written when the search begins, and is a file when the seed ends.
    prepare(folder.path(), &format!("{DIRECT}check: touch ../found; false"), "");
    run(folder.path(), "right", WRITTEN).has(2, &["the check failed", "found cannot be written"]);
}

#[test]
fn an_option_that_cannot_work_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    prepare(folder.path(), SYSTEM, "");
    let cases = [
        ("--fail-on delay=2s", "Trial does not see when rows gets a line"),
        ("--without TOPIC_AUTHORISATION_FAILED", "did you mean `TOPIC_AUTHORIZATION_FAILED`"),
        ("--without gatewai", "did you mean `gateway`"),
    ];
    for (options, message) in cases {
        run(folder.path(), "right", options).has(2, &[message]);
    }
}
