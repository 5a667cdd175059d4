package realnet

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/handshake"
)

func TestWarnings_OneLinePerCauseAndMinute(t *testing.T) {
	logs := &lockedBuffer{}
	w := newWarnings(slog.New(slog.NewTextHandler(logs, nil)))
	now := time.Unix(0, 0)
	w.now = func() time.Time { return now }
	for i := range 6000 { // two minutes, 50 a second
		w.warn("refused", "remote", fmt.Sprint("10.0.0.1:", i), "reason", errors.New(strings.Repeat("\x00", i)))
		now = now.Add(20 * time.Millisecond)
	}
	require.True(t, w.warn("another cause"))
	require.True(t, w.warn("refused"))
	lines := strings.Split(strings.TrimSpace(logs.String()), "\n")
	require.Len(t, lines, 4, "a line a minute of the one cause, and one of the other")
	require.NotContains(t, lines[0], "times=")
	require.Contains(t, lines[1], "times=3000")
	require.Contains(t, lines[3], "times=3000")
	require.Less(t, len(logs.String()), 8*warningValue, "long values are cut")
}

// Whatever strangers send, from however many ports and in whatever names, they can't fill the
// log: each kind of refusal is one line.
//
// Limit: lines of a node's log about what strangers and peers do wrong
func TestTransport_StrangersCannotFillTheLog(t *testing.T) {
	es := endpoints(t, 1, func(_ int, c *Config) {
		c.Nodes = append(c.Nodes, Node{Name: "n1", IPs: []string{"127.0.0.1"}, PeerPort: 1})
	})
	e := es[0]
	const rounds = 30
	for i := range rounds {
		name := fmt.Sprint("x", i)
		for _, bytes := range [][]byte{
			[]byte(fmt.Sprintf("%04d and more", i)),
			[]byte("GET /" + name),
			[]byte("ARGP" + "\xff\xff\xff\xff12345678"),
			handshake.AppendHello(nil, hello(2, 2, name, "n1", "n0")),
			handshake.AppendHello(nil, hello(2, 2, "ricky", name, "n0")),
			handshake.AppendHello(nil, hello(2, 2, "ricky", "n1", name)),
			handshake.AppendHello(nil, hello(byte(100+i), 200, "ricky", "n1", "n0")),
			append(handshake.AppendHello(nil, hello(2, 2, "ricky", "n1", "n0")), frameOf(2, []byte(name))...),
		} {
			conn := dialRaw(t, e)
			_, err := conn.Write(bytes)
			require.NoError(t, err)
			_ = conn.Close()
		}
	}
	eventually(t, "all of them have been judged", func() bool {
		st := &e.stats
		return st.badHandshake.Load()+st.foreign.Load()+st.refused.Load()+st.badMessage.Load() == 8*rounds
	})
	require.LessOrEqual(t, strings.Count(e.logs.String(), "level=WARN"), 12, "%s", e.logs)
}
