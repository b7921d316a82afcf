//! Clocks, sleeps, timers and random bytes.

use crate::*;

#[test]
fn the_system_can_run_a_supervisor() {
    supervisor::check().unwrap();
}

#[test]
fn a_shell_sleeps_for_an_hour() {
    assert_eq!(twice(CONFIG, &shell("date +%s; sleep 3600; date +%s")), "1700000000; 1700003600");
}

#[test]
fn clocks_follow_sleeps_and_timeouts() {
    let code = "
        sleep(100); say(int(time.time()))
        select.select([], [], [], 5); say()
        select.poll().poll(2500); say()
        select.epoll().poll(0.5); say()
        until = time.monotonic() + 0.1
        while time.monotonic() < until: pass
        say()";
    check(code, "100.0 1700000100; 105.0; 107.5; 108.0; 108.1");
}

#[test]
fn a_long_epoll_timeout_is_late_with_and_without_stalls() {
    let code = "
        def wait():
            start = time.monotonic(); select.epoll().poll(30)
            return time.monotonic() - start
        print(round(min(wait() for _ in range(10)), 2))";
    for has_stalls in [false, true] {
        assert_eq!(once(Config { has_stalls, ..CONFIG }, &python(code)).0, "30.03");
    }
}

#[test]
fn random_bytes_depend_only_on_the_seed() {
    let words = python(
        "print(os.getrandom(8).hex(), open('/dev/urandom', 'rb').read(8).hex(), os.pread(os.open('/dev/urandom', 0), 8, 0).hex(), hash('a'))",
    );
    let (first, second) = (twice(CONFIG, &words), once(Config { seed: 2, ..CONFIG }, &words).0);
    assert!(first.split(' ').zip(second.split(' ')).all(|(a, b)| a != b), "{first} and {second}");
}

#[test]
fn alarms_and_interval_timers_expire() {
    let code = "
        signal.signal(signal.SIGALRM, lambda *_: say('alarm'))
        signal.alarm(30); signal.pause()
        signal.setitimer(signal.ITIMER_REAL, 1, 2); sleep(4)
        say(round(signal.getitimer(signal.ITIMER_REAL)[0]))";
    check(code, "30.0 alarm; 31.0 alarm; 33.0 alarm; 34.0 1");
}

#[test]
fn a_posix_timer_expires_until_it_is_deleted() {
    let code = "
        load_libc(); timer = ctypes.c_void_p()
        signal.signal(signal.SIGALRM, lambda *_: say('timer'))
        libc.timer_create(time.CLOCK_MONOTONIC, None, ctypes.byref(timer))
        libc.timer_settime(timer, 0, longs(10, 0, 5, 0), None)
        sleep(20); libc.timer_delete(timer); sleep(20); say()";
    check(code, "5.0 timer; 15.0 timer; 40.0");
}

#[test]
fn a_timerfd_counts_expirations() {
    let code = "
        load_libc(); fd = libc.timerfd_create(time.CLOCK_MONOTONIC, 0)
        libc.timerfd_settime(fd, 0, longs(2, 0, 7, 0), None)
        say(os.read(fd, 8)[0]); sleep(7); say(os.read(fd, 8)[0])
        select.select([fd], [], []); say()";
    check(code, "7.0 1; 14.0 3; 15.0");
}

#[test]
fn stalls_make_a_program_late_and_repeat() {
    let words = python("[sleep(1) for _ in range(600)]; say()");
    let config = Config { has_stalls: true, ..CONFIG };
    let seconds: f64 = twice(config, &words).parse().unwrap();
    assert!((600.2..660.0).contains(&seconds), "{seconds}");
    assert!(matches!(Run::start(config, &words).next(LIMIT), Some(Event::Stalled { .. })));
}

#[test]
fn a_loop_that_reads_the_clock_sees_it_advance_and_one_reading_costs_nothing() {
    let code = "
        sleep(1); readings = [time.monotonic_ns() for _ in range(3000)]
        steps = [later - earlier for earlier, later in zip(readings, readings[1:])]
        print(steps[0], min(steps), steps[40])";
    check(code, "1 1 1024");
}

#[test]
fn a_loop_that_doubles_its_work_until_the_clock_shows_it_ends_soon() {
    let code = "
        def doublings(clock, nanos):
            sleep(10)
            for count in range(99):
                start = clock()
                if clock() - start >= nanos: return count
        for clock in time.monotonic_ns, time.process_time_ns:
            print(doublings(clock, 2_000) < 15, doublings(clock, 1_000_000) < 20)";
    check(code, "True True; True True");
}

#[test]
fn a_program_that_often_reads_the_clock_many_times_loses_little_time() {
    let code = "
        for _ in range(1000): sleep(0.001); [time.time() for _ in range(50)]
        say()";
    check(code, "1.1");
}

#[test]
fn cpu_time_passes_only_while_a_thread_runs() {
    let code = "
        sleep(100); say(time.process_time() < 0.1)
        for timer, number in (signal.ITIMER_VIRTUAL, signal.SIGVTALRM), (signal.ITIMER_PROF, signal.SIGPROF):
            fired = []; signal.signal(number, lambda *_: fired.append(1)); signal.setitimer(timer, 1); sleep(5)
            while not fired: time.thread_time()
            print(round(time.monotonic() - began), round(os.times().user))
        print(code_of(time.clock_gettime, 99), code_of(signal.setitimer, 9, 1))";
    check(code, "100.0 True; 106 1; 112 2; EINVAL EINVAL");
}

