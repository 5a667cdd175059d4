package connect

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// SendAdminRequest sends an admin request to the master and returns the name of the node that
// accepted it. Because leadership may be changing, it tries every node that could be master.
func SendAdminRequest(ctx context.Context, cfg *config.Config, path string) (node string, err error) {
	var errs, elsewhere []error
	// masterIsRemote is set if a node that may be the master could not be reached because its admin
	// port only accepts local connections.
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
	case len(errs) > 0: // Connection errors are more informative than "not master" responses.
		return "", errors.Join(errs...)
	case masterIsRemote:
		return "", fmt.Errorf("cannot send the request to the master on another machine (see arakoon cluster master): %w", adminclient.ErrLoopbackOnly)
	case len(elsewhere) > 0:
		return "", fmt.Errorf("%w: %w", client.ErrNoMaster, errors.Join(elsewhere...))
	}
	return "", term.UsageErrorf("this command needs an admin_port, but no node in the configuration has one. " +
		"A node reports its admin port once it has joined a cluster")
}
