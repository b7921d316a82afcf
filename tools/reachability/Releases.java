// Loads several releases of kafka-clients into one JVM.

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;

final class Releases {
    /** A {@link Sender} of another class loader, which shares only the JDK's types with this one. */
    record Client(Consumer<CompletableFuture<Void>> sender, Runnable closer) implements AutoCloseable {
        CompletableFuture<Void> send() {
            CompletableFuture<Void> result = new CompletableFuture<>();
            sender.accept(result);
            return result;
        }

        @Override
        public void close() {
            closer.run();
        }
    }

    record Release(ClassLoader loader) {
        @SuppressWarnings("unchecked")
        Client producer(Map<String, Object> settings) throws ReflectiveOperationException {
            // Kafka loads the classes that its settings name with this loader.
            Thread.currentThread().setContextClassLoader(loader);
            Object sender = loader.loadClass("Sender").getConstructor(Map.class).newInstance(settings);
            return new Client((Consumer<CompletableFuture<Void>>) sender, (Runnable) sender);
        }
    }

    private final Path target;
    private final String bootstrapServers;
    private final Map<String, Release> loaded = new HashMap<>();

    /** `target` is the directory of Maven's build. */
    Releases(Path target, String bootstrapServers) {
        this.target = target;
        this.bootstrapServers = bootstrapServers;
    }

    /** Returns a release. The first call sends a record with it, so that no later time includes loading classes. */
    Release load(String version) throws Exception {
        if (!loaded.containsKey(version)) {
            Release release = new Release(new URLClassLoader(classPath(version), ClassLoader.getPlatformClassLoader()));
            try (Client producer = release.producer(Map.of("bootstrap.servers", bootstrapServers))) {
                producer.send().get();
            }
            loaded.put(version, release);
        }
        return loaded.get(version);
    }

    private URL[] classPath(String version) throws IOException {
        List<Path> paths = new ArrayList<>(
                List.of(target.resolve("classes"), target.resolve("releases/kafka-clients-" + version + ".jar")));
        try (Stream<Path> libraries = Files.list(target.resolve("dependency"))) {
            libraries.filter(jar -> !jar.getFileName().toString().startsWith("kafka-clients")).forEach(paths::add);
        }
        List<URL> urls = new ArrayList<>();
        for (Path path : paths) {
            urls.add(path.toUri().toURL());
        }
        return urls.toArray(URL[]::new);
    }
}
