//go:build e2e

package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// timeout limits every request and wait. It only decides how soon a broken test fails, and must
// cover the start of Kubernetes on a busy machine.
const timeout = 3 * time.Minute

// controllerNames lists the programs that elect a leader. Each uses a Lease with its name.
var controllerNames = []string{"kube-controller-manager", "kube-scheduler"}

// advertisedAddress returns an address for API server i to publish. Kubernetes refuses loopback
// addresses here, and only the pods of a real kubelet connect to this one.
func advertisedAddress(i int) string { return fmt.Sprint("192.0.2.", i+1) }

// controlPlane runs the programs of Kubernetes as a kubelet would run kubeadm's static pods. Only
// the test's goroutine may call its methods.
type controlPlane struct {
	t           *testing.T
	guide       *guide
	servers     []*apiServer
	serverFlags []string
	controllers map[string]*harness.Process
	// starts counts the processes that have been started, to give each its own log.
	starts int
}

type apiServer struct {
	api
	port    int
	process *harness.Process
}

// startControlPlane starts API servers, and waits until they are ready. It starts no controllers.
func startControlPlane(t *testing.T, g *guide, servers int, flags ...string) *controlPlane {
	t.Helper()
	g.shell(`kubeadm init phase certs all --config kubeadm.yaml
		kubeadm init phase kubeconfig all --config kubeadm.yaml --kubeconfig-dir "$PWD"
		kubeadm init phase control-plane all --config kubeadm.yaml --dry-run`)
	c := &controlPlane{t: t, guide: g, serverFlags: flags, controllers: map[string]*harness.Process{}}
	client := c.adminClient()
	ports, err := localcluster.FreePorts(servers)
	require.NoError(t, err)
	for _, port := range ports {
		c.servers = append(c.servers, &apiServer{api: api{url: fmt.Sprint("https://127.0.0.1:", port), client: client}, port: port})
	}
	c.setServer("super-admin.conf", c.servers[0])
	c.setServer("controller-manager.conf", c.servers[0])
	c.setServer("scheduler.conf", c.servers[servers-1])
	for i := range c.servers {
		c.startServer(i)
	}
	return c
}

func (c *controlPlane) readFile(path string) []byte {
	c.t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(c.t, err)
	return text
}

// adminClient returns a client that authenticates with the certificate in super-admin.conf.
func (c *controlPlane) adminClient() *http.Client {
	c.t.Helper()
	var kubeconfig struct {
		Users []struct{ User map[string]string }
	}
	require.NoError(c.t, yaml.Unmarshal(c.readFile(c.guide.path("super-admin.conf")), &kubeconfig))
	field := func(name string) []byte {
		value, err := base64.StdEncoding.DecodeString(kubeconfig.Users[0].User[name])
		require.NoError(c.t, err)
		return value
	}
	certificate, err := tls.X509KeyPair(field("client-certificate-data"), field("client-key-data"))
	require.NoError(c.t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{certificate}}
	config.RootCAs.AppendCertsFromPEM(c.readFile(c.guide.path("pki", "ca.crt")))
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config, MaxIdleConnsPerHost: 16}}
	c.t.Cleanup(client.CloseIdleConnections)
	return client
}

// setServer points a kubeconfig file at an API server.
func (c *controlPlane) setServer(kubeconfig string, server *apiServer) {
	c.t.Helper()
	path := c.guide.path(kubeconfig)
	text := regexp.MustCompile(`server: \S+`).ReplaceAll(c.readFile(path), []byte("server: "+server.url))
	require.NoError(c.t, os.WriteFile(path, text, 0o600))
}

// start runs the command in kubeadm's manifest for a program, with additional flags.
func (c *controlPlane) start(name string, flags ...string) *harness.Process {
	c.t.Helper()
	var pod struct {
		Spec struct{ Containers []struct{ Command []string } }
	}
	manifest := strings.ReplaceAll(string(c.readFile(c.guide.path(name+".yaml"))), "/etc/kubernetes", c.guide.dir)
	require.NoError(c.t, yaml.Unmarshal([]byte(manifest), &pod))
	path := program(c.t, name)
	if name == "kube-apiserver" {
		path = apiServerProgram(c.t)
	}
	cmd := exec.Command(path, slices.Concat(pod.Spec.Containers[0].Command[1:], flags)...)
	c.starts++
	return harness.StartProcess(c.t, cmd, c.guide.path(fmt.Sprintf("%s-%d.log", name, c.starts)))
}

// waitFor fails the test unless check succeeds before the timeout and before the process exits.
func (c *controlPlane) waitFor(process *harness.Process, condition string, check func(context.Context) error) {
	c.t.Helper()
	err := process.Poll(c.t.Context(), timeout, func() error {
		err := check(c.t.Context())
		if err != nil {
			time.Sleep(harness.PollPause)
		}
		return err
	})
	require.NoError(c.t, err, "waiting for %s", condition)
}

