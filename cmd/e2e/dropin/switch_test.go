//go:build e2e

package dropin

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const switchPage = "docs/getting-started/switch-from-etcd.md"

var switchSteps = []string{"Step 1: Prepare the members", "Step 2: Exchange the binary", "Step 3: Check the cluster and its backup"}

func TestSwitchPageLeadsToArakoonAndBackWithAllWrites(t *testing.T) {
	r := newReplay(t)
	r.follow(switchSteps...)
	r.follow("Undo an accidental deletion")
	r.must(r.members[0], "root", "put app/size small")
	r.follow("Go back with all writes")
	r.requireEtcd("small")
}

func TestSwitchPageLeadsBackToTheFilesOfEtcd(t *testing.T) {
	r := newReplay(t)
	r.follow(switchSteps...)
	r.must(r.members[0], "root", "put app/size small")
	r.follow("Go back before the first write")
	r.requireEtcd("large")
}

// A replay runs the commands of switchPage on a cluster with TLS and users. It takes the place of systemd.
type replay struct {
	*securedSite
	page string
	// dir is the working directory of all commands. It also holds the backups, and one directory for each member.
	dir string
	// exports holds the export commands that have been replayed.
	exports string
	// instance is the instance that "arakoon backup changes" has listed.
	instance string
}

// newReplay starts etcd with the keys that the page shows.
func newReplay(t *testing.T) *replay {
	page, err := os.ReadFile(harness.FromRoot(t, switchPage))
	require.NoError(t, err)
	r := &replay{securedSite: newSecuredSite(t, etcdcluster.Current, 3, true), page: string(page), dir: harness.Dir(t)}
	for _, line := range []string{"del app/key", "put app/colour green", "put app/size large"} {
		r.must(r.members[0], "root", line)
	}

	links := map[string]string{
		"arakoon":  harness.Binary(t),
		"ca.crt":   r.ca + ".crt",
		"root.crt": r.certificates["root"] + ".crt",
		"root.key": r.certificates["root"] + ".key",
	}
	for _, m := range r.members {
		require.NoError(t, os.Mkdir(filepath.Join(r.dir, m.name), 0o755))
		links[m.name+"/etcd"] = etcdcluster.Binary(t)
		links[m.name+"/etcdctl"] = etcdcluster.Etcdctl(t)
		links[m.name+"/etcdutl"] = etcdcluster.Etcdutl(t)
	}
	for name, target := range links {
		require.NoError(t, os.Symlink(target, filepath.Join(r.dir, name)))
	}
	require.NoError(t, os.Mkdir(filepath.Join(r.dir, "backups"), 0o700))
	return r
}

var (
	consoleBlock = regexp.MustCompile("(?s)```console\n(.*?)```")
	promptLine   = regexp.MustCompile(`(?m)^(all|m0)\$ ((?:.*\\\n)*.*)\n`)
)

