package backupcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// This file holds the commands that act on the master's backup destination, and the lines that
// describe it in "arakoon status".

func backupInitCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "init",
		Short: "Prepare a new or emptied backup destination",
		Long: `Make the master create the marker file in its backup_destination, or adopt a marker
that this cluster or one of its predecessors wrote. A full backup follows if the
destination has none. The archive of an unrelated cluster or of a clone's original is
never taken over.

If several clusters were restored from the same original, only one of them writes to
its archive. This command makes this cluster that one, and starts a new history that
"arakoon restore" then uses by default. Stop the other cluster first.

A cluster prepares its first destination by itself. Afterwards, its nodes refuse to
write to a destination without that marker, because it may be an empty mount point.
Run this command after you have changed or emptied the destination on purpose, and
check first that it is mounted on the master.

The request needs the admin role, and is sent to the master's admin port.`,
		Example: "  arakoon backup init",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return initDestination(cmd.Context(), a) },
	}
}

func initDestination(ctx context.Context, a *term.App) error {
	var master string
	err := atArchivingMaster(ctx, a, func(cfg *config.Config, n *config.Node) error {
		master = n.Name
		ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
		defer cancel()
		_, err := adminclient.Request(ctx, cfg, http.MethodPost, n, "/backup/init")
		return err
	})
	if err != nil || a.IsJSON() {
		return a.PrintOutcome(err)
	}
	_, err = fmt.Fprintf(a.Stdout,
		"%s has prepared the backup destination\nnext: check in arakoon status that no node reports a problem with it\n",
		master)
	return err
}

// masterDestination returns the cluster ID and the backup_destination of the master.
func masterDestination(ctx context.Context, a *term.App) (*config.Config, error) {
	result := &config.Config{File: "the master"}
	return result, atArchivingMaster(ctx, a, func(cfg *config.Config, n *config.Node) error {
		ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
		defer cancel()
		var page admin.StatusPage
		body, err := adminclient.Request(ctx, cfg, http.MethodGet, n, "/statusz")
		if err == nil {
			err = json.Unmarshal(body, &page)
		}
		if page.Backup != nil {
			result.ClusterID = cfg.ClusterID
			result.BackupDestination = page.Backup.Destination
		}
		return err
	})
}

// backUpToDestination makes the master take a full backup into its destination, and waits until
// that backup has been verified.
func backUpToDestination(ctx context.Context, a *term.App) error {
	var report admin.BackupReport
	var master string
	meter := a.NewProgress()
	err := atArchivingMaster(ctx, a, func(cfg *config.Config, n *config.Node) (err error) {
		master = n.Name
		report, err = requestBackup(ctx, a, cfg, n, meter)
		return err
	})
	meter.Clear()
	if err != nil {
		return err
	}
	b := &report.Backup
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"ok": true, "node": master, "destination": report.Destination, "object": b.Object,
			"instance": b.Instance, "time": b.Time, "bytes": b.Bytes, "verified_at": b.VerifiedAt})
	}
	_, err = fmt.Fprintf(a.Stdout, "%s wrote and verified %s in %s: instance %d, %s, %s\n",
		master, b.Object, report.Destination, b.Instance, b.Time.Format(time.RFC3339Nano), term.FormatSize(b.Bytes))
	return err
}

// requestBackup sends POST /backup to n. The timeout applies to each line of the response.
func requestBackup(
	ctx context.Context, a *term.App, cfg *config.Config, n *config.Node, meter *term.ProgressMeter,
) (admin.BackupReport, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := a.Flags.Timeout + admin.BackupReportInterval
	silence := time.AfterFunc(limit, func() { cancel(fmt.Errorf("no response within %v", a.Flags.Timeout)) })
	defer silence.Stop()
	body, err := adminclient.Stream(ctx, cfg, http.MethodPost, n, "/backup")
	if err != nil {
		return admin.BackupReport{}, err
	}
	defer func() { _ = body.Close() }()
	return readBackupReports(body, n.Name, func(p clusterinfo.BackupProgress) {
		silence.Reset(limit)
		meter.Printf("full backup on %s: %s, %d %%", n.Name, p.Phase, p.Percent)
	})
}

// readBackupReports returns the line of a response that describes the verified backup.
func readBackupReports(body io.Reader, node string, progress func(clusterinfo.BackupProgress)) (admin.BackupReport, error) {
	lines := json.NewDecoder(body)
	for {
		var report admin.BackupReport
		err := lines.Decode(&report)
		switch {
		case err != nil:
			return report, term.WithExitCode(term.ExitUnknown, fmt.Errorf("lost contact with %s before the backup was "+
				"verified (%v). Next: check arakoon backup list, or repeat the command", node, err))
		case report.Error != "":
			return report, &adminclient.StatusError{Node: node, Text: report.Error, Status: http.StatusConflict, Reason: report.Reason}
		case report.Backup.Object != "":
			return report, nil
		}
		progress(report.Progress)
	}
}

// masterRetryDelay is the pause before a request that a former master has refused is sent again.
const masterRetryDelay = 100 * time.Millisecond

// atArchivingMaster calls request with the current master. Until the timeout has passed, it follows
// changes of master.
func atArchivingMaster(ctx context.Context, a *term.App, request func(*config.Config, *config.Node) error) error {
	return connect.WithMembers(ctx, a, nil, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
		for {
			name, err := c.Admin().WhoMaster(ctx)
			if err != nil {
				return err
			}
			n := cfg.Node(name)
			if n == nil {
				return fmt.Errorf("the master %s is not in the configuration. Next: arakoon status -o ini", name)
			}
			err = request(cfg, n)
			refused, _ := errors.AsType[*adminclient.StatusError](err)
			if refused == nil || refused.Reason != core.ReasonNotMaster.String() {
				return err
			}
			select {
			case <-time.After(masterRetryDelay):
			case <-ctx.Done():
				return fmt.Errorf("%w: %w", client.ErrNoMaster, err)
			}
		}
	})
}
