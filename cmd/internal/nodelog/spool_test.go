package nodelog

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// stuck is an output that blocks until the test releases it.
type stuck struct {
	bytes.Buffer
	asked chan struct{}
	goOn  chan struct{}
}

func (s *stuck) Write(p []byte) (int, error) {
	s.asked <- struct{}{}
	<-s.goOn
	return s.Buffer.Write(p)
}

// Limit: Buffered output per log destination
func TestSpool_DropsLinesThatDoNotFit(t *testing.T) {
	synctest.Test(t, testSpoolLosesWhatDoesNotFit) // the simulated clock keeps CloseSpools from timing out
}

func testSpoolLosesWhatDoesNotFit(t *testing.T) {
	to := &stuck{asked: make(chan struct{}, 10), goOn: make(chan struct{})}
	s := NewSpool(to)
	write := func(text string) {
		n, err := s.Write([]byte(text))
		require.NoError(t, err)
		require.Equal(t, len(text), n)
	}
	write("first\n")
	<-to.asked // and now it waits
	line := strings.Repeat("x", 1023) + "\n"
	for range SpoolBytes / len(line) {
		write(line)
	}
	write("one too many\n")
	write("another\n")
	close(to.goOn)
	<-to.asked // the writer has taken all queued lines
	write("last\n")
	CloseSpools(s)
	want := "first\n" + strings.Repeat(line, SpoolBytes/len(line)) +
		`{"level":"warning","msg":"log lines were dropped because the output was blocked or failed","lines":2}` + "\nlast\n"
	require.Equal(t, want, to.String())
}
