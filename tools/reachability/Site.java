// An address on loopback whose ports lead to the brokers of `trial serve`, refuse connections, or drop each SYN.

import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

final class Site {
    /** The address of `trial serve`. A relay replaces it in the responses with a host of the same length. */
    static final String SERVER = "127.0.0.2";

    /** How long a connection on loopback may take before its SYN counts as dropped. */
    private static final int HANDSHAKE_MILLIS = 100;

    /** The sockets that must stay open until the JVM ends. */
    private static final List<Closeable> KEPT = new CopyOnWriteArrayList<>();

    private final List<ServerSocket> listeners = new ArrayList<>();
    private final List<Thread> acceptors = new ArrayList<>();
    private final List<Socket> clients = new CopyOnWriteArrayList<>();

    private Site() {}

    /** Binds the ports without listening, so that they refuse connections and no other program can take them. */
    static void refusing(String address, List<Integer> ports) throws IOException {
        for (int port : ports) {
            Socket socket = new Socket();
            socket.setReuseAddress(true);
            socket.bind(new InetSocketAddress(address, port));
            KEPT.add(socket);
        }
    }

    /** Listens on the ports, and fills their backlogs. Linux then drops each further SYN. */
    static void silent(String address, List<Integer> ports) throws IOException {
        for (int port : ports) {
            ServerSocket listener = listen(address, port, 1);
            KEPT.add(listener);
            try {
                while (true) {
                    Socket filler = new Socket();
                    KEPT.add(filler);
                    filler.connect(listener.getLocalSocketAddress(), HANDSHAKE_MILLIS);
                }
            } catch (SocketTimeoutException _) {
                // The backlog is full.
            }
        }
    }

    /** Relays the ports to those of the server, whose brokers then seem to advertise the host `advertised`. */
    static Site relaying(String address, List<Integer> ports, String advertised) throws IOException {
        if (advertised.length() != SERVER.length()) {
            throw new IllegalArgumentException(advertised + " is not as long as " + SERVER);
        }
        Site site = new Site();
        for (int port : ports) {
            ServerSocket listener = listen(address, port, 50);
            site.listeners.add(listener);
            site.acceptors.add(Thread.startVirtualThread(() -> site.accept(listener, advertised)));
        }
        return site;
    }

    /** Returns the number of connections so far. */
    int connections() {
        return clients.size();
    }

    void stopListening() throws IOException, InterruptedException {
        for (ServerSocket listener : listeners) {
            listener.close();
        }
        // A port is free only when no thread waits on it.
        for (Thread acceptor : acceptors) {
            acceptor.join();
        }
    }

    void closeConnections() throws IOException {
        for (Socket client : clients) {
            client.close();
        }
    }

    private static ServerSocket listen(String address, int port, int backlog) throws IOException {
        ServerSocket listener = new ServerSocket();
        listener.setReuseAddress(true);
        listener.bind(new InetSocketAddress(address, port), backlog);
        return listener;
    }

    private void accept(ServerSocket listener, String advertised) {
        try {
            while (true) {
                Socket client = listener.accept();
                clients.add(client);
                Socket broker = new Socket(SERVER, listener.getLocalPort());
                Thread.startVirtualThread(() -> passRequests(client, broker));
                Thread.startVirtualThread(() -> passResponses(broker, client, advertised));
            }
        } catch (IOException exception) {
            if (!listener.isClosed()) {
                throw new IllegalStateException("the relay has failed", exception);
            }
        }
    }

    private static void passRequests(Socket client, Socket broker) {
        try (client; broker) {
            client.getInputStream().transferTo(broker.getOutputStream());
        } catch (IOException _) {
            // One side has closed the connection, and now the other is closed too.
        }
    }

    private static void passResponses(Socket broker, Socket client, String advertised) {
        try (client; broker) {
            DataInputStream input = new DataInputStream(broker.getInputStream());
            while (true) {
                int size = input.readInt();
                // This character set keeps all bytes as they are.
                String frame = new String(input.readNBytes(size), StandardCharsets.ISO_8859_1);
                byte[] changed = frame.replace(SERVER, advertised).getBytes(StandardCharsets.ISO_8859_1);
                client.getOutputStream().write(ByteBuffer.allocate(4 + size).putInt(size).put(changed).array());
            }
        } catch (IOException _) {
            // One side has closed the connection, and now the other is closed too.
        }
    }
}
