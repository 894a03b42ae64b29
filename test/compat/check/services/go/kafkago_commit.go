package main

import (
	"log"

	"github.com/segmentio/kafka-go"
)

// kafkaGoCommit commits each record. Variants: read (ReadMessage commits before it returns), fetch.
func kafkaGoCommit() {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: "billing", Topic: "orders"})
	next := reader.FetchMessage
	if variant == "read" {
		next = reader.ReadMessage
	}
	for {
		message, err := next(ctx)
		exitOn(err)
		exitOn(charge(message.Key))
		if variant == "fetch" {
			if err := reader.CommitMessages(ctx, message); err != nil {
				log.Print(err)
			}
		}
	}
}
