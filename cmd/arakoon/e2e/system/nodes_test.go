//go:build outside

package system

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// Disks are replaced one after the other, each time when the node before is well. That is when
// it votes again, so the cluster outlives all of its disks. Two at once are too many.
func TestRollingReplacement(t *testing.T) {
	p := begin(t, 3)
	for _, name := range p.Names() {
		p.lose("*", name)
		p.well(name)
	}
	require.Equal(t, "1\n", p.ok("get", "a"))

	p.lose("*", p.Names()[:2]...)
	p.eventually(20*time.Second, "status names the way out of a lost majority", func() string {
		out, _ := p.run("status")
		if strings.Contains(out, "2 are needed") {
			return ""
		}
		return out
	})
}

// lose kills nodes, removes the files of a pattern, and starts the nodes again.
func (p *trial) lose(pattern string, names ...string) {
	for _, name := range names {
		require.NoError(p, p.Kill(name))
		sh(p.T, "sh", "-c", "cd "+p.home(name)+" && rm -r "+pattern)
	}
	for _, name := range names {
		require.NoError(p, p.Start(name))
	}
}

// well waits until a node says that it is.
func (p *trial) well(name string) {
	p.Helper()
	p.eventually(time.Minute, name+" is well again", func() string {
		if said, code := p.run("node", "health", name); code != 0 {
			return said
		}
		return ""
	})
}

// All files of a log are gone. The node starts beside its store, and votes again.
func TestLogFilesRemoved(t *testing.T) {
	p := begin(t, 3, localcluster.Setting{Key: "checkpoint_entries", Value: "1"})
	master, other := p.master()
	for range 10 {
		p.ok("set", "k", "v")
	}
	p.lose("ID* *.tl*", other)
	p.well(other)
	require.NoError(t, p.Kill(master)) // now its vote is needed
	p.start()
	require.Equal(t, "v\n", p.ok("get", "k"))
}

// A node was away for a few hundred large updates, and is restarted before the next one is
// stopped. When it is called well it has them: nobody waits for it.
func TestRestartAfterLargeUpdates(t *testing.T) {
	p := begin(t, 3)
	master, away := p.master()
	require.NoError(t, p.Kill(away))
	value := file(t, 7_000_000)
	for i := range 100 {
		out, code := p.setFrom(fmt.Sprint("k", i), value)
		require.Zero(t, code, out)
	}
	require.NoError(t, p.Start(away))
	p.well(away)
	for _, name := range p.Names() {
		if name != master && name != away {
			require.NoError(t, p.Kill(name))
		}
	}
	began := time.Now()
	p.ok("set", "y", "1")
	require.Less(t, time.Since(began), 2*time.Second)
}

// A drive flips a bit in an old record of a follower. It learns that from the others, and
// votes again.
func TestOneWrongByteInTheLog(t *testing.T) {
	p := begin(t, 3)
	master, other := p.master()
	for range 10 {
		p.ok("set", "k", "v")
	}
	require.NoError(t, p.Kill(other))
	spoil(t, p, other, 3)
	require.NoError(t, p.Start(other))
	for range 10 {
		p.ok("set", "x", "w")
	}
	p.well(other)
	for _, name := range p.Names() { // now its vote is needed
		if name != master && name != other {
			require.NoError(t, p.Kill(name))
		}
	}
	p.ok("set", "y", "1")
}

// batchesOf lists the offsets of the batches of a stopped node's newest segment, and the
// segment's path.
func batchesOf(t *testing.T, p *trial, name string) (path string, offsets []int64) {
	out := p.ok("log", "dump", p.home(name))
	path = filepath.Join(p.home(name), "001.tlog")
	for _, line := range strings.Split(out, "\n") {
		var number, offset int64
		if n, _ := fmt.Sscanf(line, "  batch %d at %d:", &number, &offset); n == 2 {
			offsets = append(offsets, offset)
		}
	}
	require.NotEmpty(t, offsets, out)
	return path, offsets
}

// spoil changes one byte of the body of a batch, counted from the last one.
func spoil(t *testing.T, p *trial, name string, fromEnd int) {
	path, offsets := batchesOf(t, p, name)
	flip(t, path, offsets[len(offsets)-1-fromEnd]+150)
}

// flip changes one byte of a file.
func flip(t *testing.T, path string, at int64) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	defer f.Close()
	var b [1]byte
	_, err = f.ReadAt(b[:], at)
	require.NoError(t, err)
	b[0] ^= 0x10
	_, err = f.WriteAt(b[:], at)
	require.NoError(t, err)
}

// The drive lost a byte of a batch that it had called durable, and power failed while it
// wrote the next one. That is damage, and never called anything else.
func TestDamageBehindATornWrite(t *testing.T) {
	p := begin(t, 1)
	name := p.Names()[0]
	for range 10 {
		p.ok("set", "k", "v")
	}
	require.NoError(t, p.Kill(name))
	path, offsets := batchesOf(t, p, name)
	flip(t, path, offsets[len(offsets)-2]+150)
	flip(t, path, offsets[len(offsets)-1]+8)
	said, code := p.run("log", "verify", p.home(name))
	require.Equal(t, 9, code, said)
	require.Regexp(t, fmt.Sprintf(`DAMAGED 001.tlog: batch \d+ at offset %d:`, offsets[len(offsets)-2]), said)
}

