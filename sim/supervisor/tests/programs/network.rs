//! Connections among the programs, and to the supervisor's owner.

use crate::*;
use std::time::Duration;
use supervisor::Reach;

#[test]
fn two_processes_talk_over_tcp() {
    let code = "
        for family, host in (socket.AF_INET, '127.0.0.1'), (socket.AF_INET6, '::1'):
            listener = socket.socket(family); listener.bind((host, 0)); listener.listen()
            def serve():
                peer, address = accept(listener)
                request = peer.recv(100, socket.MSG_WAITALL); sleep(3); peer.send(request + address[0].encode())
            fork(serve); sleep(1)
            client = socket.socket(family); client.connect(listener.getsockname())
            client.send(b'from '); client.shutdown(socket.SHUT_WR); port = client.getpeername()[1]
            say(client.recv(100), client.recv(100), port)";
    check(code, "4.0 b'from 127.0.0.1' b'' 40001; 8.0 b'from ::1' b'' 40003");
}

#[test]
fn a_port_is_refused_or_in_use() {
    let code = "
        address, first = ('127.0.0.1', 7000), socket.socket()
        first.bind(address)
        say(failure(socket.socket().bind, address), failure(socket.socket().connect, address))
        first.listen(); first.close()
        say(failure(socket.socket().connect, address), failure(socket.socket().bind, address))";
    check(code, "0.0 OSError ConnectionRefusedError; 0.0 ConnectionRefusedError None");
}

#[test]
fn small_writes_do_not_wait_for_the_reader() {
    let code = "
        listener = socket.socket(); listener.bind(('127.0.0.1', 0)); listener.listen()
        client = socket.socket(); client.connect(listener.getsockname())
        for _ in range(200): client.send(b'a')
        say(len(accept(listener)[0].recv(1000)))";
    check(code, "0.0 200");
}

#[test]
fn epoll_keeps_a_registration_from_before_connect() {
    let code = "
        listener = socket.socket(); listener.bind(('127.0.0.1', 0)); listener.listen()
        fork(lambda: (sleep(6), accept(listener)[0].send(b'a')))
        client, epoll = socket.socket(), select.epoll()
        client.setblocking(False); epoll.register(client, select.EPOLLIN | select.EPOLLET)
        client.connect_ex(listener.getsockname())
        say(len(epoll.poll(60)), client.recv(1))";
    check(code, "6.0 1 b'a'");
}

#[test]
fn two_processes_talk_over_udp() {
    let code = "
        own = socket.socket(type=socket.SOCK_DGRAM); own.bind(('127.0.0.1', 0))
        fork(lambda: (sleep(4), socket.socket(type=socket.SOCK_DGRAM).sendto(b'a', own.getsockname())))
        say(own.recv(10)); own.settimeout(2); say(failure(own.recv, 10))";
    check(code, "4.0 b'a'; 6.0 TimeoutError");
    let mut run = Run::start(CONFIG, &python(code));
    run.finish();
    assert!(run.supervisor.caveats().any(|caveat| *caveat == Caveat::RealUdp));
}

#[test]
fn the_owner_listens_sends_and_closes() {
    let code = "
        client = socket.socket(); say(failure(client.connect, ('127.0.0.1', 9092))); sleep(2)
        client = socket.socket(); client.connect(('127.0.0.1', 9092)); client.send(b'ping')
        say(len(client.recv(1000000, socket.MSG_WAITALL))); client.shutdown(socket.SHUT_WR); say(client.recv(1))";
    let mut run = Run::start(CONFIG, &python(code));
    run.supervisor.listen(crate::loopback(9092));
    run.supervisor.set_reach(None, crate::loopback(9092), Reach::Refused);
    assert!(matches!(run.next(SECOND), Some(Event::Refused { address, .. }) if address.port() == 9092));
    assert_eq!(run.next(SECOND), None);
    run.supervisor.set_reach(None, crate::loopback(9092), Reach::Open);
    let Some(Event::Connected { connection, .. }) = run.next(LIMIT) else { panic!("{}", run.output) };
    assert_eq!(run.next(LIMIT), Some(Event::Received(connection, b"ping".into())));
    assert_eq!(run.next(5 * SECOND), None);
    run.supervisor.send(connection, [&[0; 500_000][..]; 2]);
    assert_eq!(run.next(LIMIT), Some(Event::Closed(connection)));
    assert_eq!(run.next(8 * SECOND), None);
    run.supervisor.close(connection);
    assert_eq!(run.finish(), Exit::Code(0));
    assert_eq!(run.lines(), "0.0 ConnectionRefusedError; 5.0 1000000; 8.0 b''");
}

