//go:build e2e

package etcd

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// h2specCases is the number of cases in the version of h2spec that go.mod selects.
const h2specCases = 145

// knownH2specFailures gives the reason for each case that may fail. A key is the case's section and description.
var knownH2specFailures = map[string]string{
	"http2/3.5: Sends invalid connection preface":                                    "the port also serves HTTP/1, and sends an HTTP/1 error for the text",
	"http2/5.1: closed: Sends a HEADERS frame":                                       lateTrailer,
	"http2/5.1.1: Sends stream identifier that is numerically smaller than previous": lateTrailer,
	wrongLength + "the DATA frame payload length":                                    unreadBody,
	wrongLength + "the sum of the multiple DATA frames payload length":               unreadBody,
}

// racingH2specCases holds the cases that violate the protocol in the middle of a request. The handler of /version may
// respond before that frame arrives. The port then resets the stream with NO_ERROR, and must ignore the frame. Each
// value is the frame that h2spec reports in that event.
var racingH2specCases = map[string]string{
	"http2/5.1: closed: Sends a DATA frame after sending RST_STREAM frame":    endOfResponse,
	"http2/5.1: closed: Sends a HEADERS frame after sending RST_STREAM frame": endOfResponse,

	"http2/6.9.1: Sends multiple WINDOW_UPDATE frames increasing the flow control window to above 2^31-1 on a stream": "RST_STREAM Frame (length:4",
}

const (
	wrongLength = `http2/8.1.2.6: Sends a HEADERS frame with the "content-length" header field which does not equal `

	endOfResponse = "DATA Frame (length:0, flags:0x01, stream_id:1)"

	lateTrailer = "the port treats the frame as the late trailer of a closed stream, and keeps the connection"
	unreadBody  = "the length is checked when a handler reads the body, which that of /version never does"
)

// h2specCase is an element of h2spec's JUnit report. At most one of its pointers is set, and none if the case has passed.
type h2specCase struct {
	Section     string  `xml:"package,attr"`
	Description string  `xml:"classname,attr"`
	Failure     *string `xml:"failure"`
	Error       *string `xml:"error"`
	Skipped     *string `xml:"skipped"`
}

func TestEtcdPortPassesH2spec(t *testing.T) {
	h2spec := harness.Build(t, harness.Program{Dir: etcdcluster.ModuleDir(t), Package: "github.com/summerwind/h2spec/cmd/h2spec"})
	c := harness.InitEtcdCluster(t, harness.EtcdOptions{Plaintext: true, Names: []string{"n0"}})
	host, port, err := net.SplitHostPort(c.EtcdAddress("n0"))
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "report.xml")
	// h2spec exits with status 1 if any case fails, so only its report shows whether it has run. Its default timeout
	// of 2 s is too short for a busy machine.
	out, runErr := exec.CommandContext(t.Context(), h2spec, "--host", host, "--port", port, "--path", "/version",
		"--timeout", "10", "--junit-report", path).CombinedOutput()
	text, err := os.ReadFile(path)
	require.NoError(t, err, "h2spec: %v\n%s", runErr, out)
	var report struct {
		Cases []h2specCase `xml:"testsuite>testcase"`
	}
	require.NoError(t, xml.Unmarshal(text, &report))
	require.Len(t, report.Cases, h2specCases)

	passed := 0
	for _, one := range report.Cases {
		name := one.Section + ": " + one.Description
		problem := cmp.Or(one.Failure, one.Error, one.Skipped)
		earlyResponse, races := racingH2specCases[name]
		switch reason, known := knownH2specFailures[name]; {
		case problem == nil:
			passed++
		case races && strings.Contains(*problem, earlyResponse):
			t.Logf("case %q is inconclusive, because the response had already ended", name)
		case known:
			t.Logf("known failure %q: %s", name, reason)
		default:
			t.Errorf("case %q has not passed: %s", name, *problem)
		}
	}
	harness.LogAtLeast(t, fmt.Sprintf("cases passed of %d", h2specCases), passed, 140)
	assert.NoError(t, c.Failed())
}
