package client

import (
	"bufio"
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// scriptedWatches returns a client whose n-th connection gets the n-th responses and then silence,
// and the resume tokens that it asks for.
func scriptedWatches(t *testing.T, responses ...[]byte) (*Client, chan string) {
	asked, script := make(chan string, len(responses)), make(chan []byte, len(responses))
	for _, a := range responses {
		script <- a
	}
	serve := func(nc net.Conn) {
		defer nc.Close()
		request := make([]byte, 1<<10)
		n, _ := bufio.NewReader(nc).Read(request)
		r, _ := wire.DecodeRequest(request[len(wire.AppendPrologue(nil, "ricky")):n])
		asked <- r.ResumeToken
		_, _ = nc.Write(<-script)
		_, _ = io.Copy(io.Discard, nc)
	}
	c, err := New(Config{Cluster: "ricky", Nodes: []Node{{"n0", []string{"n0:1"}}}, FixedNodes: true, DialTimeout: 10 * time.Millisecond, StallTimeout: time.Minute,
		ProbeDelay: time.Hour,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go serve(far)
			return near, nil
		}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return c, asked
}

func TestWatch_ResumesAfterSilenceAndAfterAnInconsistentRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at := func(i uint64) ResumeToken { return ResumeToken{Cluster: [16]byte{1}, Instance: i} }
		token := func(i uint64) []byte {
			message := watch.AppendPart(nil, watch.Part{Token: at(i)})
			return append(wire.AppendWatchHeader(nil, time.Second, len(message)), message...)
		}
		c, asked := scriptedWatches(t, token(2), wire.AppendError(token(3), command.CodeInconsistentRead, wire.MsgInDoubt), token(4))
		for b, err := range c.Watch(t.Context(), "", at(1)) {
			require.NoError(t, err)
			if b.ResumeToken == at(4) {
				break
			}
		}
		require.Equal(t, []string{at(1).String(), at(2).String(), at(3).String() + ":partial"}, []string{<-asked, <-asked, <-asked})
	})
}

func TestWatch_ReportsThatServersAreTooOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := scriptedWatches(t, wire.AppendError(nil, command.CodeNotFound, "68: command not found"))
		var last error
		for _, last = range c.Watch(t.Context(), "", ResumeToken{}) {
		}
		require.ErrorIs(t, last, ErrRefused)
		require.ErrorContains(t, last, "a version that does not support watches")
	})
}