// follow runs the commands in the console blocks under each heading, up to the next heading.
func (r *replay) follow(headings ...string) {
	for _, heading := range headings {
		_, section, _ := strings.Cut(r.page, "# "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n#")
		blocks := consoleBlock.FindAllStringSubmatch(section, -1)
		require.NotEmpty(r.t, blocks, "%s has no commands under %q", switchPage, heading)
		for _, block := range blocks {
			outputs := promptLine.Split(block[1], -1)
			require.Empty(r.t, outputs[0], "a block under %q does not begin with a prompt", heading)
			for i, command := range promptLine.FindAllStringSubmatch(block[1], -1) {
				members := r.members
				if command[1] == "m0" {
					members = members[:1]
				}
				for _, m := range members {
					r.run(m, command[2], outputs[i+1])
				}
			}
		}
	}
}

// localize replaces the paths, addresses and placeholders of the page with those of a member.
func (r *replay) localize(m *member, text string) string {
	pairs := []string{
		"/usr/local/bin", filepath.Join(r.dir, m.name),
		"/etc/default/etcd", filepath.Join(r.dir, m.name, "variables"),
		"/var/lib/etcd", "'" + m.dir + "'",
		"/mnt/backups", filepath.Join(r.dir, "backups"),
		"-R etcd:", fmt.Sprint("-R ", os.Getuid()),
		"--name NAME", "--name " + m.name,
		"PEER_URL", m.peers,
		"undo 202", "undo " + r.instance,
	}
	for i, other := range r.members {
		host := fmt.Sprint("https://10.0.0.", i+1)
		pairs = append(pairs, host+":2379", other.clients, host+":2380", other.peers)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

var (
	// inspection matches the commands that change nothing. They are repeated until their output matches the page.
	inspection     = regexp.MustCompile(`^(arakoon (status|backup changes)|etcdctl (get|endpoint health))\b`)
	listedInstance = regexp.MustCompile(`Z +(\d+) .*deleted`)
)

// run runs one command of the page on a member, and requires the output that the page shows.
func (r *replay) run(m *member, line, want string) {
	r.t.Logf("%s$ %s", m.name, line)
	line = r.localize(m, line)
	switch {
	case line == "systemctl stop etcd":
		signalAndWait(syscall.SIGTERM, m)
	case line == "systemctl start --no-block etcd":
		variables, err := os.ReadFile(r.localize(m, "/etc/default/etcd"))
		require.NoError(r.t, err)
		m.env = append(m.env, strings.Fields(string(variables))...)
		launchAs(r.localize(m, "/usr/local/bin/etcd"), m)
	case strings.HasPrefix(line, "export "):
		r.exports += line + "\n"
	case inspection.MatchString(line):
		require.NoError(r.t, harness.Poll(r.t.Context(), timeout, func() error { return r.shell(m, line, want) }))
	default:
		require.NoError(r.t, r.shell(m, line, want))
	}
}

// shell runs a command once. It returns an error if the command fails, or if its output does not match want.
func (r *replay) shell(m *member, line, want string) error {
	ctx, cancel := context.WithTimeout(r.t.Context(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", r.exports+"exec "+line)
	cmd.Dir = r.dir
	cmd.Env = []string{"HOME=" + r.dir, "PATH=" + r.localize(m, "/usr/local/bin") + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", line, err, out)
	}
	got := string(out)
	want = r.localize(m, want)
	if strings.Contains(line, "endpoint health") { // the members respond in any order
		got = strings.Join(slices.Sorted(strings.Lines(got)), "")
		want = strings.Join(slices.Sorted(strings.Lines(want)), "")
	}
	if !matchesPage(got, want) {
		return fmt.Errorf("%s printed\n%sinstead of\n%s", line, got, want)
	}
	if listed := listedInstance.FindStringSubmatch(got); listed != nil {
		r.instance = listed[1]
	}
	return nil
}

// varying matches the parts of an output that differ between runs: times, instances, the master and the widths of columns.
var varying = regexp.MustCompile(`[-\d]{10}T[:.\d]+Z( +\d+)? *|instance \d+|m\d is master| +`)

// matchesPage reports whether an output matches the page, where "..." stands for any lines or for the rest of a line.
func matchesPage(got, want string) bool {
	pattern := regexp.QuoteMeta(varying.ReplaceAllString(want, " "))
	pattern = regexp.MustCompile(`(?m)^\\\.\\\.\\\.\n`).ReplaceAllLiteralString(pattern, `(?:.*\n)*`)
	pattern = strings.ReplaceAll(pattern, `\.\.\.`, `.*`)
	return regexp.MustCompile(`^` + pattern + `$`).MatchString(varying.ReplaceAllString(got, " "))
}

// requireEtcd requires that every member runs etcd, has the given value of app/size, and enforces the roles.
func (r *replay) requireEtcd(size string) {
	for _, m := range r.members {
		require.Equal(r.t, "app/size\n"+size, r.must(m, "root:rootpw", "get app/size"))
		require.Contains(r.t, m.log(), `"caller":"etcdserver/`)
		_, err := r.try(m, "app:apppw", "get app/size")
		require.ErrorContains(r.t, err, "permission denied")
	}
}