#[test]
fn a_timerfd_lives_until_its_last_descriptor_is_closed() {
    let code = "
        load_libc(); first = libc.timerfd_create(time.CLOCK_MONOTONIC, 0); second = os.dup(first)
        libc.timerfd_settime(first, 0, longs(4, 0, 4, 0), None); os.close(first); say(os.read(second, 8)[0])
        os.set_inheritable(second, True)
        fork(lambda: os.execvp('sh', ['sh', '-c', 'head -c 8 <&%d | wc -c; date +%%s' % second]))
        os.close(second); os.wait()";
    check(code, "4.0 1; 8; 1700000008");
}

#[test]
fn an_interval_that_starts_in_the_past_keeps_its_phase() {
    let code = "
        load_libc(); fd = libc.timerfd_create(time.CLOCK_REALTIME, 0)
        libc.timerfd_settime(fd, 1, longs(10, 0, int(time.time()) - 23, 0), None)
        say(os.read(fd, 8)[0]); say(os.read(fd, 8)[0])";
    check(code, "0.0 3; 7.0 1");
}

#[test]
fn a_blocked_timer_counts_overruns_and_queues_one_signal() {
    let code = "
        load_libc(); timer, number = ctypes.c_void_p(), signal.SIGRTMIN
        signal.pthread_sigmask(signal.SIG_BLOCK, [number])
        libc.timer_create(time.CLOCK_MONOTONIC, longs(0, number), ctypes.byref(timer))
        libc.timer_settime(timer, 0, longs(1, 0, 1, 0), None); sleep(5.5)
        say(signal.sigtimedwait([number], 0).si_uid, libc.timer_getoverrun(timer), signal.sigtimedwait([number], 0))";
    check(code, "5.5 4 4 None");
}

#[test]
fn the_machines_clock_cannot_be_set() {
    // The program gives up all privileges first, so that a mistake in the supervisor cannot set the clock. The kernel
    // would then answer EPERM too, but the supervisor would not name the calls.
    let code = format!(
        "
        load_libc(); assert libc.capset((ctypes.c_int * 2)(0x20080522, 0), longs()) == 0
        timex = lambda modes: (ctypes.c_long * 26)(modes)
        for call in ({}, 0, longs(-1, -1)), ({}, longs(-1, -1), None), ({}, timex(2)), ({}, 0, timex(2)):
            say(libc.syscall(*call), ctypes.get_errno())
        read = timex(0); say(libc.adjtimex(read), read[9])",
        libc::SYS_clock_settime,
        libc::SYS_settimeofday,
        libc::SYS_adjtimex,
        libc::SYS_clock_adjtime,
    );
    let mut run = Run::start(CONFIG, &python(&code));
    assert_eq!((run.finish(), run.lines()), (Exit::Code(0), "0.0 -1 1; ".repeat(4) + "0.0 0 1700000000"));
    let refused = |call| Caveat::Refused { call: format!("`{call}`"), error: "EPERM".into() };
    assert_eq!(run.caveats(), ["adjtimex", "clock_adjtime", "clock_settime", "settimeofday"].map(refused));
}

#[test]
fn what_one_process_draws_does_not_change_the_numbers_of_another() {
    let bytes_of_second = |first: &str| {
        let mut run = Run::start(Config { has_stalls: true, ..CONFIG }, &shell(first));
        run.add(
            2,
            &python("sleep(5); os.waitpid(fork(lambda: os.write(1, os.urandom(8).hex().encode())), 0)"),
        );
        assert_eq!([run.finish(), run.finish()], [Exit::Code(0); 2]);
        run.lines()
    };
    assert_eq!(bytes_of_second(":"), bytes_of_second("head -c 99 /dev/urandom | cat >/dev/null"));
}

#[test]
fn the_processors_counter_follows_virtual_time() {
    // The instruction must be in a file, because only those are searched on arm64.
    let own = std::env::current_exe().unwrap().display().to_string();
    let words = [&*own, "--exact", "time::print_the_counter", "--ignored", "--nocapture"].map(String::from);
    assert!(
        twice(CONFIG, &words).contains("the counter has advanced by 100 s, blocked: true, handled: true")
    );
}

#[test]
#[ignore = "another test runs it under a supervisor"]
fn print_the_counter() {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: every x86-64 processor has the instruction. Under a supervisor, the counter runs at 1 GHz.
    let seconds = || unsafe { std::arch::x86_64::_rdtsc() } as f64 / 1e9;
    #[cfg(target_arch = "aarch64")]
    let seconds = || {
        let count: u64;
        let frequency: u64;
        // SAFETY: Linux lets every program read both registers.
        unsafe {
            std::arch::asm!("mrs {}, cntvct_el0", "mrs {}, cntfrq_el0", out(reg) count, out(reg) frequency)
        };
        count as f64 / frequency as f64
    };
    if std::env::var_os("CONTAINER").is_some() {
        // Rust's runtime has a handler for SIGSEGV, which the read raises on x86-64.
        let all = nix::sys::signal::SigSet::all();
        all.thread_block().unwrap();
        let sets = |name: &str| {
            let status = std::fs::read_to_string("/proc/thread-self/status").unwrap();
            let set = status.lines().find_map(|line| line.strip_prefix(name)).unwrap().trim().to_owned();
            u64::from_str_radix(&set, 16).unwrap() & 1 << (libc::SIGSEGV - 1) != 0
        };
        let before = seconds();
        std::thread::sleep(std::time::Duration::from_secs(100));
        let passed = seconds() - before;
        println!(
            "the counter has advanced by {passed:.0} s, blocked: {}, handled: {}",
            sets("SigBlk:"),
            sets("SigCgt:")
        );
    }
}