#[test]
fn tcp_has_no_address_in_a_transfer() {
    let code = "
        listener = socket.socket(); listener.bind(('127.0.0.1', 0)); listener.listen()
        client = socket.socket(); client.connect(listener.getsockname())
        thread(lambda: (sleep(1), accept(listener)[0].sendto(b'a', client.getsockname())))
        say(client.recvfrom(1))";
    check(code, "1.0 (b'a', None)");
}

#[test]
fn listeners_can_share_a_port() {
    let code = "
        def listener():
            one = socket.socket(); one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            one.bind(('127.0.0.1', 8080)); one.listen()
            return one
        all = [listener(), listener()]
        for _ in range(2):
            client = socket.socket(); client.connect(('127.0.0.1', 8080))
            say(len(select.select(all, [], [], 0)[0])); all.pop(0).close()";
    check(code, "0.0 1; 0.0 1");
}

const REPEATS: &[Duration] = &[Duration::from_secs(1), Duration::from_secs(7), Duration::from_secs(15)];
const SILENT: Reach = Reach::Silent(REPEATS);

/// Runs a program while the owner's port 9092 has each reach from the given second on.
fn lines_with(changes: &[(u64, Reach)], code: &str) -> String {
    let mut run = Run::start(CONFIG, &python(code));
    run.supervisor.listen(crate::loopback(9092));
    for (second, reach) in changes {
        while let Some(event) = run.next(second * SECOND) {
            assert!(matches!(event, Event::Unanswered { .. }), "{event:?}: {}", run.output);
        }
        run.supervisor.set_reach(None, crate::loopback(9092), *reach);
    }
    assert_eq!(run.finish(), Exit::Code(0), "{}", run.output);
    run.lines()
}

#[test]
fn a_blocking_connect_ends_with_the_answer_to_a_later_syn() {
    let lines =
        |changes: &[(u64, Reach)]| lines_with(changes, "say(code_of(lambda: connected(9092).send(b'a')))");
    assert_eq!(lines(&[(0, SILENT), (3, Reach::Open)]), "7.0 1");
    assert_eq!(lines(&[(0, SILENT), (3, Reach::Refused)]), "7.0 ECONNREFUSED");
    assert_eq!(lines(&[(0, SILENT)]), "15.0 ETIMEDOUT");
    assert_eq!(lines(&[(0, Reach::Held), (30, Reach::Open)]), "30.0 1");
    assert_eq!(lines(&[(0, Reach::Vacant(&REPEATS[..2]))]), "7.0 EHOSTUNREACH");
    assert_eq!(lines(&[(0, Reach::Unreachable)]), "0.0 EHOSTUNREACH");
}

#[test]
fn the_owner_learns_of_each_lost_syn() {
    let mut run = Run::start(CONFIG, &python("code_of(connected, 9092); sleep(9)"));
    run.supervisor.listen(crate::loopback(9092));
    run.supervisor.set_reach(None, crate::loopback(9092), SILENT);
    let lost = Event::Unanswered { address: crate::loopback(9092), group: run.group };
    for second in [0, 1, 7] {
        assert_eq!(run.next(LIMIT).as_ref(), Some(&lost));
        assert_eq!(run.supervisor.now() / SECOND, second);
    }
    assert_eq!(run.next(20 * SECOND), None, "{}", run.output);
}

