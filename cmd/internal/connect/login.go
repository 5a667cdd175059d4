package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// logIn logs in as the user in --user, and makes cfg present the token. A command that loads its configuration
// repeatedly logs in only the first time, so that it continues without a master.
func logIn(a *term.App, cfg *config.Config) error {
	if a.Login != nil {
		cfg.Login = a.Login.Token
		return nil
	}
	ctx := cmp.Or(a.Ctx, context.Background())
	if !strings.Contains(a.Flags.User, ":") {
		if !a.CanPrompt() {
			return term.UsageErrorf("--user: there is no terminal to prompt for the password: set %s to NAME:PASSWORD", term.EnvUser)
		}
		password, err := a.PromptSecret(ctx, "Password of "+a.Flags.User+": ")
		if err != nil {
			return err
		}
		a.Flags.User += ":" + password
	}
	dialer, err := cfg.ClientDialer()
	if err != nil {
		return err
	}
	name, password, _ := strings.Cut(a.Flags.User, ":")
	endpoints := slices.Clone(cfg.Endpoints)
	for _, n := range cfg.Nodes {
		endpoints = append(endpoints, address.Join(n.IPs, cmp.Or(n.EtcdPort, n.ClientPort))...)
	}
	login, err := client.LogIn(ctx, client.LoginConfig{User: name, Password: password, Endpoints: endpoints,
		TLS: dialer.TLS, TLSOptional: dialer.Optional, Timeout: a.Flags.Timeout, AllowLocal: a.ForOutage})
	if err != nil {
		return explainLogin(err)
	}
	context.AfterFunc(ctx, login.Close)
	a.Login = login
	cfg.Login = login.Token
	return nil
}

// explainLogin adds the next step to an error of client.LogIn.
func explainLogin(err error) error {
	switch call, isCall := errors.AsType[*client.Error](err); {
	case !isCall:
		return err
	case call.Err == client.ErrDenied:
		return remedy.Wrap(fmt.Errorf("--user: %w: the name %s or its password is wrong", client.ErrDenied, call.Key),
			remedy.Do("correct it, or have an admin set the password"))
	default:
		return term.ExitErrorf(term.ExitUnavailable, "--user: cannot log in: %v. Next: check with arakoon status that the "+
			"cluster has a master and an etcd port, or use a certificate or a token, which need neither", call.Cause)
	}
}
