// What the player needs of each kind of client.

import java.util.List;
import java.util.concurrent.Future;

/** Something that a script has named: a client, or the pending result of a call. */
interface Calls {
    /** Makes a call, and returns its result as text. */
    String call(String method, List<String> arguments) throws Exception;

    /** Makes a call whose result comes later. */
    default Future<String> start(String method, List<String> arguments) {
        throw new Words.BadScript("no call " + method + " with a later result");
    }

    /** Ends the client's threads, without waiting for the cluster. */
    default void discard() {}
}
