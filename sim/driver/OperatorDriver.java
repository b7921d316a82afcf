import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Properties;

/** An operator who runs one admin tool at a time. Each command names the class of its tool. */
final class OperatorDriver extends Driver {
    /** A tool has connections of its own, as a command of Kafka's distribution does. */
    interface Tool {
        /** Executes a command, and reports {@code returned} with its {@code result} or its {@code error}. */
        void execute(JsonNode command, ObjectNode returned) throws Exception;
    }

    @Override
    void run(Properties settings) throws Exception {
        while (true) {
            JsonNode command = commands.take();
            Tool tool = (Tool) create(command.get("tool").asText());
            tool.execute(command, event("returned").put("id", command.get("id").asLong()));
        }
    }
}
