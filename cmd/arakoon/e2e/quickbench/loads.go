package quickbench

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

const warmUp = 200 * time.Millisecond

// keys are all there before anything is measured.
var keys = load.Keys{Count: 10_000, Value: 100}

// kind is what the clients ask: requests and answers have fixed sizes.
type kind struct {
	name   string
	source load.Source
	answer []byte // a good one
}

var kinds = []kind{
	{"updates", keys.Updates(), wire.AppendOK(nil)},
	{"reads", keys.Reads(), wire.AppendAnswer(nil, wire.OpGet, command.Answer{Value: make([]byte, keys.Value)})},
}

// result is what one measurement gave.
type result struct {
	load.Window
	cpu float64 // microseconds of processor time of the servers per request
}

// fixed is the router to one address.
func fixed(d certs.Dialer, address string) *load.Router {
	r := load.NewRouter(func(context.Context) (string, error) { return address, nil })
	r.Dialer = d
	return r
}

// ask measures clients that each send a request and wait for the answer.
func (o *options) ask(ctx context.Context, to *load.Router, cluster string, k *kind, clients int, pids []int, beside func()) (r result, err error) {
	c := load.Closed{Router: to, Cluster: cluster, Clients: clients, Source: k.source}
	var before time.Duration
	r.Window, err = c.Measure(ctx, warmUp, o.duration, func() {
		before = harness.CPUTime(pids...)
		if beside != nil {
			beside()
		}
	})
	r.cpu = float64((harness.CPUTime(pids...) - before).Microseconds()) / float64(max(r.Acked, 1))
	if err == nil && r.Failed > 0 {
		err = fmt.Errorf("%s of %d clients: %d failed: %w", k.name, clients, r.Failed, r.Why)
	}
	return r, err
}

// echoArg makes this very program the echo.
const echoArg = "serve-echo"

// echo answers a client whose prologue has the first letter of a kind in place of a cluster.
func echo(conn net.Conn) {
	prologue := wire.AppendPrologue(nil, "?")
	if _, err := io.ReadFull(conn, prologue); err != nil {
		return
	}
	i := slices.IndexFunc(kinds, func(k kind) bool { return k.name[0] == prologue[len(prologue)-1] })
	request, _ := kinds[i].source(nil, rand.New(rand.NewPCG(0, 0)))
	for {
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		if _, err := conn.Write(kinds[i].answer); err != nil {
			return
		}
	}
}
