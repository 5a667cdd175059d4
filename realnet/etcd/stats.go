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

// methodMeters counts calls, by the full name of their method. It is filled before the port serves, so
// a client can't add a label to the metrics.
type methodMeters map[string]*methodMeter

// unknownMethod stands for all that aren't offered.
const unknownMethod = "unknown"

type methodMeter struct {
	timed    bool
	underWay atomic.Int64

	mu        sync.Mutex
	ended     [codes.Unauthenticated + 1]uint64
	durations metrics.Histogram
}

func newMethodMeters(services map[string]grpc.ServiceInfo) methodMeters {
	all := methodMeters{unknownMethod: {}}
	for name, service := range services { // any order
		for _, m := range service.Methods {
			all["/"+name+"/"+m.Name] = &methodMeter{timed: !m.IsClientStream && !m.IsServerStream}
		}
	}
	return all
}

// begin counts a call as under way. The meter's end must follow.
func (all methodMeters) begin(method string) (*methodMeter, time.Time) {
	m := all[method]
	if m == nil {
		m = all[unknownMethod]
	}
	m.underWay.Add(1)
	return m, time.Now()
}

// end takes the error that the client gets. If that has left, as watchers do, it is no failure of the node.
func (m *methodMeter) end(ctx context.Context, began time.Time, err error) {
	code := status.Code(err)
	took := time.Since(began)
	if err != nil && ctx.Err() != nil {
		code = status.FromContextError(ctx.Err()).Code()
	}
	m.underWay.Add(-1)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ended[min(code, codes.Unauthenticated)]++
	m.durations.Observe(took)
}

func (m *methodMeter) stats(method string) backend.MethodStats {
	m.mu.Lock()
	defer m.mu.Unlock()
	st := backend.MethodStats{Name: method[strings.LastIndex(method, ".")+1:], UnderWay: m.underWay.Load(), Ended: map[string]uint64{}}
	for code, n := range m.ended {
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
	st := backend.Stats{Connections: s.connections.Load(), Watchers: int(s.hub.watchers.Load()), Methods: []backend.MethodStats{},
		RequestBytes: s.requests.used.Load(), AnswerBytes: s.answers.used.Load(), Evicted: s.requests.evicted.Load() + s.answers.evicted.Load()}
	for method, m := range s.meters { // sorted below
		if one := m.stats(method); one.UnderWay > 0 || len(one.Ended) > 0 {
			st.Methods = append(st.Methods, one)
		}
	}
	slices.SortFunc(st.Methods, func(a, b backend.MethodStats) int { return cmp.Compare(a.Name, b.Name) })
	return st
}
