package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// errNotReady is the result of a command whose output has shown that a node is not ready.
var errNotReady = term.Silent(fmt.Errorf("not ready: %w", client.ErrUnavailable))

// readiness holds the flags that select readiness checks.
type readiness struct {
	level   string
	exclude []string
}

func (r *readiness) addFlags(c *cobra.Command) {
	c.Flags().StringVar(&r.level, "level", "", "set to local to check only that the node can serve reads from its own state")
	c.Flags().StringSliceVar(&r.exclude, "exclude", nil, "readiness checks to skip")
}

// complete reports whether all checks are selected.
func (r *readiness) complete() bool { return r.level == "" && len(r.exclude) == 0 }

// request returns the response of a node's /readyz endpoint, with errNotReady if a check fails.
func (r *readiness) request(ctx context.Context, a *term.App, cfg *config.Config, n *config.Node) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
	defer cancel()
	q := url.Values{"verbose": {""}, "exclude": r.exclude, "level": {r.level}}
	body, err := adminclient.Request(ctx, cfg, http.MethodGet, n, "/readyz?"+q.Encode())
	switch refused, ok := errors.AsType[*adminclient.StatusError](err); {
	case !ok:
		return string(body), err
	case refused.Status == http.StatusServiceUnavailable:
		return string(body), errNotReady
	default:
		return "", term.UsageErrorf("%s", refused.Text)
	}
}

// evaluate is like request, but uses the health report in s if the admin port has not responded.
func (r *readiness) evaluate(
	ctx context.Context, a *term.App, cfg *config.Config, n *config.Node, s *nodeStatus,
) (string, error) {
	switch {
	case s.err != nil:
		return "not ready", s.err
	case s.fromAdminPort:
		report, err := r.request(ctx, a, cfg, n)
		return cmp.Or(report, fmt.Sprint("readiness is unknown: ", err)), err
	case !r.complete() || s.report.Health.FailedChecks == nil:
		return "readiness is unknown without the admin port. Next: run this command on the node's machine", errNotReady
	case len(s.report.Health.FailedChecks) > 0:
		return "not ready: " + strings.Join(s.report.Health.FailedChecks, ", ") +
			" failed. Next: for the reasons, read the node's log or run this command on its machine", errNotReady
	}
	return "ok", nil
}
