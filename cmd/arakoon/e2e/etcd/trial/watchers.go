package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	watcherCount = 200
	lastKey      = "watched/last"
)

// tally is what one watcher was told. Each put of the trial is one revision, from 2 on.
type tally struct {
	seen              map[int64]bool
	newest            int64
	twice, outOfOrder int
}

// follow counts events until that of lastKey.
func (t *tally) follow(ctx context.Context, c *clientv3.Client) {
	t.seen = map[int64]bool{}
	w := clientv3.NewWatcher(c) // a stream of its own, on the next member
	defer w.Close()
	for response := range w.Watch(ctx, "watched/", clientv3.WithPrefix(), clientv3.WithRev(2)) {
		for _, e := range response.Events {
			if revision := e.Kv.ModRevision; t.seen[revision] {
				t.twice++
			} else if t.seen[revision] = true; revision < t.newest {
				t.outOfOrder++
			}
			if t.newest = max(t.newest, e.Kv.ModRevision); string(e.Kv.Key) == lastKey {
				return
			}
		}
	}
}

func watchers(length time.Duration) error {
	all, err := fresh(20)
	if err != nil {
		return err
	}
	defer all.close()
	watching, giveUp := context.WithTimeout(context.Background(), length+2*time.Minute)
	defer giveUp()
	var following sync.WaitGroup
	tallies := make([]tally, watcherCount)
	for i := range tallies {
		following.Go(func() { tallies[i].follow(watching, all.at(i)) })
	}
	kills, last, err := writeUnderKills(all, length)
	if err != nil {
		return err
	}
	following.Wait()
	var missed, twice, outOfOrder int
	for _, t := range tallies {
		missed, twice, outOfOrder = missed+int(last-1)-len(t.seen), twice+t.twice, outOfOrder+t.outOfOrder
	}
	fmt.Printf("etcd-watchers watchers=%d revisions=%d kills=%d missed=%d twice=%d out_of_order=%d\n", watcherCount, last-1, kills, missed, twice, outOfOrder)
	if missed != 0 || twice+outOfOrder > 0 {
		return errors.New("a watcher wasn't told each revision once and in order")
	}
	return nil
}

// writeUnderKills returns the revision of lastKey, which it puts when all else is over.
func writeUnderKills(all clients, length time.Duration) (kills int, last int64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), length)
	defer cancel()
	var writing sync.WaitGroup
	for i := range 4 {
		writing.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				_, _ = put(all.at(i), fmt.Sprint("watched/", n%100), "value") // if it counts, it has a revision
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	kills, err = killMembers(ctx, 3*time.Second)
	if writing.Wait(); err != nil {
		return 0, 0, err
	}
	answer, err := put(all.at(0), lastKey, "")
	if err != nil {
		return 0, 0, err
	}
	return kills, answer.Header.Revision, nil
}
