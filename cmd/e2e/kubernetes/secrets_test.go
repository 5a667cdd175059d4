//go:build e2e

package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	secretSize = 100_000
	// secretCount makes 200 MB, which an API server reads in one request when it starts.
	secretCount = 2000
)

// secrets is a namespace full of Secrets with random contents.
type secrets struct {
	plane *controlPlane
	path  string
	// digests holds the digest of each Secret's content, by name.
	digests map[string]string
}

func digest(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

func createSecrets(c *controlPlane, count int) *secrets {
	c.t.Helper()
	s := &secrets{plane: c, path: c.createNamespace("secrets") + "/secrets", digests: map[string]string{}}
	var group errgroup.Group
	group.SetLimit(4)
	for i := range count {
		_, body := s.next()
		group.Go(func() error { return c.servers[i%len(c.servers)].create(c.t.Context(), s.path, body) })
	}
	require.NoError(c.t, group.Wait())
	return s
}

// next records a new Secret, which the caller must create.
func (s *secrets) next() (name, body string) {
	random := make([]byte, secretSize)
	_, _ = rand.Read(random) // never fails
	content := base64.StdEncoding.EncodeToString(random)
	name = fmt.Sprint("secret-", len(s.digests))
	s.digests[name] = digest(content)
	return name, fmt.Sprintf(`{"metadata": {"name": %q}, "data": {"content": "%s"}}`, name, content)
}

// requireWatch checks that a watch delivers all Secrets from the cache of an API server, and then
// a Secret that is created while the watch is open.
func (s *secrets) requireWatch(server *apiServer) {
	t := s.plane.t
	t.Helper()
	// The API server rejects watches while it fills the cache, and may already report that it is ready.
	s.plane.waitFor(server.process, "the cache of Secrets", func(ctx context.Context) error {
		return server.watch(ctx, s.path, 0, func(string, object) bool { return false })
	})
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	received := map[string]string{}
	var last string
	err := server.watch(ctx, s.path, 0, func(eventType string, o object) bool {
		require.Equal(t, added, eventType)
		require.NotContains(t, received, o.Metadata.Name)
		received[o.Metadata.Name] = digest(o.Data["content"])
		if last == "" {
			var body string
			last, body = s.next()
			s.plane.create(s.path, body)
		}
		return o.Metadata.Name != last
	})
	require.NoError(t, err, "after %d of %d Secrets", len(received), len(s.digests))
	require.Empty(t, harness.Differences(s.digests, received))
}
