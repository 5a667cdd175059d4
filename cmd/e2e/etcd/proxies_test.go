//go:build e2e

package etcd

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/encoding/gzip"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// tlsPair is one member of etcd and one of Arakoon. Both have the same certificate, and the user of loginRequest.
type tlsPair struct {
	addresses [2]string // etcd comes first
	files     etcdcluster.TLS
	client    *tls.Config
}

func startTLSPair(t *testing.T) tlsPair {
	c := harness.InitEtcdCluster(t, harness.EtcdOptions{Names: []string{"m0"}})
	c.MustRun("user", "add", "admin")
	c.AddPasswordUser("u", "x", "write", "/")
	node := c.Config().Node("m0")
	p := tlsPair{files: etcdcluster.TLS{CA: c.Config().TLS.CA, Cert: node.TLSCert, Key: node.TLSKey, ServerOnly: true}}
	p.client = arakoonGateway(t, c).client.Transport.(*http.Transport).TLSClientConfig
	theirs := etcdcluster.Start(t, etcdcluster.Options{Members: 1, TLS: &p.files})
	p.addresses = [2]string{theirs.Endpoints()[0], c.EtcdAddress("m0")}
	p.gateway(t, p.addresses[0]).addEtcdUsers(t)
	return p
}

func (p tlsPair) gateway(t *testing.T, address string) *gateway {
	return newGateway(t, []string{"https://" + address}, p.client.RootCAs)
}

func TestProxiesGiveTheSameResultsAsInFrontOfEtcd(t *testing.T) {
	p := startTLSPair(t)
	page := readPage(t, "guides/etcd.md")
	const alpn = "alpn h2,http/1.1 check-alpn http/1.1"
	for _, variant := range []struct {
		name, program string
		edits         []string
	}{
		{"HAProxy", "haproxy", nil},
		{"HAProxy with checks over HTTP2", "haproxy", []string{alpn, "alpn h2 check-alpn h2"}},
		{"HAProxy with shared connections and default checks", "haproxy",
			[]string{" GET /readyz", "", "mode http", "mode http\nhttp-reuse always"}},
		{"nginx", "nginx", nil},
		{"nginx with HTTP1.0", "nginx", []string{"proxy_http_version 1.1;", ""}},
	} {
		t.Run(variant.name, func(t *testing.T) {
			config := substitute(t, codeBlock(t, page, variant.program), variant.edits...)
			theirs := p.startProxy(t, variant.program, config, p.addresses[0])
			ours := p.startProxy(t, variant.program, config, p.addresses[1])
			for i, mode := range []string{"TCP", "HTTP"} {
				// etcd gets no large value, because HAProxy has stalled on one in front of etcd on a busy machine.
				want := p.session(t, theirs[i], 2)
				require.Equal(t, want, p.session(t, ours[i], 1<<20), mode)
			}
		})
	}
}

// startProxy runs a configuration of the guide in front of one member and two that are down. It returns the
// addresses for TCP and HTTP.
func (p tlsPair) startProxy(t *testing.T, program, config, member string) []string {
	root, env := harness.Debian(t, "haproxy", "nginx", "libnginx-mod-stream")
	dir := harness.Dir(t)
	ports, err := localcluster.FreePorts(2)
	require.NoError(t, err)
	addresses := []string{fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])}
	pem, err := harness.Output("", "cat", p.files.Cert, p.files.Key)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "cert-and-key.pem"), []byte(pem+"\n"), 0o600))
	config = substitute(t, config, "/etc/proxy/ca.pem", p.files.CA, "/etc/proxy", dir,
		"10.0.0.1:2379", "127.0.0.1:1", "10.0.0.2:2379", member, "10.0.0.3:2379", "127.0.0.1:2")
	file, log := filepath.Join(dir, "config"), filepath.Join(dir, "log")
	cmd := exec.Command(filepath.Join(root, "usr/sbin", program))
	cmd.Env = env
	var awaited []string
	if program == "haproxy" {
		config = "global\nmaxconn 100\n" + substitute(t, config, " :2379", " "+addresses[0], " :2479", " "+addresses[1])
		cmd.Args = append(cmd.Args, "-db", "-f", file)
		awaited = []string{"tcp/a is DOWN", "tcp/b succeeded", "tcp/c is DOWN", "http/a is DOWN", "http/b succeeded", "http/c is DOWN"}
	} else {
		local := "http { access_log off;"
		for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
			local += kind + "_temp_path " + kind + ";"
		}
		config = "load_module " + root + "/usr/lib/nginx/modules/ngx_stream_module.so;\n" + substitute(t, config,
			" 2379", " "+addresses[0], " 2479", " "+addresses[1], "etcd.example.com", "m0", "http {", local)
		cmd.Args = append(cmd.Args, "-p", dir, "-c", file, "-e", "stderr", "-g", "daemon off; master_process off; pid pid;")
	}
	require.NoError(t, os.WriteFile(file, []byte(config), 0o600))
	require.NoError(t, harness.StartProcess(t, cmd, log).Poll(t.Context(), harness.Timeout, func() error {
		text, _ := os.ReadFile(log)
		for _, line := range awaited {
			if !strings.Contains(string(text), line) {
				return fmt.Errorf("the log lacks %q: %s", line, text)
			}
		}
		conn, err := net.Dial("tcp", addresses[1])
		if err != nil {
			return err
		}
		return conn.Close()
	}))
	return addresses
}

