package main

import (
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
)

// printRecords prints the partition and value of each record, for suites/compaction.ts. The variant names the client.
func printRecords() {
	address, topic, isCommitted := os.Args[3], os.Args[4], os.Args[5] == "read_committed"
	partitionBytesMax, err := strconv.Atoi(os.Args[6])
	exitOn(err)

	config := sarama.NewConfig()
	config.Consumer.Return.Errors = true
	config.Consumer.Fetch.Default = int32(partitionBytesMax)
	level := kafka.ReadUncommitted
	if isCommitted {
		config.Consumer.IsolationLevel, level = sarama.ReadCommitted, kafka.ReadCommitted
	}
	consumer, err := sarama.NewConsumer([]string{address}, config)
	exitOn(err)
	partitions, err := consumer.Partitions(topic)
	exitOn(err)

	for _, partition := range partitions {
		if variant == "sarama" {
			go printWithSarama(consumer, topic, partition)
			continue
		}
		go printWithKafkaGo(kafka.ReaderConfig{Brokers: []string{address}, Topic: topic, Partition: int(partition),
			IsolationLevel: level, MinBytes: 1, MaxBytes: partitionBytesMax, MaxWait: time.Second})
	}
	select {}
}

func printWithSarama(consumer sarama.Consumer, topic string, partition int32) {
	claim, err := consumer.ConsumePartition(topic, partition, sarama.OffsetOldest)
	exitOn(err)
	for {
		select {
		case message := <-claim.Messages():
			fmt.Printf("%d %s\n", partition, message.Value)
		case err := <-claim.Errors():
			exitOn(err)
		}
	}
}

func printWithKafkaGo(config kafka.ReaderConfig) {
	reader := kafka.NewReader(config)
	for {
		message, err := reader.ReadMessage(ctx)
		exitOn(err)
		fmt.Printf("%d %s\n", message.Partition, message.Value)
	}
}
