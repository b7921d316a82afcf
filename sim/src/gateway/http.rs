//! One HTTP connection without I/O. hyper serves it through a pipe in memory, and the gateway's thread polls it, so
//! that in virtual time every response arrives at a definite time.

use crate::host::Clock;
use bytes::{Buf, Bytes, BytesMut};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, ReadBuf};

/// The most bytes that wait in the pipe of a connection, in either direction.
const PIPE_SIZE: usize = 256 << 10;

/// The bytes with which a client begins HTTP/2 without asking for an upgrade (RFC 9113, 3.4).
const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0";

/// The type and the major version of the record with which a client begins TLS.
const TLS_HANDSHAKE: &[u8] = &[22, 3];

pub(super) struct HttpConnection {
    /// The client's end of the pipe.
    pipe: DuplexStream,
    /// The HTTP server at the other end, until it has ended.
    server: Option<Pin<Box<dyn Future<Output = ()>>>>,
    /// The client's bytes for which the pipe has had no room yet.
    unread: BytesMut,
    /// Whether the client has closed its side, and the server has not been told yet.
    is_ending: bool,
    /// As many of the client's first bytes as are needed to recognize its protocol.
    beginning: Vec<u8>,
}

pub(super) fn response(status: StatusCode, body: impl Into<Bytes>) -> Response<Bytes> {
    let mut response = Response::new(body.into());
    *response.status_mut() = status;
    response
}

/// Notes that connections must be polled.
pub(super) struct Alarm {
    is_set: AtomicBool,
    /// An answer may come from another thread, so the alarm also ends the wait of a host.
    host: Waker,
}

impl Alarm {
    pub fn new(host: Waker) -> Arc<Alarm> {
        Arc::new(Alarm { is_set: AtomicBool::new(false), host })
    }

    pub fn set(&self) {
        self.is_set.store(true, Ordering::Release);
    }

    /// Returns whether the alarm was set since the last call.
    pub fn take(&self) -> bool {
        self.is_set.swap(false, Ordering::Acquire)
    }
}

impl Wake for Alarm {
    fn wake(self: Arc<Alarm>) {
        self.set();
        self.host.wake_by_ref();
    }
}

impl HttpConnection {
    /// Returns a connection on which `answer` gets each request.
    pub fn new<F>(clock: Clock, answer: impl Fn(Request<Incoming>) -> F + 'static) -> HttpConnection
    where
        F: Future<Output = Response<Full<Bytes>>> + 'static,
    {
        let (pipe, served) = tokio::io::duplex(PIPE_SIZE);
        let service = hyper::service::service_fn(move |request| {
            let response = answer(request);
            async { Ok::<_, Infallible>(response.await) }
        });
        let mut http = http1::Builder::new();
        // hyper would send the real date, with which no run in virtual time could repeat.
        http.auto_date_header(clock == Clock::Real).half_close(true);
        let server = Box::pin(async move { _ = http.serve_connection(TokioIo::new(served), service).await });
        HttpConnection {
            pipe,
            server: Some(server),
            unread: BytesMut::new(),
            is_ending: false,
            beginning: Vec::new(),
        }
    }

    pub fn receive(&mut self, bytes: &[u8]) {
        let missing = HTTP2_PREFACE.len() - self.beginning.len();
        self.beginning.extend(bytes.iter().take(missing));
        self.unread.extend_from_slice(bytes);
    }

    /// Returns the name of the client's protocol, if that is a known one that the server does not speak.
    pub fn unsupported_protocol(&self) -> Option<&'static str> {
        if self.beginning.starts_with(TLS_HANDSHAKE) {
            Some("TLS")
        } else if self.beginning == HTTP2_PREFACE {
            Some("HTTP/2")
        } else {
            None
        }
    }

    pub fn end_input(&mut self) {
        self.is_ending = true;
    }

    /// Returns the number of the client's bytes that the server has not taken yet.
    pub fn unread(&self) -> usize {
        self.unread.len()
    }

    /// Gives the server the client's bytes, and lets it work.
    pub fn serve(&mut self, context: &mut Context<'_>) {
        while !self.unread.is_empty()
            && let Poll::Ready(Ok(length)) = Pin::new(&mut self.pipe).poll_write(context, &self.unread)
        {
            self.unread.advance(length);
        }
        if self.unread.is_empty() && self.is_ending {
            self.is_ending = Pin::new(&mut self.pipe).poll_shutdown(context).is_pending();
        }
        self.server.take_if(|server| server.as_mut().poll(context).is_ready());
    }

    /// Lets a server that waits only for its client work until it needs more bytes. Returns each
    /// [`HttpConnection::poll_output`] in that time.
    pub fn serve_until_idle(&mut self) -> Vec<Option<Bytes>> {
        let alarm = Alarm::new(Waker::noop().clone());
        let waker = Waker::from(Arc::clone(&alarm));
        let context = &mut Context::from_waker(&waker);
        let mut outputs = Vec::new();
        alarm.set();
        while alarm.take() {
            self.serve(context);
            while let Poll::Ready(output) = self.poll_output(context) {
                outputs.push(output);
                if outputs.last() == Some(&None) {
                    return outputs;
                }
            }
        }
        outputs
    }

    /// Takes the next bytes that the server has sent. There are none after it has closed the connection.
    pub fn poll_output(&mut self, context: &mut Context<'_>) -> Poll<Option<Bytes>> {
        let mut bytes = [0; 16 << 10];
        let mut buffer = ReadBuf::new(&mut bytes);
        let read = Pin::new(&mut self.pipe).poll_read(context, &mut buffer);
        read.map(|_| Some(Bytes::copy_from_slice(buffer.filled())).filter(|bytes| !bytes.is_empty()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tls_and_http2_are_recognized_by_the_first_bytes_of_a_connection() {
        let protocol = |bytes: &[u8]| {
            let mut http = HttpConnection::new(Clock::Real, |_| async { Response::new(Full::default()) });
            for piece in bytes.chunks(3) {
                http.receive(piece);
            }
            http.unsupported_protocol()
        };
        assert_eq!(protocol(b"\x16\x03\x01\x02\x00"), Some("TLS"));
        assert_eq!(protocol(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), Some("HTTP/2"));
        assert_eq!(protocol(b"POST /abc HTTP/1.1\r\n\r\n\x16\x03 PRI * HTTP/2.0"), None);
    }
}
