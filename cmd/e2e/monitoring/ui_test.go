//go:build e2e && linux

package monitoring

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// TestUI opens the pages of a cluster with TLS and users through "arakoon status --web". The browser has no
// certificate of its own. The subtests share the cluster and the browser.
func TestUI(t *testing.T) {
	harness.RequireRoot(t, "acting as another local user")
	harness.RequireTools(t, "chromium", "curl")
	c := startUICluster(t)
	b := startBrowser(t)
	b.resize(t, wideLight)
	dir := t.ArtifactDir()

	t.Run("the admin reaches a key of each key space", func(t *testing.T) {
		ui := startUI(t, c)
		require.Contains(t, ui.signIn(t, b), "as seen by "+c.Master())
		b.log = nil
		require.Contains(t, b.click(t, "Keys"), "secrets/")
		b.click(t, "app/")
		capture(t, b, dir, "status-keys.png")
		require.Contains(t, b.click(t, "settings/", "colour"), "green")

		page := b.click(t, "etcd keys", "app/", "leader")
		require.Contains(t, page, leaderValue)
		require.Regexp(t, `modified\s+at revision 5\s+created\s+at revision 4\s+version\s+2\s+lease\s+694d9b2c1f0a7e03 · granted with a TTL of 3600 s`, page)
		capture(t, b, dir, "status-key.png")

		require.NoError(t, ui.Signal(os.Interrupt))
		<-ui.Exited()
		require.NoFileExists(t, ui.file.Path)
	})

	t.Run("a restricted user sees no other keys", func(t *testing.T) {
		certificate := filepath.Join(filepath.Dir(c.Config().TLS.CA), "alice.crt")
		startUI(t, c, "--tls-cert", certificate).signIn(t, b)
		var home string
		b.await(t, "location.href", &home)
		b.click(t, "Keys")
		for space, link := range map[string]string{"native": "colour", "etcd": "flag"} {
			for _, step := range []string{space + " keys", "app/", "settings/", link} {
				require.NotRegexp(t, `secret|orders|leader|motd`, b.click(t, step), step)
			}
			for _, forbidden := range []string{"keys?prefix=secrets/", "key?key=secrets/database", "key?key=secrets/database&download"} {
				b.open(t, home+forbidden+"&space="+space, wideLight)
				require.NotContains(t, b.awaitText(t, "alice lacks the role read"), secretValue)
			}
		}
	})

	t.Run("another local user is refused", func(t *testing.T) {
		ui := startUI(t, c)
		commandLine, err := asNobody("cat", fmt.Sprintf("/proc/%d/cmdline", ui.PID()))
		require.NoError(t, err)
		require.NotContains(t, commandLine+ui.file.String(), ui.link.Query().Get("token"))
		out, err := asNobody("cat", ui.file.Path)
		require.Error(t, err)
		require.Contains(t, out, "Permission denied")

		ui.signIn(t, b)
		var home string
		b.await(t, "location.href", &home)
		// The user has since seen the used link and the address bar.
		for _, address := range []string{"http://" + ui.link.Host + "/", "http://" + ui.link.Host + "/sign-in", ui.link.String(), home, home + "keys"} {
			out, err := asNobody("curl", "--silent", "--noproxy", "*", "--output", "/dev/null", "--write-out", "%{http_code}", address)
			require.NoError(t, err, out)
			require.Equal(t, "403", out, address)
		}
	})

	t.Run("a page of another origin is refused", func(t *testing.T) {
		startUI(t, c).signIn(t, b)
		var home string
		b.await(t, "location.href", &home)
		var cookies atomic.Int32
		other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			cookies.Add(int32(len(r.Cookies())))
			fmt.Fprintf(w, `<!DOCTYPE html><a href="%skey?key=secrets/database">secret</a>`, home)
		}))
		defer other.Close()
		// Another port of 127.0.0.1 is the same site, so the browser sends the cookie to the proxy.
		for _, origin := range []string{other.URL, strings.Replace(other.URL, "127.0.0.1", "localhost", 1)} {
			b.open(t, origin, wideLight)
			var outcome string
			b.await(t, `fetch(document.links[0].href, {credentials: "include"}).then(r => r.text(), () => "blocked")`, &outcome)
			require.Equal(t, "blocked", outcome)
			require.Equal(t, "This proxy refuses requests from other web pages.", b.click(t, "secret"))
		}
		require.Zero(t, cookies.Load(), "cookies received by a server on another port")
	})

	t.Run("another node stands in for a failed one", func(t *testing.T) {
		master := c.Master()
		follower := slices.DeleteFunc(c.Names(), func(name string) bool { return name == master })[0]
		require.Contains(t, startUI(t, c, follower).signIn(t, b), "as seen by "+follower)
		require.Contains(t, b.click(t, master), "as seen by "+master)
		c.KillNodes(master)
		b.awaitText(t, "because the chosen node is not available")
		require.Regexp(t, "(?i)master changed|this node is master", b.awaitText(t, master+" has been down"))
		b.log = nil
		b.click(t, "Keys", "app/")
		checkPage(t, b, dir, "failover", wideLight, b.measure(t))
	})
}

