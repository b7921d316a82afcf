package trial.junit;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;
import org.springframework.kafka.listener.ConcurrentMessageListenerContainer;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListenerContainer;

/** Finds out whether listener containers are ready for a test's records. */
final class SpringListeners {
    private SpringListeners() {}

    /**
     * Returns the groups whose partitions are not assigned yet. The containers alone cannot tell, because a consumer
     * stays without partitions if its topic is missing or its group has more consumers than partitions.
     */
    static List<String> unassignedGroups(Collection<MessageListenerContainer> containers, Cluster cluster) {
        Map<String, List<MessageListenerContainer>> groups = consumers(containers)
                .filter(consumer -> consumer.getGroupId() != null)
                .filter(consumer -> consumer.getContainerProperties().getTopicPartitions() == null)
                .collect(Collectors.groupingBy(MessageListenerContainer::getGroupId));
        if (!groups.isEmpty()) {
            JsonNode state = cluster.state();
            groups.entrySet().removeIf(group -> isAssigned(group.getKey(), group.getValue(), state));
        }
        return groups.keySet().stream().sorted().toList();
    }

    /** Returns whether each consumer that has partitions, and is not paused, has received a response to a fetch. */
    static boolean haveFetched(Collection<MessageListenerContainer> containers) {
        return consumers(containers)
                .filter(consumer -> !assignment(consumer).isEmpty() && !consumer.isPauseRequested())
                .allMatch(consumer -> consumer.metrics().values().stream()
                        .flatMap(metrics -> metrics.values().stream())
                        .filter(metric -> metric.metricName().name().equals("fetch-total"))
                        .anyMatch(metric -> ((Number) metric.metricValue()).doubleValue() > 0));
    }

    /** Returns one container for each running consumer. Share consumers are left out, since they own no partitions. */
    private static Stream<MessageListenerContainer> consumers(Collection<MessageListenerContainer> containers) {
        List<MessageListenerContainer> consumers = new ArrayList<>();
        for (MessageListenerContainer container : containers) {
            if (container instanceof ConcurrentMessageListenerContainer<?, ?> concurrent) {
                consumers.addAll(concurrent.getContainers());
            } else if (container instanceof KafkaMessageListenerContainer<?, ?>) {
                consumers.add(container);
            }
        }
        return consumers.stream().filter(MessageListenerContainer::isRunning);
    }

    private static boolean isAssigned(String groupId, List<MessageListenerContainer> consumers, JsonNode state) {
        JsonNode group = state.path("groups").path(groupId);
        int members = group.path("members").size();
        if (!group.path("state").asText().equals("Stable") || members < consumers.size()) {
            return false;
        }
        // Members outside the context may own any of the partitions.
        return members > consumers.size()
                || consumers.stream()
                        .flatMap(consumer -> subscribedPartitions(consumer.getContainerProperties(), state))
                        .allMatch(partition -> consumers.stream().anyMatch(c -> assignment(c).contains(partition)));
    }

    private static Stream<TopicPartition> subscribedPartitions(ContainerProperties subscription, JsonNode state) {
        List<String> topics = new ArrayList<>();
        state.path("topics").fieldNames().forEachRemaining(topics::add);
        if (subscription.getTopicPattern() == null) {
            topics.retainAll(List.of(subscription.getTopics()));
        } else {
            // A pattern does not subscribe to internal topics.
            topics.removeIf(topic -> topic.startsWith("__"));
            topics.removeIf(subscription.getTopicPattern().asMatchPredicate().negate());
        }
        return topics.stream().flatMap(topic -> IntStream.range(0, state.path("topics").path(topic).size())
                .mapToObj(partition -> new TopicPartition(topic, partition)));
    }

    private static Collection<TopicPartition> assignment(MessageListenerContainer consumer) {
        Collection<TopicPartition> partitions = consumer.getAssignedPartitions();
        return partitions == null ? List.of() : partitions;
    }
}
