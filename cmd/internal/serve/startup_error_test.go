package serve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Scripts depend on the exit codes, so this table is a contract.
func TestStartError_ExitCodes(t *testing.T) {
	n := &config.Node{TLogDir: "d"}
	cfg := &config.Config{Nodes: []config.Node{*n}}
	for _, c := range []struct {
		err  error
		code int
	}{
		{WithProblemPrefix(&config.Error{Code: config.ExitConfig}), 66},
		{startError(cfg, n, fmt.Errorf("x: %w", disk.ErrLocked)), 66},
		{startError(cfg, n, fmt.Errorf("x: %w", tlog.ErrDamaged)), 49},
		{startError(cfg, n, fmt.Errorf("x: %w", tlog.ErrMissing)), 50},
		{startError(cfg, n, fmt.Errorf("x: %w", tlog.ErrForeign)), 50},
		{startError(cfg, n, fmt.Errorf("x: %w", tlog.ErrNewer)), 51},
		{startError(cfg, n, fmt.Errorf("x: %w", &core.NewerError{})), 51},
		{fatalNodeError("n", fmt.Errorf("x: %w", &core.MissingFunctionError{})), 51},
		{startError(cfg, n, fmt.Errorf("x: %w", replica.ErrConfiguration)), 66},
		{startError(cfg, n, fmt.Errorf("x: %w", syscall.EADDRINUSE)), 66},
		{startError(cfg, n, errors.New("anything")), 1},
	} {
		require.Equal(t, c.code, term.ExitCode(c.err), "%v", c.err)
	}
}

// All machines share one configuration file, and either the wrong node is started or two nodes use
// one directory.
func TestStartError_NamesTheNodeThatOwnsMachineOrDirectory(t *testing.T) {
	cfg := &config.Config{Nodes: []config.Node{{Name: "far", IPs: []string{"192.0.2.7"}, Home: "h"},
		{Name: "here", IPs: []string{"127.0.0.1"}, Home: "h"}, {Name: "beside", IPs: []string{"127.0.0.1"}, Home: "h"}}}
	require.ErrorContains(t, startError(cfg, cfg.Node("far"), syscall.EADDRNOTAVAIL), "this machine has the ip of node here: start that node")
	cfg.Node("here").Listen.Etcd = []string{"192.0.2.1:2379"}
	require.ErrorContains(t, startError(cfg, cfg.Node("here"), syscall.EADDRNOTAVAIL), "*_listen options")
	require.ErrorContains(t, startError(cfg, cfg.Node("here"), syscall.EADDRINUSE), "overlap")
	require.ErrorContains(t, startError(cfg, cfg.Node("here"), disk.ErrLocked), "node beside uses the same directory: give each node its own")
	cfg.Nodes = cfg.Nodes[:2]
	require.ErrorContains(t, startError(cfg, cfg.Node("here"), disk.ErrLocked), "this node must already be running")
}

func TestStartError_AFullDiskIsNoReasonToDeleteFilesThatWereSetAside(t *testing.T) {
	dir := t.TempDir()
	cfg := &config.Config{Nodes: []config.Node{{Name: "n", Home: dir, TLogDir: dir}}}
	full := fmt.Errorf("%w: %w", disk.ErrFull, &os.PathError{Op: "write", Path: filepath.Join(dir, "ID"), Err: syscall.ENOSPC})
	require.NotContains(t, startError(cfg, cfg.Node("n"), full).Error(), "aside")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "ID"+replica.AsideSuffix("superseded", core.Incarnation{1})), nil, 0o600))
	require.ErrorContains(t, startError(cfg, cfg.Node("n"), full), "move them to another disk instead of deleting them")
}
