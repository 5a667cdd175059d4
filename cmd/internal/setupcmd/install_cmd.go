package setupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/bundle"
	"github.com/openvstorage/arakoon-go/cmd/internal/clustercmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/systemd"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

type installFlags struct {
	newCluster, start, update bool
	owner                     string
}

// InstallCommand returns the command "arakoon install".
func InstallCommand(a *term.App) *cobra.Command {
	var f installFlags
	c := &cobra.Command{
		Use:   "install FILE",
		Short: "Install a node's or user's bundle, also after a lost disk",
		Long: `Install a bundle that "arakoon init", "arakoon config node" or "arakoon user add
--bundle" has written. --config selects another place for the configuration file.

A node's bundle is installed as /etc/arakoon.ini and /etc/arakoon-tls, and --start
enables and starts the systemd service arakoon. A colocated cluster has the file
/etc/arakoon/NAME.ini and the service arakoon@NAME instead. The command creates the
node's directories, and gives them and the key to the user arakoon if that user exists.
Without systemd, or for a user other than root, --start runs the node in the background.

Pass --new-cluster on every machine when you first set up a cluster, and never
afterwards. It creates a marker in the data directory, which the bootstrap removes.
Nodes without the marker only join an existing cluster.

The bundle of a user or of the administrator is installed in ~/.config/arakoon, where
the other commands find it.

After a lost disk, install the node's bundle again. The node copies the data from the
others and regains its vote. The command never deletes data, and changes nothing if
the bundle is damaged, is meant for another machine or cluster, or needs a port or a
directory of a colocated cluster.`,
		Example: `  arakoon install arakoon_0.bundle --new-cluster --start
  arakoon install arakoon_3.bundle --start             # joins an existing cluster
  arakoon install arakoon_1.bundle --update --start    # after a lost disk
  arakoon install arakoon_0.bundle --update            # after arakoon tls renew
  arakoon install alice.bundle`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return install(cmd.Context(), a, args[0], f) },
	}
	c.Flags().BoolVar(&f.newCluster, "new-cluster", false, "let the node bootstrap a new cluster, once")
	c.Flags().BoolVar(&f.start, "start", false, "start the node")
	c.Flags().BoolVar(&f.update, "update", false, "replace files of the same cluster, keeping the old ones as FILE.old")
	c.Flags().StringVar(&f.owner, "owner", "", "system user who runs the node (default arakoon for the file of a service)")
	return c
}

func install(ctx context.Context, a *term.App, path string, f installFlags) error {
	b, err := bundle.Read(path)
	if err != nil {
		return err
	}
	o, err := installOptions(a, b, f)
	if err != nil {
		return err
	}
	plan, err := b.Plan(o)
	if err != nil {
		return withInstallAdvice(err)
	}
	cfg := plan.Config
	n := cfg.Node(b.Name)
	unit := unitFor(b, cfg.File)
	if unit != "" && !systemd.HasService(ctx, unit) {
		unit = ""
	}
	if f.start {
		if err := checkCanStart(cfg, n, o.Owner, unit); err != nil {
			return err
		}
	}
	if f.newCluster {
		if err := clustercmd.CheckNeverBackedUp(ctx, a, cfg); err != nil {
			return fmt.Errorf("--new-cluster: %w", err)
		}
	}
	if err := plan.Apply(); err != nil {
		return withInstallAdvice(err)
	}
	r := installReport{bundle: b, config: cfg, replaced: plan.Replaced()}
	if n == nil {
		r.next = []string{commandFor(a, cfg.File, "status")}
		return printInstalled(a, r)
	}
	a.PrintWarnings(checkBackupDirectory(cfg, n))
	a.PrintWarnings(checkBackupOwner(cfg, o.Owner))
	running, _ := offline.Running(n.TLogDir) // on error, starting the node reports the problem
	switch {
	case running && len(r.replaced) > 0:
		r.next = []string{"restart the node only if you have changed its options. " +
			"Certificates and the addresses of other nodes need no restart"}
	case running:
	case f.start:
		if r.started, err = startInstalled(ctx, a, cfg, n, o.Owner, unit); err != nil {
			return err
		}
	case unit != "":
		r.next = []string{"systemctl enable --now " + unit}
	default:
		r.next = []string{fmt.Sprintf("arakoon server --config %s --node %s", cfg.File, n.Name)}
	}
	return printInstalled(a, r)
}

func installOptions(a *term.App, b *bundle.Bundle, f installFlags) (o bundle.Options, err error) {
	o = bundle.Options{ConfigFile: a.Flags.Config, NewCluster: f.newCluster, Update: f.update}
	if b.Kind != bundle.Node {
		if f.newCluster || f.start || f.owner != "" {
			return o, term.UsageErrorf("--new-cluster, --start and --owner apply only to the bundle of a node, "+
				"but this is the bundle of the user %s", b.Name)
		}
		if o.ConfigFile = cmp.Or(o.ConfigFile, configfile.UserFile(b.ClusterID, b.Colocated)); o.ConfigFile == "" {
			return o, term.UsageErrorf("this user has no home directory: pass --config FILE")
		}
		return o, nil
	}
	o.ConfigFile = cmp.Or(o.ConfigFile, configfile.MachineFile(b.ClusterID, b.Colocated))
	if clean := filepath.Clean(o.ConfigFile); unitFor(b, clean) != "" {
		o.ConfigFile = clean
	}
	switch {
	case f.owner != "":
		if o.Owner, err = lookupOwner(f.owner); err != nil {
			return o, term.UsageErrorf("--owner %s: %v", f.owner, err)
		}
	case unitFor(b, o.ConfigFile) != "" && os.Geteuid() == 0:
		o.Owner, _ = lookupOwner(systemd.Service) // without the package, there is no such user
	}
	return o, nil
}

