//go:build e2e

package security

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

const (
	// calledNode is the node under test, and callingNode connects to its messaging port.
	calledNode  = "arakoon_0"
	callingNode = "arakoon_1"
	// tlsTimeout is the timeout of the commands, and the longest wait for a log line.
	tlsTimeout = 10 * time.Second
)

// Exit statuses of the arakoon command.
const (
	exitNotFound = 3
	exitDenied   = 7
)

// TestTLSMisconfigurationIsRejectedAndExplained checks that a caller is served or refused promptly,
// and that both sides name the mistake. The caller is "arakoon get" on the client port, "arakoon
// node health" on the admin port, and a second node on the messaging port.
//
// Each case has its own node, because a node logs each cause only once per minute, and loads a bad
// certificate only when it starts.
func TestTLSMisconfigurationIsRejectedAndExplained(t *testing.T) {
	for _, c := range tlsCases() {
		t.Run(c.name(), func(t *testing.T) {
			f := newTLSFixture(t, c)
			require.NoError(t, f.cluster.Start(calledNode))
			if c.port == messagingPort {
				f.checkCallingNode()
			} else {
				f.checkCommand()
			}
			f.checkCalledNode()
		})
	}
}

// tlsFixture holds the files and processes of one case.
type tlsFixture struct {
	tlsCase
	t *testing.T
	// cluster has the configuration file of the called node, and callerConfig is the path of the
	// caller's.
	cluster      *localcluster.Cluster
	callerConfig string
	ca           *authority.Authority
}

// newTLSFixture configures a cluster as "arakoon tls init" does, and then applies the mode and the
// mistake of the case.
func newTLSFixture(t *testing.T, c tlsCase) *tlsFixture {
	opts := localcluster.Options{Nodes: 1, TLS: true}
	caller := authority.Subject{Name: tlssetup.FirstUser}
	if c.port == messagingPort {
		opts.Nodes = 2
		caller = authority.Subject{Name: callingNode, Node: true}
	}
	cluster := harness.NewCluster(t, opts)
	ca, err := cluster.Authority()
	require.NoError(t, err)
	f := &tlsFixture{tlsCase: c, t: t, cluster: cluster, callerConfig: filepath.Join(cluster.Dir(), "caller.ini"), ca: ca}

	f.reissue(authority.Subject{Name: calledNode, Node: true}, c.node)
	f.reissue(caller, c.caller)
	require.NoError(t, cluster.Edit(func(original string) string {
		require.NoError(t, os.WriteFile(f.callerConfig, []byte(f.configOfCaller(original, caller.Name)), 0o644))
		return f.configOfNode(original)
	}))
	return f
}

// reissue replaces the certificate of holder with a certificate that has the mistake.
func (f *tlsFixture) reissue(holder authority.Subject, m mistake) {
	issuer := f.ca
	subject := holder
	notAfter := f.ca.End()
	switch m {
	case expired:
		notAfter = time.Now().Add(-time.Hour)
	case wrongCA:
		var err error
		issuer, err = authority.Create(filepath.Join(f.cluster.Dir(), "other-ca"), notAfter)
		require.NoError(f.t, err)
	case wrongName:
		subject.Name = "other"
	case userCertificate:
		subject.Node = false
	case missingCertificate, usesPlaintext, usesTLS:
		// These mistakes are in the configuration file.
	}
	require.NoError(f.t, issuer.IssueUntil(subject, notAfter))
	require.NoError(f.t, os.Rename(issuer.CertPath(subject.Name), f.ca.CertPath(holder.Name)))
	require.NoError(f.t, os.Rename(issuer.KeyPath(subject.Name), f.ca.KeyPath(holder.Name)))
}

func (f *tlsFixture) configOfNode(original string) string {
	switch f.mode {
	case modePlaintext:
		return deleteLines(original, "tls_.*")
	case modeServer:
		return deleteLines(original, "tls_service_validate_peer.*")
	default:
		return strings.Replace(original, "[global]\n", "[global]\ntls_admin_validate_peer = true\n", 1)
	}
}

func (f *tlsFixture) configOfCaller(original, name string) string {
	switch f.caller {
	case usesTLS:
		return original
	case usesPlaintext:
		return deleteLines(original, "tls_.*")
	case missingCertificate:
		return deleteLines(f.configOfNode(original), `tls_.*/`+name+`\.(crt|key)`)
	default:
		return f.configOfNode(original)
	}
}

func deleteLines(text, expr string) string {
	return regexp.MustCompile(`(?m)^`+expr+`\n`).ReplaceAllString(text, "")
}

