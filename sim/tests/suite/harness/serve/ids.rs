//! Tests from outside the ids that are numbers or that a service chooses, selections, and the keys of commands.

use super::services::together;
use super::systems::{DIRECT, WRITTEN, prepare, run, tested};

#[test]
fn a_numeric_id_is_followed_to_a_store() {
    let numeric = DIRECT.replace("rate: 1", "rate: 1, numeric: true");
    together(&[&|_| tested(&numeric, "right", "").has(0, &["exactly-once kept for 5 records"]), &|_| {
        let losing = numeric.replace("cat {dir}/rows", "grep -v 1207000001 {dir}/rows");
        tested(&losing, "right", "").has(1, &["1207000001 was accepted from writes, but never reached rows"]);
    }]);
}

#[test]
fn an_id_that_leaves_its_store_is_not_said_to_have_never_reached_it() {
    let folder = tempfile::tempdir().unwrap();
    prepare(folder.path(), &DIRECT.replace("cat {dir}/rows", "tail -n 2 {dir}/rows"), "");
    run(folder.path(), "right", "--for 3s --seed 1 --no-shrink")
        .has(1, &["was in rows at", "is gone at the end"]);
}

#[test]
fn an_id_can_come_from_a_response() {
    // The feed's command plays an API with a counter. The store has a heading, and each row twice in other columns.
    let system = |id: &str, rows: &str| {
        let command =
            format!(r#"'id={id}; echo "a|$id|$id" >> {{dir}}/inbox; echo "{{\"order\": {{\"id\": $id}}}}"'"#);
        let feed = DIRECT.replace(r#""echo {number} {id} >> {dir}/inbox""#, &command);
        let store = feed.replace("cat {dir}/rows", &format!("echo 'name|id'; {rows} {{dir}}/rows || true"));
        format!("{store}ids: {{ writes: json:order.id, rows: column:2 }}")
    };
    let cases = [
        (system("$(({number} + 1))", "cat"), 0, "exactly-once kept for 5 records"),
        (system("$(({number} + 1))", "grep -v 2"), 1, "2 was accepted from writes, but never reached rows"),
        (system("$(({number} % 2))", "sort -u"), 1, "two calls of writes got the same id 0"),
        (system("null", "cat"), 1, "has printed no id in the place that `ids` names"),
        (system("1", "cat").replace("column:2", "column:0"), 2, "column:N from 1 on"),
    ];
    for (system, code, part) in cases {
        tested(&system, "right", "").has(code, &[part]);
    }
}

#[test]
fn an_expectation_selects_the_records_of_one_topic() {
    let service = std::env::current_exe().unwrap();
    let system = |rest: &str| {
        format!(
            r#"
services:
  copy: "touch {{dir}}/rows; '{}' --exact harness::serve::services::service --ignored"
feed:
  all: {{ topic: orders, key: "{{id:int64}}", numeric: true, value: ['{{"even": true}}', '{{}}'], rate: 2 }}
stores:
  rows: cat {{dir}}/rows
topics: {{ orders: 1, invoices: 1 }}
select:
  even: {{ topic: orders, where: {{ json:even: true }} }}
  chosen: {{ topic: invoices, where: {{ value: order-99 }} }}
{rest}"#,
            service.display()
        )
    };
    let cases = [
        (
            "expect: [even:rows:at-least-once, all:chosen:never]",
            0,
            "even:rows:at-least-once kept for 8 records",
        ),
        ("expect: [all:chosen:at-least-once]", 1, "none of its records has value `order-99`"),
        (
            "expect: [all:invoices:never]\nids: { invoices: value }",
            1,
            "invoices has only a service's own in its value",
        ),
        ("expect: [all:rows:never]\nids: { orders: json:even }", 2, "its json:even must be just {id}"),
    ];
    for (rest, code, part) in cases {
        let folder = tempfile::tempdir().unwrap();
        prepare(folder.path(), &system(rest), "");
        std::fs::write(folder.path().join("faults.json"), r#"{"cluster": {"brokers": 1}}"#).unwrap();
        run(folder.path(), "copies", WRITTEN).has(code, &[part]);
    }
}

#[test]
fn a_command_has_its_variables_and_its_directory() {
    let folder = tempfile::tempdir().unwrap();
    let check = r#"
x-list: &list { LIST: "${LIST}:c", PRICE: $5 }
env_file: common.env
check:
  directory: sub folder
  env_file: [own.env]
  env: { <<: *list, PATH: "/none:$PATH", BROKER: "{bootstrap:first}" }
  run: |
    test -L {dir}/rows
    test "$LIST $PRICE $TEXT $BROKER" = 'a:b:c $5 say "x" 127.0.0.1:9092'
    test -f here
    grep -E '^[0-9]{4}-[0-9-]{5} [0-9-]{10}T[0-9:.]{12}Z ' {dir}/rows
"#;
    prepare(folder.path(), &(DIRECT.replace("echo {number}", "echo {now:date} {now:iso}") + check), "");
    let own = folder.path().join("it's $a");
    std::fs::create_dir(own.join("sub folder")).unwrap();
    std::fs::write(own.join("sub folder/here"), "").unwrap();
    std::fs::write(own.join("common.env"), "# a comment\r\nexport LIST=a\r\nHOME\r\n").unwrap();
    std::fs::write(own.join("own.env"), "LIST=$LIST:b\nTEXT=\"say \\\"x\\\"\"").unwrap();
    run(folder.path(), "right", WRITTEN).has(0, &["the check passed"]);
    std::fs::write(own.join("own.env"), "A=1\nnot a variable").unwrap();
    run(folder.path(), "right", WRITTEN).has(2, &["own.env:2: this line is not a variable"]);
}

#[test]
fn a_form_that_cannot_work_gets_its_line_and_a_hint() {
    let cases = [
        ("check: { run: a, env: [A=1] }", "write `NAME: value`"),
        ("check: { run: [a, b] }", "as one text"),
        ("check: { run: a, env: { A: } }", "the variable `A` has no value"),
        ("check: { run: a, directory: missing }", "missing is not a directory"),
        ("check: 'a <fill in: the rest> b'", "still has <fill in: the rest>"),
        ("with: { db: { redis: 6379, database: a } }", "Redis has no `database`"),
        ("select: { a: { topic: b, where: { field: c } } }", "expected key, value, header:NAME"),
    ];
    for (line, message) in cases {
        tested(&format!("{DIRECT}{line}"), "right", "").has(2, &["shop.yaml:9", message]);
    }
}

#[test]
fn a_quota_can_name_the_client_id_of_the_service() {
    let quota = |id: &str| {
        format!(r#", {{"set_quota": {{"client_id": "{id}", "settings": {{"producer_byte_rate": 9000}}}}}}"#)
    };
    together(&[
        &|folder| {
            let ran = super::services::tested(folder, ("right", "at-least-once"), &quota("billing"), &[]);
            ran.has(0, &["1 seed ok"]);
            assert!(!ran.output.contains("has hit no instance"), "{}", ran.output);
        },
        &|folder| {
            super::services::tested(folder, ("right", "at-least-once"), &quota("biling"), &[])
                .has(0, &["client id biling has hit no instance; they use billing"]);
        },
    ]);
}
