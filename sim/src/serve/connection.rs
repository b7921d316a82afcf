//! One real connection to a broker: reads frames for the cluster's thread, and writes its responses.

use super::host::Message;
use super::real_host::Arrival;
use super::security::Listener;
use bytes::Bytes;
use kafka::ids::BrokerId;
use simulator::simulation::instances::InstanceId;
use std::io::IoSlice;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::Sender;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, SemaphorePermit, mpsc, watch};
use tokio_rustls::TlsAcceptor;

/// The most open connections to all brokers together. Like Kafka beyond `max.connections.per.ip`, the server closes a
/// further one at once.
const MOST_CONNECTIONS: usize = 4096;

/// The part of a frame that needs no share of [`FRAME_MEMORY`], so that large frames cannot block small ones.
const SMALL_FRAME: usize = 16 << 10;

/// The most bytes of large unanswered frames on all connections together.
const FRAME_MEMORY: usize = 512 << 20;

/// The most frames on one connection that are read before their responses are written. A broker handles one request of
/// a connection at a time, so more would not be faster.
pub(super) const MOST_UNANSWERED: usize = 8;

/// The time within which the rest of a frame must follow its size, and a TLS handshake must be complete.
const FRAME_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a client that has closed its side of a connection still gets responses. As with Kafka, it may have closed
/// only for sending.
pub(super) const HALF_CLOSED_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a client may read nothing after the cluster has closed its connection, before its responses are dropped.
const CLOSED_TIMEOUT: Duration = Duration::from_millis(500);

/// The limits that all connections share.
pub(super) struct Limits {
    connections: Semaphore,
    frame_memory: Semaphore,
    next_id: AtomicU64,
}

impl Default for Limits {
    fn default() -> Limits {
        let (connections, frame_memory) = (Semaphore::new(MOST_CONNECTIONS), Semaphore::new(FRAME_MEMORY));
        Limits { connections, frame_memory, next_id: AtomicU64::new(1) }
    }
}

/// The state that all connections to one broker's port share.
#[derive(Clone)]
pub(super) struct Port {
    pub broker: BrokerId,
    /// The instance that is the only one to know this port.
    pub instance: Option<InstanceId>,
    pub listener: Arc<Listener>,
    /// Whether the broker accepts connections.
    pub accepts: watch::Receiver<bool>,
    pub limits: Arc<Limits>,
    pub cluster: Sender<Arrival>,
}

/// The part of the [`FRAME_MEMORY`] budget that a request frame holds until it is answered.
type Share<'a> = Vec<SemaphorePermit<'a>>;

/// The means by which the cluster's thread controls a connection.
pub(super) struct Remote {
    pub responses: mpsc::UnboundedSender<Vec<Bytes>>,
    is_before_login: Arc<AtomicBool>,
}

impl Remote {
    pub fn set_logged_in(&self) {
        self.is_before_login.store(false, Ordering::Release);
    }
}

struct Connection<'a> {
    id: u64,
    port: &'a Port,
    is_before_login: Arc<AtomicBool>,
}

pub(super) async fn serve(stream: TcpStream, port: Port) {
    let id = port.limits.next_id.fetch_add(1, Ordering::Relaxed);
    let refusal = match port.limits.connections.try_acquire() {
        Err(_) => Some(format!("the server already has {MOST_CONNECTIONS} connections")),
        Ok(_open) => {
            stream.set_nodelay(true).ok();
            let (responses, to_write) = mpsc::unbounded_channel();
            let is_before_login = Arc::new(AtomicBool::new(port.listener.protocol.has_sasl));
            let remote = Remote { responses, is_before_login: Arc::clone(&is_before_login) };
            port.cluster
                .send(Arrival::Opened {
                    connection: id,
                    broker: port.broker,
                    instance: port.instance,
                    remote,
                })
                .ok();
            Connection { id, port: &port, is_before_login }.serve(stream, to_write).await.err()
        }
    };
    port.cluster.send(Message::Closed { connection: id, refusal }.into()).ok();
}

impl<'a> Connection<'a> {
    /// Serves the connection until one side closes it.
    ///
    /// # Errors
    /// The reason why the client is refused.
    async fn serve(
        &self,
        mut stream: TcpStream,
        responses: mpsc::UnboundedReceiver<Vec<Bytes>>,
    ) -> Result<(), String> {
        let listener = &self.port.listener;
        let Some(config) = listener.tls.clone() else {
            return self.exchange(stream.split(), responses).await;
        };
        let stream = match tokio::time::timeout(FRAME_TIMEOUT, TlsAcceptor::from(config).accept(stream)).await
        {
            Ok(Ok(stream)) => stream,
            Ok(Err(error)) => return error.downcast().map_or(Ok(()), |error| Err(listener.explain(&error))),
            Err(_) => {
                return Err(format!(
                    "a TLS handshake was still incomplete after {} s",
                    FRAME_TIMEOUT.as_secs()
                ));
            }
        };
        if let Some(user) = listener.certified_user(stream.get_ref().1)? {
            self.port.cluster.send(Message::Certified { connection: self.id, user }.into()).ok();
        }
        let (reader, mut writer) = tokio::io::split(stream);
        let ended = self.exchange((reader, &mut writer), responses).await;
        tokio::time::timeout(CLOSED_TIMEOUT, writer.shutdown()).await.ok();
        ended
    }

