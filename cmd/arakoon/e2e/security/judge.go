package security

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// The rules for every attack.
const (
	maxGap = lease // for which anybody else isn't served
	// maxMemory is what a node may have in memory: what docs/configuration.md says beside
	// store_cache, and a tenth for what Go doesn't count.
	maxMemory = (cache + 640<<20) * 11 / 10
	// maxDisk is what a node's files may have: log_retention, the store, one copy of it.
	maxDisk    = 2 << 30
	maxLog     = 64 << 10         // bytes of a node's log lines
	maxRestart = 10 * time.Second // from the start of all nodes, which were killed, until they serve
	settling   = 20 * time.Second // for equal digests, when it is over
)

// result is what an attack did.
type result struct {
	dir    string
	acked  int
	gap    time.Duration
	memory int64 // bytes, the most of any node
	disk   int64
	ended  int
	found  []string // what is wrong, in words; nothing: it was held
}

func (r *result) find(format string, args ...any) {
	r.found = append(r.found, fmt.Sprintf(format, args...))
}

// run plays the attack on a cluster of its own, and judges. The error is what kept it
// from being played.
func (a *attack) run(ctx context.Context, o *run) (*result, error) {
	r := &result{dir: filepath.Join(o.Dir, a.name)}
	ctx, cancel := context.WithTimeout(ctx, longestAttack)
	defer cancel()
	s, err := openStage(&o.Lab, a.name, a.etcd)
	if err != nil {
		return r, err
	}
	watched := r.watch(s)
	err = a.on(ctx, s, r)
	watched()
	err = errors.Join(err, s.killAll(), s.c.Close())
	if !o.keep {
		if err == nil && len(r.found) == 0 {
			_ = os.RemoveAll(r.dir) // only tidiness
		} else {
			keepText(r.dir)
		}
	}
	return r, err
}

func (a *attack) on(ctx context.Context, s *stage, r *result) error {
	begin := a.begin
	if begin == nil {
		begin = func(context.Context, *stage) error { return harness.StartAll(s.c) }
	}
	if err := begin(ctx, s); err != nil {
		return err
	}
	first, cancel := context.WithTimeout(ctx, maxRestart)
	defer cancel()
	if _, err := s.c.WaitMaster(first); err != nil {
		return err
	}
	crowd, err := gather(s)
	if err != nil {
		return err
	}
	playing, cancel := context.WithTimeout(ctx, cmp.Or(a.length, usualLength))
	defer cancel()
	if err := a.play(playing, s); err != nil {
		r.find("%v", err)
	}
	<-playing.Done() // what it left behind harms too
	crowd.leave()
	r.during(s, crowd)
	return r.after(ctx, s, crowd)
}

// watch notes what the nodes take, until the returned function is called.
func (r *result) watch(s *stage) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			for _, name := range s.c.Names() {
				if _, most, err := localcluster.Memory(s.c.PID(name)); err == nil { // else it doesn't run
					r.memory = max(r.memory, most)
				}
				if use, err := localcluster.DiskUse(s.c.Config().Node(name).Home, "*"); err == nil { // else files come and go
					r.disk = max(r.disk, use)
				}
			}
			time.Sleep(50 * time.Millisecond)
		}
	}()
	return func() { cancel(); <-done }
}

// during judges what was seen while the attack went on.
func (r *result) during(s *stage, c *crowd) {
	slowest := c.slowest()
	r.acked, r.gap = len(c.acked), slowest.longest
	if s.hits() == 0 {
		r.find("the attack reached no node, so it shows nothing")
	}
	if r.gap > maxGap {
		r.find("%s was not served for %.1f s (%v are allowed); its last failure: %v", slowest.who, r.gap.Seconds(), maxGap, slowest.why)
	}
	ended := s.c.Ended()
	r.ended = len(ended)
	for _, name := range slices.Sorted(maps.Keys(ended)) {
		r.find("%v; its last words are in %s", ended[name], s.c.OutputPath(name))
	}
	r.found = append(r.found, c.wrong[:min(len(c.wrong), 3)]...)
	for _, name := range s.c.Names() {
		if info, err := os.Stat(s.c.LogPath(name)); err == nil && info.Size() > maxLog {
			r.find("%s has written %d KiB of log lines (%d are allowed)", name, info.Size()>>10, maxLog>>10)
		}
	}
}

// after kills all nodes, starts them again, and looks for everything that was
// acknowledged.
func (r *result) after(ctx context.Context, s *stage, c *crowd) error {
	if err := s.killAll(); err != nil {
		return err
	}
	start := time.Now()
	if err := harness.StartAll(s.c); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, settling)
	defer cancel()
	if _, err := s.c.WaitMaster(ctx); err != nil {
		r.find("killed and started again, the cluster doesn't serve: %v", err)
		return nil
	}
	if took := time.Since(start); took > maxRestart {
		r.find("killed and started again, the cluster served after %.1f s (%v are allowed)", took.Seconds(), maxRestart)
	}
	if _, err := s.c.WaitEqual(ctx); err != nil {
		r.find("%v", err)
	}
	lost, err := c.lost(ctx)
	if err != nil {
		r.find("what was acknowledged can't be read: %v", err)
	}
	if len(lost) > 0 {
		r.find("%d acknowledged updates are gone, the first of %s", len(lost), lost[0])
	}
	return nil
}

// print prints the attack's line, and below it what was wrong.
func (r *result) print(a *attack) {
	if r.memory > maxMemory {
		r.find("a node had %d MiB in memory (%d are allowed)", r.memory>>20, maxMemory>>20)
	}
	if r.disk > maxDisk {
		r.find("a node's files had %d MiB (%d are allowed)", r.disk>>20, maxDisk>>20)
	}
	verdict := "ok"
	if len(r.found) > 0 {
		verdict = "red"
	}
	fmt.Printf("attack=%s acked=%d longest_gap_s=%.2f rss_max_mb=%d disk_max_mb=%d ended=%d verdict=%s\n",
		a.name, r.acked, r.gap.Seconds(), r.memory>>20, r.disk>>20, r.ended, verdict)
	if len(r.found) == 0 {
		return
	}
	fmt.Printf("    %s:\n", a.does)
	for _, f := range r.found {
		fmt.Printf("    * %s\n", strings.ReplaceAll(f, "\n", "\n      "))
	}
	fmt.Printf("    logs: %s\n    again: %s\n", r.dir, a.command())
}

// command plays the attack again.
func (a *attack) command() string {
	switch {
	case underTLS():
		return fmt.Sprintf(`make attack TLS=1 ATTACK="--only %s"`, a.name)
	case a.open != "":
		return fmt.Sprintf(`make attack ATTACK="--control --only %s"`, a.name)
	}
	return fmt.Sprintf(`make attack ATTACK="--only %s"`, a.name)
}