func (c *controlPlane) startServer(i int) {
	c.t.Helper()
	s := c.servers[i]
	flags := []string{"--bind-address=127.0.0.1", fmt.Sprint("--secure-port=", s.port), "--advertise-address=" + advertisedAddress(i)}
	s.process = c.start("kube-apiserver", append(flags, c.serverFlags...)...)
	c.waitReady(s)
}

func (c *controlPlane) waitReady(s *apiServer) {
	c.t.Helper()
	c.waitFor(s.process, "an API server to be ready", func(ctx context.Context) error {
		return s.call(ctx, http.MethodGet, "/readyz", "", nil)
	})
}

func (c *controlPlane) create(path, body string) {
	c.t.Helper()
	require.NoError(c.t, c.servers[0].create(c.t.Context(), path, body))
}

// createNamespace creates a namespace and returns its path.
func (c *controlPlane) createNamespace(name string) string {
	c.t.Helper()
	c.create("/api/v1/namespaces", named(name))
	return "/api/v1/namespaces/" + name
}

const node = `{"metadata": {"name": "node"}, "status": {"allocatable": {"cpu": "8", "memory": "8Gi", "pods": "110"}}}`

// startControllers starts the controllers, and creates a Node for them to place pods on.
func (c *controlPlane) startControllers() {
	c.t.Helper()
	c.create("/api/v1/nodes", node)
	for _, name := range controllerNames {
		c.startController(name)
	}
}

func (c *controlPlane) startController(name string) {
	c.t.Helper()
	flags := []string{"--secure-port=0"}
	if name == "kube-controller-manager" {
		// The Node has no kubelet, so this controller would declare it dead.
		flags = append(flags, "--controllers=-node-lifecycle-controller")
	}
	c.controllers[name] = c.start(name, flags...)
}

const deployment = `{"metadata": {"name": "web"}, "spec": {"replicas": 3, "selector": {"matchLabels": {"app": "web"}}, "template": {
	"metadata": {"labels": {"app": "web"}},
	"spec": {"tolerations": [{"operator": "Exists"}], "containers": [{"name": "web", "image": "none"}]}}}}`

// deploy creates a Deployment in a new namespace, and waits until its pods are assigned to the
// Node. That takes working watches and updates in both controllers.
func (c *controlPlane) deploy(namespace string) {
	c.t.Helper()
	pods := c.createNamespace(namespace) + "/pods"
	c.create("/apis/apps/v1/namespaces/"+namespace+"/deployments", deployment)
	c.waitFor(c.controllers["kube-controller-manager"], "pods to be scheduled", func(ctx context.Context) error {
		list, err := c.servers[0].get(ctx, pods)
		if err != nil {
			return err
		}
		scheduled := slices.DeleteFunc(list.Items, func(pod object) bool { return pod.Spec.NodeName == "" })
		if len(scheduled) != 3 {
			return fmt.Errorf("%d of 3 pods are scheduled", len(scheduled))
		}
		return nil
	})
}

// term identifies one period in which a process is the leader.
type term struct {
	holder      string
	transitions int
}

// waitRenewed waits until a controller renews its Lease, and returns its term. It returns an error if
// the controller exits, which it does when it loses the leadership.
func (c *controlPlane) waitRenewed(name string) (term, error) {
	var lease object
	since := time.Now()
	err := c.controllers[name].Poll(c.t.Context(), timeout, func() (err error) {
		time.Sleep(harness.PollPause)
		ctx, cancel := context.WithTimeout(c.t.Context(), harness.RequestTimeout)
		defer cancel()
		lease, err = c.servers[0].get(ctx, "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"+name)
		if err == nil && lease.Spec.RenewTime.Before(since) {
			return fmt.Errorf("%s last renewed its Lease at %v", name, lease.Spec.RenewTime)
		}
		return err
	})
	return term{holder: lease.Spec.HolderIdentity, transitions: lease.Spec.LeaseTransitions}, err
}

// leaders waits until both controllers have renewed their Lease, and returns their terms.
func (c *controlPlane) leaders() map[string]term {
	c.t.Helper()
	terms := map[string]term{}
	for _, name := range controllerNames {
		current, err := c.waitRenewed(name)
		require.NoError(c.t, err)
		require.NotEmpty(c.t, current.holder)
		terms[name] = current
	}
	return terms
}

// storeErrors matches the log lines of an API server that cannot fill a cache, has had to fill one
// again, or lacks a role.
var storeErrors = regexp.MustCompile(`.*(cacher \(|Terminating all watchers|etcdserver: permission denied).*`)

func (c *controlPlane) requireNoStoreErrors() {
	c.t.Helper()
	for _, s := range c.servers {
		require.NoError(c.t, s.process.Running())
		require.Empty(c.t, storeErrors.FindAllString(string(c.readFile(s.process.LogPath)), 5), "in %s", s.process.LogPath)
	}
}
