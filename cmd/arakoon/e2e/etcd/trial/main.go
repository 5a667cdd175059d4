// Command trial measures a store through etcd's client, and prints one line for each result.
//
//	trial watchers   200 watchers on all members miss nothing while members are killed
//	trial locks      20 programs take one lock in turn; one that has lost it can't write
//	trial speed      puts, linearizable gets and events per second, beside an etcd that syncs
//	trial steady     100,000 keys under load, compacted every 10 s: the file stops growing
//
// It needs a hook (package target), with its members' files in JUDGE_DIR. For speed, JUDGE_HOOKS is the
// directory of the hooks of both stores.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/etcd/target"
)

var trials = map[string]struct {
	run    func(time.Duration) error
	length time.Duration
}{
	"watchers": {watchers, 20 * time.Second},
	"locks":    {locks, 30 * time.Second},
	"speed":    {speed, 10 * time.Second},
	"steady":   {steady, 10 * time.Minute},
}

func main() {
	if len(os.Args) < 2 || trials[os.Args[1]].run == nil {
		fmt.Fprintln(os.Stderr, "usage: trial watchers|locks|speed|steady [-for DURATION]")
		os.Exit(2)
	}
	t := trials[os.Args[1]]
	flag.DurationVar(&t.length, "for", t.length, "how long each phase takes")
	_ = flag.CommandLine.Parse(os.Args[2:]) // it exits on an error
	if err := t.run(t.length); err != nil {
		fmt.Fprintf(os.Stderr, "trial %s: %v\n", os.Args[1], err)
		os.Exit(1)
	}
}

// fresh puts an empty store behind all endpoints, and returns so many clients of it, which the caller closes.
func fresh(n int) (all clients, err error) {
	endpoints := target.Endpoints()
	if err := target.Hook(nil, "fresh", strconv.Itoa(len(endpoints))); err != nil {
		return nil, err
	}
	for range n {
		c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()})
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// clients each have a connection to every member, and spread their calls over them.
type clients []*clientv3.Client

func (all clients) at(i int) *clientv3.Client { return all[i%len(all)] }

func (all clients) close() {
	for _, c := range all {
		_ = c.Close() // the trial is over
	}
}

// killMembers kills one member after the other and starts it again, until ctx ends.
func killMembers(ctx context.Context, pause time.Duration) (kills int, err error) {
	for first := rand.IntN(100); ; kills++ {
		select {
		case <-ctx.Done():
			return kills, nil
		case <-time.After(pause):
		}
		for _, verb := range []string{"stop", "start"} {
			if err := target.Hook(nil, verb, strconv.Itoa((first+kills)%len(target.Endpoints()))); err != nil {
				return kills, err
			}
		}
	}
}

// put is one try, which gives up after a while.
func put(c *clientv3.Client, key, value string) (*clientv3.PutResponse, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return c.Put(ctx, key, value)
}
