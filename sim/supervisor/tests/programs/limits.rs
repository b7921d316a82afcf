//! Programs that cannot run in virtual time, and systems that refuse calls.

use crate::*;

#[test]
fn a_spinning_thread_is_named_and_others_run() {
    let mut run = Run::start(CONFIG, &shell("while :; do :; done & sleep 0.1; echo done"));
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "done"));
    assert_eq!(run.caveats(), [Caveat::Spins("a thread of `sh`".into())]);
}

#[test]
fn a_short_loop_that_waits_for_another_thread_takes_little_time_and_repeats() {
    let code = "
        import ctypes, threading
        libc, lock = ctypes.CDLL(None), ctypes.pointer(ctypes.c_int())
        for _ in range(5):
            libc.pthread_spin_init(lock, 0); libc.pthread_spin_lock(lock)
            waiter = threading.Thread(target=libc.pthread_spin_lock, args=[lock]); waiter.start()
            sleep(0.001); libc.pthread_spin_unlock(lock); waiter.join()
        say()";
    let mut run = Run::start(CONFIG, &python(code));
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "0.0"));
    assert_eq!(run.caveats(), []);
}

#[test]
fn a_long_computation_at_the_start_takes_no_time_and_a_slow_jar_is_named() {
    // The kernel sends SIGXCPU after this much real CPU time. Python finds its library by the name of its command.
    let code = "
        import resource
        over, count = [], 0
        signal.signal(signal.SIGXCPU, lambda *_: over.append(1))
        resource.setrlimit(resource.RLIMIT_CPU, (5, 99))
        while not over: count += 1
        say(); sleep(1)";
    let [program, options @ ..] = &python(code)[..] else { unreachable!("a command has a program") };
    let launcher = format!(
        "os.execve({program:?}, ['java', *sys.argv[1:], '-jar', 'target/app.jar'], {{'PYTHONHOME': sys.base_prefix}})"
    );
    let mut words = python(&launcher);
    words.push("-SB".to_owned());
    words.extend_from_slice(&options[1..]);
    let mut run = Run::start(CONFIG, &words);
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "0.0"));
    assert_eq!(run.caveats(), [Caveat::SlowJar("app.jar".into())]);
}

#[test]
fn a_long_computation_can_be_cancelled() {
    let mut run = Run::start(CONFIG, &shell("count=0; while :; do count=$((count + 1)); done"));
    let began = std::time::Instant::now();
    assert_eq!(run.supervisor.run_unless(LIMIT, &|| began.elapsed().as_secs() >= 1), None);
    assert_eq!(run.caveats(), []);
}

#[test]
fn many_small_reads_at_the_start_take_no_time() {
    let code = "
        fd = os.open(sys.executable, os.O_RDONLY)
        for position in range(70_000): os.pread(fd, 1, position)
        say()";
    assert_eq!(once(CONFIG, &python(code)).0, "0.0");
}

#[test]
fn an_unhandled_call_is_named_and_others_run() {
    let code = "
        reader, writer = os.pipe()
        fork(lambda: (sleep(1), os.write(writer, b'done')))
        print(os.splice(reader, os.pipe()[1], 4))";
    let mut run = Run::start(CONFIG, &python(code));
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "4"));
    assert!(matches!(&run.caveats()[..], [Caveat::Unhandled { call, .. }] if call == "`splice`"));
}

#[test]
fn a_refused_ring_is_named_unless_the_program_does_without() {
    let caveats_after = |rest: &str| {
        let code = format!(
            "load_libc(); ask = lambda: say(libc.syscall({}, 8, longs()), ctypes.get_errno()); ask(); {rest}",
            libc::SYS_io_uring_setup
        );
        let mut run = Run::start(CONFIG, &python(&code));
        run.finish();
        assert!(run.lines().starts_with(&format!("0.0 -1 {}", libc::ENOSYS)), "{}", run.output);
        run.caveats()
    };
    let refusal = Caveat::Refused { call: "`io_uring_setup`".into(), error: "ENOSYS".into() };
    assert_eq!(caveats_after("sys.exit(1)"), [refusal]);
    assert_eq!(caveats_after("select.epoll().poll(1); ask(); sys.exit(1)"), []);
    assert_eq!(caveats_after("sys.exit(0)"), []);
}

