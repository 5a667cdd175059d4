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

// sendAdminRequest posts a request to the admin port of each node that could be master until one
// accepts it, and returns the name of that node. It tries all candidates because only the master
// accepts most admin requests, and leadership may be changing.
func sendAdminRequest(ctx context.Context, cfg *config.Config, path string) (node string, err error) {
	var errs, elsewhere []error
	// masterIsRemote is set if a node's admin port accepts connections only from its own machine.
	// That node may be the master.
	masterIsRemote := false
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if n.Learner || n.Witness || n.AdminPort == 0 {
			continue
		}
		_, err := adminclient.Request(ctx, cfg, http.MethodPost, n, path)
		if err == nil {
			return n.Name, nil
		}
		var refused *adminclient.StatusError
		if errors.As(err, &refused) && (refused.Status == http.StatusBadRequest || errors.Is(err, client.ErrDenied)) {
			return "", err // every other node would reject the request too
		}
		if refused != nil && refused.Reason == core.ReasonNotMaster.String() {
			elsewhere = append(elsewhere, err)
			continue
		}
		if errors.Is(err, adminclient.ErrLoopbackOnly) {
			masterIsRemote = true
			continue
		}
		errs = append(errs, err)
	}
	switch {
	case len(errs) > 0: // more informative than "not master" responses
		return "", errors.Join(errs...)
	case masterIsRemote:
		return "", fmt.Errorf("the request must go to the master, which is on another machine (arakoon master show): %w", adminclient.ErrLoopbackOnly)
	case len(elsewhere) > 0:
		return "", fmt.Errorf("%w: %w", client.ErrNoMaster, errors.Join(elsewhere...))
	}
	return "", &usageError{"this command needs an admin_port, but no node in the configuration has one"}
}
