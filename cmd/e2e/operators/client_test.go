//go:build e2e

package operators

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const clientPort = 2379

// keyPrefix begins the key of every update. Each update writes a new key, so that a list of keys shows which ones a node holds.
const keyPrefix = "update/"

// A client reads and writes through one process, and reports all results to the ledger.
type client struct {
	conn       *grpc.ClientConn
	web        *http.Client
	metricsURL string

	ledger *ledger
	dir    string // of the process
	name   string // of its machine

	token  atomic.Value // string
	served atomic.Int64 // the start of the last round with a successful read and write on a voter, in Unix nanoseconds

	cancel context.CancelFunc
	rounds sync.WaitGroup
}

func (s *site) newClient(m *machine) *client {
	security := insecure.NewCredentials()
	web := &http.Transport{DisableKeepAlives: true}
	if s.tls {
		// As with kubeadm, a client on a machine uses the certificate of that machine.
		own, err := tls.LoadX509KeyPair(s.Certificates[m.id]+".crt", s.Certificates[m.id]+".key")
		require.NoError(s.t, err)
		ca, err := os.ReadFile(s.Certificates["ca"] + ".crt")
		require.NoError(s.t, err)
		config := &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: x509.NewCertPool()}
		require.True(s.t, config.RootCAs.AppendCertsFromPEM(ca))
		security = credentials.NewTLS(config)
		web.TLSClientConfig = config
	}
	conn, err := grpc.NewClient(fmt.Sprint("passthrough:///", m.IP, ":", clientPort), grpc.WithNoProxy(),
		grpc.WithTransportCredentials(security), grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause}, MinConnectTimeout: requestTimeout}))
	require.NoError(s.t, err)

	ctx, cancel := context.WithCancel(context.Background())
	c := &client{conn: conn, ledger: s.ledger, dir: m.started.dir, name: m.id, cancel: cancel,
		web: &http.Client{Transport: web, Timeout: requestTimeout}, metricsURL: s.url(m, clientPort) + "/metrics"}
	c.rounds.Go(func() {
		for harness.Sleep(ctx, pause) == nil {
			c.round(ctx)
		}
	})
	return c
}

// stopRounds ends the reads and writes.
func (c *client) stopRounds() {
	c.cancel()
	c.rounds.Wait()
}

func (c *client) close() {
	c.stopRounds()
	_ = c.conn.Close()
}

// hasServed reports whether a read and a write that began after the given time have succeeded, and the node had its vote.
func (c *client) hasServed(since time.Time) bool { return c.served.Load() > since.UnixNano() }

// round reads all keys, and writes a new one. If the node serves no linearizable read, it learns what the node holds.
func (c *client) round(ctx context.Context) {
	start := time.Now()
	held, err := c.read(ctx, false)
	if err != nil {
		if held, err := c.read(ctx, true); err == nil {
			c.ledger.noteLocalRead(c.dir, c.name, held)
		}
		return
	}
	c.ledger.noteRead(c.dir, c.name, start, held)
	// The metrics are expensive, so a process that has had its vote is not asked again.
	votes := c.served.Load() != 0 || c.hasVote(ctx)
	if votes {
		c.ledger.noteVote(c.dir)
	}
	u := c.ledger.newUpdate(c.dir, c.name)
	err = c.call(ctx, func(ctx context.Context) error {
		_, err := pb.NewKVClient(c.conn).Put(ctx, &pb.PutRequest{Key: []byte(u.key)})
		return err
	})
	if err == nil {
		c.ledger.noteAcknowledged(u)
	}
	if err == nil && votes {
		c.served.Store(start.UnixNano())
	}
}

// hasVote reports whether the node responds, and has a vote according to its metrics.
func (c *client) hasVote(ctx context.Context) bool {
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, c.metricsURL, nil) // the URL is valid
	response, err := c.web.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	page, _ := io.ReadAll(response.Body) // a partial page lacks the metric or has its true value
	if value := votesMetric.FindSubmatch(page); value != nil {
		return string(value[1]) == "1"
	}
	return bytes.Contains(page, []byte("\netcd_server_is_learner 0\n"))
}

// votesMetric is more exact than etcd's metric, because it is 0 for a voter whose disk was rolled back.
var votesMetric = regexp.MustCompile(`\narakoon_votes(?:\{.*\})? (\d)\n`)

func (c *client) read(ctx context.Context, local bool) (held keys, err error) {
	err = c.call(ctx, func(ctx context.Context) error {
		response, err := pb.NewKVClient(c.conn).Range(ctx, &pb.RangeRequest{
			Key: []byte(keyPrefix), RangeEnd: []byte(keyPrefix + "\xff"), KeysOnly: true, Serializable: local})
		held = keys{}
		for _, kv := range response.GetKvs() {
			held[string(kv.Key)] = true
		}
		return err
	})
	return held, err
}

// call makes a request with a timeout. If the server demands a login, it logs in and repeats the request.
func (c *client) call(ctx context.Context, request func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	withToken := func() context.Context {
		if token, _ := c.token.Load().(string); token != "" {
			return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
		}
		return ctx
	}
	err := request(withToken())
	for _, denial := range []error{rpctypes.ErrUserEmpty, rpctypes.ErrInvalidAuthToken, rpctypes.ErrPermissionDenied, rpctypes.ErrAuthOldRevision} {
		if errors.Is(rpctypes.Error(err), denial) {
			login, _ := pb.NewAuthClient(c.conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: "root", Password: password})
			c.token.Store(login.GetToken()) // if the login has failed, the request fails again
			return request(withToken())
		}
	}
	return err
}
