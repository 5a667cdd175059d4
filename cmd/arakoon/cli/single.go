package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// findFile decides with which file a node runs, and writes that of a single node if there is none. The
// arguments are flags.
func (o *nodeOptions) findFile(config, dir, listen string) (err error) {
	if config != "" && dir != "" && config != os.Getenv(envConfig) {
		return &usageError{"choose one of --config and --dir"}
	}
	if _, err := os.Lstat(configfile.System); config == "" && err == nil {
		config = configfile.System
	}
	o.config = config
	if config != "" && dir == "" {
		return nil
	}
	dir = cmp.Or(dir, configfile.StateDir())
	if dir == "" {
		return &usageError{"this user has no home: give --dir DIR, or --config FILE"}
	}
	node, err := configfile.ParseNode(listen)
	if err != nil || node.Name != "" {
		return &usageError{fmt.Sprintf("--listen %s: write HOST or HOST:PORT", listen)}
	}
	node.Name = o.name
	if o.config, err = configfile.Single(dir, node); err != nil {
		return &refusal{refuseConfigured, withFileAdvice(err)}
	}
	o.single = true
	return nil
}

// introduce tells a new user how to reach a single node, and how it becomes three.
func (a *app) introduce(cfg *config.Config, n *config.Node) {
	command, scheme := os.Args[0], "http"
	if found := configfile.ForClient(); cmp.Or(os.Getenv(envConfig), found) != cfg.File {
		command += " --config " + cfg.File
	}
	if cfg.TLS.Admin {
		scheme = "https"
	}
	fmt.Fprintf(a.stderr, `one node runs; its file, certificates and data are in %s

  clients %s:%d  status %s://%s:%d/

  %[7]s set colour green
  %[7]s get colour

To make it three that survive the loss of one, with its data: name this machine and two
others, and follow the steps that are printed, the last of which is "member add":

  %[7]s config node %[8]s=THIS_HOST HOST_2 HOST_3

`, filepath.Dir(cfg.File), n.IPs[0], n.ClientPort, scheme, n.AdminHost(), n.AdminPort, command, n.Name)
}
