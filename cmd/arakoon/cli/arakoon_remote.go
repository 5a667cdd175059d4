package cli

import (
	"context"
	"fmt"
	"strconv"

	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// exitCollapse is the OCaml Arakoon's exit code for a failed --collapse-remote.
const exitCollapse = 255

// runArakoonRemote runs a legacy maintenance action on one node and returns the exit code.
//
// These actions print nothing to standard output. They have no timeout because they can be slow: even
// --drop-master takes up to 2.5 lease periods.
func (a *app) runArakoonRemote(call *arakoonInvocation) int {
	err := a.interruptibly(func() error { return a.remoteAction(a.ctx, call) })
	if err != nil && call.action == "--collapse-remote" {
		fmt.Fprintf(a.stderr, "collapse failed: %v\n", err)
		return exitCollapse
	}
	return a.clientExitCode(err)
}

func (a *app) remoteAction(ctx context.Context, call *arakoonInvocation) error {
	args := call.args
	cfg := &config.Config{ClusterID: args[0], TLS: config.TLS{AnyNode: true}}
	if err := call.overrideTLS(cfg); err != nil {
		return err
	}
	n := &config.Node{Name: args[1] + ":" + args[2], IPs: []string{args[1]}, ClientPort: call.number(2)}
	if call.action == "--backup-db" {
		return a.backupDB(ctx, call, cfg, n)
	}
	r, err := dialRemote(ctx, cfg, n, arakoonTimeout)
	if err != nil {
		return err
	}
	defer r.close()
	switch call.action {
	case "--drop-master":
		return r.do(ctx, wire.OpDropMaster, wire.AppendCommand(nil, wire.OpDropMaster))
	case "--optimize-db":
		return r.do(ctx, wire.OpOptDB, wire.AppendCommand(nil, wire.OpOptDB))
	case "--defrag-db":
		return r.do(ctx, wire.OpDefragDB, wire.AppendCommand(nil, wire.OpDefragDB))
	}
	keep, err := strconv.ParseInt(args[3], 10, 32)
	switch {
	case err != nil:
		return err
	case call.action == "--copy-db-to-head":
		return r.do(ctx, wire.OpCopyDBToHead, wire.AppendCopyDBToHead(nil, int32(keep)))
	default:
		return r.collapse(ctx, int32(keep), func(int, int) {})
	}
}

// backupDB implements --backup-db. It describes the backup on standard error, because the OCaml
// Arakoon prints nothing to standard output.
func (a *app) backupDB(ctx context.Context, call *arakoonInvocation, cfg *config.Config, n *config.Node) error {
	path := call.args[3]
	d := &backupDownload{backupCall: backupCall{storeFile: true, followerOnly: true}, cfg: cfg, nodes: []*config.Node{n},
		timeout: arakoonTimeout, allowStale: call.allowStale, force: call.force}
	saved, err := a.downloadBackup(ctx, d, path)
	if err == nil {
		fmt.Fprintln(a.stderr, saved.describe(path))
	}
	return err
}
