// Command serve is the franz-go client and the kfake cluster of `tools/measure-real-kafka FOLDER serve`.
//
//	serve first ADDRESS           creates a topic with three replicas, and ends when one record is acknowledged
//	serve topic ADDRESS           creates the topic of the throughput test; Kafka's tool cannot do that on kfake
//	serve kfake PORT PORT PORT    runs three kfake brokers on loopback until it is killed
package main

import (
	"context"
	"errors"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The time between two attempts. It is short, so that the client's back-off is not part of the result.
const retry = 2 * time.Millisecond

func main() {
	switch {
	case len(os.Args) == 3 && os.Args[1] == "first":
		check(writeFirstRecord(os.Args[2]))
	case len(os.Args) == 3 && os.Args[1] == "topic":
		client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[2]))
		check(err)
		size := kadm.StringPtr("8388608")
		settings := map[string]*string{"segment.bytes": size, "retention.bytes": size}
		_, err = kadm.NewClient(client).CreateTopic(context.Background(), 6, 3, settings, "served")
		check(err)
	case len(os.Args) == 5 && os.Args[1] == "kfake":
		var ports []int
		for _, text := range os.Args[2:] {
			port, err := strconv.Atoi(text)
			check(err)
			ports = append(ports, port)
		}
		_, err := kfake.NewCluster(kfake.Ports(ports...))
		check(err)
		select {}
	default:
		log.Fatal("usage: serve first|topic ADDRESS | serve kfake PORT PORT PORT")
	}
}

func writeFirstRecord(address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	for ctx.Err() == nil {
		if connection, err := net.Dial("tcp", address); err == nil {
			check(connection.Close())
			break
		}
		time.Sleep(retry)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return retry }))
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		_, err := kadm.NewClient(client).CreateTopic(ctx, 1, 3, nil, "first")
		if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
			break
		}
		time.Sleep(retry)
	}
	return client.ProduceSync(ctx, &kgo.Record{Topic: "first", Value: []byte("first")}).FirstErr()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
