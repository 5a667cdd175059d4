//go:build e2e

package etcd

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// patroniTimeout limits a wait for Patroni, whose actions take several loops and a TTL of 30 s.
const patroniTimeout = 3 * time.Minute

// isolation is the command that runs Patroni as if on a machine of its own. PostgreSQL detaches from
// Patroni, so only the PID namespace makes it die with this command. The user namespace gives it a user
// ID other than root, with which it would refuse to run.
var isolation = []string{"unshare", "--map-user=65534", "--map-group=65534", "--pid", "--ipc", "--mount-proc", "--fork", "--kill-child"}

// patroniPrograms is an installation of Patroni and PostgreSQL.
type patroniPrograms struct {
	patroniDir  string
	postgresDir string
	env         []string
}

func installPatroni(t *testing.T) patroniPrograms {
	t.Helper()
	if _, err := harness.Output("", isolation[0], append(isolation[1:], "true")...); err != nil {
		harness.Skip(t, "this test needs unshare and the permission to create a user namespace: %v", err)
	}
	root, env := harness.Debian(t, "postgresql-"+postgresVersion, "postgresql-client-"+postgresVersion)
	return patroniPrograms{
		patroniDir:  harness.Pip(t, "patroni[etcd3]=="+patroniVersion, "psycopg2-binary==2.9.13"),
		postgresDir: filepath.Join(root, "usr", "lib", "postgresql", postgresVersion, "bin"),
		env:         append(env, "PATH="+os.Getenv("PATH"), "LC_ALL=C.UTF-8"),
	}
}

// databaseServer is one Patroni with its PostgreSQL.
type databaseServer struct {
	patroniPrograms
	t        *testing.T
	name     string
	dir      string
	port     int
	password string // of the superuser
	process  *harness.Process
}

// newDatabaseServer writes the configuration of the guide, with other addresses, paths and passwords.
func (p patroniPrograms) newDatabaseServer(t *testing.T, name, password string, l login) *databaseServer {
	t.Helper()
	ports, err := localcluster.FreePorts(2)
	require.NoError(t, err)
	s := &databaseServer{patroniPrograms: p, t: t, name: name, dir: harness.Dir(t), port: ports[0], password: password}
	config := substitute(t, codeBlock(t, readPage(t, "guides/patroni.md"), "yaml"),
		"pg0", name,
		"192.168.1.10:2379,192.168.1.11:2379,192.168.1.12:2379", strings.Join(l.addresses(), ","),
		"/etc/patroni/ca.crt", l.ca,
		"ARAKOON_PASSWORD", l.password,
		"192.168.1.20:5432", fmt.Sprint("127.0.0.1:", ports[0]),
		"192.168.1.20:8008", fmt.Sprint("127.0.0.1:", ports[1]),
		"/var/lib/postgresql/"+postgresVersion+"/demo", filepath.Join(s.dir, "data"),
		"/usr/lib/postgresql/"+postgresVersion+"/bin", p.postgresDir,
		"SUPERUSER_PASSWORD", password,
		"REPLICATION_PASSWORD", password)
	// These parameters keep all files of PostgreSQL in the test's directory.
	config += "  parameters: {unix_socket_directories: '', dynamic_shared_memory_type: mmap}\n"
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "patroni.yml"), []byte(config), 0o600))
	return s
}

func (s *databaseServer) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = s.dir
	cmd.Env = append([]string{"HOME=" + s.dir}, s.env...)
	return cmd
}

func (s *databaseServer) start() {
	s.t.Helper()
	args := append(isolation[1:], filepath.Join(s.patroniDir, "patroni"), "patroni.yml")
	s.process = harness.StartProcess(s.t, s.command(s.t.Context(), isolation[0], args...), filepath.Join(s.dir, "patroni.log"))
}

func (s *databaseServer) patronictl(args ...string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), patroniTimeout)
	defer cancel()
	out, err := s.command(ctx, filepath.Join(s.patroniDir, "patronictl"), append([]string{"-c", "patroni.yml"}, args...)...).CombinedOutput()
	require.NoError(s.t, err, "patronictl %v: %s", args, out)
	// patronictl exits with status 0 even if a server has not followed the request.
	require.Contains(s.t, string(out), "Success")
}

func (s *databaseServer) sql(statement string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), harness.Timeout)
	defer cancel()
	cmd := s.command(ctx, filepath.Join(s.postgresDir, "psql"), "--no-psqlrc", "--quiet", "--tuples-only", "--no-align",
		"--host=127.0.0.1", "--port="+strconv.Itoa(s.port), "--username=postgres", "--command="+statement)
	cmd.Env = append(cmd.Env, "PGPASSWORD="+s.password)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s on %s: %w: %s", statement, s.name, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

func (s *databaseServer) mustSQL(statement string) string {
	s.t.Helper()
	out, err := s.sql(statement)
	require.NoError(s.t, err)
	return out
}

// waitForSQL waits until a query returns want.
func (s *databaseServer) waitForSQL(query, want string) {
	s.t.Helper()
	require.NoError(s.t, s.process.Poll(s.t.Context(), patroniTimeout, func() error {
		got, err := s.sql(query)
		if err == nil && got != want {
			err = fmt.Errorf("%s on %s returns %q instead of %q", query, s.name, got, want)
		}
		if err != nil {
			time.Sleep(5 * harness.PollPause)
		}
		return err
	}))
}

func (s *databaseServer) waitUntilPrimary() {
	s.t.Helper()
	s.waitForSQL("SELECT pg_is_in_recovery()", "f")
}

// logged returns the matches of a pattern in Patroni's log.
func (s *databaseServer) logged(pattern *regexp.Regexp) []string {
	s.t.Helper()
	log, err := os.ReadFile(s.process.LogPath)
	require.NoError(s.t, err)
	return pattern.FindAllString(string(log), -1)
}

// waitForLog waits until the log has more than seen matches of a pattern, and returns their number.
func (s *databaseServer) waitForLog(pattern *regexp.Regexp, seen int) (count int) {
	s.t.Helper()
	require.NoError(s.t, s.process.Poll(s.t.Context(), patroniTimeout, func() error {
		count = len(s.logged(pattern))
		if count <= seen {
			return fmt.Errorf("%s has not logged %q", s.name, pattern)
		}
		return nil
	}))
	return count
}

// databaseCluster is a primary and a replica under the control of Patroni.
type databaseCluster struct {
	primary *databaseServer
	replica *databaseServer
	// rows is the number of rows that checkReplication has inserted.
	rows int
}

// bootstrap starts two servers, and waits until the second replicates the first.
func (p patroniPrograms) bootstrap(t *testing.T, l login) *databaseCluster {
	t.Helper()
	password := rand.Text()
	c := &databaseCluster{primary: p.newDatabaseServer(t, "pg0", password, l), replica: p.newDatabaseServer(t, "pg1", password, l)}
	c.primary.start()
	c.primary.waitForLog(leaderLoop, 0)
	c.primary.mustSQL("CREATE TABLE marks ()")
	c.replica.start()
	c.checkReplication()
	return c
}

// checkReplication inserts a row on the primary, and waits until the replica has all rows.
func (c *databaseCluster) checkReplication() {
	c.primary.t.Helper()
	c.primary.mustSQL("INSERT INTO marks DEFAULT VALUES")
	c.rows++
	c.replica.waitForSQL("SELECT pg_is_in_recovery(), count(*) FROM marks", fmt.Sprint("t|", c.rows))
}