#[test]
fn a_program_is_stuck_only_without_a_timeout() {
    let mut run = Run::start(CONFIG, &python("sleep(10); os.read(os.pipe()[0], 1)"));
    assert_eq!((run.next(5 * SECOND), run.supervisor.stuck_since().is_some()), (None, false));
    assert_eq!((run.next(20 * SECOND), run.supervisor.stuck_since().is_some()), (None, true));
}

#[test]
fn programs_run_in_a_container() {
    without_namespaces(|| {
        // Unlike most descriptors, a duplicate stays open in a new program.
        let _inheritable = nix::unistd::dup(std::io::stderr()).unwrap();
        let mut run = Run::start(CONFIG, &shell("(sleep 60; date +%s) | cat; ls /proc/self/fd"));
        assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "1700000060; 0; 1; 2; 3"));
        let caveats: Vec<_> =
            run.supervisor.caveats().filter(|one| **one != Caveat::HardwareEntropy).collect();
        assert_eq!(caveats, [&Caveat::RandomAddresses, &Caveat::RealProcessIds]);
    });
}

#[test]
#[ignore = "takes 17 s of CPU time"]
fn a_thread_that_spins_between_its_calls_is_named_too() {
    let code = "
        sleep(40)
        while time.monotonic() < began + 44: sum(range(1000000)); os.sched_yield()";
    let mut run = Run::start(CONFIG, &python(code));
    assert_eq!(run.finish(), Exit::Code(0));
    assert!(matches!(run.caveats()[..], [Caveat::Spins(_)]));
}

#[test]
fn a_thread_that_polls_without_waiting_and_wakes_another_is_slowed_down() {
    let code = "
        import select, threading
        turns, polls = threading.Semaphore(0), 0
        threading.Thread(target=lambda: [turns.acquire() for _ in iter(int, 1)], daemon=True).start()
        while time.monotonic() < began + 20:
            select.select([], [], [], 0); polls += 1
            if polls % 20 == 0: turns.release()
        print(polls < 10000)";
    let mut run = Run::start(CONFIG, &python(code));
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "True"));
    assert_eq!(run.caveats(), []);
}

#[test]
fn a_thread_that_polls_a_file_or_a_socket_lets_the_clock_advance() {
    let code = "
        client, server = pair()
        for poll in lambda: os.stat('/'), lambda: code_of(client.recv, 1, socket.MSG_DONTWAIT), lambda: select.select([], [client], []):
            done = []; thread(lambda: (sleep(2), done.append(1)))
            calls = 0
            while not done: poll(); calls += 1
            print(calls < 100_000)";
    // Under emulation, the calls on the file use so much CPU time that they count as spinning too.
    let mut run = Run::start(CONFIG, &python(code));
    assert_eq!((run.finish(), &*run.lines()), (Exit::Code(0), "True; True; True"));
}

#[test]
fn a_thread_that_polls_through_an_eventfd_or_watches_the_clock_needs_few_turns_for_five_minutes() {
    let code = "
        counter, (client, server), turns = os.eventfd(0, os.EFD_NONBLOCK), pair(), 0
        thread(lambda: [(sleep(0.5), client.send(b'a')) for _ in range(999)])
        while time.monotonic() < began + 300:
            os.eventfd_write(counter, 1); os.eventfd_read(counter); turns += 1
            if select.select([server], [], [], 0)[0]: server.recv(1)
        print(turns < 60_000); turns = 0
        while time.monotonic() < began + 400:
            turns += 1
            if turns % 9000 == 0: sleep(0.001)
        print(turns < 6_000_000)";
    assert_eq!(once(CONFIG, &python(code)).0, "True; True");
}
