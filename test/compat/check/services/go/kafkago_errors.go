package main

import (
	"log"

	"github.com/segmentio/kafka-go"
)

// kafkaGoErrors handles database errors. Variants: skip (the next commit covers the failed record), exit.
func kafkaGoErrors() {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: "billing", Topic: "orders"})
	for {
		message, err := reader.FetchMessage(ctx)
		exitOn(err)
		err = charge(message.Key)
		if err != nil && variant == "skip" {
			log.Print(err)
			continue
		}
		exitOn(err)
		exitOn(reader.CommitMessages(ctx, message))
	}
}