#[test]
fn a_socket_that_does_not_wait_becomes_ready_when_its_attempt_has_ended() {
    let code = "
        client = socket.socket(); client.setblocking(False); address = ('127.0.0.1', 9092)
        say(code_of(client.connect, address), code_of(client.connect, address), code_of(client.send, b'a'))
        epoll = select.epoll(); epoll.register(client.fileno(), select.EPOLLOUT | select.EPOLLET); epoll.poll()
        say(client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR))";
    let first = "0.0 EINPROGRESS EALREADY EAGAIN";
    assert_eq!(lines_with(&[(0, SILENT), (3, Reach::Open)], code), format!("{first}; 7.0 0"));
    assert_eq!(lines_with(&[(0, SILENT)], code), format!("{first}; 15.0 {}", libc::ETIMEDOUT));
}

#[test]
fn a_late_connection_to_another_program_has_only_the_bytes_of_its_client() {
    let mut run =
        Run::start(CONFIG, &python("client = connected(7000); client.send(b'a'); say(client.recv(9))"));
    run.add(2, &python("server = accept(listening(7000))[0]; server.send(server.recv(9) * 2); sleep(1)"));
    run.supervisor.set_reach(Some(ContainerId(1)), crate::loopback(7000), SILENT);
    run.supervisor.relay(crate::loopback(7000), true);
    assert_eq!(run.next(3 * SECOND), None);
    assert!(!run.supervisor.awaits_syn());
    run.supervisor.set_reach(Some(ContainerId(1)), crate::loopback(7000), Reach::Open);
    assert!(run.supervisor.awaits_syn());
    let Some(Event::Relayed { client, .. }) = run.next(LIMIT) else { panic!("{}", run.output) };
    assert_eq!(run.supervisor.now() / SECOND, 7);
    assert_eq!(run.next(LIMIT), Some(Event::Received(client.0, b"a".into())));
}

#[test]
fn a_program_finds_the_present_address_of_a_name_and_sees_that_the_file_has_changed() {
    let code = "
        times = set()
        for _ in range(3):
            say(failure(socket.gethostbyname, b'broker.test') or socket.gethostbyname(b'broker.test'))
            times.add(os.stat('/etc/hosts').st_mtime); sleep(2)
        say(len(times))";
    let mut run = Run::start(CONFIG, &python(code));
    for (second, addresses) in
        [(0, vec![[127, 78, 0, 1].into()]), (1, vec![]), (3, vec![[127, 78, 0, 2].into()])]
    {
        assert_eq!(run.next(second * SECOND), None, "{}", run.output);
        run.supervisor.set_records([("broker.test".to_owned(), addresses)].into()).unwrap();
    }
    run.finish();
    assert_eq!(run.lines(), "0.0 127.78.0.1; 2.0 gaierror; 4.0 127.78.0.2; 6.0 3");
}

#[test]
fn no_name_server_answers_while_a_program_may_have_the_file_without_an_address() {
    let code = "
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); server.bind(('127.0.0.1', 53))
        def ask(): socket.socket(socket.AF_INET, socket.SOCK_DGRAM).connect(('127.0.0.1', 53))
        for _ in range(3):
            say(code_of(ask)); sleep(5)";
    let mut run = Run::start(CONFIG, &python(code));
    for (second, addresses) in [(0, vec![]), (1, vec![[127, 78, 0, 1].into()])] {
        assert_eq!(run.next(second * SECOND), None, "{}", run.output);
        run.supervisor.set_records([("broker.test".to_owned(), addresses)].into()).unwrap();
    }
    run.finish();
    assert_eq!(run.lines(), "0.0 ECONNREFUSED; 5.0 ECONNREFUSED; 10.0 None");
}

#[test]
fn the_owner_connects_to_a_program_that_listens() {
    let mut run =
        Run::start(CONFIG, &python("server = accept(listening(7000))[0]; server.send(server.recv(9) * 2)"));
    assert_eq!(run.supervisor.connect_to(run.group, 7000), None);
    assert_eq!(run.next(SECOND), None);
    let connection = run.supervisor.connect_to(run.group, 7000).unwrap();
    run.supervisor.send(connection, [&b"ab"[..]]);
    let mut events = std::iter::from_fn(|| run.next(2 * SECOND));
    assert!(events.any(|event| event == Event::Received(connection, b"abab".into())));
}
