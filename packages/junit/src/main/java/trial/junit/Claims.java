package trial.junit;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/** Detects JVMs that use one joined cluster at the same time, and would reset it under each other. */
final class Claims {
    /** The locked files. Garbage collection would close a channel that is not kept here, and release its lock. */
    private static final Map<URI, FileChannel> LOCKED = new HashMap<>();

    private Claims() {}

    /** Claims the cluster until the JVM ends, and throws if another JVM has claimed it. */
    static synchronized void claim(URI controlUrl) {
        if (LOCKED.containsKey(controlUrl)) {
            return;
        }
        // Under `trial test`, seeds run side by side with equal addresses, but each has its own directory.
        String directory = System.getenv().getOrDefault("TRIAL_INSTANCE_DIR", System.getProperty("java.io.tmpdir"));
        String address = URLEncoder.encode(controlUrl.toString(), StandardCharsets.UTF_8);
        Path file = Path.of(directory, "trial-junit-" + address + ".lock");
        try {
            FileChannel channel = FileChannel.open(file, CREATE, WRITE, NOFOLLOW_LINKS);
            if (channel.tryLock() == null) {
                channel.close();
                throw new TrialException("the joined cluster is in use by the tests of another JVM: run one at a time, "
                        + "with Maven's -DforkCount=1 or Gradle's --max-workers=1");
            }
            LOCKED.put(controlUrl, channel);
            file.toFile().deleteOnExit();
        } catch (IOException e) {
            // Tests that run one at a time must also work without a writable directory.
            System.err.println("warning: cannot check that no other JVM uses the joined cluster: " + e);
        }
    }
}
