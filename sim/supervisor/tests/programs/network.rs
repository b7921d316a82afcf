//! Connections among the programs, and to the supervisor's owner.

use crate::*;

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
    run.supervisor.listen(crate::loopback(9092), false);
    assert!(matches!(run.next(SECOND), Some(Event::Refused { address, .. }) if address.port() == 9092));
    assert_eq!(run.next(SECOND), None);
    run.supervisor.listen(crate::loopback(9092), true);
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

#[test]
fn a_connection_to_an_unreachable_port_waits_until_it_is_reset() {
    let code = "
        client = socket.socket(); client.setblocking(False); client.connect_ex(('127.0.0.1', 7000))
        say(len(select.select([], [client], [], 5)[1]))
        select.select([], [client], []); say(failure(client.recv, 1))";
    let mut run = Run::start(CONFIG, &python(code));
    run.supervisor.relay(crate::loopback(7000), true);
    run.supervisor.set_reachable(ContainerId(1), 7000, false);
    assert_eq!(run.next(9 * SECOND), None);
    run.supervisor.set_reachable(ContainerId(1), 7000, true);
    run.finish();
    assert_eq!(run.lines(), "5.0 0; 9.0 ConnectionResetError");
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
