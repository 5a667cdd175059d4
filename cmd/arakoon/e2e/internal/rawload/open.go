package rawload

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
)

// Open describes an open-loop workload, which sends requests at a fixed rate without waiting for
// responses. The requests are distributed round-robin over the connections. Latency is measured
// from the time at which a request was scheduled, not from when it was sent.
type Open struct {
	Router   *Router
	Cluster  string // the cluster ID
	Conns    int
	Rate     float64 // requests per second
	Source   Source
	Seed     uint64
	Recorder *load.Recorder

	start time.Time
}

const (
	openWindow = 1 << 14 // maximum number of requests in flight per connection
	openBurst  = 256     // maximum number of overdue requests sent in one write
)

// Run sends requests until ctx ends, and then returns nil. Requests that are lost with a connection
// count as failed. Run returns an error if the Router fails to find a master.
func (w *Open) Run(ctx context.Context) error {
	w.start = time.Now()
	var wg sync.WaitGroup
	errs := make([]error, w.Conns)
	for i := range w.Conns {
		l := lane{w: w, id: i, rng: rand.New(rand.NewPCG(w.Seed, uint64(i)))}
		wg.Go(func() { errs[i] = l.run(ctx) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// lane sends one connection's share of the requests of an open-loop workload. It keeps its position
// in the schedule across reconnects.
type lane struct {
	w    *Open
	id   int
	rng  *rand.Rand
	next int // the number of requests that this lane has sent
}

func (l *lane) run(ctx context.Context) error {
	s := session{router: l.w.Router, cluster: l.w.Cluster}
	defer s.close()
	for ctx.Err() == nil {
		err := s.connect(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if l.serve(ctx, s.conn) != nil {
			s.lose()
		} else {
			s.close()
		}
	}
	return nil
}

// due returns the time at which the lane's k-th request is due.
func (l *lane) due(k int) time.Time {
	n := float64(k*l.w.Conns + l.id)
	return l.w.start.Add(time.Duration(n / l.w.Rate * float64(time.Second)))
}

// arrival is a request in flight.
type arrival struct {
	due   time.Time
	shape Shape
}

// serve sends requests on one connection until it fails or ctx ends.
func (l *lane) serve(ctx context.Context, c *Conn) error {
	sent := make(chan arrival, openWindow)
	broken := make(chan struct{})
	received := make(chan error, 1)
	go func() {
		err := l.receive(ctx, c, sent)
		c.Close()
		close(broken)
		// The remaining requests will never get a response.
		for range sent {
			if ctx.Err() == nil {
				l.w.Recorder.Fail(l.id, 1, err)
			}
		}
		received <- err
	}()
	l.send(ctx, c, sent, broken)
	close(sent)
	return <-received
}

// send writes each request when it becomes due.
func (l *lane) send(ctx context.Context, c *Conn, sent chan<- arrival, broken <-chan struct{}) {
	var requests []byte
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		timer.Reset(time.Until(l.due(l.next)))
		select {
		case <-timer.C:
		case <-broken:
			return
		case <-ctx.Done():
			return
		}
		requests = requests[:0]
		for n := 0; n < openBurst && !time.Now().Before(l.due(l.next)); n++ {
			a := arrival{due: l.due(l.next)}
			requests, a.shape = l.w.Source(requests, l.rng)
			select {
			case sent <- a:
				l.next++
			case <-broken:
				return
			case <-ctx.Done():
				return
			}
		}
		if c.Send(requests) != nil {
			c.Close() // the receiving goroutine then reports the error
			return
		}
	}
}

// receive reads the responses, which arrive in the order of the requests.
func (l *lane) receive(ctx context.Context, c *Conn, sent <-chan arrival) error {
	for a := range sent {
		err := c.Receive(a.shape)
		if err == nil {
			l.w.Recorder.Ack(l.id, time.Since(a.due))
			continue
		}
		if ctx.Err() != nil {
			return nil
		}
		l.w.Recorder.Fail(l.id, 1, err)
		if needsReconnect(err) {
			return err
		}
	}
	return nil
}
