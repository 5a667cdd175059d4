package server

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// A job of any kind counts while it is running. The log reports once that it hangs, and once that
// it has finished.
func TestHanging_ARunningJobIsReportedWithItsAge(t *testing.T) {
	var text bytes.Buffer
	logger := &hangLogger{log: slog.New(slog.NewTextHandler(&text, nil)), node: "n0"}
	watches := new([replica.JobKinds]metrics.Stopwatch)
	at := time.Unix(1000, 0)
	for k := range watches {
		kind, s, after := replica.JobKind(k), &watches[k], hangsAfter
		if kind == replica.JobImport {
			after = importHangsAfter
		}
		text.Reset()
		s.Begin(at)
		if kind.UsesDestination() {
			require.Empty(t, hangingJobs(watches, at.Add(time.Hour), false), "a backup destination that hangs must not make the node unready")
			s.End(at.Add(time.Hour))
			continue
		}
		require.Empty(t, hangingJobs(watches, at.Add(after-1), false), "%v", kind)
		require.Equal(t, kind == replica.JobApply, hangingJobs(watches, at.Add(after), true) == nil, "%v", kind)
		_, longest := s.Read(at.Add(after))
		require.Equal(t, after, longest, "%v: the longest of late is still running", kind)
		for i := range 3 {
			hanging := hangingJobs(watches, at.Add(after+time.Duration(i)*time.Second), false)
			require.Len(t, hanging, 1, "%v", kind)
			require.Regexp(t, `^\w.* for `, hanging[0].String(), "%v has no words", kind)
			logger.observe(hanging)
		}
		s.End(at.Add(after + 3*time.Second))
		logger.observe(hangingJobs(watches, at.Add(after+3*time.Second), false))
		require.Equal(t, 2, strings.Count(text.String(), "\n"), "%s", &text)
	}
}

// A job that hangs for the second time has its own line.
func TestHanging_ASecondHangIsLoggedSeparately(t *testing.T) {
	var text bytes.Buffer
	logger := &hangLogger{log: slog.New(slog.NewTextHandler(&text, nil))}
	logger.observe([]admin.HangPage{{Job: "sync", Seconds: 9}})
	logger.observe([]admin.HangPage{{Job: "sync", Seconds: 1}})
	logger.observe(nil)
	require.Equal(t, 2, strings.Count(text.String(), "a job is hanging"), "%s", &text)
	require.Equal(t, 2, strings.Count(text.String(), "has finished"), "%s", &text)
}

// stalling is a disk whose syncs wait while gate is locked.
type stalling struct {
	disk.Disk
	gate *sync.RWMutex
}

type stallingFile struct {
	disk.File
	gate *sync.RWMutex
}

func (s stalling) Create(p string) (disk.File, error) { return s.wrap(s.Disk.Create(p)) }
func (s stalling) Open(p string) (disk.File, error)   { return s.wrap(s.Disk.Open(p)) }

func (s stalling) wrap(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return stallingFile{f, s.gate}, nil
}

func (f stallingFile) Sync() error {
	f.gate.RLock()
	defer f.gate.RUnlock()
	return f.File.Sync()
}

// The master's disk hangs, and the other nodes continue. Every status interface reports the danger
// for as long as it lasts.
func TestHanging_AnUnresponsiveDiskIsReported(t *testing.T) {
	t.Parallel()
	var gates [3]sync.RWMutex
	tr := newTrio(t, 3, func(i int, c *Config) {
		d, err := osdisk.New(c.Home)
		require.NoError(t, err)
		c.AdminListener = nettest.Listen(t, "127.0.0.1:0")
		c.Disk = stalling{d, &gates[i]}
	})
	m := tr.master()
	tr.write(0, 1)
	s := tr.servers[m]
	gates[m].Lock()
	tr.write(1, 2)
	nettest.Eventually(t, "an alarm", func() bool {
		_, body := nettest.HTTPGet(t, s.AdminAddr(), "/metrics")
		return strings.Contains(body, `arakoon_alarms{name="hanging"} 1`)
	})
	// The scrub and the checkpoint also sync files. They may hang before the log's sync does, and may
	// still be running when it has finished.
	nettest.Eventually(t, "a hanging sync", func() bool {
		return slices.ContainsFunc(s.admin.StatusPage(false).Hanging, func(h admin.HangPage) bool { return h.Job == "sync" })
	})
	require.GreaterOrEqual(t, s.admin.StatusPage(false).LongestSync, 1.0)
	nettest.Eventually(t, "not ready", func() bool {
		_, body := nettest.HTTPGet(t, s.AdminAddr(), "/readyz")
		return strings.Contains(body, "disk failed: a sync of the log")
	})
	gates[m].Unlock()
	nettest.Eventually(t, "ready", func() bool { code, _ := nettest.HTTPGet(t, s.AdminAddr(), "/readyz"); return code == 200 })
	nettest.Eventually(t, "no hanging job", func() bool { return len(s.admin.StatusPage(false).Hanging) == 0 })
}
