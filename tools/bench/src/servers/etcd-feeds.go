// The samples with watchers. They do on etcd what kvs-feeds.ts does on KVS.
package main

import (
	"context"
	"fmt"
	"log"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// A change that has not arrived by then is lost.
const deliveryTimeout = time.Minute

// Feed f watches key f % Keys, and put p writes the value p to key p % Keys.
type feeds struct {
	asked     request
	perKey    int64
	arrivals  []int32 // for each put, and each feed of its key
	delivered int64
	expected  int64
	complete  chan time.Time
}

func sampleFeeds(writer *clientv3.Client, asked request) answer {
	perKey := asked.Feeds / asked.Keys
	all := &feeds{
		asked:    asked,
		perKey:   perKey,
		arrivals: make([]int32, asked.Operations*perKey),
		complete: make(chan time.Time, 1),
	}
	readers := make([]*clientv3.Client, asked.Connections)
	for at := range readers {
		readers[at] = connect()
		defer readers[at].Close()
	}
	watching, cancel := context.WithCancel(context.Background())
	defer cancel()
	for feed := int64(0); feed < asked.Feeds; feed++ {
		reader := readers[feed%asked.Connections]
		responses := reader.Watch(watching, all.keyOf(feed), clientv3.WithCreatedNotify())
		if !(<-responses).Created {
			log.Fatalf("feed %d must be created", feed)
		}
		go all.follow(watching, feed, responses)
	}
	settle := time.Duration(asked.SettleMs) * time.Millisecond
	time.Sleep(settle)
	defer time.Sleep(settle) // a repeated change may still arrive
	if asked.Operation == "feed-rate" {
		return all.measureRate(writer)
	}
	return all.measureLag(writer)
}

func (all *feeds) measureRate(writer *clientv3.Client) answer {
	deliveries := all.asked.Operations * all.perKey
	atomic.StoreInt64(&all.expected, deliveries)
	var started int64
	var callers sync.WaitGroup
	start := time.Now()
	for caller := 0; caller < all.asked.Callers; caller++ {
		callers.Add(1)
		go func() {
			defer callers.Done()
			for {
				index := atomic.AddInt64(&started, 1) - 1
				if index >= all.asked.Operations {
					return
				}
				all.put(writer, index)
			}
		}()
	}
	callers.Wait()
	return answer{PerSecond: float64(deliveries) / all.lastArrival().Sub(start).Seconds()}
}

func (all *feeds) measureLag(writer *clientv3.Client) answer {
	var lags []time.Duration
	first := time.Now()
	for index := int64(0); index < all.asked.Operations; index++ {
		atomic.StoreInt64(&all.expected, (index+1)*all.perKey)
		start := time.Now()
		all.put(writer, index)
		lags = append(lags, all.lastArrival().Sub(start))
		time.Sleep(time.Duration(all.asked.PauseMs) * time.Millisecond)
	}
	return summarize([][]time.Duration{lags}, time.Since(first))
}

func (all *feeds) follow(watching context.Context, feed int64, responses clientv3.WatchChan) {
	keys := all.asked.Keys
	for response := range responses {
		if watching.Err() != nil {
			return
		}
		check(response.Err())
		for _, event := range response.Events {
			index, err := strconv.ParseInt(string(event.Kv.Value), 10, 64)
			check(err)
			isOwn := index%keys == feed%keys
			if !isOwn || atomic.AddInt32(&all.arrivals[index*all.perKey+feed/keys], 1) != 1 {
				log.Fatalf("feed %d must get each change of its key once, but got change %d", feed, index)
			}
			if atomic.AddInt64(&all.delivered, 1) == atomic.LoadInt64(&all.expected) {
				all.complete <- time.Now()
			}
		}
	}
}

func (all *feeds) lastArrival() time.Time {
	select {
	case moment := <-all.complete:
		return moment
	case <-time.After(deliveryTimeout):
		panic("every change must arrive")
	}
}

func (all *feeds) put(writer *clientv3.Client, index int64) {
	_, err := writer.Put(context.Background(), all.keyOf(index), strconv.FormatInt(index, 10))
	check(err)
}

func (all *feeds) keyOf(index int64) string {
	return fmt.Sprintf("watched-%d", index%all.asked.Keys)
}
