//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"net/http/httptest"
	"net/rpc"
	"os"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/etcd/control"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// controlServer serves the requests of package control for one upstream test.
type controlServer struct {
	ctx    context.Context
	store  store
	binary string
	dir    string

	// mu serializes requests, so that two new clusters cannot pick the same free ports.
	mu       sync.Mutex
	clusters map[int]cluster
	lastID   int
	// errs holds the failures to create or destroy a cluster. They fail the parent test even
	// if the upstream test is allowed to fail, so that a crash of a node is never excused.
	errs []error
}

// serveControl starts a control server for clusters of the given store, and returns its address.
// The server and its remaining clusters are stopped when the test ends.
func serveControl(t *testing.T, st store) string {
	s := &controlServer{
		ctx:      t.Context(),
		store:    st,
		binary:   st.binary(t),
		dir:      harness.Dir(t),
		clusters: map[int]cluster{},
	}
	handler := rpc.NewServer()
	require.NoError(t, handler.RegisterName(control.Service, s))
	server := httptest.NewServer(handler)
	t.Cleanup(func() {
		server.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, c := range s.clusters {
			assert.NoError(t, c.Close())
		}
		for _, err := range s.errs {
			t.Errorf("%s: %v", st.name, err)
		}
	})
	return server.Listener.Addr().String()
}

func (s *controlServer) Create(spec control.Spec, created *control.Cluster) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	dir, err := os.MkdirTemp(s.dir, s.store.name+"-")
	if err != nil {
		return s.record(err)
	}
	c, err := s.store.launch(s.ctx, s.binary, dir, spec)
	if err != nil {
		return s.record(err)
	}
	s.lastID++
	s.clusters[s.lastID] = c
	*created = control.Cluster{ID: s.lastID, Endpoints: c.Endpoints()}
	return nil
}

func (s *controlServer) Destroy(id int, _ *bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, ok := s.clusters[id]
	if !ok {
		return fmt.Errorf("cluster %d does not exist", id)
	}
	delete(s.clusters, id)
	return s.record(c.Close())
}

func (s *controlServer) record(err error) error {
	if err != nil {
		s.errs = append(s.errs, err)
	}
	return err
}
