//! Runs the commands and the Rust code of the README and the manual, and compares the output that the pages quote.
//!
//! A block with the language `console` has commands after `$ `, each followed by some lines of its output. `…` stands
//! for any text, and runs of spaces count as one. A `json` block after "Save this as `NAME`" is written to that file.

use crate::{pages, size};
use regex::Regex;
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use trial::clients::ProducerRecord;

fn words(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// Returns the first part of `quoted` that `output` lacks, given that the parts must occur in their order.
fn first_missing(quoted: &str, output: &str) -> Option<String> {
    let output = words(output);
    let mut rest = output.as_str();
    for part in quoted.split(['\n', '…']).map(words) {
        let Some((_, after)) = rest.split_once(&part) else { return Some(part) };
        rest = after;
    }
    None
}

/// Runs a command line in `directory`, with this build of `trial` in the path, and returns all that it prints.
fn output_of(command: &str, directory: &Path) -> String {
    let programs = Path::new(env!("CARGO_BIN_EXE_trial")).parent().expect("the program is in a directory");
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").expect("PATH is set"));
    let mut shell = Command::new("sh");
    shell
        .args(["-c", &format!("{command} 2>&1")])
        .current_dir(directory)
        .env("PATH", path)
        .env("NO_COLOR", "1");
    let output = shell.env_remove("COLUMNS").output().expect("the shell starts");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(matches!(output.status.code(), Some(0 | 1)), "`{command}` ends with {}:\n{text}", output.status);
    text
}

/// Shortens a search of which the page quotes only that it finds nothing, unless the tests run at their full size.
fn sampled(command: &str, quoted: &str) -> String {
    if size::is_full() || quoted.trim() != "no trial fails" {
        return command.to_owned();
    }
    let trials = Regex::new(r"--trials \d+").expect("the pattern is valid");
    trials.replace(command, "--trials 3").into_owned()
}

/// A command of a page.
struct Example {
    command: String,
    /// The lines that the page quotes from the command's output.
    quoted: String,
}

/// A code block of a page.
struct Block {
    /// The text between the previous block and this one.
    introduction: String,
    language: String,
    code: String,
}

fn blocks(page: &str) -> Vec<Block> {
    let text = pages::read(page);
    let parts = Vec::from_iter(text.split("```"));
    let mut blocks = Vec::new();
    for pair in parts.as_chunks::<2>().0 {
        let (language, code) = pair[1].split_once('\n').expect("a block has lines");
        blocks.push(Block {
            introduction: pair[0].to_owned(),
            language: language.to_owned(),
            code: code.to_owned(),
        });
    }
    blocks
}

/// Writes the files that a page tells its reader to save.
fn save_files(page: &str, directory: &Path) {
    for block in blocks(page) {
        if let Some((_, rest)) = block.introduction.split_once("Save this as `") {
            let (name, _) = rest.split_once('`').expect("the name ends");
            std::fs::write(directory.join(name), block.code).expect("the file can be written");
        }
    }
}

/// Returns the commands in the `console` blocks of a page.
fn examples(page: &str) -> Vec<Example> {
    let mut examples = Vec::new();
    for Block { language, code, .. } in blocks(page) {
        assert!(
            language == "console" || !code.contains("$ trial"),
            "{page} has a command that is not run:\n{code}"
        );
        for example in format!("\n{}", code.replace("\\\n", "")).split("\n$ ").skip(1) {
            let (command, quoted) = example.split_once('\n').unwrap_or((example, ""));
            examples.push(Example { command: command.to_owned(), quoted: quoted.to_owned() });
        }
    }
    assert!(!examples.is_empty(), "{page} has no commands");
    examples
}

#[track_caller]
fn assert_quotes(page: &str, command: &str, quoted: &str, output: &str) {
    if let Some(part) = first_missing(quoted, output) {
        panic!("{page} quotes `{part}`, but `{command}` prints:\n{output}");
    }
}

/// Follows a page in `directory`. `comparable` is applied to the quoted and to the real output.
fn follow_in(page: &str, directory: &Path, comparable: fn(&str) -> String) {
    save_files(page, directory);
    for Example { command, quoted } in examples(page) {
        let output = output_of(&sampled(&command, &quoted), directory);
        assert_quotes(page, &command, &comparable(&quoted), &comparable(&output));
    }
}

fn follow(page: &str) {
    follow_in(page, tempfile::tempdir().expect("a directory").path(), str::to_owned);
}

#[test]
fn a_quote_must_have_the_words_of_the_output_in_their_order() {
    let output = "acks  lost\n1     589\nall   0\n";
    assert_eq!(first_missing("acks lost\nall…0", output), None);
    assert_eq!(first_missing("1 588", output).as_deref(), Some("1 588"));
    assert_eq!(first_missing("all 0\n1 589", output).as_deref(), Some("1 589"));
}

#[test]
fn find_a_failure() {
    let directory = tempfile::tempdir().expect("a directory");
    follow_in("docs/guides/find-a-failure.md", directory.path(), str::to_owned);
    // The guide's last advice is to run the shrunk file in a test, without further seeds.
    trial::scenario(directory.path().join("small.json")).check();
}

#[test]
fn teach_a_failover() {
    let directory = tempfile::tempdir().expect("a directory");
    follow_in("docs/guides/teach-a-failover.md", directory.path(), str::to_owned);
    // The guide opens this file with `trial play`, which runs until it is stopped.
    trial::scenario(directory.path().join("task.json")).check();
}

#[test]
fn why() {
    follow("docs/topics/why.md");
}

#[test]
fn report() {
    follow("docs/guides/report.md");
}

const TUTORIAL: &str = "docs/tutorial.md";

#[test]
fn the_tutorial_quotes_what_its_commands_print() {
    follow(TUTORIAL);
}

/// Returns the scenario that the tutorial tells its reader to save.
fn tutorial_scenario() -> Value {
    let block = blocks(TUTORIAL).into_iter().find(|block| block.language == "json");
    serde_json::from_str(&block.expect("the tutorial has a file").code).expect("the file is JSON")
}

/// Returns the scenario of the tutorial with the fix that the tutorial finds.
fn fixed_tutorial_scenario() -> Value {
    let mut scenario = tutorial_scenario();
    scenario["cluster"]["clients"]["producer-1"]["acks"] = "all".into();
    scenario
}

#[test]
fn the_rust_test_of_the_tutorial_fails_without_the_fix() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("shop.json");
    std::fs::write(&path, tutorial_scenario().to_string()).expect("the file can be written");
    assert!(trial::scenario(&path).seeds(0..10).shrink(0).found(directory.path()).try_check().is_err());
}

