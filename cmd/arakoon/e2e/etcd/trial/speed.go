package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	callerCount = 64
	speedKeys   = 10_000
)

var value = strings.Repeat("v", 100)

// rate is the result of one phase. The times are of the processors, in µs for each thing counted.
type rate struct{ perSecond, members, clients float64 }

var phases = []struct {
	name string
	run  func(ctx context.Context, all clients, count *atomic.Int64)
}{{"puts", puts}, {"gets", gets}, {"events", events}}

func speed(length time.Duration) error {
	theirs, err := measureStore("etcd", length)
	if err != nil {
		return err
	}
	ours, err := measureStore("arakoon", length)
	if err != nil {
		return err
	}
	line := fmt.Sprint("etcd-speed clients=", callerCount)
	for i, p := range phases {
		fmt.Printf("%-6s  arakoon %7.0f/s (processor: members %.0f µs, clients %.0f µs)  etcd %7.0f/s (%.0f µs, %.0f µs)\n", p.name,
			ours[i].perSecond, ours[i].members, ours[i].clients, theirs[i].perSecond, theirs[i].members, theirs[i].clients)
		if line += fmt.Sprintf(" %s=%.2f", p.name, ours[i].perSecond/theirs[i].perSecond); ours[i].perSecond < theirs[i].perSecond {
			err = errors.Join(err, fmt.Errorf("%s are slower than etcd's", p.name))
		}
	}
	fmt.Println(line)
	return err
}

func measureStore(hook string, length time.Duration) (rates []rate, err error) {
	if err := errors.Join(os.Setenv("SYNC", "1"), os.Setenv("JUDGE_HOOK", filepath.Join(os.Getenv("JUDGE_HOOKS"), hook))); err != nil {
		return nil, err
	}
	all, err := fresh(8)
	if err != nil {
		return nil, err
	}
	defer all.close()
	for _, p := range phases {
		var count atomic.Int64
		ctx, cancel := context.WithTimeout(context.Background(), length)
		members, own := membersTime(), processorTime("self")
		p.run(ctx, all, &count)
		cancel()
		n := float64(count.Load())
		if n == 0 {
			return nil, fmt.Errorf("%s served no %s", hook, p.name)
		}
		rates = append(rates, rate{n / length.Seconds(), (membersTime() - members) / n, (processorTime("self") - own) / n})
	}
	return rates, nil
}

// repeat has all callers call until ctx ends, and counts the calls that succeed.
func repeat(ctx context.Context, all clients, keys int, count *atomic.Int64, call func(c *clientv3.Client, key string) error) {
	var running sync.WaitGroup
	for i := range callerCount {
		running.Go(func() {
			for ctx.Err() == nil {
				if call(all.at(i), keyOf(rand.IntN(keys))) == nil {
					count.Add(1)
				}
			}
		})
	}
	running.Wait()
}

func keyOf(i int) string { return fmt.Sprintf("key/%06d", i) }

func puts(ctx context.Context, all clients, count *atomic.Int64) {
	repeat(ctx, all, speedKeys, count, func(c *clientv3.Client, key string) error {
		_, err := c.Put(ctx, key, value)
		return err
	})
}

func gets(ctx context.Context, all clients, count *atomic.Int64) {
	repeat(ctx, all, speedKeys, count, func(c *clientv3.Client, key string) error {
		_, err := c.Get(ctx, key)
		return err
	})
}

// events counts what 64 watchers of all keys are told of the puts.
func events(ctx context.Context, all clients, count *atomic.Int64) {
	for i := range callerCount {
		w := clientv3.NewWatcher(all.at(i))
		defer w.Close()
		go func() {
			for response := range w.Watch(ctx, "key/", clientv3.WithPrefix()) {
				count.Add(int64(len(response.Events)))
			}
		}()
	}
	puts(ctx, all, new(atomic.Int64))
}

// membersTime returns the processor time of all members, in µs.
func membersTime() (sum float64) {
	files, _ := filepath.Glob(filepath.Join(os.Getenv("JUDGE_DIR"), "*.pid"))
	for _, file := range files {
		if pid, err := os.ReadFile(file); err == nil {
			sum += processorTime(strings.TrimSpace(string(pid)))
		}
	}
	return sum
}

// processorTime returns what a process has used, in µs; 0 where Linux doesn't tell.
func processorTime(pid string) float64 {
	const userField, systemField, microsPerTick = 13, 14, 10_000
	stat, _ := os.ReadFile("/proc/" + pid + "/stat")
	fields := strings.Fields(string(stat))
	if len(fields) <= systemField {
		return 0
	}
	user, _ := strconv.ParseFloat(fields[userField], 64)
	system, _ := strconv.ParseFloat(fields[systemField], 64)
	return (user + system) * microsPerTick
}
