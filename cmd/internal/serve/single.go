package serve

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// resolveConfig sets o.Config to the configuration file to run with, given the values of --config,
// --dir and --listen. If --dir is set or there is no configuration file, it uses the single-node
// configuration in the state directory, creating it if necessary.
func (o *NodeOptions) resolveConfig(config, dir, listen string) (err error) {
	if config != "" && dir != "" && config != os.Getenv(term.EnvConfig) {
		return term.UsageErrorf("choose one of --config and --dir")
	}
	if _, err := os.Lstat(configfile.SystemPath); config == "" && err == nil {
		config = configfile.SystemPath
	}
	if dev := configfile.RunningDev(); config == "" && o.Name != "" && dev == configfile.ForClient() {
		config = dev
	}
	o.Config = config
	if config != "" && dir == "" {
		return nil
	}
	dir = cmp.Or(dir, configfile.StateDir())
	if dir == "" {
		return term.UsageErrorf("this user has no home directory: pass --dir DIR or --config FILE")
	}
	node, err := configfile.ParseNode(listen)
	if err != nil || node.Name != "" {
		return term.UsageErrorf("--listen %s: expected HOST or HOST:PORT", listen)
	}
	node.Name = o.Name
	if o.Config, err = configfile.Single(dir, node); err != nil {
		return term.WithExitCode(term.ExitConfig, term.WithFileAdvice(err))
	}
	o.single = true
	return nil
}

// printQuickStart prints instructions for using a single node and for growing it into a three-node
// cluster.
func printQuickStart(a *term.App, cfg *config.Config, n *config.Node) {
	command := os.Args[0]
	scheme := "http"
	if found := configfile.ForClient(); cmp.Or(os.Getenv(term.EnvConfig), found) != cfg.File {
		command += " --config " + cfg.File
	}
	if cfg.TLS.Admin {
		scheme = "https"
	}
	fmt.Fprintf(a.Stderr, `started a single node; its configuration, certificates and data are in %s

  clients %s:%d  status %s://%s:%d/

  %[7]s set colour green
  %[7]s get colour

To grow it into a three-node cluster that tolerates one failure, list this machine and
two others, and follow the printed steps, which end with "member add". The data is kept.

  %[7]s config node %[8]s=THIS_HOST HOST_2 HOST_3

`, filepath.Dir(cfg.File), address.Advertised(n.IPs)[0], n.ClientPort,
		scheme, address.Advertised([]string{n.AdminHost()})[0], n.AdminPort, command, n.Name)
}
