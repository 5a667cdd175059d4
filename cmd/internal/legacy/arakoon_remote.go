package legacy

import (
	"context"
	"fmt"
	"strconv"

	"github.com/openvstorage/arakoon-go/cmd/internal/backupcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/remote"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// ExitCollapse is the OCaml Arakoon's exit code for a failed --collapse-remote.
const ExitCollapse = 255

// runArakoonRemote runs a legacy maintenance action on one node and returns the exit code.
//
// These actions print nothing to standard output. They have no timeout because they can be slow: even
// --drop-master takes up to 2.5 lease periods.
func runArakoonRemote(a *term.App, call *Invocation) int {
	err := interruptibly(a, func() error { return remoteAction(a.Ctx, a, call) })
	if err != nil && call.action == "--collapse-remote" {
		fmt.Fprintf(a.Stderr, "collapse failed: %v\n", err)
		return ExitCollapse
	}
	return clientExitCode(a, err)
}

func remoteAction(ctx context.Context, a *term.App, call *Invocation) error {
	args := call.args
	cfg := &config.Config{ClusterID: args[0], TLS: config.TLS{AnyNode: true}}
	if err := call.overrideTLS(cfg); err != nil {
		return err
	}
	n := &config.Node{Name: args[1] + ":" + args[2], IPs: []string{args[1]}, ClientPort: call.number(2)}
	if call.action == "--backup-db" {
		return backupDB(ctx, a, call, cfg, n)
	}
	r, err := remote.Dial(ctx, cfg, n, arakoonTimeout)
	if err != nil {
		return err
	}
	defer r.Close()
	switch call.action {
	case "--drop-master":
		return r.Do(ctx, wire.OpDropMaster, wire.AppendCommand(nil, wire.OpDropMaster))
	case "--optimize-db":
		return r.Do(ctx, wire.OpOptDB, wire.AppendCommand(nil, wire.OpOptDB))
	case "--defrag-db":
		return r.Do(ctx, wire.OpDefragDB, wire.AppendCommand(nil, wire.OpDefragDB))
	}
	keep, err := strconv.ParseInt(args[3], 10, 32)
	switch {
	case err != nil:
		return err
	case call.action == "--copy-db-to-head":
		return r.Do(ctx, wire.OpCopyDBToHead, wire.AppendCopyDBToHead(nil, int32(keep)))
	default:
		return r.Collapse(ctx, int32(keep), func(int, int) {})
	}
}

// backupDB implements --backup-db. It describes the backup on standard error, because the OCaml
// Arakoon prints nothing to standard output.
func backupDB(ctx context.Context, a *term.App, call *Invocation, cfg *config.Config, n *config.Node) error {
	path := call.args[3]
	d := &backupcmd.Download{BackupCall: remote.BackupCall{StoreFile: true, FollowerOnly: true}, Cfg: cfg,
		Nodes:   []*config.Node{n},
		Timeout: arakoonTimeout, AllowStale: call.allowStale, Force: call.force}
	saved, err := backupcmd.DownloadBackup(ctx, a, d, path)
	if err == nil {
		fmt.Fprintln(a.Stderr, saved.Describe(path))
	}
	return err
}