/// Returns the rows of the tutorial's table that has this header. A row has its cells after the first, and a cell has
/// the texts between its backticks.
fn tutorial_table(header: &str) -> Vec<Vec<Vec<String>>> {
    let page = pages::read(TUTORIAL);
    let lines = page.lines().skip_while(|line| *line != header).skip(2).take_while(|line| !line.is_empty());
    let code = |cell: &str| Vec::from_iter(cell.split('`').skip(1).step_by(2).map(str::to_owned));
    let rows = Vec::from_iter(lines.map(|line| line.split_terminator('|').skip(2).map(code).collect()));
    assert!(!rows.is_empty(), "the tutorial has no table `{header}`");
    rows
}

#[test]
fn each_row_in_the_tables_of_the_tutorial_works_in_its_scenario() {
    let json = |text: &String| serde_json::from_str::<Value>(text).expect("the cell has JSON");
    let original = tutorial_scenario();
    let steps = original["steps"].as_array().expect("the file has steps");
    let pause = steps.iter().position(|step| step.get("pause").is_some()).expect("the file pauses a broker");
    let resume = steps.iter().position(|step| step.get("resume").is_some()).expect("the file resumes it");
    let mut scenarios = Vec::new();
    let mut add_with_steps = |steps: Vec<Value>| {
        let mut scenario = original.clone();
        scenario["steps"] = steps.into();
        scenarios.push(scenario);
    };
    for row in tutorial_table("| incident | begin it with | end it with |") {
        let mut changed = steps.clone();
        changed.splice(resume..=resume, row[1].iter().map(json));
        changed.splice(pause..=pause, row[0].iter().map(json));
        add_with_steps(changed);
    }
    for row in tutorial_table("| to | write |") {
        let mut changed = steps.clone();
        changed.insert(resume + 1, json(&row[0][0]));
        add_with_steps(changed);
    }
    for row in tutorial_table("| for | add to `cluster` |") {
        let mut scenario = original.clone();
        let keys = json(&format!("{{ {} }}", row[0][0]));
        for (key, value) in keys.as_object().expect("the cell has keys") {
            scenario["cluster"][key] = value.clone();
        }
        scenarios.push(scenario);
    }
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("shop.json");
    for scenario in scenarios {
        std::fs::write(&path, scenario.to_string()).expect("the file can be written");
        let runs = trial::scenario(&path).run().unwrap_or_else(|problem| panic!("{problem}\n{scenario}"));
        assert_eq!(runs[0].result.unmet, None, "{scenario}");
    }
}

