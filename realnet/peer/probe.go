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

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// A node with etcd's flags probes the other members before it has files of its own. It knows neither the ID of their
// cluster nor whether they run etcd, so it cannot use the handshake. The probe is the HTTP request for etcd's version,
// to which etcd and Arakoon both respond with a JSON object.
const (
	probeAgent   = "arakoon-probe"
	probeRequest = "GET /version HTTP/1.0\r\nUser-Agent: " + probeAgent + "\r\n\r\n"

	probeTimeout  = 2 * time.Second
	maxProbeBytes = 64 << 10 // limits the request and the response
)

// Probe decodes the response of the process at the first reachable messaging address of n into response.
func Probe(ctx context.Context, dialer certs.Dialer, n *Node, response any) (err error) {
	for _, address := range n.Addresses(n.MessagingPort) {
		if err = probeAddress(ctx, dialer, n.Name, address, response); err == nil {
			break
		}
	}
	return err
}

func probeAddress(ctx context.Context, dialer certs.Dialer, node, address string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := dialer.Dial(ctx, node, address)
	if err != nil {
		return err
	}
	closeOnDone(ctx, conn)
	_, _ = io.WriteString(conn, probeRequest) // reading reports the cause of a failure
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxProbeBytes)), nil)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s responds with HTTP status %d", address, response.StatusCode)
	}
	return json.NewDecoder(response.Body).Decode(into)
}

// AnswerProbe reads a request from conn, of which the caller has already read the bytes in first. If that is a probe,
// it sends the response as JSON. Otherwise, or if the rule does not admit the caller, it returns an error.
func AnswerProbe(conn net.Conn, first []byte, rule *certs.PeerRule, response any) error {
	_ = conn.SetDeadline(time.Now().Add(probeTimeout)) // if this fails, so does the read
	input := io.LimitReader(io.MultiReader(bytes.NewReader(first), conn), maxProbeBytes)
	if request, err := http.ReadRequest(bufio.NewReader(input)); err != nil || request.UserAgent() != probeAgent {
		return errors.New("the request is not a probe")
	}
	// The caller's address is not checked, because a probe names no member and changes nothing.
	if c := tlslistener.Describe(conn); c.Encrypted && !rule.Unverified {
		if err := rule.CheckAllowed(c.Identity.Leaf); err != nil {
			return err
		}
	}
	_, _ = io.WriteString(conn, "HTTP/1.0 200 OK\r\n\r\n") // the next write reports a failure
	return json.NewEncoder(conn).Encode(response)
}

// answerProbe is like AnswerProbe for a running node, and reports whether it has responded.
func (t *Transport) answerProbe(conn net.Conn, first [4]byte) bool {
	return t.cfg.ProbeResponse != nil && AnswerProbe(conn, first[:], t.cfg.Rule, t.cfg.ProbeResponse()) == nil
}
