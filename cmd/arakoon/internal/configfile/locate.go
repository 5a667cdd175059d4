package configfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Where files are looked for.
const (
	System      = "/etc/arakoon.ini"
	Arakoons    = "cfg/arakoon.ini"  // where the OCaml Arakoon looks
	UsualHome   = "/var/lib/arakoon" // of a node; the package's unit makes it the state directory
	inDirectory = "arakoon.ini"      // in a state directory
)

// StateDir is the directory of a node that is started without a file: the one that systemd names, or one
// of the user's own. It is "" if there is neither.
func StateDir() string {
	if dir, _, _ := strings.Cut(os.Getenv("STATE_DIRECTORY"), ":"); dir != "" {
		return dir
	}
	if dir := os.Getenv("XDG_STATE_HOME"); dir != "" {
		return filepath.Join(dir, "arakoon")
	}
	if home, err := os.UserHomeDir(); err == nil {
		return filepath.Join(home, ".local", "state", "arakoon")
	}
	return ""
}

// ForClient returns the first file that a client finds; "" if there is none. A file that may be there, and
// can't be looked at, counts: the error of reading it says more than "none".
func ForClient() string {
	candidates := []string{Arakoons, System}
	if dir := StateDir(); dir != "" {
		candidates = append(candidates, filepath.Join(dir, inDirectory))
	}
	for _, path := range append(candidates, filepath.Join(UsualHome, inDirectory)) {
		if _, err := os.Lstat(path); err == nil || errors.Is(err, fs.ErrPermission) && filepath.Dir(path) == UsualHome {
			return path
		}
	}
	return ""
}

// OwnNode returns the node of a file that belongs to this machine: the only one, the one that has the
// machine's name, or the only one with an address of the machine.
func OwnNode(cfg *config.Config) (*config.Node, error) {
	if len(cfg.Nodes) == 1 {
		return &cfg.Nodes[0], nil
	}
	host, _ := os.Hostname() // without one no node has it
	host, _, _ = strings.Cut(host, ".")
	if n := cfg.Node(host); n != nil {
		return n, nil
	}
	var here []*config.Node
	for i := range cfg.Nodes {
		if adminclient.IsHere(&cfg.Nodes[i]) {
			here = append(here, &cfg.Nodes[i])
		}
	}
	switch len(here) {
	case 1:
		return here[0], nil
	case 0:
		return nil, fmt.Errorf("no node of %s has an address of this machine: say which one this is with --node (%s)", cfg.File, strings.Join(cfg.Names(), ", "))
	}
	return nil, fmt.Errorf("several nodes of %s have an address of this machine: say which one this is with --node (%s)", cfg.File, strings.Join(cfg.Names(), ", "))
}
