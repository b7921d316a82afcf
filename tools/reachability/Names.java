// The names that this JVM can look up. It keeps the JVM's cache, and asks no name server.

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import java.util.TreeMap;

final class Names {
    private final Map<String, String> addresses = new TreeMap<>();
    private final Path file;

    /** Must be called before the JVM looks up any name. */
    Names() throws IOException {
        file = Files.createTempFile("hosts", "");
        file.toFile().deleteOnExit();
        System.setProperty("jdk.net.hosts.file", file.toString());
        set("localhost", "127.0.0.1");
    }

    synchronized void set(String name, String address) throws IOException {
        addresses.put(name, address);
        // A lookup must never read half a file.
        Path next = Files.createTempFile("hosts", "");
        Files.write(next, addresses.entrySet().stream().map(entry -> entry.getValue() + " " + entry.getKey()).toList());
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
    }
}
