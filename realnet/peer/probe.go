package peer

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// A node with etcd's flags probes the other members before it has files of its own. It knows neither the ID of their
// cluster nor whether they run etcd, so it cannot use the handshake. The probe is the HTTP request for etcd's version,
// to which etcd and Arakoon both respond with a JSON object.
//
// A node that waits to convert etcd's data also names itself and the member that it expects. That counts as a call (see
// core.Called). A first member that loses its disk during the conversion would otherwise create an empty cluster.
const (
	probeAgent   = "arakoon-probe"
	callerHeader = "Arakoon-Caller"
	memberHeader = "Arakoon-Member"
	probeRequest = "GET /version HTTP/1.0\r\nUser-Agent: " + probeAgent + "\r\n" +
		callerHeader + ": %s\r\n" + memberHeader + ": %s\r\n\r\n"

	probeTimeout = 2 * time.Second
	// maxProbeRequestBytes suffices for two names. Parsing thousands of headers would let anyone use up the CPU.
	maxProbeRequestBytes  = 1 << 10
	maxProbeResponseBytes = 64 << 10
)

// Probe decodes the response of the process at the first reachable messaging address of n into response. The argument
// caller must be the name of this node if its data lists n as a member, and empty otherwise.
func Probe(ctx context.Context, dialer certs.Dialer, caller string, n *Node, response any) (err error) {
	for _, address := range n.Addresses(n.MessagingPort) {
		if err = probeAddress(ctx, dialer, caller, n.Name, address, response); err == nil {
			break
		}
	}
	return err
}

func probeAddress(ctx context.Context, dialer certs.Dialer, caller, node, address string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := dialer.Dial(ctx, node, address)
	if err != nil {
		return err
	}
	closeOnDone(ctx, conn)
	_, _ = fmt.Fprintf(conn, probeRequest, caller, node) // reading reports the cause of a failure
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxProbeResponseBytes)), nil)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s responds with HTTP status %d", address, response.StatusCode)
	}
	return json.NewDecoder(response.Body).Decode(into)
}

// AnswerProbe reads a request from conn, whose first bytes have already been read into the argument first. If the
// request is a probe, it sends the response as JSON, and returns the headers of the request. Otherwise, or if the
// rule does not admit the caller, it returns an error.
func AnswerProbe(conn net.Conn, first []byte, rule *certs.PeerRule, response any) (http.Header, error) {
	_ = conn.SetDeadline(time.Now().Add(probeTimeout)) // if this fails, so does the read
	input := io.LimitReader(io.MultiReader(bytes.NewReader(first), conn), maxProbeRequestBytes)
	request, err := http.ReadRequest(bufio.NewReader(input))
	if err != nil || request.UserAgent() != probeAgent {
		return nil, errors.New("the request is not a probe")
	}
	// The caller's address is not checked, because the response changes nothing.
	if c := tlslistener.Describe(conn); c.Encrypted && !rule.Unverified {
		if err := rule.CheckAllowed(c.Identity.Leaf); err != nil {
			return nil, err
		}
	}
	_, _ = io.WriteString(conn, "HTTP/1.0 200 OK\r\n\r\n") // the next write reports a failure
	return request.Header, json.NewEncoder(conn).Encode(response)
}

// answerProbe is like AnswerProbe for a running node, and reports whether it has responded.
func (t *Transport) answerProbe(in *incoming, first [4]byte) bool {
	if t.cfg.ProbeResponse == nil {
		return false
	}
	header, err := AnswerProbe(in.conn, first[:], t.cfg.Rule, t.cfg.ProbeResponse())
	caller := header.Get(callerHeader)
	// A call has the effect of a hello from another cluster, so it needs the same certificate.
	if header.Get(memberHeader) == t.cfg.Name && t.checkCertificate(in.conn, caller) == nil {
		t.reportCall(in, core.Called{Name: caller, OtherClusterID: true})
	}
	return err == nil
}