    async fn exchange(
        &self,
        (reader, writer): (impl AsyncRead + Unpin, impl AsyncWrite + Unpin),
        responses: mpsc::UnboundedReceiver<Vec<Bytes>>,
    ) -> Result<(), String> {
        let (unanswered, answered) = mpsc::channel(MOST_UNANSWERED);
        let read = async {
            self.read_frames(reader, &unanswered).await?;
            tokio::time::timeout(HALF_CLOSED_TIMEOUT, unanswered.reserve_many(MOST_UNANSWERED)).await.ok();
            Ok(())
        };
        tokio::select! {
            read = read => read,
            _ = write_responses(writer, responses, answered) => Ok(()),
        }
    }

    /// Reads frames until the client closes the connection.
    ///
    /// # Errors
    /// The reason why a frame is refused.
    async fn read_frames(
        &self,
        reader: impl AsyncRead + Unpin,
        unanswered: &mpsc::Sender<Share<'a>>,
    ) -> Result<(), String> {
        let (mut reader, port) = (BufReader::with_capacity(SMALL_FRAME, reader), self.port);
        let is_before_login = || self.is_before_login.load(Ordering::Acquire);
        loop {
            let (Ok(slot), Ok(size)) = (unanswered.reserve().await, reader.read_i32().await) else {
                return Ok(());
            };
            if is_before_login() {
                // An earlier frame may complete the login.
                unanswered.reserve_many(MOST_UNANSWERED - 1).await.ok();
            }
            let size = port.listener.frame_size(size, is_before_login())?;
            let rest = tokio::time::timeout(FRAME_TIMEOUT, read_frame(&mut reader, size, &port.limits));
            let too_slow = |_| format!("a frame was still incomplete after {} s", FRAME_TIMEOUT.as_secs());
            let Some((frame, share)) = rest.await.map_err(too_slow)?? else { return Ok(()) };
            slot.send(share);
            port.cluster.send(Message::Frame { connection: self.id, frame }.into()).ok();
        }
    }
}

/// Reads a frame of `size` bytes, or returns `None` if the connection ends. Memory is allocated as the bytes arrive,
/// not as the size claims.
async fn read_frame<'a>(
    reader: &mut (impl AsyncRead + Unpin),
    size: usize,
    limits: &'a Limits,
) -> Result<Option<(Bytes, Share<'a>)>, String> {
    let (mut frame, mut share) = (Vec::with_capacity(size.min(SMALL_FRAME)), Share::new());
    while frame.len() < size {
        if frame.len() == frame.capacity() {
            let more = (7 * frame.len()).min(size - frame.len());
            let is_full = |_| {
                format!("unanswered requests have reached their memory limit of {} MiB", FRAME_MEMORY >> 20)
            };
            share.push(limits.frame_memory.try_acquire_many(more as u32).map_err(is_full)?);
            frame.reserve_exact(more);
        }
        let missing = (size - frame.len()) as u64;
        if !matches!(reader.take(missing).read_buf(&mut frame).await, Ok(1..)) {
            return Ok(None);
        }
    }
    Ok(Some((frame.into(), share)))
}

/// Writes responses until the cluster closes the connection. Each response frees its frame's place in `unanswered`.
async fn write_responses(
    mut writer: impl AsyncWrite + Unpin,
    mut responses: mpsc::UnboundedReceiver<Vec<Bytes>>,
    mut unanswered: mpsc::Receiver<Share<'_>>,
) -> std::io::Result<()> {
    while let Some(pieces) = responses.recv().await {
        let mut slices: Vec<IoSlice<'_>> =
            pieces.iter().filter(|piece| !piece.is_empty()).map(|piece| IoSlice::new(piece)).collect();
        let mut rest = &mut slices[..];
        while !rest.is_empty() {
            match tokio::time::timeout(CLOSED_TIMEOUT, writer.write_vectored(rest)).await {
                Ok(written) => IoSlice::advance_slices(&mut rest, written?),
                Err(_) if responses.is_closed() => return Ok(()),
                Err(_) => {}
            }
        }
        // TLS may have kept the last bytes.
        while tokio::time::timeout(CLOSED_TIMEOUT, writer.flush()).await.is_err() {
            if responses.is_closed() {
                return Ok(());
            }
        }
        drop(unanswered.recv().await);
    }
    Ok(())
}