const (
	secretValue = "correct horse"
	leaderValue = "{\n  \"holder\": \"worker-7\",\n  \"address\": \"10.0.4.17:8080\"\n}"
)

// startUICluster starts a cluster with keys in both key spaces, and with the user alice, who can
// read only app/settings/.
func startUICluster(t *testing.T) *harness.Operator {
	c := harness.NewOperator(t, localcluster.Options{Dir: filepath.Join(harness.Dir(t), "ricky"), TLS: true, Etcd: true})
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	c.MustRun("feature", "enable", "revisions")
	c.MustRun("user", "add", "admin")
	c.MustRun("user", "add", "alice")
	c.MustRun("role", "grant", "alice", "read", "app/settings/")
	c.MustRun("tls", "issue", "alice")

	const lease = 0x694d9b2c1f0a7e03
	c.CallEtcd("grant", func(ctx context.Context, etcd harness.EtcdClient) error {
		_, err := etcd.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: lease, TTL: 3600})
		return err
	})
	for _, put := range []*pb.PutRequest{
		{Key: []byte("secrets/database"), Value: []byte(secretValue)},
		{Key: []byte("app/settings/flag"), Value: []byte("on")},
		{Key: []byte("app/leader")},
		{Key: []byte("app/leader"), Value: []byte(leaderValue), Lease: lease},
	} {
		c.CallEtcd("put", func(ctx context.Context, etcd harness.EtcdClient) error {
			_, err := etcd.Put(ctx, put)
			return err
		})
	}
	for key, value := range map[string]string{
		"secrets/database": secretValue, "app/settings/colour": "green", "app/orders/0001": "open",
		"app/motd": "Maintenance on Sunday at 02:00 UTC", "app/limits": `{"connections": 200, "requests_per_second": 5000}`,
	} {
		c.MustRun("set", key, value)
	}
	// The pages show local state, so every node must have the keys.
	_, err := c.WaitEqual(t.Context())
	require.NoError(t, err)
	return c
}

// uiProcess is a running "arakoon status --web".
type uiProcess struct {
	*harness.Process
	link *url.URL // the link that it has printed
	file *url.URL // the argument with which it has started a browser
}

// startUI runs "arakoon status --web" with a stand-in for the browser, which records its arguments.
func startUI(t *testing.T, c *harness.Operator, args ...string) *uiProcess {
	cmd := exec.Command(c.Binary, append([]string{"ui", "--config", c.ConfigPath()}, args...)...)
	// The permissions of the file itself, and not those of the directory, must keep other users
	// from reading it.
	temp, err := os.MkdirTemp("", "arakoon-e2e-ui-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(temp) })
	require.NoError(t, os.Chmod(temp, 0o755))
	browser := filepath.Join(temp, "browser")
	require.NoError(t, os.WriteFile(browser, []byte(`echo "$@" > "$0.arguments"`), 0o600))
	cmd.Env = append(os.Environ(), "BROWSER=sh "+browser, "TMPDIR="+temp)
	ui := &uiProcess{Process: harness.StartProcess(t, cmd, filepath.Join(harness.Dir(t), "ui.log"))}
	ui.link = ui.awaitURL(t, ui.LogPath)
	ui.file = ui.awaitURL(t, browser+".arguments")
	return ui
}

var urlLine = regexp.MustCompile(`(\S+://\S+)\n`)

// awaitURL waits until a line of a file ends with a URL, and returns that URL.
func (ui *uiProcess) awaitURL(t *testing.T, path string) (found *url.URL) {
	require.NoError(t, ui.Poll(t.Context(), harness.Timeout, func() (err error) {
		text, _ := os.ReadFile(path) // the file may not exist yet
		match := urlLine.FindSubmatch(text)
		if match == nil {
			return fmt.Errorf("no URL in %s: %q", path, text)
		}
		found, err = url.Parse(string(match[1]))
		return err
	}))
	return found
}

// signIn opens the link that "arakoon status --web" has passed to the browser, and returns the text of the
// status page.
func (ui *uiProcess) signIn(t *testing.T, b *browser) string {
	b.call(t, "Page.navigate", object{"url": ui.file.String()}, nil)
	b.await(t, fmt.Sprintf("location.host == %q", ui.link.Host), nil)
	return b.awaitText(t, "Fault tolerance")
}

// capture checks the current page in a narrow and a wide window, and saves a screenshot for the
// documents.
func capture(t *testing.T, b *browser, dir, name string) {
	var size layout
	for _, w := range []window{narrowDark, wideLight} {
		b.resize(t, w)
		size = b.measure(t)
		checkPage(t, b, dir, strings.TrimSuffix(name, ".png"), w, size)
	}
	saveImage(t, dir, name, b.screenshot(t, 0, size.Width, size.ContentHeight))
}

// asNobody runs a program as an unprivileged user, and returns its combined output.
func asNobody(program string, args ...string) (string, error) {
	const nobody = 65534
	cmd := exec.Command(program, args...)
	cmd.Dir = "/"
	cmd.Env = []string{"LC_ALL=C"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	out, err := cmd.CombinedOutput()
	return string(out), err
}