// session uses gRPC, and JSON over both versions of HTTP, while a gRPC watch is open. It returns the results, which
// do not depend on the size of the largest value.
func (p tlsPair) session(t *testing.T, address string, largest int) (results []any) {
	g := p.gateway(t, address)
	g.send(t, httpRequest{path: "/v3/auth/authenticate", body: loginRequest})
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(t.Context(), "token", g.token), harness.Timeout)
	defer cancel()
	conn, err := grpc.NewClient(address, grpc.WithNoProxy(), grpc.WithTransportCredentials(credentials.NewTLS(p.client)))
	require.NoError(t, err)
	defer conn.Close()
	watch, err := pb.NewWatchClient(conn).Watch(ctx)
	require.NoError(t, err)
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("/g")}}
	require.NoError(t, watch.Send(&pb.WatchRequest{RequestUnion: create}))
	_, err = watch.Recv()
	require.NoError(t, err)

	for _, http2 := range []bool{true, false} {
		g := p.gateway(t, address)
		g.client.Transport.(*http.Transport).ForceAttemptHTTP2 = http2
		results = append(results, g.jsonSession(t)...)
	}
	for _, options := range [][]grpc.CallOption{nil, {grpc.UseCompressor(gzip.Name)}} {
		for _, size := range []int{1, largest} {
			value := []byte(strings.Repeat("v", size))
			_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("/g"), Value: value}, options...)
			require.NoError(t, err)
			event, err := watch.Recv()
			require.NoError(t, err)
			require.Equal(t, value, event.Events[0].Kv.Value)
			results = append(results, event.Header.Revision)
		}
		_, err = pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("forbidden")}, options...)
		results = append(results, fmt.Sprint(err))
	}
	for _, service := range []string{"", "other"} {
		request := &health.HealthCheckRequest{Service: service}
		changes, err := health.NewHealthClient(conn).Watch(ctx, request)
		require.NoError(t, err)
		results = append(results, fmt.Sprint(changes.Recv()), fmt.Sprint(health.NewHealthClient(conn).Check(ctx, request)))
	}
	return append(results, fmt.Sprint(health.NewHealthClient(conn).List(ctx, &health.HealthListRequest{})))
}

func (g *gateway) jsonSession(t *testing.T) (results []any) {
	large := base64.StdEncoding.EncodeToString(make([]byte, 300_000))
	for _, r := range []httpRequest{
		{method: "GET", path: "/health"},
		{method: "GET", path: "/readyz"},
		{method: "GET", path: "/version"},
		{method: "GET", path: "/nothing"},
		{path: "/v3/kv/range", body: ownKeyRequest},
		{path: "/v3/auth/authenticate", body: loginRequest},
		{path: "/v3/kv/put", body: `{"key":"L2E=","value":"` + large + `"}`, token: "TOKEN"},
		{path: "/v3/kv/range", body: ownKeyRequest, token: "TOKEN"},
	} {
		results = append(results, g.send(t, r))
	}
	metrics := g.send(t, httpRequest{method: "GET", path: "/metrics", token: "TOKEN"})
	require.Contains(t, metrics.Messages, "etcd_server_has_leader 1\n")
	g.checkWatchSeesLaterPut(t)
	return results
}
