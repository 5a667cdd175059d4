package datacmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/keyspace"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// addEtcdFlag adds --etcd to a command that calls withKeySpace.
func addEtcdFlag(a *term.App, c *cobra.Command) {
	c.Flags().BoolVar(&a.Flags.Etcd, "etcd", false, term.EtcdFlagUsage)
}

// keySpaces holds the key space that --etcd selects, and the other one for hints.
type keySpaces struct {
	app             *term.App
	client          *client.Client
	options         []client.ReadOption
	selected, other keyspace.Space
}

// withKeySpace calls f with the key spaces of the cluster. --timeout applies to each request.
func withKeySpace(a *term.App, options []client.ReadOption, f func(keySpaces) error) error {
	return connect.WithConnection(a, func(c *client.Client, _ *config.Config) error {
		return f(keySpaces{
			app: a, client: c, options: options,
			selected: keyspace.New(c, a.Flags.Etcd, a.Flags.Timeout, options...),
			other:    keyspace.New(c, !a.Flags.Etcd, a.Flags.Timeout, options...),
		})
	})
}

// singleKey is like App.DecodeKey, but rejects a key that cannot exist in the selected key space.
func singleKey(a *term.App, s string) (string, error) {
	key, err := a.DecodeKey(s)
	if err == nil && key == "" && a.Flags.Etcd {
		return "", term.UsageErrorf("a key of the etcd key space must not be empty")
	}
	return key, err
}

// entry returns the JSON representation of e. A lease ID is a hexadecimal string as in etcdctl,
// because many JSON parsers would round the number.
func entry(a *term.App, e keyspace.Entry, withValue bool) term.Object {
	o := term.Object{}
	a.Put(o, "key", []byte(e.Key))
	if withValue {
		a.Put(o, "value", e.Value)
	}
	if e.Version == 0 { // a native key, or a deletion
		return o
	}
	o["create_revision"] = e.CreateRevision
	o["mod_revision"] = e.ModRevision
	o["version"] = e.Version
	o["lease"] = nil
	if e.Lease != 0 {
		o["lease"] = fmt.Sprintf("%016x", e.Lease)
	}
	return o
}

// withRevision adds the revision of the key space to o if --etcd is set, and returns o.
func withRevision(a *term.App, o term.Object, revision int64) term.Object {
	if a.Flags.Etcd {
		o["revision"] = revision
	}
	return o
}

// explainMissing returns err, with a hint if err reports a missing key that the other key space has.
func (s keySpaces) explainMissing(ctx context.Context, key string, err error) error {
	if !errors.Is(err, client.ErrNotFound) || !s.otherHas(ctx, client.Between(key, key)) {
		return err
	}
	name, advice := term.OtherKeySpace(s.app.Flags.Etcd)
	return term.WithHint(err, fmt.Sprintf("the %s key space has this key: %s", name, advice))
}

// explainEmpty prints a hint if the other key space has keys in a span that was found empty.
func (s keySpaces) explainEmpty(ctx context.Context, span client.Span) {
	if !s.otherHas(ctx, span) {
		return
	}
	name, advice := term.OtherKeySpace(s.app.Flags.Etcd)
	hint := fmt.Sprintf("the %s key space has matching keys: %s", name, advice)
	if s.app.IsJSON() {
		s.app.PrintDiagnostic(term.Object{"hint": hint})
	} else {
		fmt.Fprintln(s.app.Stderr, "hint: "+hint)
	}
}

// HintTimeout limits the time that a hint adds to a command if the cluster stops responding.
var HintTimeout = 2 * time.Second

// otherHas reports whether the other key space has a key in span. It returns false after any error.
// The read has the caller's credentials, so it reveals no key that the caller may not read.
func (s keySpaces) otherHas(ctx context.Context, span client.Span) bool {
	ctx, cancel := context.WithTimeout(ctx, min(HintTimeout, s.app.Flags.Timeout))
	defer cancel()
	if !s.app.Flags.Etcd {
		// Ask first, because a node treats a read of a disabled key space as a client's mistake.
		features, err := s.client.Admin().Features(ctx, s.options...)
		if err != nil || !slices.Contains(features, clusterinfo.FeatureRevisions) {
			return false
		}
	}
	span.Reverse = false
	for _, err := range s.other.Scan(ctx, &keyspace.Scan{Span: span, Limit: 1, KeysOnly: true}) {
		return err == nil
	}
	return false
}
