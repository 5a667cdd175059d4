//go:build outside

package system

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// file makes a file with so many random bytes.
func file(t *testing.T, size int) string {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{1}).Read(b)
	path := filepath.Join(t.TempDir(), "value")
	require.NoError(t, os.WriteFile(path, b, 0o600))
	return path
}

// setFrom stores a file's content under a key.
func (p *trial) setFrom(key, path string) (out string, code int) {
	cmd := exec.Command(binary, "--timeout", "20s", "set", key, "-")
	cmd.Stdin = bytes.NewReader([]byte(read(path)))
	return p.finish(cmd)
}

// Little data on a small disk, written again and again: the log that nobody needs goes
// before updates are refused.
func TestSmallDisk(t *testing.T) {
	p := prepare(t, 3)
	p.disks(900)
	p.start(p.Names()...)
	value := file(t, 1_000_000)
	for i := range 900 {
		out, code := p.setFrom(fmt.Sprintf("k%d", i%5), value)
		require.Zero(t, code, "refused after %d MB, with 5 MB of data: %s", i, out)
	}
}

// Another program's many small files take all inodes, of which df says nothing. Updates are
// refused with the reason, and nodes start.
func TestNoInodes(t *testing.T) {
	p := prepare(t, 3)
	for _, name := range p.Names() {
		sh(t, "mount", "-t", "tmpfs", "-o", "size=1g,nr_inodes=40", "none", p.home(name))
		t.Cleanup(func() { sh(t, "umount", p.home(name)) })
	}
	p.Cleanup(func() {
		for _, name := range p.Names() {
			_ = p.Kill(name) // before its disk goes
		}
	})
	p.start(p.Names()...)
	p.ok("set", "k", "v")
	for _, name := range p.Names() {
		p.eventually(20*time.Second, "the reserve is there", func() string {
			if _, err := os.Stat(filepath.Join(p.home(name), "reserve")); err != nil {
				return err.Error()
			}
			return ""
		})
		for i := 0; ; i++ {
			if os.WriteFile(filepath.Join(p.home(name), fmt.Sprint("junk", i)), nil, 0o600) != nil {
				break
			}
		}
	}
	time.Sleep(3 * time.Second) // nodes look at their disks every second, and one after the other lets go
	said, code := p.run("set", "k", "w")
	require.NotZero(t, code)
	require.Contains(t, said, "room")
	for _, name := range p.Names() {
		require.NoError(t, p.Kill(name))
		require.NoError(t, p.Start(name))
	}
	p.ok("delete", "k")
	p.lives()
}

// A container with 512 MiB: nobody is killed, however much is written.
func TestContainerOf512MiB(t *testing.T) {
	p := prepare(t, 3)
	groups := "/sys/fs/cgroup/memory/"
	var dirs []string
	for _, name := range p.Names() {
		dir := fmt.Sprintf("%sark%d%s", groups, os.Getpid(), name)
		require.NoError(t, os.Mkdir(dir, 0o755), "this needs root, and cgroups of version 1")
		t.Cleanup(func() {
			p.eventually(5*time.Second, "the group is empty", func() string {
				if err := os.Remove(dir); err != nil {
					return err.Error()
				}
				return ""
			})
		})
		t.Cleanup(func() { _ = p.Kill(name) })
		require.NoError(t, os.WriteFile(dir+"/memory.limit_in_bytes", []byte("512M"), 0o644))
		startBeside(t, exec.Command("sh", "-c", fmt.Sprintf("echo $$ >%s/cgroup.procs && exec %s server --config %s --node %s", dir, binary, p.ConfigPath(), name)))
		dirs = append(dirs, dir)
	}
	p.eventually(30*time.Second, "an update passes", func() string {
		if out, code := p.run("set", "a", "1"); code != 0 {
			return out
		}
		return ""
	})
	value := file(t, 930_000)
	for i := range 400 {
		out, code := p.setFrom(fmt.Sprintf("k%d", i), value)
		require.Zero(t, code, "stopped after %d MB: %s", i, out)
	}
	for _, dir := range dirs {
		require.Contains(t, read(dir+"/memory.oom_control"), "oom_kill 0", "a node was killed for memory")
	}
}

// The master's disk hangs. Updates go on, and operators hear of it while it hangs.
func TestDiskThatHangs(t *testing.T) {
	p := prepare(t, 3)
	p.disks(600)
	p.start(p.Names()...)
	master, _ := p.master()
	sh(t, "fsfreeze", "-f", p.home(master))
	thawed := false
	thaw := func() {
		if !thawed {
			thawed = true
			sh(t, "fsfreeze", "-u", p.home(master))
		}
	}
	defer thaw()
	for range 10 {
		p.ok("set", "b", "1")
		time.Sleep(500 * time.Millisecond)
	}
	said, _ := p.run("node", "health", master)
	metrics := p.metrics(master)
	thaw()
	longest := ""
	for _, line := range strings.Split(metrics, "\n") {
		if rest, ok := strings.CutPrefix(line, "arakoon_log_fsync_max_seconds"); ok {
			longest = strings.TrimSpace(rest[strings.LastIndexByte(rest, ' ')+1:])
		}
	}
	var seconds float64
	_, err := fmt.Sscan(longest, &seconds)
	require.NoError(t, err, "longest sync %q", longest)
	require.Greater(t, seconds, 2.0, "the longest sync leaves out the one that hangs; health says: %s", said)
}

func (p *trial) metrics(name string) string {
	n := p.Config().Node(name)
	return sh(p.T, "curl", "-s", "-m", "5", fmt.Sprintf("http://127.0.0.1:%d/metrics", n.AdminPort))
}

// A program never closes its connections. Others get through, and so do operators.
func TestForgottenConnections(t *testing.T) {
	p := begin(t, 3)
	master, _ := p.master()
	for range 1100 {
		c, err := net.Dial("tcp", p.Address(master))
		require.NoError(t, err)
		defer c.Close()
		_, _ = c.Write([]byte("\x00\x00\xff\xb1\x01\x00\x00\x00\x07\x00\x00\x00outside\x02\x00\xff\xb1")) // hello; who is master?
	}
	p.ok("--timeout", "5s", "set", "a", "2")
	p.ok("--timeout", "5s", "drop-master")
}

// The disk of the logs is full already when the node starts. It serves, and logs again as
// soon as there is room.
func TestFullLogDisk(t *testing.T) {
	logs := t.TempDir()
	sh(t, "mount", "-t", "tmpfs", "-o", "size=32k", "tmpfs", logs)
	t.Cleanup(func() { sh(t, "umount", logs) })
	filler := filepath.Join(logs, "filler")
	require.Error(t, os.WriteFile(filler, make([]byte, 64<<10), 0o600))
	p := prepare(t, 1, localcluster.Setting{Key: "log_dir", Value: logs})
	name := p.Names()[0]
	p.start(name)
	require.NoError(t, os.Remove(filler))
	p.eventually(10*time.Second, "the node logs again", func() string {
		require.NoError(t, p.Signal(name, syscall.SIGHUP))
		if !strings.Contains(read(filepath.Join(logs, name+".log")), "opened anew") {
			return "nothing in its log"
		}
		return ""
	})
	p.lives()
	require.NoError(t, p.Stop(name))
}
