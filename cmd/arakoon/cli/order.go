package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// order posts an order to one node after the other until one takes it: most can
// be given to the master only, and it may just be changing.
func order(ctx context.Context, cfg *config.Config, path string) (node string, err error) {
	var errs, elsewhere []error
	far := false // the master may be on a machine that lets nobody else in
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if n.Learner || n.Witness || n.AdminPort == 0 {
			continue
		}
		_, err := adminclient.Ask(ctx, cfg, http.MethodPost, n, path)
		if err == nil {
			return n.Name, nil
		}
		var refused *adminclient.Refusal
		if errors.As(err, &refused) && (refused.Status == http.StatusBadRequest || errors.Is(err, client.ErrDenied)) {
			return "", err // it would be wrong everywhere
		}
		if refused != nil && refused.Reason == core.ReasonNotMaster.String() {
			elsewhere = append(elsewhere, err)
			continue
		}
		if errors.Is(err, adminclient.ErrOwnMachine) {
			far = true
			continue
		}
		errs = append(errs, err)
	}
	switch {
	case len(errs) > 0: // what the others said is no reason
		return "", errors.Join(errs...)
	case far:
		return "", fmt.Errorf("the order is for the master, which is on another machine (arakoon master show): %w", adminclient.ErrOwnMachine)
	case len(elsewhere) > 0:
		return "", fmt.Errorf("%w: %w", client.ErrNoMaster, errors.Join(elsewhere...))
	}
	return "", &usageError{"no node has an admin_port in the configuration; this verb needs one"}
}
