package example

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"trialkafka"
)

// newProducer creates the topic `orders` with broker 0 as its leader, and returns a function that writes one record
// and waits for its acknowledgement.
func newProducer(t *testing.T, cluster *trialkafka.Cluster, options ...kgo.Opt) func(value string) {
	t.Helper()
	cluster.Steps(`[{"create_topic": {"topic": "orders", "assignment": [[0, 1, 2]]}}]`)
	client, err := kgo.NewClient(append(options,
		kgo.SeedBrokers(cluster.Brokers...),
		kgo.DefaultProduceTopic("orders"),
		kgo.MetadataMinAge(100*time.Millisecond),
	)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return func(value string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if err := client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(); err != nil {
			t.Fatalf("producing %q: %v", value, err)
		}
	}
}

// killLeader kills the leader of `orders`. The controller notices only when the broker's session expires after 9 s, so
// `skip` runs the cluster ahead.
func killLeader(cluster *trialkafka.Cluster) {
	cluster.Steps(`[{"kill": "leader of orders-0"}, {"skip": "15s"}, {"run_until": {"leader": {"of": "orders-0"}}}]`)
}

func TestAcksAllSurvivesAKilledLeader(t *testing.T) {
	cluster := trialkafka.Start(t, trialkafka.Options{})
	produce := newProducer(t, cluster, kgo.RequiredAcks(kgo.AllISRAcks()))
	produce("before")
	killLeader(cluster)
	produce("after")

	if v := cluster.Verdict(); v.Records.Acknowledged != 2 || len(v.Records.Lost) != 0 {
		t.Errorf("verdict = %+v, want 2 acknowledged records and none lost", v)
	}
}

func TestAcksOneLosesAnUnreplicatedRecord(t *testing.T) {
	cluster := trialkafka.Start(t, trialkafka.Options{})
	produce := newProducer(t, cluster, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	cluster.Steps(`[{"cut": {"from": "broker-0", "to": ["broker-1", "broker-2"]}}]`)
	produce("before")
	killLeader(cluster)
	produce("after")

	if v := cluster.Verdict(); len(v.Records.Lost) != 1 || v.Records.Lost[0].Offset != 0 {
		t.Errorf("verdict = %+v, want the record at offset 0 lost", v)
	}
}
