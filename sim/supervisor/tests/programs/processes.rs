//! The start and the end of processes and groups.

use crate::*;
use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::time::{Duration, Instant};

#[test]
fn process_ids_repeat_or_are_named() {
    let run = || {
        let mut run = Run::start(CONFIG, &shell("echo $$; sh -c 'echo $$'"));
        run.finish();
        (run.lines(), run.supervisor.caveats().any(|caveat| *caveat == Caveat::RealProcessIds))
    };
    let (first, second) = (run(), run());
    assert!(first.1 || first == second, "{first:?} and {second:?}");
}

#[test]
fn children_are_awaited() {
    let code = format!(
        "
        slow, fast = fork(lambda: (sleep(9), os._exit(3))), fork(lambda: sleep(4))
        say(os.waitpid(slow, os.WNOHANG)); say(os.wait()[0] == fast)
        say(os.waitid(os.P_PID, slow, os.WEXITED).si_status, failure(os.wait))
        load_libc(); pidfd = libc.syscall({}, fork(lambda: sleep(2)), 0)
        select.select([pidfd], [], []); say()",
        libc::SYS_pidfd_open
    );
    check(&code, "0.0 (0, 0); 4.0 True; 9.0 3 ChildProcessError; 11.0");
}

#[test]
fn a_thread_forks_spawns_and_executes() {
    let code = "
        # Python warns of a fork in a process with threads, which is what this tests.
        import warnings; warnings.simplefilter('ignore', DeprecationWarning)
        def work():
            os.waitpid(fork(lambda: sleep(1)), 0); say()
            os.waitpid(os.posix_spawnp('sleep', ['sleep', '2'], os.environ), 0); say()
            say(failure(os.posix_spawn, os.environ['FOLDER'] + '/missing', ['missing'], {}))
            os.execvp('sh', ['sh', '-c', 'sleep 4; date +%s'])
        thread(sleep, 100); thread(work); sleep(100)";
    check(code, "1.0; 3.0; 3.0 FileNotFoundError; 1700000007");
}

#[test]
fn any_thread_can_end_its_process() {
    for (code, exit) in [
        ("thread(lambda: (sleep(2), os._exit(7))); sleep(100)", Exit::Code(7)),
        ("thread(lambda: (sleep(2), os.kill(os.getpid(), 9))); sleep(100)", Exit::Signal(9)),
        ("load_libc(); thread(lambda: (sleep(2), os._exit(5))); libc.pthread_exit(0)", Exit::Code(5)),
    ] {
        let mut run = Run::start(CONFIG, &python(code));
        assert_eq!((run.finish(), run.supervisor.now() / SECOND), (exit, 2), "{code}");
    }
}

#[test]
fn a_missing_program_is_an_error() {
    let mut run = Run::start(CONFIG, &shell(":"));
    let error = run.supervisor.spawn(command(&["./missing".to_owned()], 2, run.folder.path())).unwrap_err();
    assert_eq!(error.kind(), std::io::ErrorKind::NotFound);
}

#[test]
fn a_group_is_paused_and_terminated() {
    let mut run = Run::start(CONFIG, &shell("sleep 2; date +%s; sleep 100"));
    assert_eq!(run.next(SECOND), None);
    run.supervisor.set_paused(run.group, true);
    assert_eq!(run.next(30 * SECOND), None);
    run.supervisor.set_paused(run.group, false);
    assert_eq!(run.next(40 * SECOND), None);
    run.supervisor.terminate(run.group);
    assert_eq!((run.finish(), &*run.lines()), (Exit::Signal(libc::SIGTERM), "1700000030"));
    assert_eq!(run.supervisor.now() / SECOND, 40);
}

/// Starts a shell that has an orphan in a session of its own. All its processes have `marker` as an argument.
fn start_family(marker: &str) -> Run {
    let code = format!("(setsid sh -c 'sleep {marker}; :' {marker} &); sleep 5; : {marker}");
    let mut run = Run::start(CONFIG, &shell(&code));
    assert_eq!(run.next(SECOND), None);
    assert_eq!(count_processes(marker), 3);
    run
}

/// Returns a number of seconds that no other process has among its arguments.
fn marker(test: u32) -> String {
    format!("999{test}.{:09}", std::process::id())
}

fn count_processes(marker: &str) -> usize {
    let commands =
        std::fs::read_dir("/proc").unwrap().flatten().flat_map(|it| std::fs::read(it.path().join("cmdline")));
    commands.filter(|command| String::from_utf8_lossy(command).contains(marker)).count()
}

#[test]
fn no_process_outlives_its_group() {
    let marker = marker(1);
    let mut run = start_family(&marker);
    assert_eq!((run.finish(), count_processes(&marker)), (Exit::Code(0), 0));
    drop(run);
    let mut run = start_family(&marker);
    run.supervisor.kill(run.group);
    assert_eq!((count_processes(&marker), run.next(LIMIT)), (0, None));
    drop(run);
    drop(start_family(&marker));
    assert_eq!(count_processes(&marker), 0);
}

#[test]
fn no_process_outlives_a_killed_supervisor() {
    if let Ok(marker) = std::env::var("FAMILY_MARKER") {
        let _run = start_family(&marker);
        println!("started");
        std::io::stdin().read_line(&mut String::new()).unwrap();
        return;
    }
    let (marker, folder) = (marker(2), tempfile::tempdir().unwrap());
    let mut command = std::process::Command::new(std::env::current_exe().unwrap());
    command
        .args(["no_process_outlives_a_killed_supervisor", "--nocapture"])
        .env("FAMILY_MARKER", &marker)
        .env("TMPDIR", folder.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
    let mut child = spawn_unsupervised(&mut command).unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().ends_with("started")));
    child.kill().unwrap();
    child.wait().unwrap();
    let began = Instant::now();
    while count_processes(&marker) > 0 {
        assert!(began.elapsed() < Duration::from_secs(10), "a process is left");
        std::thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn the_end_of_a_parent_or_an_orphan_sends_its_signal() {
    let code = "
        load_libc(); SET_PDEATHSIG, SET_CHILD_SUBREAPER = 1, 36
        libc.prctl(SET_CHILD_SUBREAPER, 1)
        for number in signal.SIGKILL, signal.SIGTERM:
            fork(lambda: (fork(lambda: (libc.prctl(SET_PDEATHSIG, number), sleep(100))), sleep(1)))
            say(os.wait()[1] + os.wait()[1])
        fork(lambda: fork(lambda: sleep(3))); os.wait()
        signal.signal(signal.SIGCHLD, lambda *_: None); signal.pause(); say()";
    check(code, "1.0 9; 2.0 15; 5.0");
}

#[test]
fn a_process_stays_dumpable() {
    check("load_libc(); say(libc.prctl(4, 0), libc.prctl(3))", "0.0 0 1");
}

#[test]
fn the_cpu_time_of_a_program_is_counted_as_that_of_a_child() {
    let faults_of_children = || {
        let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
        stat.rsplit_once(") ").unwrap().1.split(' ').nth(8).unwrap().parse::<u64>().unwrap()
    };
    // Page faults are added up with the CPU time, and can be predicted.
    let before = faults_of_children();
    let code = "import mmap\nfor _ in range(20000): mmap.mmap(-1, 4096)[0] = 1; sleep(0.1)";
    crate::once(crate::CONFIG, &crate::python(code));
    assert!(faults_of_children() - before >= 20_000);
}
