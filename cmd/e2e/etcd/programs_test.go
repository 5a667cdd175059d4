//go:build e2e

package etcd

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// The versions of the third-party programs that the tests install.
const (
	patroniVersion    = "4.1.5"
	postgresVersion   = "15"
	etcd3gwVersion    = "2.8.0"
	jetcdVersion      = "0.8.6"
	rustClientVersion = "0.6.1"
	pythonEtcdVersion = "0.12.0"
	grpcioVersion     = "1.86.1"
	npmEtcd3Version   = "1.0.2" // the last version whose package includes its tests

	etcd3gwPackage = "etcd3gw==" + etcd3gwVersion
	jetcdArtifact  = "io.etcd:jetcd-core:" + jetcdVersion
)

func TestCompatibilityPageListsTheInstalledVersions(t *testing.T) {
	page := readPage(t, "reference/compatibility.md")
	for program, pinned := range map[string]string{
		"Patroni":        patroniVersion,
		"PostgreSQL":     postgresVersion,
		"etcd3gw":        etcd3gwVersion,
		"jetcd":          jetcdVersion,
		"etcd-client-py": rustClientVersion,
		"python-etcd3":   pythonEtcdVersion,
		"grpcio":         grpcioVersion,
		"etcd3":          npmEtcd3Version,
		"etcdctl":        version.Version,
	} {
		assert.True(t, strings.Contains(page, program+" "+pinned), "the page does not list %s %s", program, pinned)
	}
}

// login holds the settings with which a program connects. It never includes a client certificate.
type login struct {
	urls []string
	// ca is the path of the CA certificate, or empty for plaintext.
	ca string
	// user and password are empty if the cluster has no users.
	user     string
	password string
}

// plainLogin returns the settings for members without TLS and users, given as host:port.
func plainLogin(addresses []string) login {
	var l login
	for _, address := range addresses {
		l.urls = append(l.urls, "http://"+address)
	}
	return l
}

// addresses returns the host:port of each member.
func (l login) addresses() []string {
	var addresses []string
	for _, url := range l.urls {
		_, address, _ := strings.Cut(url, "://")
		addresses = append(addresses, address)
	}
	return addresses
}

// The method only returns the settings for one of the members.
func (l login) only(member int) login {
	l.urls = l.urls[member : member+1]
	return l
}

// environment returns the settings in the form that the programs in testdata/clients read. It omits
// the environment of the test, in which variables for proxies or CA certificates would override them.
func (l login) environment() []string {
	return []string{
		"PATH=" + os.Getenv("PATH"),
		"ETCD_URLS=" + strings.Join(l.urls, ","),
		"ETCD_CA=" + l.ca,
		"ETCD_USER=" + l.user,
		"ETCD_PASSWORD=" + l.password,
	}
}

