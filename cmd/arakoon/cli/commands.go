package cli

import (
	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/accesscmd"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/backupcmd"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/clustercmd"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/datacmd"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/devcmd"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/offlinecmd"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/recovercmd"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/serve"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/setupcmd"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/transfercmd"
)

// commands returns the top-level commands. A new command needs one line here, unless it is a subcommand
// of a group in its own package. The order does not matter, because the help sorts commands by name.
func commands(a *term.App) []*cobra.Command {
	return []*cobra.Command{
		serve.ServerCommand(a),
		devcmd.DevCommand(a),

		setupcmd.InitCommand(a),
		setupcmd.InstallCommand(a),
		setupcmd.BundleCommand(a),
		setupcmd.EnvCommand(a),
		setupcmd.ConfigCommand(a),

		datacmd.GetCommand(a),
		datacmd.SetCommand(a),
		datacmd.DeleteCommand(a),
		datacmd.DeletePrefixCommand(a),
		datacmd.TestAndSetCommand(a),
		datacmd.RangeCommand(a),
		datacmd.PrefixCommand(a),
		datacmd.WatchCommand(a),
		datacmd.SequenceCommand(a),
		datacmd.BenchCommand(a),

		transfercmd.LoadCommand(a),
		transfercmd.ImportCommand(a),

		clustercmd.StatusCommand(a),
		clustercmd.PingCommand(a),
		clustercmd.UICommand(a),
		clustercmd.WhoMasterCommand(a),
		clustercmd.DropMasterCommand(a),
		clustercmd.MasterCommand(a),
		clustercmd.MemberCommand(a),
		clustercmd.FeatureCommand(a),
		withSubcommands(clustercmd.ClusterCommand(a), offlinecmd.ProveCommand(a), recovercmd.RecoverCommand(a)),
		withSubcommands(clustercmd.NodeCommand(a), backupcmd.NodeBackupCommand(a)),

		accesscmd.TLSCommand(a),
		accesscmd.UserCommand(a),
		accesscmd.RoleCommand(a),

		backupcmd.BackupCommand(a),
		recovercmd.RestoreCommand(a),

		offlinecmd.LogCommand(a),
		offlinecmd.StoreCommand(a),

		versionCommand(a),
		completionCommand(a),
	}
}

// withSubcommands adds commands of other packages to a group, and returns the group.
func withSubcommands(group *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	group.AddCommand(commands...)
	return group
}
