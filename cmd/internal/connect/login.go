package connect

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// login holds the token that a command has obtained with --user. The native protocol has no passwords, so the command
// logs in on the etcd port. It is safe for concurrent use.
type login struct {
	app       *term.App
	dialer    certs.Dialer
	addresses []string

	mu      sync.Mutex
	token   string // empty while access control is off
	triedAt time.Time
}

// renewalPeriod is the age at which a token is replaced before a new connection is opened. A node that has not seen the
// token in use would refuse it after its lifetime, which is five minutes by default.
const renewalPeriod = 10 * time.Second

// logIn logs in as the user in --user, and makes cfg present the token.
func logIn(a *term.App, cfg *config.Config) error {
	if !strings.Contains(a.Flags.User, ":") {
		if !a.CanPrompt() {
			return term.UsageErrorf("--user: there is no terminal to prompt for the password: set %s to NAME:PASSWORD", term.EnvUser)
		}
		password, err := a.PromptSecret(cmp.Or(a.Ctx, context.Background()), "Password of "+a.Flags.User+": ")
		if err != nil {
			return err
		}
		a.Flags.User += ":" + password // a command may load several configurations
	}
	dialer, err := cfg.ClientDialer()
	if err != nil {
		return err
	}
	l := &login{app: a, dialer: dialer, addresses: slices.Clone(cfg.Endpoints)}
	for _, n := range cfg.Nodes {
		l.addresses = append(l.addresses, address.Join(n.IPs, cmp.Or(n.EtcdPort, n.ClientPort))...)
	}
	cfg.Login = l.currentToken
	return l.renew()
}

func (l *login) currentToken() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.triedAt) > renewalPeriod {
		_ = l.renew() // the previous token may still be valid, and otherwise the request is denied
	}
	return l.token
}

// renew tries each address until one has accepted or refused the password.
func (l *login) renew() (err error) {
	defer func() { l.triedAt = time.Now() }()
	for _, address := range l.addresses {
		if err = l.renewAt(address); err == nil || errors.Is(err, client.ErrDenied) {
			return err
		}
	}
	return term.ExitErrorf(term.ExitUnavailable, "--user: cannot log in: %v. Next: check that the cluster has a master "+
		"and an etcd port, or use a certificate or a token, which need neither", err)
}

func (l *login) renewAt(address string) error {
	ctx, cancel := context.WithTimeout(cmp.Or(l.app.Ctx, context.Background()), min(l.app.Flags.Timeout, discoverTimeout))
	defer cancel()
	name, password, _ := strings.Cut(l.app.Flags.User, ":")
	body, _ := json.Marshal(map[string]string{"name": name, "password": password}) // strings are always encodable
	// The dialer performs the TLS handshake, and every node accepts this host name.
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost/v3/auth/authenticate", bytes.NewReader(body))
	dial := func(context.Context, string, string) (net.Conn, error) { return l.dialer.DialUnnamed(ctx, address) }
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return certs.Explain(err)
	}
	defer func() { _ = response.Body.Close() }() // only read
	var result struct{ Token, Message string }
	switch err := json.NewDecoder(io.LimitReader(response.Body, 1<<16)).Decode(&result); {
	case err != nil:
		return fmt.Errorf("%s is not an etcd port that admits this client (%s)", address, response.Status)
	case strings.Contains(result.Message, "authentication failed"):
		return fmt.Errorf("--user: %w: the name %s or its password is wrong. Next: correct it, "+
			"or have an admin set the password", client.ErrDenied, name)
	case result.Token == "" && !strings.Contains(result.Message, "authentication is not enabled"):
		return fmt.Errorf("%s: %s", address, result.Message)
	}
	l.token = result.Token
	return nil
}
