package trial.junit;

import java.time.Duration;
import java.util.function.BooleanSupplier;

/** Polls a condition. */
final class Wait {
    private static final Duration INTERVAL = Duration.ofMillis(25);

    private Wait() {}

    /** Returns whether the condition became true within the time limit. */
    static boolean until(Duration limit, BooleanSupplier condition) {
        long start = System.nanoTime();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - start > limit.toNanos()) {
                return false;
            }
            try {
                Thread.sleep(INTERVAL);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new TrialException("interrupted while waiting for the application's clients", e);
            }
        }
        return true;
    }
}
