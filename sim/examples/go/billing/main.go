// Billing copies each record of `orders` to `invoices`, at least once. It needs BOOTSTRAP_SERVERS.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	commitsEarly := flag.Bool("commit-early", false, "commit before the invoices are written, which can lose orders")
	flag.Parse()
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		// The client periodically commits the records that the loop has marked.
		kgo.AutoCommitMarks(),
	)
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	for {
		fetches := client.PollFetches(ctx)
		// The client keeps trying after these errors.
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		orders := fetches.Records()
		if *commitsEarly {
			if err := client.CommitRecords(ctx, orders...); err != nil {
				log.Print(err)
			}
		}
		invoices := make([]*kgo.Record, len(orders))
		for i, order := range orders {
			invoices[i] = &kgo.Record{Topic: "invoices", Key: order.Key, Value: order.Value}
		}
		if err := client.ProduceSync(ctx, invoices...).FirstErr(); err != nil {
			log.Fatal("an invoice was not written: ", err)
		}
		client.MarkCommitRecords(orders...)
	}
}