// unitFor returns the unit of the packages that would run the cluster of b from file, or "" if there is none.
func unitFor(b *bundle.Bundle, file string) string {
	if file != configfile.SystemPath && file != configfile.MachineFile(b.ClusterID, b.Colocated) {
		return ""
	}
	return systemd.Unit(b.ClusterID, file != configfile.SystemPath)
}

func lookupOwner(name string) (*bundle.Owner, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return nil, err
	}
	uid, uidErr := strconv.Atoi(u.Uid)
	gid, gidErr := strconv.Atoi(u.Gid)
	return &bundle.Owner{Name: name, UID: uid, GID: gid}, errors.Join(uidErr, gidErr)
}

// withInstallAdvice adds the next step to a permission error. The usual advice, to change the owner
// of the directory, would be wrong for /etc.
func withInstallAdvice(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("nothing was installed: %v. Next: run this command as root, or choose another file with --config", err)
	}
	return err
}

// checkCanStart returns an error if unit would not run node n as owner. If unit is empty, the node would run
// as a background process. On a machine with systemd, root must not start it that way, because the node would
// be missing after the next reboot.
func checkCanStart(cfg *config.Config, n *config.Node, owner *bundle.Owner, unit string) error {
	if unit == "" && systemd.Running() && os.Geteuid() == 0 {
		return fmt.Errorf("--start: no systemd service reads %s, so the node would not return after a crash or a reboot. "+
			"Next: install the deb or rpm package and omit --config and %s, "+
			"or omit --start and run arakoon server from a service of your own", cfg.File, term.EnvConfig)
	}
	if unit == "" {
		return nil
	}
	if local, err := configfile.LocalNode(cfg); err != nil || local != n {
		return fmt.Errorf("--start: the service runs one node, and would not select %s, "+
			"because several nodes or none have an address of this machine. "+
			"Next: give the machine the host name %[1]s, or omit --start", n.Name)
	}
	if owner != nil && owner.Name != systemd.Service {
		return term.UsageErrorf(
			"--start: the service runs as the user %s, so it could not use files of %s: omit --start or --owner",
			systemd.Service, owner.Name)
	}
	return nil
}

// checkBackupOwner returns a warning if the user who runs the node evidently cannot write to the backup
// directory.
func checkBackupOwner(cfg *config.Config, owner *bundle.Owner) []string {
	info, err := os.Stat(cfg.BackupDestination)
	if err != nil || owner == nil || term.OwnerOf(info) == owner.UID || info.Mode().Perm()&0o022 != 0 {
		return nil
	}
	return []string{fmt.Sprintf("the user %s cannot write to the backup destination, so the node would take no backups. Next: chown %[1]s: %s", owner.Name, cfg.BackupDestination)}
}

// startInstalled starts a node whose bundle has been installed, and describes how it runs.
func startInstalled(
	ctx context.Context, a *term.App, cfg *config.Config, n *config.Node, owner *bundle.Owner, unit string,
) (string, error) {
	const failed = "the bundle is installed, but the node did not start: %v. Next: "
	const retry = "correct the problem, and repeat this command without --new-cluster"
	if unit != "" {
		if err := systemd.StartService(ctx, unit); err != nil {
			return "", fmt.Errorf(failed+"read journalctl -u %s, "+retry, err, unit)
		}
		return "as the service " + unit, nil
	}
	program, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf(failed+retry, err)
	}
	node := exec.Command(program, "server", "--config", cfg.File, "--node", n.Name)
	var credential *syscall.Credential
	if owner != nil && owner.UID != os.Geteuid() {
		credential = &syscall.Credential{Uid: uint32(owner.UID), Gid: uint32(owner.GID)}
	}
	if err := systemd.StartDetached(ctx, node, credential); err != nil {
		return "", fmt.Errorf(failed+retry, err)
	}
	a.PrintWarnings([]string{"no service manager runs this node, so it will not be restarted after a crash or a " +
		"reboot. The deb and rpm packages contain a systemd service"})
	return fmt.Sprintf("in the background with pid %d", node.Process.Pid), nil
}

type installReport struct {
	bundle   *bundle.Bundle
	config   *config.Config
	replaced []string
	started  string // how the node was started, or empty
	next     []string
}

func printInstalled(a *term.App, r installReport) error {
	b := r.bundle
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"kind": b.Kind, "name": b.Name, "cluster": r.config.ClusterID, "file": r.config.File,
			"replaced": append([]string{}, r.replaced...), "started": r.started != "", "next": append([]string{}, r.next...)})
	}
	role := "user"
	if b.Kind == bundle.Node {
		role = "node"
	}
	lines := []string{fmt.Sprintf("installed %s %s of cluster %s in %s", role, b.Name, r.config.ClusterID, r.config.File)}
	if len(r.replaced) > 0 {
		lines = append(lines, "kept the replaced files as "+strings.Join(r.replaced, ", "))
	}
	if r.started != "" {
		lines = append(lines, fmt.Sprintf("started %s %s", b.Name, r.started))
	}
	return a.PrintSteps(lines, r.next)
}

// commandFor returns the command line that runs a command with the given configuration file.
func commandFor(a *term.App, file, command string) string {
	implicit := term.App{}
	implicit.Flags.Config = os.Getenv(term.EnvConfig)
	if path, err := connect.ClientConfigPath(&implicit); err == nil && path == file {
		return "arakoon " + command
	}
	return "arakoon " + command + " --config " + term.ShellWord(file)
}
