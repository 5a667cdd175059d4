package etcd

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

// methodMeters holds the call metrics for each gRPC method, keyed by full method name. It is
// populated before the server starts, so clients cannot create new metric labels.
type methodMeters map[string]*methodMeter

// unknownMethod is the metric label for calls to unsupported methods.
const unknownMethod = "unknown"

type methodMeter struct {
	timed bool
	name  string // the method and its service without the package, such as KV/Range
	// These fields hold the values of etcd's metric labels.
	callType, service, method string

	started atomic.Uint64

	mu        sync.Mutex
	ended     [codes.Unauthenticated + 1]uint64
	durations metrics.Histogram
}

func newMethodMeters(methods methodTable) methodMeters {
	all := methodMeters{unknownMethod: {}, metricsMethod: {timed: true}}
	for name, desc := range methods { // order does not matter
		service, method, _ := strings.Cut(name[1:], "/")
		timed := !desc.ClientStreams && !desc.ServerStreams
		all[name] = &methodMeter{timed: timed, callType: typeOf(desc), service: service, method: method}
	}
	for name, m := range all { // order does not matter
		m.name = name[strings.LastIndexByte(name, '.')+1:]
	}
	return all
}

func typeOf(m grpc.StreamDesc) string {
	switch {
	case m.ClientStreams && m.ServerStreams:
		return "bidi_stream"
	case m.ClientStreams:
		return "client_stream"
	case m.ServerStreams:
		return "server_stream"
	default:
		return "unary"
	}
}

// begin records the start of a call. The caller must call end on the returned meter.
func (all methodMeters) begin(method string) (*methodMeter, time.Time) {
	m := all[method]
	if m == nil {
		m = all[unknownMethod]
	}
	m.started.Add(1)
	return m, time.Now()
}

// end records the status code and the duration of a finished call. If the client has cancelled the
// call, which is normal for watches, the context's error is recorded instead of err, so that the
// call does not count as a server failure.
func (m *methodMeter) end(ctx context.Context, began time.Time, err error) (took time.Duration) {
	code := status.Code(err)
	took = time.Since(began)
	if err != nil && ctx.Err() != nil {
		code = status.FromContextError(ctx.Err()).Code()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ended[min(code, codes.Unauthenticated)]++
	m.durations.Observe(took)
	return took
}

func (m *methodMeter) stats() backend.MethodStats {
	m.mu.Lock()
	defer m.mu.Unlock()
	st := backend.MethodStats{Name: m.name, InFlight: int64(m.started.Load()), Ended: map[string]uint64{},
		Type: m.callType, Service: m.service, Method: m.method}
	for code, n := range m.ended {
		st.InFlight -= int64(n)
		if n > 0 {
			st.Ended[codes.Code(code).String()] = n
		}
	}
	if m.timed {
		st.Durations = new(m.durations)
	}
	return st
}

// Stats implements backend.Port.
func (s *Server) Stats() backend.Stats {
	st := backend.Stats{
		Connections:   s.connections.Load(),
		Watchers:      s.cfg.Watchers.SpanWatchers(),
		FailedLogins:  s.failedLogins.Load(),
		Methods:       []backend.MethodStats{},
		BytesIn:       s.bytesIn.Load(),
		BytesOut:      s.bytesOut.Load(),
		FailedUpdates: s.failedUpdates.Load(),
		Version:       Version,
	}
	for _, pool := range s.cfg.Gate.Stats() {
		st.Evicted += pool.Stalls
		if strings.HasSuffix(pool.Name, "_requests") {
			st.RequestBytes += pool.Held
		} else if strings.HasSuffix(pool.Name, "_responses") {
			st.ResponseBytes += pool.Held
		}
	}
	for _, m := range s.meters { // the result is sorted below
		if one := m.stats(); one.InFlight > 0 || len(one.Ended) > 0 {
			st.Methods = append(st.Methods, one)
		}
	}
	slices.SortFunc(st.Methods, func(a, b backend.MethodStats) int { return cmp.Compare(a.Name, b.Name) })
	return st
}
