package simtest

import (
	"flag"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

func TestTheReportRefersToTheMessagesOfTheProgram(t *testing.T) {
	if os.Getenv(failsVariable) == "" {
		t.Chdir(t.TempDir())
	}
	defer flag.Set("simtest.page", "false")
	require.NoError(t, flag.Set("simtest.page", "true"))
	report := Fails(t, noRandomFaults, func(t *testing.T, _ *Cluster) {
		t.Log("before")
		assert.Equal(t, 1, 2, "my words")
		t.Error("after")
	})
	assert.Regexp(t, `(?s): before\n.*my words.*: after\n.*of virtual time: `+unknownCause+"\n", report)
	page, err := os.ReadFile("simtest-" + t.Name() + "-1.html")
	require.NoError(t, err)
	assert.Contains(t, string(page), `"text":"`+unknownCause)
}

func TestReportShowsNativeWatches(t *testing.T) {
	report := Fails(t, noRandomFaults, func(t *testing.T, c *Cluster) {
		writer, watcher := c.Client(), c.Client()
		set := func(key string) {
			require.NoError(t, writer.Set(t.Context(), key, []byte("v")))
			time.Sleep(time.Second)
		}
		nextChange := func(prefix string, from client.ResumeToken) client.ResumeToken {
			for b := range watcher.Watch(t.Context(), prefix, from) {
				if len(b.Changes) > 0 {
					return b.ResumeToken
				}
			}
			return from
		}
		set("a/1")
		token := nextChange("a/", client.ResumeToken{})
		set("a/2")
		nextChange("a/", token)
		set("a/3")
		set("b/1")
		token = nextChange("b/", client.ResumeToken{})
		set("a/4")
		nextChange("a/", token) // the token belongs to another prefix
		t.Fail()
	})
	assert.Regexp(t, `report_test.go:\d+: Watch\(prefix "a/"\)\n`+
		`.*reset to the contents at instance \d+\n.*contents: "a/1" = "v"`, report)
	assert.Regexp(t, `from instance \d+\)\n.*instance \d+: set "a/2" = "v"\n.*canceled by the program\n.*= 1 event `, report)
	assert.Regexp(t, `MISSED EVENTS: The client never received instance \d+ \("a/3"\)`, report)
	assert.NotRegexp(t, `(?s)MISSED.*MISSED`, report)
}

func TestReportShowsTheChangesThatAResetSkips(t *testing.T) {
	cfg := noRandomFaults
	cfg.Configure = func(cfg *server.Config) { cfg.Limits.ChangeFeedBytes = 4 << 10 }
	report := Fails(t, cfg, func(t *testing.T, c *Cluster) {
		writer, watcher := c.Client(), c.Client()
		go func() {
			for range watcher.Watch(t.Context(), "", client.ResumeToken{}) {
			}
		}()
		time.Sleep(time.Second)
		c.CutOff(10*time.Second, watcher)
		for i := range 100 {
			require.NoError(t, writer.Set(t.Context(), "key", make([]byte, 2000+i)))
		}
		time.Sleep(30 * time.Second)
		t.Fail()
	})
	assert.Regexp(t, `the reset skipped instances \d+ to \d+ \("key"\)`, report)
	assert.NotContains(t, report, "MISSED")
}
