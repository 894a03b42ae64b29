package main

import "github.com/IBM/sarama"

// saramaPool runs a worker pool for each partition. Variants: own-offset (each worker marks its record), in-order.
func saramaPool(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) {
	slots := make(chan struct{}, workers)
	previous := make(chan struct{})
	close(previous)
	for message := range claim.Messages() {
		slots <- struct{}{}
		marked := make(chan struct{})
		go func(previous <-chan struct{}) {
			exitOn(charge(message.Key))
			if variant == "in-order" {
				<-previous
			}
			session.MarkMessage(message, "")
			close(marked)
			<-slots
		}(previous)
		previous = marked
	}
	// Taking every slot waits for the workers, so that none outlives the claim.
	for range workers {
		slots <- struct{}{}
	}
}
