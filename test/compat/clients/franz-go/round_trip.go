package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// A round trip of security/clients.ts.
type roundTrip struct {
	Bootstrap, Ca, Certificate, Mechanism, User, Password, Token, Topic string
	IsDelegated                                                         bool
	Records, Bytes, PauseMs                                             int
}

func runRoundTrips() {
	var trips []roundTrip
	if err := json.NewDecoder(os.Stdin).Decode(&trips); err != nil {
		panic(err)
	}
	outcomes := make([]map[string]any, len(trips))
	var running sync.WaitGroup
	for index, trip := range trips {
		running.Go(func() {
			startedAt := time.Now()
			read, err := trip.run()
			outcomes[index] = map[string]any{"error": "", "read": read, "tookMs": time.Since(startedAt).Milliseconds()}
			if err != nil {
				outcomes[index]["error"] = err.Error()
			}
		})
	}
	running.Wait()
	if err := json.NewEncoder(os.Stdout).Encode(outcomes); err != nil {
		panic(err)
	}
}

func (trip roundTrip) connect(options ...kgo.Opt) *kgo.Client {
	ca, err := os.ReadFile(trip.Ca)
	if err != nil {
		panic(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	if trip.Certificate != "" {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := tls.LoadX509KeyPair(trip.Certificate+".crt", trip.Certificate+".key")
			return &pair, err
		}
	}
	user := scram.Auth{User: trip.User, Pass: trip.Password, IsToken: trip.IsDelegated}
	switch trip.Mechanism {
	case "PLAIN":
		options = append(options, kgo.SASL(plain.Auth{User: trip.User, Pass: trip.Password}.AsMechanism()))
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(user.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(user.AsSha512Mechanism()))
	case "OAUTHBEARER":
		options = append(options, kgo.SASL(oauth.Auth{Token: trip.Token}.AsMechanism()))
	}
	seeds := kgo.SeedBrokers(strings.Split(trip.Bootstrap, ",")...)
	client, err := kgo.NewClient(append(options, seeds, kgo.DialTLSConfig(config), kgo.ClientID(trip.Topic))...)
	if err != nil {
		panic(err)
	}
	return client
}

func (trip roundTrip) run() ([]int, error) {
	limit, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	producer := trip.connect(kgo.DisableIdempotentWrite(), kgo.RecordRetries(0), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer producer.Close()
	if err := producer.Ping(limit); err != nil {
		return nil, err
	}
	var read []int
	ended := make(chan error, 1)
	for number := range trip.Records {
		record := &kgo.Record{Topic: trip.Topic, Value: fmt.Appendf(nil, "%-*d", trip.Bytes, number)}
		if err := producer.ProduceSync(limit, record).FirstErr(); err != nil {
			return nil, err
		}
		if number == 0 {
			go func() { ended <- trip.consume(limit, &read) }()
		}
		time.Sleep(time.Duration(trip.PauseMs) * time.Millisecond)
	}
	err := <-ended
	return read, err
}

func (trip roundTrip) consume(limit context.Context, read *[]int) error {
	consumer := trip.connect(kgo.ConsumeTopics(trip.Topic), kgo.ConsumerGroup(trip.Topic),
		kgo.FetchMaxPartitionBytes(32768), kgo.FetchMaxWait(200*time.Millisecond))
	defer consumer.Close()
	for len(*read) < trip.Records {
		fetches := consumer.PollFetches(limit)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, record := range fetches.Records() {
			number, err := strconv.Atoi(strings.TrimSpace(string(record.Value)))
			if err != nil {
				return err
			}
			*read = append(*read, number)
		}
	}
	return nil
}
