//! The trace of the system calls, and the comparison of two.

use crate::*;
use std::fs::{self, File};
use supervisor::{Difference, first_difference};

/// Runs a program twice with a trace, and calls `between` between the runs.
fn compare(words: &[String], between: impl FnOnce()) -> Option<Difference> {
    let folder = tempfile::tempdir().unwrap();
    let run = |name: &str| {
        let path = folder.path().join(name);
        let mut run = Run::traced(CONFIG, words, Some(File::create(&path).unwrap()));
        assert_eq!(run.finish(), Exit::Code(0), "{}", run.output);
        path
    };
    let first = run("first");
    between();
    first_difference([&first, &run("second")]).unwrap()
}

#[test]
fn a_trace_changes_nothing_and_repeats() {
    let words = python(
        "
        client, server = pair(); signal.signal(signal.SIGALRM, lambda *_: say('alarm')); signal.alarm(1)
        for _ in range(200): time.monotonic(); os.access('/', 0)
        thread(lambda: (sleep(2), client.send(os.urandom(4))))
        say(server.recv(4).hex(), os.waitpid(os.posix_spawnp('ls', ['ls', '/dev/null'], os.environ), 0)[1])",
    );
    let mut traced = Run::traced(CONFIG, &words, Some(tempfile::tempfile().unwrap()));
    assert_eq!(traced.finish(), Exit::Code(0));
    assert_eq!((traced.lines(), traced.supervisor.now()), once(CONFIG, &words));
    if traced.has_namespaces() {
        assert_eq!(compare(&words, || ()), None);
    }
}

#[test]
fn the_first_call_that_differs_is_named_and_procfs_is_not_blamed() {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "1").unwrap();
    let code =
        format!("open('/proc/self/schedstat').read(); sleep(2); sleep(int(open({:?}).read()))", file.path());
    let difference = compare(&python(&code), || fs::write(&file, "2").unwrap()).unwrap();
    let call = format!("`read` from {} returns 1 bytes with the hash", file.path().display());
    assert!(
        difference.description.contains(&call) && difference.description.contains(" at 2.00"),
        "{difference:?}"
    );
    assert_eq!(difference.container, ContainerId(1));
}

#[test]
fn a_file_that_only_one_run_finds_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let cache = folder.path().join("cache");
    let difference = compare(&shell(&format!("test -e {cache:?} || touch {cache:?}")), || ()).unwrap();
    let call = format!("of {} returns ENOENT; in the next run, it returns 0", cache.display());
    assert!(difference.description.ends_with(&call), "{difference:?}");
}
