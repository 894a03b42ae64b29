package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// printRecords prints the partition and value of each record, for suites/compaction.ts.
func printRecords(address, topic, isolation, partitionBytesMax string) {
	level := kgo.ReadUncommitted()
	if isolation == "read_committed" {
		level = kgo.ReadCommitted()
	}
	consumer := need(kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(level),
		kgo.FetchMaxPartitionBytes(int32(need(strconv.Atoi(partitionBytesMax)))), kgo.FetchMaxWait(200*time.Millisecond)))
	for {
		fetches := consumer.PollFetches(everything)
		if err := fetches.Err(); err != nil {
			panic(err)
		}
		for _, record := range fetches.Records() {
			fmt.Printf("%d %s\n", record.Partition, record.Value)
		}
	}
}
