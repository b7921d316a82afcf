import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.plain.PlainAuthenticateCallback;

/**
 * Decides the SASL/PLAIN logins of a broker, from Kafka 2.0 on. A scenario has no passwords, so a login succeeds unless
 * Trial has listed its user as invalid.
 */
public final class Accounts implements AuthenticateCallbackHandler {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** A JSON array of names, which Trial rewrites during the run. */
    private File invalidUsers;

    @Override
    public void configure(Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> entries) {
        invalidUsers = new File((String) entries.get(0).getOptions().get("invalid_users"));
    }

    @Override
    public void handle(Callback[] callbacks) throws IOException, UnsupportedCallbackException {
        List<String> invalid = List.of(JSON.readValue(invalidUsers, String[].class));
        String user = null;
        for (Callback callback : callbacks) {
            if (callback instanceof NameCallback name) {
                user = name.getDefaultName();
            } else if (callback instanceof PlainAuthenticateCallback login) {
                login.authenticated(user != null && !invalid.contains(user));
            } else {
                throw new UnsupportedCallbackException(callback);
            }
        }
    }

    @Override
    public void close() {}
}