// dial returns a Go client that is closed when the test ends.
func (l login) dial(t *testing.T) *clientv3.Client {
	t.Helper()
	config := clientv3.Config{Endpoints: l.urls, Username: l.user, Password: l.password, DialTimeout: harness.Timeout, Logger: zap.NewNop()}
	if l.ca != "" {
		var err error
		config.TLS, err = transport.TLSInfo{TrustedCAFile: l.ca}.ClientConfig()
		require.NoError(t, err)
	}
	client, err := clientv3.New(config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// security selects how clients connect to a cluster.
type security struct {
	tls bool
	// user may write the keys under prefix and no others. If it is empty, the cluster has no users.
	user   string
	prefix string
	// tokenTTL is the time after which an unused token expires, or 0 for the default.
	tokenTTL time.Duration
}

// login returns the settings for the etcd ports of c, with a new password.
func (s security) login(c *harness.Operator) login {
	l := login{urls: c.EtcdURLs(), ca: c.Config().TLS.CA, user: s.user}
	if s.user != "" {
		l.password = rand.Text()
	}
	return l
}

// deployArakoon starts a cluster from "arakoon init", with default timers.
func (s security) deployArakoon(t *testing.T) (*harness.Operator, login) {
	t.Helper()
	c := s.configureArakoon(t)
	c.StartNodes(c.Names()...)
	return c, s.addUsers(t, c)
}

// configureArakoon runs "arakoon init", and starts no node.
func (s security) configureArakoon(t *testing.T) *harness.Operator {
	t.Helper()
	c := harness.NewEtcdCluster(t, harness.EtcdOptions{Plaintext: !s.tls})
	if s.tokenTTL != 0 {
		setting := localcluster.Setting{Key: "etcd_auth_token_ttl", Value: fmt.Sprint(s.tokenTTL.Seconds())}
		require.NoError(t, harness.SetGlobal(c.Cluster, setting))
	}
	return c
}

// addUsers waits until a new cluster is healthy, and adds the administrator and the user, if s has one.
func (s security) addUsers(t *testing.T, c *harness.Operator) login {
	t.Helper()
	c.WaitHealthy()
	l := s.login(c)
	if s.user == "" {
		return l
	}
	if !s.tls {
		// Without certificates, the commands identify the administrator by the token in this file.
		t.Setenv("ARAKOON_TOKEN_FILE", filepath.Join(c.Dir(), "admin.token"))
	}
	c.MustRun("user", "add", "admin")
	s.addArakoonUser(c, l)
	return l
}

func (s security) addArakoonUser(c *harness.Operator, l login) {
	c.AddPasswordUser(s.user, l.password, "write", s.prefix)
}

// deployEtcd starts the real etcd with its default timers, on the etcd ports and with a certificate of
// c, whose nodes must not be running. For restore, see [etcdcluster.Options].
func (s security) deployEtcd(t *testing.T, c *harness.Operator, l login, restore []string) *etcdcluster.Cluster {
	t.Helper()
	opts := etcdcluster.Options{Restore: restore}
	for _, node := range c.Config().Nodes {
		opts.ClientPorts = append(opts.ClientPorts, node.EtcdPort)
	}
	if s.tls {
		node := c.Config().Nodes[0]
		opts.TLS = &etcdcluster.TLS{CA: l.ca, Cert: node.TLSCert, Key: node.TLSKey, ServerOnly: true}
	}
	if s.tokenTTL != 0 {
		// Use extends only tokens of etcd's default type.
		opts.Flags = []string{fmt.Sprint("--auth-token-ttl=", s.tokenTTL.Seconds())}
	} else if s.user != "" {
		opts.Flags = []string{etcdcluster.SignedTokens(t)}
	}
	members := etcdcluster.Start(t, opts)
	if s.user == "" || restore != nil { // a snapshot has the users
		return members
	}
	for _, args := range [][]string{
		{"user", "add", "root:" + l.password},
		{"user", "grant-role", "root", "root"},
		{"role", "add", s.user},
		{"role", "grant-permission", s.user, "--prefix", "readwrite", s.prefix},
		{"user", "add", s.user + ":" + l.password},
		{"user", "grant-role", s.user, s.user},
		{"auth", "enable"},
	} {
		l.etcdctl(t, args...)
	}
	return members
}

// etcdctl runs a command on the first member, without the user and the password of l.
func (l login) etcdctl(t *testing.T, args ...string) {
	t.Helper()
	options := []string{"--endpoints", l.urls[0], "--command-timeout", harness.Timeout.String()}
	if l.ca != "" {
		options = append(options, "--cacert", l.ca)
	}
	_, err := harness.Output("", etcdcluster.Etcdctl(t), append(options, args...)...)
	require.NoError(t, err)
}

// onBothStores runs test on a new cluster of the real etcd, except with -short, and on one of Arakoon.
func (s security) onBothStores(t *testing.T, test func(*testing.T, login)) {
	if !testing.Short() {
		t.Run(realEtcd.name, func(t *testing.T) {
			c := harness.NewEtcdCluster(t, harness.EtcdOptions{Plaintext: !s.tls})
			l := s.login(c)
			s.deployEtcd(t, c, l, nil)
			test(t, l)
		})
	}
	t.Run(arakoon.name, func(t *testing.T) {
		_, l := s.deployArakoon(t)
		test(t, l)
	})
}

// readPage returns a document. Its name is relative to the docs directory.
func readPage(t *testing.T, name string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(harness.Root(t), "docs", name))
	require.NoError(t, err)
	return string(page)
}

// codeBlock returns the only code block of a page in the given language.
func codeBlock(t *testing.T, page, language string) string {
	t.Helper()
	blocks := regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllStringSubmatch(page, -1)
	require.Len(t, blocks, 1, "code blocks in %s", language)
	return blocks[0][1]
}

// substitute replaces each first string of a pair, which must occur in text, with the second.
func substitute(t *testing.T, text string, pairs ...string) string {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		require.Contains(t, text, pairs[i])
	}
	return strings.NewReplacer(pairs...).Replace(text)
}
