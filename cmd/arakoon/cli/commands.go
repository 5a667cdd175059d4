package cli

import (
	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/accesscmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/backupcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/clustercmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/datacmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/devcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/etcdflags"
	"github.com/openvstorage/arakoon-go/cmd/internal/offlinecmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/recovercmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/serve"
	"github.com/openvstorage/arakoon-go/cmd/internal/setupcmd"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/cmd/internal/transfercmd"
)

// addCommands adds the top-level commands to root, in the groups and the order in which the help lists
// them. A new command needs one line here, unless it is a subcommand of a group in its own package.
func addCommands(a *term.App, root *cobra.Command) {
	addGroup(root, "Start a cluster",
		devcmd.DevCommand(a),
		setupcmd.InitCommand(a),
		setupcmd.InstallCommand(a),
		serve.ServerCommand(a),
		etcdflags.Command(a),
		setupcmd.EnvCommand(a),
	)
	addGroup(root, "Read and write keys",
		datacmd.GetCommand(a),
		datacmd.SetCommand(a),
		datacmd.DeleteCommand(a),
		datacmd.ListCommand(a),
		datacmd.WatchCommand(a),
		datacmd.SequenceCommand(a),
		transfercmd.LoadCommand(a),
	)
	addGroup(root, "Diagnose and maintain",
		clustercmd.StatusCommand(a),
		clustercmd.TopCommand(a),
		clustercmd.MemberCommand(a),
		withSubcommands(clustercmd.NodeCommand(a), offlinecmd.InspectCommand(a), backupcmd.NodeBackupCommand(a)),
		withSubcommands(clustercmd.ClusterCommand(a), offlinecmd.CheckDatacentreCommand(a),
			recovercmd.RecoverCommand(a), transfercmd.ImportCommand(a), datacmd.BenchCommand(a)),
		setupcmd.ConfigCommand(a),
	)
	addGroup(root, "Protect the data",
		backupcmd.BackupCommand(a),
		recovercmd.RestoreCommand(a),
		accesscmd.UserCommand(a),
		accesscmd.TLSCommand(a),
	)
	addGroup(root, "Other commands", versionCommand(a), completionCommand(a))

	// These commands are hidden. They remain for scripts, like the names in former.go.
	root.AddCommand(datacmd.TestAndSetCommand(a), clustercmd.PingCommand(a), accesscmd.RoleCommand(a))
}

func init() { cobra.EnableCommandSorting = false }

// addGroup adds commands to root, under a title in the help.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
	}
	root.AddCommand(commands...)
}

// withSubcommands adds commands of other packages to a group, and returns the group.
func withSubcommands(group *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	group.AddCommand(commands...)
	return group
}
