package rawload

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

// OpenLoop describes an open-loop workload, which sends requests at a fixed rate without waiting for
// responses. The requests are distributed round-robin over the connections. Latency is measured
// from the time at which a request was scheduled, not from when it was sent.
type OpenLoop struct {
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
func (w *OpenLoop) Run(ctx context.Context) error {
	w.start = time.Now()
	var wg sync.WaitGroup
	errs := make([]error, w.Conns)
	for i := range w.Conns {
		sn := sender{w: w, id: i, rng: rand.New(rand.NewPCG(w.Seed, uint64(i)))}
		wg.Go(func() { errs[i] = sn.run(ctx) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// sender sends one connection's share of the requests of an open-loop workload. It keeps its position
// in the schedule across reconnects.
type sender struct {
	w    *OpenLoop
	id   int
	rng  *rand.Rand
	next int // the number of requests that this sender has sent
}

func (sn *sender) run(ctx context.Context) error {
	s := session{router: sn.w.Router, cluster: sn.w.Cluster}
	defer s.close()
	for ctx.Err() == nil {
		err := s.connect(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if sn.serve(ctx, s.conn) != nil {
			s.lose()
		} else {
			s.close()
		}
	}
	return nil
}

// due returns the time at which the sender's k-th request is due.
func (sn *sender) due(k int) time.Time {
	n := float64(k*sn.w.Conns + sn.id)
	return sn.w.start.Add(time.Duration(n / sn.w.Rate * float64(time.Second)))
}

// arrival is a request in flight.
type arrival struct {
	due   time.Time
	shape Shape
}

// serve sends requests on one connection until it fails or ctx ends.
func (sn *sender) serve(ctx context.Context, c *Conn) error {
	sent := make(chan arrival, openWindow)
	broken := make(chan struct{})
	received := make(chan error, 1)
	go func() {
		err := sn.receive(ctx, c, sent)
		c.Close()
		close(broken)
		// The remaining requests will never get a response.
		for range sent {
			if ctx.Err() == nil {
				sn.w.Recorder.Fail(sn.id, 1, err)
			}
		}
		received <- err
	}()
	sn.send(ctx, c, sent, broken)
	close(sent)
	return <-received
}

// send writes each request when it becomes due.
func (sn *sender) send(ctx context.Context, c *Conn, sent chan<- arrival, broken <-chan struct{}) {
	var requests []byte
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		timer.Reset(time.Until(sn.due(sn.next)))
		select {
		case <-timer.C:
		case <-broken:
			return
		case <-ctx.Done():
			return
		}
		requests = requests[:0]
		for n := 0; n < openBurst && !time.Now().Before(sn.due(sn.next)); n++ {
			a := arrival{due: sn.due(sn.next)}
			requests, a.shape = sn.w.Source(requests, sn.rng)
			select {
			case sent <- a:
				sn.next++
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
func (sn *sender) receive(ctx context.Context, c *Conn, sent <-chan arrival) error {
	for a := range sent {
		err := c.Receive(a.shape)
		if err == nil {
			sn.w.Recorder.Ack(sn.id, time.Since(a.due))
			continue
		}
		if ctx.Err() != nil {
			return nil
		}
		sn.w.Recorder.Fail(sn.id, 1, err)
		if needsReconnect(err) {
			return err
		}
	}
	return nil
}
