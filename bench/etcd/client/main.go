// Loads etcd with a closed loop of clients. Each makes a call, waits for the answer, and makes the next call.
//
// Its arguments are the URLs of the nodes. It reads orders from standard input, and answers each of them. Both are lines
// of JSON, as described by `Load.ts` in bench/live. So Synod gets the same load.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand"
	"os"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
)

type order struct {
	ReadShare float64
	Read      string
	Draw      string
	Clients   int
	// One of the two is set.
	Until struct {
		DurationMs int64
		Calls      int64
	}
	Keys       int
	ValueBytes int
}

type latency struct {
	Count      int     `json:"count"`
	P50Micros  float64 `json:"p50Micros"`
	P90Micros  float64 `json:"p90Micros"`
	P99Micros  float64 `json:"p99Micros"`
	P999Micros float64 `json:"p999Micros"`
	MaxMicros  float64 `json:"maxMicros"`
}

type outcome struct {
	ElapsedMs    float64 `json:"elapsedMs"`
	LongestGapMs float64 `json:"longestGapMs"`
	Latency      latency `json:"latency"`
}

// The times of a call, since the start of its load.
type span struct{ start, end time.Duration }

const (
	zipfExponent = 0.99
	rangeKeys    = 100
	serialLength = 10
	// How long to look for a leader, and to repeat a call.
	timeout = time.Minute
)

var (
	// Values are a serial number and a piece of this random text.
	text = randomText(1 << 20)
	// The puts, and the keys drawn in turn, over all orders.
	puts, turns atomic.Int64
	refusal     sync.Once
)

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

func say(line any) {
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		fail(err)
	}
}

func randomText(length int) string {
	bytes := make([]byte, length)
	for position := range bytes {
		bytes[position] = byte('a' + rand.Intn(26))
	}
	return string(bytes)
}

func nextValue(random *rand.Rand, length int) string {
	start := random.Intn(len(text) - length)
	return fmt.Sprintf("%0*d%s", serialLength, puts.Add(1)-1, text[start:start+length-serialLength])
}

// Returns a function from a uniform number below 1 to a key. Go's own Zipf needs an exponent above 1.
func drawOf(order order) func(uniform float64) int {
	switch order.Draw {
	case "inTurn":
		return func(float64) int { return int(turns.Add(1)-1) % order.Keys }
	case "zipf":
		sums, total := make([]float64, order.Keys), 0.0
		for key := range sums {
			total += math.Pow(float64(key+1), -zipfExponent)
			sums[key] = total
		}
		return func(uniform float64) int { return sort.SearchFloat64s(sums, uniform*total) }
	default:
		return func(uniform float64) int { return int(uniform * float64(order.Keys)) }
	}
}

// The client that is connected to the leader. Any other node would have to forward the calls.
func leaderOf(clients []*clientv3.Client) *clientv3.Client {
	for began := time.Now(); time.Since(began) < timeout; time.Sleep(20 * time.Millisecond) {
		for _, client := range clients {
			context, cancel := context.WithTimeout(context.Background(), time.Second)
			status, err := client.Status(context, client.Endpoints()[0])
			cancel()
			if err == nil && status.Leader == status.Header.MemberId {
				return client
			}
		}
	}
	fail(fmt.Errorf("no node leads after %v", timeout))
	return nil
}

// Makes a call. Like Synod's client, it repeats one that fails because the leader changes.
func call(client *clientv3.Client, operation clientv3.Op) clientv3.OpResponse {
	for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		response, err := client.Do(context.Background(), operation)
		if err == nil {
			return response
		}
		if err == rpctypes.ErrNoSpace {
			refusal.Do(func() {
				say(map[string]string{"refusal": err.Error()})
				os.Exit(0)
			})
		}
		if known, is := err.(rpctypes.EtcdError); !is || known.Code() != codes.Unavailable || time.Since(began) > timeout {
			fail(err)
		}
	}
}

// Reads are linearizable, which is etcd's default.
func read(client *clientv3.Client, kind string, key string) {
	operation, expected := clientv3.OpGet(key), 1
	if kind == "range" {
		operation, expected = clientv3.OpGet(key[:len(key)-2], clientv3.WithPrefix()), rangeKeys
	}
	if found := len(call(client, operation).Get().Kvs); found != expected {
		fail(fmt.Errorf("%s %s found %d of %d rows", kind, key, found, expected))
	}
}

func summarize(spans []span) outcome {
	sort.Slice(spans, func(a, b int) bool { return spans[a].end < spans[b].end })
	var last, longestGap time.Duration
	taken := make([]time.Duration, len(spans))
	for index, span := range spans {
		if span.end-last > longestGap {
			longestGap = span.end - last
		}
		last, taken[index] = span.end, span.end-span.start
	}
	sort.Slice(taken, func(a, b int) bool { return taken[a] < taken[b] })
	at := func(share float64) float64 { return float64(taken[int(share*float64(len(taken)-1))]) / 1e3 }
	return outcome{
		float64(last) / 1e6,
		float64(longestGap) / 1e6,
		latency{len(taken), at(0.5), at(0.9), at(0.99), at(0.999), at(1)},
	}
}

func load(client *clientv3.Client, order order) outcome {
	draw := drawOf(order)
	var started atomic.Int64
	var running sync.WaitGroup
	spans := make([][]span, order.Clients)
	began := time.Now()
	mayStart := func() bool {
		count := started.Add(1)
		if order.Until.Calls > 0 {
			return count <= order.Until.Calls
		}
		return count == 1 || time.Since(began).Milliseconds() < order.Until.DurationMs
	}
	for index := range spans {
		running.Add(1)
		go func(index int) {
			defer running.Done()
			random := rand.New(rand.NewSource(rand.Int63()))
			for mayStart() {
				start := time.Since(began)
				key := fmt.Sprintf("%08d", draw(random.Float64()))
				if random.Float64() < order.ReadShare {
					read(client, order.Read, key)
				} else {
					call(client, clientv3.OpPut(key, nextValue(random, order.ValueBytes)))
				}
				spans[index] = append(spans[index], span{start, time.Since(began)})
			}
		}(index)
	}
	running.Wait()
	var all []span
	for _, ofClient := range spans {
		all = append(all, ofClient...)
	}
	return summarize(all)
}

func main() {
	var clients []*clientv3.Client
	for _, endpoint := range os.Args[1:] {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
		if err != nil {
			fail(err)
		}
		defer client.Close()
		clients = append(clients, client)
	}
	leaderOf(clients)
	say(map[string]bool{"isReady": true})
	input := bufio.NewScanner(os.Stdin)
	for input.Scan() {
		var order order
		if err := json.Unmarshal(input.Bytes(), &order); err != nil {
			fail(err)
		}
		say(load(leaderOf(clients), order))
	}
}
