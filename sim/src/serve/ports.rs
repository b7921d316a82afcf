//! A broker's port. It stays bound while the broker is down, so that it refuses connections and no other program
//! takes it.

use super::connection::{self, Port};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket};

/// The time before a failed `bind` or `accept` is tried again. `accept` fails when the process has too many open files.
pub(super) const RETRY: Duration = Duration::from_millis(50);

/// The length of the queue of connections that are not accepted yet.
const BACKLOG: u32 = 1024;

fn bind(address: SocketAddr) -> std::io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // On Unix this allows binding while closed connections linger. On Windows it would allow taking a port in use.
    socket.set_reuseaddr(cfg!(unix))?;
    socket.bind(address)?;
    Ok(socket)
}

pub(super) fn listen(address: SocketAddr) -> std::io::Result<TcpListener> {
    bind(address)?.listen(BACKLOG)
}

/// Accepts connections on a broker's port whenever the broker does. Ends when the cluster's thread has ended.
pub(super) async fn serve(mut listener: TcpListener, address: SocketAddr, mut port: Port) -> Option<()> {
    loop {
        while *port.accepts.borrow_and_update() {
            tokio::select! {
                biased;
                changed = port.accepts.changed() => changed.ok()?,
                accepted = listener.accept() => match accepted {
                    Ok((stream, _)) => drop(tokio::spawn(connection::serve(stream, port.clone()))),
                    Err(_) => tokio::time::sleep(RETRY).await,
                },
            }
        }
        drop(listener);
        listener = loop {
            let socket = bind(address);
            port.accepts.wait_for(|accepts| *accepts).await.ok()?;
            match socket.and_then(|socket| socket.listen(BACKLOG)) {
                Ok(listener) => break listener,
                Err(_) => tokio::time::sleep(RETRY).await,
            }
        };
    }
}