// The collector that reads the nodes' output is restarted. A log that nobody reads is
// lost, and the node lives.
func TestReaderOfTheOutputEnds(t *testing.T) {
	p := prepare(t, 3)
	var nodes []*exec.Cmd
	for _, name := range p.Names() {
		r, w, err := os.Pipe()
		require.NoError(t, err)
		cmd := exec.Command(binary, "server", "--config", p.consoleConfig(), "--node", name)
		cmd.Stdout, cmd.Stderr = w, w
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		require.NoError(t, cmd.Start())
		require.NoError(t, w.Close())
		p.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
		nodes = append(nodes, cmd)
		defer r.Close()
		time.AfterFunc(5*time.Second, func() { _ = r.Close() })
	}
	time.Sleep(6 * time.Second) // the readers are gone
	require.NoError(t, nodes[0].Process.Kill())
	_ = nodes[0].Wait() // it was killed
	for range 5 {
		time.Sleep(time.Second)
		p.ok("set", "a", "2")
	}
	began := time.Now()
	require.NoError(t, nodes[1].Process.Signal(syscall.SIGTERM))
	require.NoError(t, nodes[1].Wait(), "a clean stop ends with 0")
	require.Less(t, time.Since(began), 10*time.Second)
}

// consoleConfig is the cluster's file with all log lines on the console.
func (p *trial) consoleConfig() string {
	path := filepath.Join(p.TempDir(), "console.ini")
	text := strings.ReplaceAll(read(p.ConfigPath()), "log_level = info", "log_level = info\nlog_sinks = console:")
	require.NoError(p, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// A virtual machine is cloned, and both run: one sentence with both addresses, no flood.
func TestTheSameNodeTwice(t *testing.T) {
	p := begin(t, 3)
	_, other := p.master()
	clone := filepath.Join(t.TempDir(), "clone")
	sh(t, "cp", "-a", p.home(other), clone)
	n := p.Config().Node(other)
	text := read(p.ConfigPath())
	at := strings.Index(text, "["+other+"]")
	section := strings.NewReplacer(p.home(other)+"\n", clone+"\n", strconv.Itoa(n.ClientPort), "31500", strconv.Itoa(n.MessagingPort), "31510", strconv.Itoa(n.AdminPort), "31520").Replace(text[at:])
	file := filepath.Join(t.TempDir(), "clone.ini")
	require.NoError(t, os.WriteFile(file, []byte(text[:at]+section), 0o600))
	before := p.logs()
	cmd := exec.Command(binary, "server", "--config", file, "--node", other)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, cmd.Start())
	for n := 0; n < 60 && !strings.Contains(p.since(before), "two processes"); n++ {
		time.Sleep(500 * time.Millisecond)
		p.ok("set", "a", "2")
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait() // it was killed
	said := p.since(before)
	require.Less(t, len(said), 64<<10, "the logs grow by a line per connection: %s", said[:min(len(said), 1000)])
	require.Contains(t, said, "two processes")
}

// logs returns how long each node's log is.
func (p *trial) logs() map[string]int {
	sizes := map[string]int{}
	for _, name := range p.Names() {
		sizes[name] = len(read(p.LogPath(name)))
	}
	return sizes
}

// since returns what all nodes have logged since their logs had these lengths.
func (p *trial) since(sizes map[string]int) string {
	var b strings.Builder
	for _, name := range p.Names() {
		b.WriteString(read(p.LogPath(name))[sizes[name]:])
	}
	return b.String()
}

// It was started as root once, and runs as its own user now: the error names the owner.
func TestFilesOfAnotherUser(t *testing.T) {
	p := begin(t, 1)
	name := p.Names()[0]
	require.NoError(t, p.Kill(name))
	sh(t, "chmod", "755", filepath.Dir(p.Dir()), filepath.Dir(filepath.Dir(p.Dir())), filepath.Dir(filepath.Dir(filepath.Dir(p.Dir()))))
	sh(t, "chmod", "644", p.ConfigPath())
	sh(t, "chmod", "-R", "a+rX", filepath.Dir(binary))
	sh(t, "chown", "nobody", p.home(name))
	_ = os.Remove(p.LogPath(name))
	cmd := exec.Command("setpriv", "--reuid", "65534", "--clear-groups", binary, "server", "--config", p.ConfigPath(), "--node", name)
	said, code := p.finish(cmd)
	require.NotZero(t, code)
	require.Contains(t, said, "root")
	require.NotContains(t, said, "1024")
}

// master returns the name of the master, and a node that isn't.
func (p *trial) master() (master, other string) {
	p.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	master, err := p.WaitMaster(ctx)
	require.NoError(p, err)
	for _, name := range p.Names() {
		if name != master {
			other = name
		}
	}
	return master, other
}
