package wholeserver

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// An actor is one goroutine of the workload, with its own random numbers.
type actor struct {
	*rand.Rand
	w          *world
	name       string
	clients    []io.Closer
	transports []*http.Transport
	values     int // number of values that it has made

	mayFail   bool         // true if the calls of the actor need not succeed, even without faults
	successes atomic.Int64 // consecutive calls that got a response
	failure   atomic.Pointer[error]
}

// newActor must be called by the goroutine of the test.
func (w *world) newActor(name string) *actor {
	a := &actor{Rand: rand.New(rand.NewPCG(w.c.Seed(), uint64(len(w.actors)))), w: w, name: name}
	w.actors = append(w.actors, a)
	return a
}

func (a *actor) tls(user string) *tls.Config {
	ca := a.w.ca
	cert, key := ca.CertPath(user), ca.KeyPath(user)
	if user == loggedIn {
		cert, key = "", ""
	}
	cfg, err := client.LoadTLS(ca.CAPath(), cert, key)
	require.NoError(a.w.t, err)
	cfg.CurvePreferences = []tls.CurveID{tls.CurveP256} // the cheapest key exchange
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

// etcd returns an etcd client that records its calls. One in four uses the JSON gateway.
func (a *actor) etcd(user string, options ...func(*clientv3.Config)) *clientv3.Client {
	tlsConfig := a.tls(user)
	if user == loggedIn {
		user = app
	}
	r := recorder{w: a.w, client: a.name, user: user}
	g := &gateway{w: a.w}
	made := etcdsim.Client(a.w.c, append(options, func(cfg *clientv3.Config) {
		cfg.TLS = acceptingAnyNode(tlsConfig.Clone())
		if a.chance(2) {
			cfg.DialKeepAliveTime = 10*time.Second + a.upTo(time.Second) // gRPC's minimum is 10 s
			cfg.DialKeepAliveTimeout = leasePeriod + a.upTo(leasePeriod)
		}
		cfg.DialOptions = append(cfg.DialOptions, grpc.WithChainUnaryInterceptor(r.unary),
			grpc.WithChainStreamInterceptor(r.stream))
		if a.chance(4) {
			g.endpoints = cfg.Endpoints
			cfg.DialOptions = append(cfg.DialOptions, grpc.WithChainUnaryInterceptor(g.unary),
				grpc.WithChainStreamInterceptor(g.stream))
		}
	})...)
	a.clients = append(a.clients, made)
	machine := a.w.host.MachineOf(made)
	machine.Adopt(made, user)
	g.http = a.httpClient(tlsConfig, machine)
	return made
}

func (a *actor) httpClient(cfg *tls.Config, machine *host.Client) *http.Client {
	// If the test ends early, a request in flight can leave a connection idle after the others were closed.
	transport := &http.Transport{DialContext: machine.Dial, TLSClientConfig: acceptingAnyNode(cfg.Clone()),
		IdleConnTimeout: 30 * time.Second}
	a.transports = append(a.transports, transport)
	return &http.Client{Transport: transport}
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
	for _, transport := range a.transports {
		transport.CloseIdleConnections()
	}
}

// upTo returns a random duration. Its nanoseconds keep the timers of different actors apart.
func (a *actor) upTo(d time.Duration) time.Duration { return 1 + time.Duration(a.Int64N(int64(d))) }

func pick[T any](a *actor, values ...T) T { return values[a.IntN(len(values))] }

// chance returns true in one of n calls.
func (a *actor) chance(n int) bool { return a.IntN(n) == 0 }

// sleep reports whether d has passed before ctx was done.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// burstPeriod is the shortest time between two bursts of calls.
const burstPeriod = 250 * time.Millisecond

// nextBurst returns the start of the first burst after the given time. All actors share the bursts, so that their
// calls overlap although the cluster is mostly idle.
//
// Some bursts are left out, because a later call often repairs the effect of a lost wakeup. Once the faults have
// stopped, each burst is followed by a silence.
func (w *world) nextBurst(after time.Duration) time.Duration {
	const burstsPerSilence = int64(notificationTime/burstPeriod) + 2
	for n := int64(after/burstPeriod) + 1; ; n++ {
		silent := w.isCalm() || choice.Mix(w.c.Seed()<<32+uint64(n/burstsPerSilence))%4 == 0
		if !silent || n%burstsPerSilence == 0 {
			return time.Duration(n) * burstPeriod
		}
	}
}

// repeat calls step until the workload ends, with pauses of at least the given mean length.
func (a *actor) repeat(mean time.Duration, step func()) {
	a.w.workers.Go(func() {
		for {
			now := time.Duration(a.w.host.Now())
			next := a.w.nextBurst(now + a.upTo(2*mean))
			if a.w.recovering.Load() && !a.mayFail && !a.hasRecovered() {
				next = now // the other actors should not have to wait for long
			}
			next += a.upTo(pick(a, time.Millisecond, 20*time.Millisecond))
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
	if !a.w.isCalm() && a.chance(4) {
		timeout = a.upTo(leasePeriod)
	}
	ctx, cancel := context.WithTimeout(a.w.t.Context(), timeout)
	defer cancel()
	return call(ctx)
}

// loginEnded is the error of a watch stream whose token is no longer valid.
const loginEnded = "arakoon: the login has ended: log in again and repeat the call"

// isAnswer reports whether err is the correct result of some call in the workload.
func isAnswer(err error) bool {
	native := []error{client.ErrNotFound, client.ErrAssertionFailed, client.ErrStale, client.ErrUserFunction}
	etcd := []string{notLeader, noLeader, rpctypes.ErrLeaseNotFound.Error(), rpctypes.ErrInvalidAuthToken.Error(),
		rpctypes.ErrAuthFailed.Error(), loginEnded}
	return isDenial(err) || refusalOf(err) != 0 || authRefusalOf(err) != nil ||
		slices.Contains(etcd, status.Convert(err).Message()) ||
		slices.ContainsFunc(native, func(answer error) bool { return errors.Is(err, answer) })
}

// isOverload reports whether err can be the effect of the small limits of this seed.
func (w *world) isOverload(err error) bool {
	return w.host.LimitsMailbox() && strings.Contains(errorText(err), rpctypes.ErrTooManyRequests.Error())
}

// call is like try, but requires a response if the cluster has recovered from its faults.
func (a *actor) call(call func(context.Context) error) error {
	calm := a.w.isCalm()
	err := a.try(call)
	if err == nil || isAnswer(err) || a.w.isOverload(err) {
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

// requiredSuccesses is more than the number of connections of a client, which may reconnect at different times.
const requiredSuccesses = 4

func (a *actor) hasRecovered() bool { return a.successes.Load() >= requiredSuccesses }

func (a *actor) lastError() string {
	if err := a.failure.Load(); err != nil {
		return (*err).Error()
	}
	return "its call has not returned"
}

// largestValue is the most padding that a value has, in bytes.
const largestValue = 140 << 10

// padding is the byte with which values are made large.
const padding = '~'

// value returns a value that no other call writes. A few values are larger than a frame or a window.
func (a *actor) value() string {
	size := 0
	if a.chance(32) {
		size = pick(a, 3<<10, 3<<10, 3<<10, 20<<10, 20<<10, 20<<10, 20<<10, largestValue)
	}
	return a.paddedValue(size)
}

// paddedValue is like value, with the given number of bytes of padding.
func (a *actor) paddedValue(size int) string {
	a.values++
	return fmt.Sprint(a.name, "/", a.values, strings.Repeat(string(padding), size))
}
