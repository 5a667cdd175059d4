package security

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Times of the bystanders.
const (
	pace       = 10 * time.Millisecond  // between two operations of one
	slowPace   = 100 * time.Millisecond // of those that come anew each time
	patience   = 5 * time.Second        // for one operation
	stallAfter = 300 * time.Millisecond // of silence, then a client looks for the master again
	writers    = 4
)

// bystander is somebody well-behaved who wants the same thing again and again.
type bystander struct {
	who string // in words

	mu      sync.Mutex
	last    time.Time // when it was served, or began
	longest time.Duration
	why     error // of the failure before it was served again, or the newest one
}

// served notes that it got what it wanted, or why not.
func (b *bystander) served(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.why = err
		return
	}
	now := time.Now()
	b.longest = max(b.longest, now.Sub(b.last))
	b.last = now
}

// crowd is all bystanders of an attack.
type crowd struct {
	s    *stage
	cfg  client.Config
	all  []*bystander
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu    sync.Mutex
	acked []string // keys whose update was acknowledged; the value is the key
	wrong []string // what was read though it can't be, in words
}

// gather begins to write and to read.
func gather(s *stage) (*crowd, error) {
	ctx, stop := context.WithCancel(context.Background())
	c := &crowd{s: s, cfg: s.c.ClientConfig(), stop: stop}
	c.cfg.StallTimeout, c.cfg.DialTimeout, c.cfg.Connections = stallAfter, stallAfter, 1
	for i := range writers {
		cl, err := client.New(c.cfg)
		if err != nil {
			stop()
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = cl.Close() })
		n := 0
		c.join(ctx, fmt.Sprintf("client %d, which writes and reads all the time,", i), pace, func(ctx context.Context) error {
			n++
			return c.writeAndRead(ctx, cl, fmt.Sprintf("bystander/%d/%d", i, n))
		})
	}
	large, err := client.New(c.cfg)
	if err != nil {
		stop()
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = large.Close() })
	c.join(ctx, "a client that writes 200 KiB at a time", slowPace, func(ctx context.Context) error {
		return large.Set(ctx, "bystander", make([]byte, 200<<10))
	})
	c.join(ctx, "a client that connects anew for each read", slowPace, c.comeAnew)
	c.joinEtcd(ctx)
	for _, name := range s.c.Names() {
		c.join(ctx, "an operator who asks "+name+" for its status", slowPace, func(ctx context.Context) error {
			_, err := s.c.Brief(ctx, name)
			if err != nil && s.isDown(name) {
				return nil
			}
			if s.c.PID(name) != 0 { // an answer from before it was stopped doesn't count
				s.note(name, false)
			}
			return err
		})
	}
	return c, nil
}

// join lets somebody do the same thing again and again.
func (c *crowd) join(ctx context.Context, who string, pace time.Duration, do func(ctx context.Context) error) {
	b := &bystander{who: who, last: time.Now()}
	c.all = append(c.all, b)
	c.wg.Go(func() {
		for ctx.Err() == nil {
			one, cancel := context.WithTimeout(ctx, patience)
			err := do(one)
			cancel()
			if ctx.Err() == nil {
				b.served(err)
			}
			time.Sleep(pace)
		}
	})
}

// leave ends all of them; who waited then has waited until now.
func (c *crowd) leave() {
	for _, b := range c.all {
		b.mu.Lock()
		b.longest = max(b.longest, time.Since(b.last))
		b.mu.Unlock()
	}
	c.stop()
	c.wg.Wait()
}

// slowest is who waited longest.
func (c *crowd) slowest() *bystander {
	slowest := c.all[0]
	for _, b := range c.all {
		if b.longest > slowest.longest {
			slowest = b
		}
	}
	return slowest
}

func (c *crowd) writeAndRead(ctx context.Context, cl *client.Client, key string) error {
	if err := cl.Set(ctx, key, []byte(key)); err != nil {
		return err
	}
	c.mu.Lock()
	c.acked = append(c.acked, key)
	c.mu.Unlock()
	got, err := cl.Get(ctx, key)
	if errors.Is(err, client.ErrNotFound) || err == nil && !bytes.Equal(got, []byte(key)) {
		c.mu.Lock()
		c.wrong = append(c.wrong, fmt.Sprintf("%s was acknowledged, a read right after it gives %q", key, got))
		c.mu.Unlock()
	}
	return err
}

// comeAnew reads on a connection of its own.
func (c *crowd) comeAnew(ctx context.Context) error {
	cl, err := client.New(c.cfg)
	if err != nil {
		return err
	}
	defer func() { _ = cl.Close() }() // it was only read
	_, err = cl.Exists(ctx, "bystander")
	return err
}

// lost returns the keys whose acknowledged update is gone.
func (c *crowd) lost(ctx context.Context) (lost []string, err error) {
	cl, err := client.New(c.cfg)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cl.Close() }() // it was only read
	const together = 1000
	for keys := c.acked; len(keys) > 0; {
		n := min(together, len(keys))
		got, err := cl.MultiGetOption(ctx, keys[:n])
		if err != nil {
			return nil, err
		}
		for i, o := range got {
			if string(o.Bytes) != keys[i] {
				lost = append(lost, keys[i])
			}
		}
		keys = keys[n:]
	}
	return lost, nil
}
