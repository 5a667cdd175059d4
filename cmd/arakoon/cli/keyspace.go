package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/keyspace"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

const etcdFlagUsage = "use the etcd key space instead of the native one"

// addEtcdFlag adds --etcd to a command that calls withKeySpace.
func (a *app) addEtcdFlag(c *cobra.Command) {
	c.Flags().BoolVar(&a.flags.etcd, "etcd", false, etcdFlagUsage)
}

// otherKeySpace names the key space that the value of --etcd does not select, and the way to select
// it.
func otherKeySpace(etcd bool) (name, advice string) {
	if etcd {
		return "native", "repeat the command without --etcd"
	}
	return "etcd", "repeat the command with --etcd"
}

// keySpaces holds the key space that --etcd selects, and the other one for hints.
type keySpaces struct {
	app             *app
	client          *client.Client
	options         []client.ReadOption
	selected, other keyspace.Space
}

// withKeySpace calls f with the key spaces of the cluster. --timeout applies to each request.
func (a *app) withKeySpace(options []client.ReadOption, f func(keySpaces) error) error {
	return a.withConnection(func(c *client.Client, _ *config.Config) error {
		return f(keySpaces{
			app: a, client: c, options: options,
			selected: keyspace.New(c, a.flags.etcd, a.flags.timeout, options...),
			other:    keyspace.New(c, !a.flags.etcd, a.flags.timeout, options...),
		})
	})
}

// singleKey is like key, but rejects a key that cannot exist in the selected key space.
func (a *app) singleKey(s string) (string, error) {
	key, err := a.key(s)
	if err == nil && key == "" && a.flags.etcd {
		return "", &usageError{"a key of the etcd key space must not be empty"}
	}
	return key, err
}

// entry returns the JSON representation of e. A lease ID is a hexadecimal string as in etcdctl,
// because many JSON parsers would round the number.
func (a *app) entry(e keyspace.Entry, withValue bool) object {
	o := object{}
	a.put(o, "key", []byte(e.Key))
	if withValue {
		a.put(o, "value", e.Value)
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
func (a *app) withRevision(o object, revision int64) object {
	if a.flags.etcd {
		o["revision"] = revision
	}
	return o
}

// hintedError adds a hint to an error, without changing its message or its exit code.
type hintedError struct {
	error
	hint string
}

func (e *hintedError) Unwrap() error { return e.error }

// explainMissing returns err, with a hint if err reports a missing key that the other key space has.
func (s keySpaces) explainMissing(ctx context.Context, key string, err error) error {
	if !errors.Is(err, client.ErrNotFound) || !s.otherHas(ctx, client.Between(key, key)) {
		return err
	}
	name, advice := otherKeySpace(s.app.flags.etcd)
	return &hintedError{err, fmt.Sprintf("the %s key space has this key: %s", name, advice)}
}

// explainEmpty prints a hint if the other key space has keys in a span that was found empty.
func (s keySpaces) explainEmpty(ctx context.Context, span client.Span) {
	if !s.otherHas(ctx, span) {
		return
	}
	name, advice := otherKeySpace(s.app.flags.etcd)
	hint := fmt.Sprintf("the %s key space has matching keys: %s", name, advice)
	if s.app.isJSON() {
		s.app.printDiagnostic(object{"hint": hint})
	} else {
		fmt.Fprintln(s.app.stderr, "hint: "+hint)
	}
}

// hintTimeout limits the time that a hint adds to a command if the cluster stops responding.
var hintTimeout = 2 * time.Second

// otherHas reports whether the other key space has a key in span. It returns false after any error.
// The read has the caller's credentials, so it reveals no key that the caller may not read.
func (s keySpaces) otherHas(ctx context.Context, span client.Span) bool {
	ctx, cancel := context.WithTimeout(ctx, min(hintTimeout, s.app.flags.timeout))
	defer cancel()
	if !s.app.flags.etcd {
		// Ask first, because a node treats a read of a disabled key space as a client's mistake.
		features, err := s.client.Features(ctx, s.options...)
		if err != nil || !slices.Contains(features, client.FeatureRevisions) {
			return false
		}
	}
	span.Reverse = false
	for _, err := range s.other.Scan(ctx, &keyspace.Scan{Span: span, Limit: 1, KeysOnly: true}) {
		return err == nil
	}
	return false
}