// checkCommand runs a command against the client port or the admin port.
func (f *tlsFixture) checkCommand() {
	binary := harness.Binary(f.t)
	f.waitForLog(calledNode, "this node is master")
	if f.caller == wrongName {
		// The caller's name matters only once the cluster has a user. That user needs a new
		// certificate, because the usual one has the mistake.
		const owner = "owner"
		require.NoError(f.t, f.ca.IssueUntil(authority.Subject{Name: owner}, f.ca.End()))
		_, err := harness.Output("", binary, "user", "add", owner, "--config", f.cluster.ConfigPath(), "--tls-cert", f.ca.CertPath(owner))
		require.NoError(f.t, err)
	}

	args, wantStatus := []string{"get", "absent"}, exitNotFound
	if f.port == adminPort {
		args, wantStatus = []string{"node", "health", calledNode, "--level", "local"}, 0
	}
	if !f.served {
		wantStatus = exitDenied
	}
	cmd := exec.CommandContext(f.t.Context(), binary, append(args, "--config", f.callerConfig, "--timeout", tlsTimeout.String())...)
	start := time.Now()
	out, err := cmd.CombinedOutput()
	elapsed := time.Since(start)
	output := strings.Join(strings.Fields(string(out)), " ")
	f.t.Logf("caller: %s", output)
	assert.Equal(f.t, wantStatus, cmd.ProcessState.ExitCode(), "exit status (error: %v)", err)
	assert.LessOrEqual(f.t, elapsed, tlsTimeout/2, "the command must not wait for its timeout")
	assert.Regexp(f.t, compilePattern(f.callerOutput), output)
}

// checkCallingNode starts a second node, which connects to the messaging port.
func (f *tlsFixture) checkCallingNode() {
	const connected = "connected to a peer"
	f.waitForLog(calledNode, "node started")
	f.cluster.UseConfig(callingNode, f.callerConfig)
	require.NoError(f.t, f.cluster.Start(callingNode))
	switch {
	case f.served:
		f.t.Logf("caller: %s", f.waitForLog(callingNode, connected))
	case f.caller == missingCertificate:
		f.t.Logf("caller: %s", f.waitForLog(callingNode, f.callerOutput))
	default:
		// The called node dials too. The first pattern excludes the lines about that direction.
		f.t.Logf("caller: %s", f.waitForLog(callingNode, "cannot connect to a peer", f.callerOutput))
		assert.Empty(f.t, f.findInLog(calledNode, connected))
		assert.Empty(f.t, f.findInLog(callingNode, connected))
	}
}

// checkCalledNode checks the called node's log lines about the caller.
func (f *tlsFixture) checkCalledNode() {
	switch {
	case f.nodeLog == "":
		assert.Empty(f.t, f.findInLog(calledNode, "refused a"))
		assert.Empty(f.t, f.findInLog(calledNode, "ignored a client certificate"))
	case strings.HasPrefix(f.nodeLog, "refused a peer"):
		// These lines name no port, because peers use only one.
		f.t.Logf("node: %s", f.waitForLog(calledNode, f.nodeLog))
	default:
		f.t.Logf("node: %s", f.waitForLog(calledNode, f.nodeLog, f.port+" port"))
	}
}

// waitForLog waits until findInLog finds a line, and returns it.
func (f *tlsFixture) waitForLog(node string, patterns ...string) (line string) {
	f.t.Helper()
	require.NoError(f.t, harness.Poll(f.t.Context(), tlsTimeout, func() error {
		line = f.findInLog(node, patterns...)
		if line == "" {
			return fmt.Errorf("%s has logged no line that matches %q", node, patterns)
		}
		return nil
	}))
	return line
}

// findInLog returns the first line of a node's log or output that matches all patterns, or "" if
// there is none.
func (f *tlsFixture) findInLog(node string, patterns ...string) string {
	for _, path := range []string{f.cluster.LogPath(node), f.cluster.OutputPath(node)} {
		// A node that has just started has no log file yet.
		text, _ := os.ReadFile(path)
		for raw := range strings.Lines(string(text)) {
			line := formatLogLine(strings.TrimSpace(raw))
			differs := func(pattern string) bool { return !compilePattern(pattern).MatchString(line) }
			if !slices.ContainsFunc(patterns, differs) {
				return line
			}
		}
	}
	return ""
}

// formatLogLine converts a JSON log line to text, without the fields that vary between runs. It
// returns other lines unchanged.
func formatLogLine(line string) string {
	var entry struct{ Msg, Port, User, Detail, Reason, Next string }
	if json.Unmarshal([]byte(line), &entry) != nil {
		return line
	}
	text := entry.Msg
	add := func(format, value string) {
		if value != "" {
			text += fmt.Sprintf(format, value)
		}
	}
	add(" (user %s)", entry.User)
	add(" (%s)", entry.Detail)
	add(" (%s)", entry.Reason)
	add(". Next: %s", entry.Next)
	add(" [%s port]", entry.Port)
	return text
}

// compilePattern compiles a literal text in which * matches anything.
func compilePattern(pattern string) *regexp.Regexp {
	return regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*"))
}
