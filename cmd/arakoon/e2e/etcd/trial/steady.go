package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	steadyKeys    = 100_000
	compactPeriod = 10 * time.Second
	settleTime    = time.Minute // from then on the file must not grow by more than maxGrowth
	maxGrowth     = 128 << 20
	leasePeriod   = time.Second // as the hook sets it
)

// gaps finds the longest time in which no put was answered.
type gaps struct {
	mu      sync.Mutex
	last    time.Time
	longest time.Duration
}

func (g *gaps) note() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.longest, g.last = max(g.longest, time.Since(g.last)), time.Now()
}

func steady(length time.Duration) error {
	all, err := fresh(8)
	if err != nil {
		return err
	}
	defer all.close()
	ctx, cancel := context.WithTimeout(context.Background(), length)
	defer cancel()
	var count, next atomic.Int64
	g := gaps{last: time.Now()}
	go repeat(ctx, all, steadyKeys, &count, func(c *clientv3.Client, key string) error {
		if i := next.Add(1); i <= steadyKeys { // each key once, then at random
			key = keyOf(int(i - 1))
		}
		_, err := c.Put(ctx, key, value)
		if err == nil {
			g.note()
		}
		return err
	})
	compactions, settled, largest, err := compactAndMeasure(ctx, all.at(0))
	if g.note(); err != nil {
		return err
	}
	fmt.Printf("etcd-steady keys=%d puts=%d compactions=%d file_mib=%d growth_mib=%d longest_gap_ms=%d\n",
		steadyKeys, count.Load(), compactions, largest>>20, (largest-settled)>>20, g.longest.Milliseconds())
	if largest-settled > maxGrowth || g.longest > leasePeriod {
		return errors.New("the file grew by more than 128 MiB after the first minute, or puts paused for longer than a lease period")
	}
	return nil
}

// compactAndMeasure compacts what is older than one period until ctx ends. It returns the size of the
// largest store file after settleTime, and the most that it had at any time, in bytes.
func compactAndMeasure(ctx context.Context, c *clientv3.Client) (compactions int, settled, largest int64, err error) {
	for start := time.Now(); ; compactions++ {
		before, err := c.Get(context.Background(), keyOf(0))
		if err != nil {
			return 0, 0, 0, err
		}
		select {
		case <-ctx.Done():
			return compactions, settled, largest, nil
		case <-time.After(compactPeriod):
		}
		if _, err := c.Compact(context.Background(), before.Header.Revision); err != nil {
			return 0, 0, 0, err
		}
		if largest = max(largest, largestFile()); time.Since(start) < settleTime+compactPeriod/2 {
			settled = largest
		}
	}
}

func largestFile() (bytes int64) {
	files, _ := filepath.Glob(filepath.Join(os.Getenv("JUDGE_DIR"), "m*", "*.db"))
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			bytes = max(bytes, info.Size())
		}
	}
	return bytes
}
