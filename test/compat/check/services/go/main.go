// The services in Go share one binary, because linking is slow. Usage: services FILE VARIANT.
package main

import (
	"context"
	"log"
	"os"
	"strings"

	"github.com/IBM/sarama"
	"github.com/jackc/pgx/v5/pgxpool"
)

const workers = 8

var (
	ctx      = context.Background()
	brokers  = strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")
	variant  = os.Args[2]
	database *pgxpool.Pool
)

func main() {
	var err error
	database, err = pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	exitOn(err)
	map[string]func(){
		"franz_pool.go":     franzPool,
		"sarama_pool.go":    func() { consumeClaims(saramaPool) },
		"sarama_errors.go":  func() { consumeClaims(saramaErrors) },
		"kafkago_commit.go": kafkaGoCommit,
		"kafkago_errors.go": kafkaGoErrors,
		"print_records.go":  printRecords,
	}[os.Args[1]]()
}

func charge(key []byte) error {
	_, err := database.Exec(ctx, "insert into charges values ($1) on conflict do nothing", string(key))
	return err
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// claimHandler adapts a function to sarama.ConsumerGroupHandler.
type claimHandler func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim)

func (claimHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claimHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (handle claimHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	handle(session, claim)
	return nil
}

func consumeClaims(handler claimHandler) {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	group, err := sarama.NewConsumerGroup(brokers, "billing", config)
	exitOn(err)
	for {
		exitOn(group.Consume(ctx, []string{"orders"}, handler))
	}
}
