//go:build e2e

package compat

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRecordedTraffic(t *testing.T) {
	sections := loadSections(t)
	rows := 0
	for _, s := range sections {
		rows += len(s.Rows)
	}
	require.Equal(t, 167, rows, "number of recorded requests")
	require.Len(t, overrides, 4, "number of deliberate differences from the original")

	for _, v := range []variant{{name: "plaintext"}, {name: "tls", tls: true}, {name: "tiny", tiny: true}} {
		t.Run(v.name, func(t *testing.T) {
			t.Run("original", func(t *testing.T) {
				for _, s := range sections {
					t.Run(s.Name, func(t *testing.T) { replaySection(t, v, s) })
				}
			})
			t.Run("renamed", func(t *testing.T) {
				for _, s := range sections {
					t.Run(s.Name, func(t *testing.T) { replaySection(t, v, renameSection(s)) })
				}
			})
		})
	}
}

// replaySection sends the rows of a section to a new server, and reports each row as a subtest.
func replaySection(t *testing.T, v variant, s section) {
	c := newChecker(t, startServer(t, v, s.Cluster))
	for _, r := range s.Rows {
		// The row is sent outside its subtest, because later rows depend on it even if -run
		// does not select it.
		err := c.check(r)
		t.Run(fmt.Sprintf("%03d %s", r.N, r.Command), func(t *testing.T) {
			if o, ok := overrides[r.N]; ok {
				t.Logf("differs from the original on purpose: %s", o.reason)
			}
			require.NoError(t, err, "%s %s", r.Command, r.Args)
		})
	}
}

func TestControlAlteredRecordingIsDetected(t *testing.T) {
	first := loadSections(t)[0]
	srv := startServer(t, variant{}, first.Cluster)
	ping := first.Rows[0]
	require.NoError(t, newChecker(t, srv).check(ping), "the unaltered row")

	for _, tc := range []struct {
		name    string
		alter   func(r *row)
		timeout time.Duration
		wantErr string
	}{
		{"flipped bit", func(r *row) { r.response[0] ^= 4 }, responseTimeout, "wrong response"},
		{"closed connection", func(r *row) { r.Closed = true }, responseTimeout, "connection closed: got false, want true"},
		{"one byte less", func(r *row) { r.response = r.response[:len(r.response)-1] }, responseTimeout, "unexpected bytes after the response"},
		{"one byte more", func(r *row) { r.response = append(r.response, 0) }, time.Second, "i/o timeout"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			altered := ping
			altered.response = slices.Clone(ping.response)
			tc.alter(&altered)
			c := newChecker(t, srv)
			c.replayer.timeout = tc.timeout
			require.ErrorContains(t, c.check(altered), tc.wantErr)
		})
	}
}
