// One client of etcd with as many callers as it is asked for. Each line of standard input asks for a
// sample and is answered by a line; both are JSON. The other end is etcd-client.ts.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type request struct {
	Operation  string `json:"operation"` // get, put, feed-rate or feed-lag
	Callers    int    `json:"callers"`
	Operations int64  `json:"operations"`
	Keys       int64  `json:"keys"`
	Stride     int64  `json:"stride"` // from one key to the next
	Value      string `json:"value"`

	// For the samples with watchers; see FeedLoad in kvs-feeds.ts.
	Feeds       int64 `json:"feeds"`
	Connections int64 `json:"connections"`
	SettleMs    int64 `json:"settleMs"`
	PauseMs     int64 `json:"pauseMs"`
}

type answer struct {
	PerSecond float64 `json:"perSecond"`
	P50Ms     float64 `json:"p50Ms"`
	P99Ms     float64 `json:"p99Ms"`
}

func main() {
	client := connect()
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var asked request
		check(json.Unmarshal(lines.Bytes(), &asked))
		sample := takeSample
		if asked.Feeds > 0 {
			sample = sampleFeeds
		}
		text, err := json.Marshal(sample(client, asked))
		check(err)
		fmt.Println(string(text))
	}
}

func connect() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   strings.Split(os.Args[1], ","),
		DialTimeout: 10 * time.Second,
	})
	check(err)
	return client
}

// Closed loop: each caller waits for its answer before it asks again.
func takeSample(client *clientv3.Client, asked request) answer {
	var started int64
	var callers sync.WaitGroup
	latencies := make([][]time.Duration, asked.Callers)
	start := time.Now()
	for at := range latencies {
		callers.Add(1)
		go func(mine *[]time.Duration) {
			defer callers.Done()
			free := time.Now()
			for {
				index := atomic.AddInt64(&started, 1) - 1
				if index >= asked.Operations {
					return
				}
				ask(client, asked, fmt.Sprintf("key_%012d", index*asked.Stride%asked.Keys))
				done := time.Now()
				*mine = append(*mine, done.Sub(free))
				free = done
			}
		}(&latencies[at])
	}
	callers.Wait()
	elapsed := time.Since(start)
	return summarize(latencies, elapsed)
}

func ask(client *clientv3.Client, asked request, key string) {
	if asked.Operation == "put" {
		_, err := client.Put(context.Background(), key, asked.Value)
		check(err)
		return
	}
	found, err := client.Get(context.Background(), key)
	check(err)
	if len(found.Kvs) != 1 {
		log.Fatalf("%s is not there", key)
	}
}

func summarize(latencies [][]time.Duration, elapsed time.Duration) answer {
	var all []time.Duration
	for _, some := range latencies {
		all = append(all, some...)
	}
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	percentile := func(percent int) float64 {
		return all[(len(all)-1)*percent/100].Seconds() * 1000
	}
	return answer{float64(len(all)) / elapsed.Seconds(), percentile(50), percentile(99)}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
