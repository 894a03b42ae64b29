package main

import (
	"log"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// franzPool runs a worker pool. Variants: own-offset (each worker commits its record), barrier.
func franzPool() {
	client, err := kgo.NewClient(
		kgo.SeedBrokers(brokers...),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(),
	)
	exitOn(err)
	commit := func(records ...*kgo.Record) {
		if err := client.CommitRecords(ctx, records...); err != nil {
			log.Print(err)
		}
	}

	slots := make(chan struct{}, workers)
	var running sync.WaitGroup
	for {
		records := client.PollFetches(ctx).Records()
		for _, record := range records {
			slots <- struct{}{}
			running.Go(func() {
				exitOn(charge(record.Key))
				if variant == "own-offset" {
					commit(record)
				}
				<-slots
			})
		}
		if variant == "barrier" {
			running.Wait()
			commit(records...)
		}
	}
}
