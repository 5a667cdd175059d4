package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// resolveConfig sets o.config to the configuration file to run with, given the values of --config,
// --dir and --listen. If --dir is set or there is no configuration file, it uses the single-node
// configuration in the state directory, creating it if necessary.
func (o *nodeOptions) resolveConfig(config, dir, listen string) (err error) {
	if config != "" && dir != "" && config != os.Getenv(envConfig) {
		return &usageError{"choose one of --config and --dir"}
	}
	if _, err := os.Lstat(configfile.SystemPath); config == "" && err == nil {
		config = configfile.SystemPath
	}
	o.config = config
	if config != "" && dir == "" {
		return nil
	}
	dir = cmp.Or(dir, configfile.StateDir())
	if dir == "" {
		return &usageError{"this user has no home directory: pass --dir DIR or --config FILE"}
	}
	node, err := configfile.ParseNode(listen)
	if err != nil || node.Name != "" {
		return &usageError{fmt.Sprintf("--listen %s: expected HOST or HOST:PORT", listen)}
	}
	node.Name = o.name
	if o.config, err = configfile.Single(dir, node); err != nil {
		return &exitError{exitConfig, withFileAdvice(err)}
	}
	o.single = true
	return nil
}

// printQuickStart prints instructions for using a single node and for growing it into a three-node
// cluster.
func (a *app) printQuickStart(cfg *config.Config, n *config.Node) {
	command := os.Args[0]
	scheme := "http"
	if found := configfile.ForClient(); cmp.Or(os.Getenv(envConfig), found) != cfg.File {
		command += " --config " + cfg.File
	}
	if cfg.TLS.Admin {
		scheme = "https"
	}
	fmt.Fprintf(a.stderr, `started a single node; its configuration, certificates and data are in %s

  clients %s:%d  status %s://%s:%d/

  %[7]s set colour green
  %[7]s get colour

To grow it into a three-node cluster that tolerates one failure, list this machine and
two others, and follow the printed steps, which end with "member add". The data is kept.

  %[7]s config node %[8]s=THIS_HOST HOST_2 HOST_3

`, filepath.Dir(cfg.File), n.IPs[0], n.ClientPort, scheme, n.AdminHost(), n.AdminPort, command, n.Name)
}
