package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/security/tlsmatrix"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// tlsOptions are those of the verb TLS.
type tlsOptions struct {
	options
	only    string
	control bool
}

// tlsPart returns its figures for the last line, if it got that far.
type tlsPart struct {
	name string
	play func(context.Context, *tlsOptions) (figures string, err error)
}

// TLS is the verb that tries mistakes in the set-up of TLS, and changes that set-up under load.
func TLS(ctx context.Context, args []string) error {
	var o tlsOptions
	f := flag.NewFlagSet("tls", flag.ContinueOnError)
	o.flags(f, 16)
	f.StringVar(&o.only, "only", "", "play one `part`: matrix (or the cells whose names begin so: admin/mutual), roll (certificates and CA) or move (from clear text to TLS)")
	f.BoolVar(&o.control, "control", false, "must fail: roll drops the old CA before the clients have new certificates; move goes without tls_optional")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	parts := o.parts()
	if len(parts) == 0 {
		return fmt.Errorf("there is no part %q: %w", o.only, harness.ErrUsage)
	}
	return o.Lab.Run(ctx, func() error { return o.run(ctx, parts) })
}

func (o *tlsOptions) parts() (parts []tlsPart) {
	if prefix := strings.TrimPrefix(o.only, "matrix"); tlsmatrix.Has(prefix) {
		parts = append(parts, tlsPart{"matrix", func(ctx context.Context, o *tlsOptions) (string, error) { return tlsmatrix.Run(ctx, &o.Lab, prefix) }})
	}
	for _, p := range []tlsPart{{"roll", rollCertificates}, {"move", moveToTLS}} {
		if o.only == "" || o.only == p.name {
			parts = append(parts, p)
		}
	}
	return parts
}

// run plays all parts, whatever fails.
func (o *tlsOptions) run(ctx context.Context, parts []tlsPart) (failures error) {
	line := "tls"
	for _, p := range parts {
		figures, err := p.play(ctx, o)
		word := "ok"
		if err != nil {
			word = "red"
			failures = errors.Join(failures, fmt.Errorf("%w\nagain: make tls TLSLAB=\"--only %s --seed %d --control=%t\"", err, p.name, o.seed, o.control))
		}
		line = strings.TrimSpace(fmt.Sprintf("%s %s=%s %s", line, p.name, word, figures))
	}
	fmt.Println(line)
	return failures
}

// step is a round that says what it does.
func (t *torture) step(what, said string, do func(context.Context) error) error {
	return t.round(what, func(ctx context.Context) (string, error) { return said, do(ctx) })
}

// ask asks a node who the master is, on a new connection.
func (t *torture) ask(ctx context.Context, d certs.Dialer, name string) error {
	conn, err := load.Dial(ctx, d, t.cluster.Address(name), t.cluster.Config().ClusterID)
	if err != nil {
		return err
	}
	defer conn.Close()
	return certs.Explain(errors.Join(conn.Send(wire.AppendCommand(nil, wire.OpWhoMaster)), conn.Receive(load.Unit)))
}

// restart stops a node with SIGTERM, starts it, and waits until all nodes are healthy. Meanwhile that node
// may leave outcomes unknown.
func (t *torture) restart(ctx context.Context, name string) error {
	t.load.killed.Store(name, true)
	defer t.load.killed.Delete(name)
	if err := errors.Join(t.cluster.Stop(name), t.cluster.Start(name)); err != nil {
		return err
	}
	return t.healthy(ctx)
}
