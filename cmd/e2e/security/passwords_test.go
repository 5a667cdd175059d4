//go:build e2e

package security

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// wrongPasswords guesses a user's password on many connections. Unlimited checks would occupy every
// CPU, and a queue in order of arrival would delay the user's own logins by twenty seconds.
func wrongPasswords(ctx context.Context, a *attacker) {
	const (
		guessers         = 200
		guessesPerSecond = 10
		password         = "correct horse"
	)
	require.NoError(a.t, a.newClient(ctx, a.clientConfig()).Admin().SetPassword(ctx, writerUser, password))
	master := a.master(ctx)
	caller := a.withCertificate(noCertificate)
	caller.handshakes = make(chan struct{}, 4)

	var refused atomic.Int64
	began := time.Now()
	wait := inBackground(func() {
		times(guessers, func(i int) {
			for harness.Sleep(ctx, retryPause) == nil {
				if code, _ := caller.logIn(ctx, net.IPv4(127, 0, 0, 2), master, fmt.Sprint("guess", i)); code == http.StatusBadRequest {
					refused.Add(1)
				}
			}
		})
	})
	for harness.Sleep(ctx, time.Second/2) == nil {
		attempt, cancel := context.WithTimeout(context.WithoutCancel(ctx), operationTimeout)
		code, err := a.withCertificate(noCertificate).logIn(attempt, net.IPv4(127, 0, 0, 3), master, password)
		cancel()
		if code != http.StatusOK {
			a.reportf("%w: a login with the correct password got status %d and the error %v", errClientHarmed, code, err)
		}
	}
	wait()

	seconds := time.Since(began).Seconds()
	a.t.Logf("the node refused %d passwords in %.1f s", refused.Load(), seconds)
	require.Positive(a.t, refused.Load())
	if float64(refused.Load()) > guessesPerSecond*seconds+1 {
		a.reportf("the node checked %d wrong passwords in %.1f s", refused.Load(), seconds)
	}
}

// logIn tries a password of writerUser on a new connection, and returns the HTTP status.
func (a *attacker) logIn(ctx context.Context, source net.IP, node, password string) (int, error) {
	code, err := a.statusOf(ctx, source, a.etcdAddress(node), loginRequest(password))
	if err == nil {
		a.hits.Add(1)
	}
	return code, err
}

// changingTokens replaces the token of a user with a write role as fast as possible. Each request
// changes the policy, under which the nodes have authorized the keep-alives and the watchers of all
// other users. Those keep-alives must still arrive before their leases expire.
func changingTokens(ctx context.Context, a *attacker) {
	writer := a.withKeyOf(writerUser)
	config := writer.clientConfig()
	config.Connections = 1
	var clients []*client.Client
	for range 64 {
		clients = append(clients, writer.newClient(ctx, config))
	}
	forEach(clients, func(cl *client.Client) {
		// The pauses spread the requests evenly, so that the policy is never the same for a round trip.
		for harness.Sleep(ctx, rand.N(4*a.linkDelay)) == nil {
			if _, err := cl.Admin().NewToken(ctx, writerUser); err == nil {
				a.hits.Add(1)
			}
		}
	})
	a.t.Logf("the token was replaced %d times", a.hits.Load())
}