/// The Rust blocks of the README and the manual, compiled and run as the pages have them.
mod rust_blocks {
    use super::{README, blocks, fixed_tutorial_scenario};
    use std::process::Command;

    /// Defines the items, and a constant with their source.
    macro_rules! quoted {
        ($source:ident, $($items:tt)*) => {
            const $source: &str = stringify!($($items)*);
            $($items)*
        };
    }

    /// Like `quoted`, for one test that reads a file of its reader's package.
    macro_rules! quoted_with_file {
        ($source:ident, $path:literal, $text:expr, #[test] fn $test:ident() $body:block) => {
const $source: &str = stringify!(#[test] fn $test() $body);

            #[test]
            fn $test() {
                run_in_package(stringify!($test), $path, &$text, || $body);
            }
        };
    }

    /// Runs the body of `test` in a directory that has `text` at `path`. All tests of a process share their working
    /// directory, so this program is started again there, for that test alone.
    fn run_in_package(test: &str, path: &str, text: &str, body: fn()) {
        const IS_IN_PACKAGE: &str = "GUIDE_TEST_IS_IN_PACKAGE";
        if std::env::var_os(IS_IN_PACKAGE).is_some() {
            return body();
        }
        let package = tempfile::tempdir().expect("a directory");
        let file = package.path().join(path);
        std::fs::create_dir_all(file.parent().expect("a file is in a directory")).expect("it can be created");
        std::fs::write(file, text).expect("the file can be written");
        let mut program = Command::new(std::env::current_exe().expect("this program has a path"));
        program.args([test, "--color", "never"]).current_dir(package.path()).env(IS_IN_PACKAGE, "1");
        let output = program.output().expect("this program starts again");
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(printed.contains("test result: ok. 1 passed"), "{printed}");
    }

    /// Returns the scenario that the README tells its reader to save.
    fn readme_scenario() -> String {
        blocks(README).into_iter().find(|block| block.language == "json").expect("the README has a file").code
    }

    quoted! {
        GUIDE,

        use std::{cell::RefCell, collections::BTreeSet, rc::Rc, time::Duration};
        use trial::clients::ProducerRecord;

        #[test]
        fn no_order_is_lost() {
            let shop = trial::cluster().era("4.4").topic("orders", 3, 3).set("min.insync.replicas", "2");
            shop.seeds(0..20).check(|cluster| {
                let booked = Rc::new(RefCell::new(BTreeSet::new()));
                cluster.application("billing", booked.clone(), |kafka, booked| async move {
                    let settings = kafka.consumer("billing").set("auto.offset.reset", "earliest");
                    let consumer = settings.set("enable.auto.commit", false).subscribe(["orders"]);
                    loop {
                        let records = consumer.poll(Duration::from_secs(1)).await?;
                        booked.borrow_mut().extend(records.iter().map(|record| record.text()));
                        consumer.commit_sync().await?;
                    }
                });
                let orders = (0..200).map(|id| ProducerRecord::new("orders", format!("order {id}")));
                cluster.feed(orders, Duration::from_millis(100));
                cluster.random_faults(Duration::from_secs(30));
                cluster.run_until(|now| now.has_caught_up("billing"));
                assert_eq!(booked.borrow().len(), 200);
            });
        }

        #[test]
        fn no_send_fails_whichever_way_a_random_broker_stops() {
            trial::cluster().era("4.4").topic("orders", 3, 3).seeds(0..20).check(|cluster| {
                cluster.workload("orders", 100, Duration::from_millis(50));
                cluster.run_for(Duration::from_millis(cluster.random(1..2_000)));
                let broker = cluster.pick(&cluster.now().brokers());
                cluster.fork(|cluster| {
                    cluster.shutdown(broker);
                    cluster.expect_no_send_failed();
                });
                cluster.kill(broker);
                cluster.expect_no_send_failed();
            });
        }

        #[test]
        fn elections_lose_no_acknowledged_record() {
            trial::explore("elections").property("acked-durable").fail_on_known_flaws().trials(50).check();
        }
    }

    quoted_with_file! {
        INCIDENT, "scenarios/our-incident.json", readme_scenario(),

        #[test]
        fn our_incident_cannot_happen_again() {
            trial::scenario("scenarios/our-incident.json").check();
        }
    }

    quoted_with_file! {
        TUTORIAL, "shop.json", fixed_tutorial_scenario().to_string(),

        #[test]
        fn a_frozen_broker_loses_no_order() {
            trial::scenario("shop.json").seeds(0..10).check();
        }
    }

    #[test]
    fn every_rust_block_is_run() {
        let without_spaces = |text: &str| text.replace(char::is_whitespace, "");
        // `.ci/example-crate` runs these two.
        let service = include_str!("../../../examples/rdkafka/tests/billing.rs");
        let on_tokio = include_str!("../../../examples/own-tests/tests/on_tokio.rs");
        let run = without_spaces(&[GUIDE, INCIDENT, TUTORIAL, service, on_tokio].concat());
        let manual = crate::repository::tidy::files("docs", "md").into_iter().map(|(page, _)| page);
        for page in manual.chain([README.to_owned()]) {
            for block in blocks(&page).into_iter().filter(|block| block.language.starts_with("rust")) {
                let code = block.code;
                assert!(run.contains(&without_spaces(&code)), "no test runs this block of {page}:\n{code}");
            }
        }
    }
}

type Booked = std::rc::Rc<std::cell::RefCell<std::collections::BTreeSet<String>>>;

#[test]
fn the_first_rust_test_fails_as_its_guide_shows_if_it_commits_too_early() {
    let page = "docs/guides/rust-tests.md";
    let shop = trial::cluster().era("4.4").topic("orders", 3, 3).set("min.insync.replicas", "2");
    let found = tempfile::tempdir().expect("a directory");
    let failed = shop.seeds(0..20).shrink(20).found(found.path()).try_check(|cluster| {
        let booked = Booked::default();
        cluster.application("billing", booked.clone(), |kafka, booked| async move {
            let settings = kafka.consumer("billing").set("auto.offset.reset", "earliest");
            let consumer = settings.set("enable.auto.commit", false).subscribe(["orders"]);
            loop {
                let records = consumer.poll(Duration::from_secs(1)).await?;
                consumer.commit_sync().await?;
                booked.borrow_mut().extend(records.iter().map(|record| record.text()));
            }
        });
        let orders = (0..200).map(|id| ProducerRecord::new("orders", format!("order {id}")));
        cluster.feed(orders, Duration::from_millis(100));
        cluster.random_faults(Duration::from_secs(30));
        cluster.run_until(|now| now.has_caught_up("billing"));
        assert_eq!(booked.borrow().len(), 200);
    });
    let output = failed.expect_err("the application commits too early").to_string();
    let block =
        blocks(page).into_iter().find(|block| block.language == "text").expect("the page has the output");
    // The line of the panic is not part of the failure's text.
    let (_, quoted) = block.code.split_once('\n').expect("the block has lines");
    assert_quotes(page, "cargo test", quoted, &output);
}

/// Removes the numbers, the remarks in parentheses and the indented events. A seed of a real program repeats only on
/// one machine, so these may differ.
fn on_any_machine(text: &str) -> String {
    let lines = text.lines().filter(|line| !line.starts_with(' '));
    let lines = lines.map(|line| line.split_once(" (").map_or(line, |(before, _)| before));
    Vec::from_iter(lines).join("\n").replace(|c: char| c.is_ascii_digit(), "")
}

/// Follows a guide in a copy of the directory `example` of `sim/examples`.
fn follow_with(example: &str, page: &str) {
    let directory = tempfile::tempdir().expect("a directory");
    for file in
        std::fs::read_dir(pages::root().join("sim/examples").join(example)).expect("the example exists")
    {
        let file = file.expect("the example can be listed");
        if file.path().is_file() {
            std::fs::copy(file.path(), directory.path().join(file.file_name())).expect("it can be copied");
        }
    }
    follow_in(page, directory.path(), on_any_machine);
}

#[test]
#[ignore = "needs Python with confluent-kafka; .ci/examples runs it"]
fn test_your_service() {
    follow_with("services", "docs/guides/test-your-service.md");
}

#[test]
#[ignore = "needs PostgreSQL, and Python with psycopg and confluent-kafka; .ci/examples runs it"]
fn test_with_postgresql() {
    follow_with("systems", "docs/topics/systems.md");
}

/// Follows a guide that begins with `trial init`, and whose first YAML block is the end of the system file. CI has no
/// registry for the base images, so the draft is that for the host.
fn follow_from_init(example: &str, page: &str) {
    let directory = tempfile::tempdir().expect("a directory");
    let example = pages::root().join("sim/examples").join(example).join(".");
    assert!(
        Command::new("cp").arg("-r").arg(example).arg(directory.path()).status().expect("cp runs").success()
    );
    let ending =
        blocks(page).into_iter().find(|block| block.language == "yaml").expect("the page has YAML").code;
    for Example { command, quoted } in examples(page) {
        let is_init = command.starts_with("trial init");
        let output = output_of(if is_init { "trial init --host" } else { &command }, directory.path());
        assert_quotes(page, &command, &on_any_machine(&quoted), &on_any_machine(&output));
        if is_init {
            let path = directory.path().join("system.yaml");
            let draft = std::fs::read_to_string(&path).expect("the draft was written");
            let (beginning, _) = draft.split_once("feed:").expect("the draft has a feed");
            std::fs::write(path, format!("{beginning}{}", ending.replace("in: db, ", "")))
                .expect("it can be changed");
        }
    }
}

#[test]
#[ignore = "needs PostgreSQL, curl, and Python with psycopg and confluent-kafka; .ci/examples --all runs it"]
fn test_a_compose_project() {
    follow_from_init("compose", "docs/guides/compose.md");
}

#[test]
#[ignore = "needs PostgreSQL, a JDK and Maven; .ci/examples --all runs it"]
fn test_spring_boot() {
    follow_from_init("spring", "sim/examples/spring/README.md");
}

#[test]
fn the_manual_quotes_the_system_file_that_is_run() {
    let ledger = pages::read("sim/examples/systems/ledger.yaml");
    assert!(pages::read("docs/topics/systems.md").contains(&ledger));
}

const README: &str = "README.md";

/// The commands of the README that are slow or need other programs, each with the guide whose test runs it.
const RUN_BY_GUIDES: [(&str, &str); 3] = [
    ("trial explore ", "docs/guides/find-a-failure.md"),
    ("trial shrink ", "docs/guides/find-a-failure.md"),
    ("trial test ", "docs/guides/test-your-service.md"),
];

/// Returns what `guide` quotes from the output of `command`.
fn quoted_in(guide: &str, command: &str) -> String {
    let example = examples(guide).into_iter().find(|example| example.command == command);
    example.unwrap_or_else(|| panic!("{guide} does not run `{command}`")).quoted
}

/// Returns the table of the last recorded run of `trial confirm NAME --era RELEASE`, which needs real Kafka.
fn recorded_confirmation(command: &str) -> String {
    let ["trial", "confirm", name, "--era", release] = Vec::from_iter(command.split(' '))[..] else {
        panic!("`{command}` has other arguments than the recorded runs");
    };
    let text = |value: &Value| value.as_str().expect("the field is a string").to_owned();
    for line in pages::read("sim/vectors/confirmed/results.jsonl").lines().rev() {
        let result: Value = serde_json::from_str(line).expect("a result is JSON");
        if result["scenario"] != format!("scenarios/{name}.json")
            || !text(&result["era"]).starts_with(release)
        {
            continue;
        }
        assert_eq!(result["confirmed"], true, "{line}");
        let mut table = format!("Trial Kafka {}\n", text(&result["era"]));
        for row in result["rows"].as_array().expect("a result has rows") {
            table += &format!("{} {} {}\n", text(&row["subject"]), text(&row["trial"]), text(&row["kafka"]));
        }
        return table;
    }
    panic!("no run of `{command}` is recorded");
}

#[test]
fn the_readme_quotes_what_its_commands_print() {
    let directory = tempfile::tempdir().expect("a directory");
    save_files(README, directory.path());
    for Example { command, quoted } in examples(README) {
        let guide = RUN_BY_GUIDES.iter().find(|(start, _)| command.starts_with(start));
        let output = if let Some((_, guide)) = guide {
            quoted_in(guide, &command)
        } else if command.starts_with("trial confirm ") {
            assert!(output_of(&format!("{command} --check"), directory.path()).contains(": can be played"));
            recorded_confirmation(&command)
        } else {
            output_of(&command, directory.path())
        };
        assert_quotes(README, &command, &quoted, &output);
    }
}

#[test]
fn the_rust_test_of_the_readme_is_in_its_guide() {
    let tests =
        |page| blocks(page).into_iter().filter(|block| block.language == "rust").map(|block| block.code);
    let of_readme = tests(README).next().expect("a test");
    assert!(tests("docs/guides/rust-tests.md").any(|test| test.ends_with(&of_readme)));
}

/// A test cannot afford to compile Trial again, so this one compares each command with the file that defines it.
#[test]
fn the_cargo_commands_of_the_readme_exist() {
    let scripts = Vec::from_iter(blocks(README).into_iter().filter(|block| block.language == "sh"));
    assert!(!scripts.is_empty(), "the README has no commands for Cargo");
    for line in scripts.iter().flat_map(|script| script.code.lines()) {
        let command = line.split_once('#').map_or(line, |(command, _comment)| command).trim();
        if let Some(arguments) = command.strip_prefix("cargo trial ") {
            let alias = "\ntrial = \"run --profile quick --package trial-stories --\"\n";
            assert!(pages::read(".cargo/config.toml").contains(alias));
            assert!(pages::read("Cargo.toml").contains("\n[profile.quick]\n"));
            let story = output_of(&format!("trial {arguments}"), pages::root());
            assert!(story.contains("\nverdict: "), "`{command}` prints no story:\n{story}");
        } else if command.starts_with("cargo test ") {
            assert!(
                pages::read(".ci/run").contains(&format!("{command} 2>&1")),
                "CI does not run `{command}`"
            );
        } else if let Some(folder) = command.strip_prefix("cargo install --locked --path ") {
            assert_eq!(pages::root().join(folder), Path::new(env!("CARGO_MANIFEST_DIR")));
        } else {
            panic!("nothing checks the README's command `{command}`");
        }
    }
}
