//! Threads and futexes.

use crate::*;

#[test]
fn a_lock_is_awaited_with_and_without_a_timeout() {
    let code = "
        lock = _thread.allocate_lock(); lock.acquire()
        thread(lambda: (sleep(60), lock.release()))
        say(lock.acquire(timeout=10)); say(lock.acquire())";
    check(code, "10.0 False; 60.0 True");
}

#[test]
fn the_order_of_threads_depends_on_the_seed() {
    let code = "
        def work(name):
            for _ in range(20): os.sched_yield(); order.append(name)
        order = []
        for name in 'abc': thread(work, name)
        sleep(1); print(''.join(order))";
    let words = python(code);
    assert_ne!(twice(CONFIG, &words), once(Config { seed: 2, ..CONFIG }, &words).0);
}

#[test]
fn several_threads_read_from_one_pipe() {
    let code = "
        (reader, writer), got = os.pipe(), []
        def read():
            while True: got.append(os.read(reader, 1))
        for _ in range(4): thread(read)
        for _ in range(200): os.write(writer, b'abc'); sleep(0.1)
        say(len(got))";
    check(code, "20.0 600");
}

#[test]
fn a_mutex_with_priority_inheritance_is_handed_over() {
    let code = "
        load_libc(); mutex, kind = longs(), longs()
        libc.pthread_mutexattr_setprotocol(kind, 1); libc.pthread_mutex_init(mutex, kind)
        thread(lambda: (libc.pthread_mutex_lock(mutex), sleep(9), libc.pthread_mutex_unlock(mutex)))
        sleep(1); say(libc.pthread_mutex_timedlock(mutex, longs(int(time.time()) + 2)))
        say(libc.pthread_mutex_lock(mutex), libc.pthread_mutex_unlock(mutex))";
    check(code, &format!("3.0 {}; 9.0 0 0", libc::ETIMEDOUT));
}

#[test]
fn a_robust_mutex_reports_the_end_of_its_owner() {
    let code = "
        import mmap; load_libc()
        for protocol, start in (0, thread), (1, thread), (0, fork), (1, fork):
            mutex, kind = (ctypes.c_long * 8).from_buffer(mmap.mmap(-1, 4096)), longs()
            libc.pthread_mutexattr_setprotocol(kind, protocol); libc.pthread_mutexattr_setrobust(kind, 1)
            libc.pthread_mutexattr_setpshared(kind, 1); libc.pthread_mutex_init(mutex, kind)
            start(lambda: (libc.pthread_mutex_lock(mutex), sleep(5)))
            sleep(1); say(libc.pthread_mutex_lock(mutex)); libc.pthread_mutex_unlock(mutex)";
    check(code, &[5, 10, 15, 20].map(|time| format!("{time}.0 {}", libc::EOWNERDEAD)).join("; "));
}

#[test]
fn a_shared_futex_may_have_different_addresses() {
    let code = "
        import mmap; load_libc()
        fd = memory_file('shared'); os.ftruncate(fd, 4096)
        first, second = [(ctypes.c_long * 8).from_buffer(mmap.mmap(fd, 4096)) for _ in range(2)]
        libc.sem_init(first, 1, 0)
        for start in fork, thread:
            start(lambda: (sleep(8), libc.sem_post(second)))
            say(libc.sem_wait(first))";
    check(code, "8.0 0; 16.0 0");
}

#[test]
fn a_signal_does_not_end_the_wait_for_a_mutex_with_priority_inheritance() {
    let code = "
        load_libc(); mutex, kind = longs(), longs()
        libc.pthread_mutexattr_setprotocol(kind, 1); libc.pthread_mutex_init(mutex, kind)
        thread(lambda: (libc.pthread_mutex_lock(mutex), sleep(9), libc.pthread_mutex_unlock(mutex)))
        signal.signal(signal.SIGALRM, lambda *_: None); signal.alarm(3)
        sleep(1); say(libc.pthread_mutex_lock(mutex))";
    check(code, "9.0 0");
}

#[test]
fn the_end_of_a_thread_wakes_those_that_wait_for_the_word_which_it_clears() {
    let code = format!(
        "
        load_libc(); word = (ctypes.c_int * 1)(1)
        thread(lambda: (libc.syscall({}, word), sleep(4)))
        say(libc.syscall({}, word, 0, 1, None), word[0])",
        libc::SYS_set_tid_address,
        libc::SYS_futex
    );
    check(&code, "4.0 0 0");
}

#[test]
fn a_compiler_thread_of_a_jvm_runs_as_soon_as_it_is_woken() {
    let code = format!(
        "
        load_libc(); word, compiled, promptly = ctypes.c_int(), [], 0
        futex = lambda operation, value: libc.syscall({}, ctypes.byref(word), operation, value, None)
        def compiler():
            futex(128, 0); libc.prctl(15, b'C2 CompilerThread0')
            while True: futex(128, 0); compiled.append(1)
        thread(compiler); sleep(1); futex(129, 1)
        for count in range(1, 21): sleep(1); futex(129, 1); promptly += len(compiled) == count
        print(promptly)",
        libc::SYS_futex
    );
    check(&code, "20");
}
