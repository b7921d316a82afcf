//! The web server of `trial play`. It serves the files of `commands::playground`, and answers their requests.
//!
//! | path | response |
//! |---|---|
//! | `GET /` | a redirection to `/play/` |
//! | `GET /play/start.json` | the name and text of the user's file, or `null` |
//! | `GET` of another path | a built-in file; nothing is read from disk |
//! | `POST /play/ask` | one JSON object per line: any number of `progress`, and then `ended` |
//!
//! These routes serve only the pages of the same version of Trial, and may change with them.

use super::routes::{GivenFile, Routes};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use std::convert::Infallible;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

/// The pause after a connection could not be accepted, for example because no file descriptor was free.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// A server that listens on loopback, and does not answer yet.
pub struct Server(TcpListener);

impl Server {
    /// Listens on a port of 127.0.0.1. With 0, the system chooses a free one.
    pub fn bind(port: u16) -> io::Result<Server> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))?;
        listener.set_nonblocking(true)?;
        Ok(Server(listener))
    }

    pub fn address(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    /// Answers requests until the process ends.
    pub fn serve(self, file: Option<GivenFile>) -> io::Result<Infallible> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(async {
            let listener = tokio::net::TcpListener::from_std(self.0)?;
            let routes = Arc::new(Routes::new(file));
            loop {
                let Ok((stream, _)) = listener.accept().await else {
                    tokio::time::sleep(ACCEPT_BACKOFF).await;
                    continue;
                };
                // A progress line must not wait for the acknowledgement of the headers.
                _ = stream.set_nodelay(true);
                let routes = Arc::clone(&routes);
                let service = service_fn(move |request| {
                    let routes = Arc::clone(&routes);
                    async move { Ok::<_, Infallible>(routes.respond(request).await) }
                });
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
            }
        })
    }
}
