package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

// An actor is one goroutine of the workload, with its own random numbers.
type actor struct {
	*rand.Rand
	w       *world
	name    string
	clients []io.Closer
	values  int // number of values that it has made

	mustRecover bool         // true if the actor makes calls until the end of the workload
	successes   atomic.Int64 // consecutive calls that got a response
	failure     atomic.Pointer[error]
}

// newActor must be called by the goroutine of the test.
func (w *world) newActor(name string) *actor {
	a := &actor{Rand: rand.New(rand.NewPCG(w.c.Seed(), uint64(len(w.actors)))), w: w, name: name}
	w.actors = append(w.actors, a)
	return a
}

func (a *actor) tls(user string) *tls.Config {
	ca := a.w.ca
	cfg, err := client.LoadTLS(ca.CAPath(), ca.CertPath(user), ca.KeyPath(user))
	require.NoError(a.w.t, err)
	return cfg
}

// acceptingAnyNode changes cfg for a client that knows the nodes only by their addresses.
func acceptingAnyNode(cfg *tls.Config) *tls.Config {
	verify := cfg.VerifyConnection
	cfg.VerifyConnection = func(s tls.ConnectionState) error {
		s.ServerName = ""
		return verify(s)
	}
	return cfg
}

func (a *actor) native(user string, options ...func(*client.Config)) *client.Client {
	made := a.w.c.Client(append(options, func(cfg *client.Config) { cfg.TLS = a.tls(user) })...)
	a.clients = append(a.clients, made)
	return made
}

func (a *actor) etcd(user string, options ...func(*clientv3.Config)) *clientv3.Client {
	made := etcdsim.Client(a.w.c, append(options, func(cfg *clientv3.Config) {
		cfg.TLS = acceptingAnyNode(a.tls(user))
		if a.IntN(2) == 0 {
			cfg.DialKeepAliveTime = 10*time.Second + a.upTo(time.Second) // gRPC's minimum is 10 s
			cfg.DialKeepAliveTimeout = leasePeriod + a.upTo(leasePeriod)
		}
	})...)
	a.clients = append(a.clients, made)
	return made
}

// onNode restricts an etcd client to one node.
func onNode(n peer.Node) func(*clientv3.Config) {
	return func(cfg *clientv3.Config) { cfg.Endpoints = n.Addresses(n.EtcdPort) }
}

func (a *actor) close() {
	for _, c := range a.clients {
		_ = c.Close()
	}
	a.clients = nil
}

// upTo returns a random duration. Its nanoseconds keep the timers of different actors apart.
func (a *actor) upTo(d time.Duration) time.Duration { return 1 + time.Duration(a.Int64N(int64(d))) }

func pick[T any](a *actor, values ...T) T { return values[a.IntN(len(values))] }

// sleep reports whether d has passed before ctx was done.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// repeat calls step until the workload ends, with pauses of the given mean length. The steps come in
// bursts, which all actors share, so that their calls overlap although the cluster is mostly idle.
func (a *actor) repeat(mean time.Duration, step func()) {
	const burstEvery = 250 * time.Millisecond
	a.mustRecover = true
	a.w.workers.Go(func() {
		for {
			now := time.Duration(a.w.host.Now())
			next := (now + a.upTo(2*mean)).Truncate(burstEvery) + burstEvery + a.upTo(pick(a, time.Millisecond, 20*time.Millisecond))
			if !sleep(a.w.working, next-now) {
				return
			}
			for range 1 + a.IntN(2) {
				step()
				// Actors that share a client may get their responses together, and would then race.
				time.Sleep(a.upTo(time.Microsecond))
			}
		}
	})
}

// try makes a call with a deadline.
func (a *actor) try(call func(context.Context) error) error {
	timeout := 4*leasePeriod + a.upTo(leasePeriod)
	if !a.w.calm.Load() && a.IntN(4) == 0 {
		timeout = a.upTo(leasePeriod)
	}
	ctx, cancel := context.WithTimeout(a.w.t.Context(), timeout)
	defer cancel()
	return call(ctx)
}

// answers lists the errors that are the correct result of some call in the workload.
var answers = []error{client.ErrNotFound, client.ErrAssertionFailed, client.ErrDenied, client.ErrStale,
	rpctypes.ErrCompacted, rpctypes.ErrFutureRev, rpctypes.ErrLeaseNotFound, rpctypes.ErrPermissionDenied, rpctypes.ErrKeyNotFound}

func isAnswer(err error) bool {
	return slices.ContainsFunc(answers, func(answer error) bool { return errors.Is(err, answer) || errors.Is(rpctypes.Error(err), answer) })
}

// call is like try, but requires a response if the cluster has recovered from its faults.
func (a *actor) call(call func(context.Context) error) error {
	calm := a.w.calm.Load()
	err := a.try(call)
	if err == nil || isAnswer(err) {
		a.successes.Add(1)
		return err
	}
	a.successes.Store(0)
	a.failure.Store(&err)
	if calm {
		a.w.t.Errorf("progress: a call of %s failed without a fault: %v", a.name, err)
	}
	return err
}

func (a *actor) lastError() string {
	if err := a.failure.Load(); err != nil {
		return (*err).Error()
	}
	return "its call has not returned"
}

// value returns a value that no other call writes. A few values are larger than a frame or a window.
func (a *actor) value() string {
	a.values++
	padding := 0
	if a.IntN(24) == 0 {
		padding = pick(a, 3<<10, 20<<10, 20<<10, 150<<10)
	}
	return fmt.Sprint(a.name, "/", a.values, strings.Repeat(".", padding))
}
