package main

import (
	"log"
	"time"

	"github.com/IBM/sarama"
)

// saramaErrors handles database errors. Variants: swallow (logs the error and marks the record), retry.
func saramaErrors(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) {
	for message := range claim.Messages() {
		for err := charge(message.Key); err != nil; err = charge(message.Key) {
			log.Print(err)
			if variant == "swallow" {
				break
			}
			select {
			case <-session.Context().Done():
				return
			case <-time.After(200 * time.Millisecond):
			}
		}
		session.MarkMessage(message, "")
	}
}
