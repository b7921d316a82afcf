//! Tests how signals end `trial serve` with its command, and `trial explore`.

use std::io::{BufRead, BufReader, Lines, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdout, Command, Stdio};

/// A command that prints each signal, and ends at a line on its standard input.
const SCRIPT: &str = r#"
    for signal in INT TERM HUP; do trap "echo got $signal" $signal; done
    echo ready
    until read -r line && [ "$line" = end ]; do :; done"#;

/// A `trial` command in a process group of its own.
struct Trial {
    process: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Trial {
    fn start(command: &mut Command) -> Trial {
        let mut process =
            command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        Trial { lines: BufReader::new(process.stdout.take().unwrap()).lines(), process }
    }

    fn serve() -> Trial {
        let mut server =
            Trial::start(Command::new(env!("CARGO_BIN_EXE_trial")).args(["serve", "--", "sh", "-c", SCRIPT]));
        server.read_until("ready");
        server
    }

    fn read_until(&mut self, wanted: &str) {
        assert!(self.lines.any(|line| line.unwrap().contains(wanted)), "the output lacks `{wanted}`");
    }

    fn signal(&self, name: &str, is_for_group: bool) {
        let target = format!("{}{}", if is_for_group { "-" } else { "" }, self.process.id());
        assert!(Command::new("kill").args(["-s", name, "--", &target]).status().unwrap().success());
    }

    /// Returns the exit code and the remaining output, which ends only when the command has ended too.
    fn finish(mut self) -> (Option<i32>, String) {
        let output = self.lines.map(|line| line.unwrap() + "\n").collect();
        (self.process.wait().unwrap().code(), output)
    }
}

#[test]
fn a_signal_reaches_the_command_once_and_the_server_ends_after_it() {
    for (name, is_for_group) in [("INT", true), ("INT", false), ("TERM", false), ("TERM", true)] {
        let mut server = Trial::serve();
        // On a busy machine, the command can be ready before the server has seen it start. A signal at that moment is
        // passed on in any case, because it may have come before the command.
        std::thread::sleep(std::time::Duration::from_millis(300));
        server.signal(name, is_for_group);
        server.read_until(&format!("got {name}"));
        // A duplicate would arrive within this time.
        std::thread::sleep(std::time::Duration::from_millis(300));
        writeln!(server.process.stdin.as_mut().unwrap(), "end").unwrap();
        let (code, output) = server.finish();
        assert!(
            code == Some(130) && output.contains("verdict: ok") && !output.contains("got"),
            "{name}: {output}"
        );
    }
}

#[test]
fn a_second_signal_ends_the_server_and_its_command() {
    let mut server = Trial::serve();
    server.signal("TERM", false);
    server.read_until("got TERM");
    server.signal("TERM", false);
    assert_eq!(server.finish(), (Some(130), String::new()));
}

#[test]
fn a_guided_search_saves_its_corpus_at_sigterm_and_ignores_sighup_under_nohup() {
    let directory = tempfile::tempdir().unwrap();
    let corpus = directory.path().join("corpus");
    std::fs::create_dir(&corpus).unwrap();
    std::fs::write(corpus.join("._part-1.corpus"), "the attributes that macOS stores beside a file").unwrap();
    let arguments = "explore --guided --property bounds --for 100s --jobs 1 --corpus corpus".split(' ');
    let mut search = Trial::start(
        Command::new("nohup").arg(env!("CARGO_BIN_EXE_trial")).args(arguments).current_dir(&directory),
    );
    search.read_until("guided trials");
    search.signal("HUP", false);
    search.signal("TERM", false);
    let (code, output) = search.finish();
    assert!(code == Some(130) && output.contains("stopped by SIGTERM after"), "{output}");
    assert!(corpus.join("part-1.corpus").exists());
}
