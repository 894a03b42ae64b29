// The franz-go clients of the production benchmark. The program answers each line of its input with one line of JSON,
// and ends with its input. Any failed or missing record ends it with status 1.
//
//	join GROUPS   starts consumer groups, and answers when each member has its share of the partitions
//	start RATE    starts to produce RATE records per second; 0 means as many as possible
//	stop          stops producing, and answers with the figures when each group has all records
//	read          reads the topic from its start to its end, without a group
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"hash/crc32"
	"log"
	"math/rand"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	producerCount = 2
	groupMembers  = 2
	eventCount    = 50_000
	// The default of the Java producer.
	linger  = 5 * time.Millisecond
	waitMax = 2 * time.Minute
)

var (
	broker     = flag.String("broker", "", "host and port of a node")
	topic      = flag.String("topic", "", "the topic")
	partitions = flag.Int("partitions", 0, "how many partitions the topic has")
	authority  = flag.String("ca", "", "use TLS, and trust the certificate in this file")
	ctx        = context.Background()
)

// A tally identifies a set of records, whatever their order.
type tally struct{ records, checksum atomic.Int64 }

func (t *tally) add(record *kgo.Record) {
	t.checksum.Add(int64(crc32.ChecksumIEEE(record.Value)))
	t.records.Add(1)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func waitFor(what string, isTrue func() bool) {
	for begun := time.Now(); !isTrue(); time.Sleep(2 * time.Millisecond) {
		if time.Since(begun) > waitMax {
			log.Fatalf("timed out waiting for %s", what)
		}
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	if *authority != "" {
		certificate, err := os.ReadFile(*authority)
		check(err)
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(certificate)
		options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: roots}))
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(*broker))...)
	check(err)
	return client
}

// makeEvents returns JSON events with a key, of about 250 bytes each.
func makeEvents() []kgo.Record {
	random := rand.New(rand.NewSource(1))
	pick := func(values ...string) string { return values[random.Intn(len(values))] }
	events := make([]kgo.Record, eventCount)
	for index := range events {
		user := fmt.Sprint("user-", random.Intn(100_000))
		value := fmt.Appendf(nil, `{"eventId":"%016x%016x","type":%q,"time":%d,"userId":%q,"page":"/products/%s/%d",`+
			`"country":%q,"device":%q,"price":%.2f,"currency":"USD","quantity":%d,"returning":%s}`,
			random.Uint64(), random.Uint64(), pick("page_view", "add_to_cart", "search", "checkout"),
			1_800_000_000_000+index, user, pick("books", "garden", "electronics", "toys"), random.Intn(50_000),
			pick("US", "DE", "IN", "BR"), pick("android", "ios", "desktop"), random.Float64()*200,
			1+random.Intn(5), pick("true", "false"))
		events[index] = kgo.Record{Topic: *topic, Key: []byte(user), Value: value}
	}
	return events
}

// join returns a tally for each group, which grows as the group consumes.
func join(count int) (groups []*tally) {
	assigned := make([]atomic.Int64, count*groupMembers)
	for member := range assigned {
		if member%groupMembers == 0 {
			groups = append(groups, &tally{})
		}
		consumed := groups[len(groups)-1]
		note := func(sign int) func(context.Context, *kgo.Client, map[string][]int32) {
			return func(_ context.Context, _ *kgo.Client, changed map[string][]int32) {
				assigned[member].Add(int64(sign * len(changed[*topic])))
			}
		}
		client := connect(kgo.ConsumeTopics(*topic), kgo.ConsumerGroup(fmt.Sprint("group-", len(groups))),
			kgo.OnPartitionsAssigned(note(1)), kgo.OnPartitionsRevoked(note(-1)))
		go func() {
			for {
				fetches := client.PollFetches(ctx)
				// The client recovers from errors. The tally shows whether one has cost records.
				fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
				fetches.EachRecord(consumed.add)
			}
		}()
	}
	for member := range assigned {
		waitFor("the groups to form", func() bool { return int(assigned[member].Load()) == *partitions/groupMembers })
	}
	return groups
}

// produce sends events until isStopped is set, and returns the time that each waited for its acknowledgement. With a
// rate, that time counts from when the event was due, so that a blocked producer does not hide a stall.
func produce(client *kgo.Client, events []kgo.Record, rate float64, isStopped *atomic.Bool, acknowledged *tally) (waits []time.Duration) {
	var pending sync.WaitGroup
	for sent, begun := 0, time.Now(); sent == 0 || !isStopped.Load(); sent++ {
		due := time.Now()
		if rate > 0 {
			due = begun.Add(time.Duration(float64(sent) / rate * float64(time.Second)))
			time.Sleep(time.Until(due))
		}
		event := events[sent%len(events)]
		pending.Add(1)
		// A client runs its callbacks one at a time.
		client.Produce(ctx, &event, func(record *kgo.Record, err error) {
			check(err)
			waits = append(waits, time.Since(due))
			acknowledged.add(record)
			pending.Done()
		})
	}
	pending.Wait()
	return waits
}

// start runs the producers. The returned function stops them, checks the groups and returns the figures.
func start(producers []*kgo.Client, events []kgo.Record, rate int, groups []*tally) func() map[string]any {
	var isStopped atomic.Bool
	var acknowledged tally
	results := make(chan []time.Duration)
	begun := time.Now()
	for index, client := range producers {
		own := events[index*eventCount/producerCount:][:eventCount/producerCount]
		go func() { results <- produce(client, own, float64(rate)/producerCount, &isStopped, &acknowledged) }()
	}
	return func() map[string]any {
		isStopped.Store(true)
		var waits []time.Duration
		for range producers {
			waits = append(waits, <-results...)
		}
		records := acknowledged.records.Load()
		for _, consumed := range groups {
			waitFor("a group to get all records", func() bool { return consumed.records.Load() >= records })
			if got := consumed.records.Swap(0); got != records || consumed.checksum.Swap(0) != acknowledged.checksum.Load() {
				log.Fatalf("the %d records of a group differ from the %d that were acknowledged", got, records)
			}
		}
		seconds := time.Since(begun).Seconds()
		slices.Sort(waits)
		return map[string]any{"records": records, "seconds": seconds, "p99Ms": waits[len(waits)*99/100].Seconds() * 1000}
	}
}

func read() {
	client := connect(kgo.ConsumeTopics(*topic))
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, *topic)
	check(err)
	check(ends.Error())
	left := 0
	ends.Each(func(end kadm.ListedOffset) { left += int(end.Offset) })
	for left > 0 {
		limited, cancel := context.WithTimeout(ctx, waitMax)
		fetches := client.PollFetches(limited)
		cancel()
		check(fetches.Err())
		left -= fetches.NumRecords()
	}
}

func main() {
	flag.Parse()
	events := makeEvents()
	var producers []*kgo.Client
	for range producerCount {
		// The producers of franz-go are idempotent by default.
		producers = append(producers, connect(kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(linger),
			kgo.ProducerBatchCompression(kgo.Lz4Compression()), kgo.RecordDeliveryTimeout(waitMax)))
	}
	var groups []*tally
	var stop func() map[string]any
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var command string
		var number int
		var answer map[string]any
		fmt.Sscan(input.Text(), &command, &number)
		switch command {
		case "join":
			groups = join(number)
		case "start":
			stop = start(producers, events, number, groups)
		case "stop":
			answer = stop()
		case "read":
			read()
		default:
			log.Fatalf("unknown command %q", command)
		}
		check(json.NewEncoder(os.Stdout).Encode(answer))
	}
}
