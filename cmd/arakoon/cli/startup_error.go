package cli

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/ocamlimport"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Exit codes of a node that fails to start. They follow those of the OCaml Arakoon.
const (
	exitTLogDir      = 43 // tlog_dir is missing or not writable
	exitHomeDir      = 44 // home is missing or not writable
	exitStoreCorrupt = 45 // the store is corrupt
	exitTLXDir       = 46 // tlx_dir is missing or not writable
	exitHeadDir      = 47 // head_dir is missing or not writable
	exitLogCorrupt   = 49 // the log is corrupt
	exitLogMissing   = 50 // a log file is missing, or the files belong to another node
	exitNewerVersion = 51 // the cluster or files need another release or a missing user function
	exitConfig       = 66 // invalid configuration, or a lock or port is in use
)

// exitError is an error with a specific exit code, typically the reason why a node cannot start.
// Its message includes the cause and the next step.
type exitError struct {
	code int
	err  error
}

func (r *exitError) Error() string { return r.err.Error() }
func (r *exitError) Unwrap() error { return r.err }

func exitErrorf(code int, format string, args ...any) error {
	return &exitError{code, fmt.Errorf(format, args...)}
}

// nodeToRun returns the named node, or this machine's node if name is empty. It returns an error if
// the node's certificate or directories are unusable, or if an import into them is unfinished.
func nodeToRun(cfg *config.Config, name string) (n *config.Node, err error) {
	if name == "" {
		if n, err = configfile.LocalNode(cfg); err != nil {
			return nil, &exitError{exitConfig, err}
		}
	} else if n = cfg.Node(name); n == nil {
		return nil, exitErrorf(exitConfig, "problem: %s is not known in config %s, which has %s", name, cfg.File, strings.Join(cfg.Names(), ", "))
	}
	if err := cfg.CheckCertificate(n); err != nil {
		return nil, withProblemPrefix(err)
	}
	if err := ocamlimport.CheckFinished(n.Home); err != nil {
		return nil, &exitError{exitLogMissing, err}
	}
	return n, checkDirs(n)
}

// withProblemPrefix prefixes a configuration error with "problem:", as the OCaml Arakoon does. The
// exit code of err is preserved.
func withProblemPrefix(err error) error { return fmt.Errorf("problem: %w", err) }

// checkDirs returns an error if one of the node's directories is missing or not writable.
func checkDirs(n *config.Node) error {
	for _, d := range []struct {
		key, path string
		code      int
	}{
		{"home", n.Home, exitHomeDir},
		{"tlog_dir", n.TLogDir, exitTLogDir},
		{"tlx_dir", n.TLXDir, exitTLXDir},
		{"head_dir", n.HeadDir, exitHeadDir},
	} {
		if err := probeDir(d.path); err != nil {
			return &exitError{d.code, withFileAdvice(fmt.Errorf("cannot write to the %s of node %s: %w", d.key, n.Name, err))}
		}
	}
	return nil
}

// probeDir checks that dir is writable by writing and syncing a temporary file, as the OCaml
// Arakoon does at startup. A full disk is not an error, because the log has reserved space and the
// node must be able to start so that clients can delete keys.
func probeDir(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return &os.PathError{Op: "use", Path: dir, Err: syscall.ENOTDIR}
	}
	name := filepath.Join(dir, fmt.Sprintf("touch-%d", os.Getpid()))
	f, err := os.Create(name)
	if isFull(err) {
		return nil
	}
	if err != nil {
		return err
	}
	_, werr := f.Write([]byte{0})
	if isFull(werr) {
		werr = nil
	}
	return errors.Join(werr, f.Sync(), f.Close(), os.Remove(name))
}

// witnessLink returns the two paths of the symbolic link to a witness's store. link is NODE.db in
// the home directory, where scripts expect a store. head is the absolute path of head.db, which a
// witness uses as its store.
func witnessLink(n *config.Node) (link, head string) {
	head, _ = filepath.Abs(filepath.Join(n.HeadDir, realnet.HeadFile)) // serverConfig has already resolved this path
	return filepath.Join(n.Home, n.Name+".db"), head
}

// linkWitnessStore creates NODE.db as a symbolic link to a witness's head.db. The link exists only
// for scripts that expect this file name.
func linkWitnessStore(n *config.Node) {
	link, head := witnessLink(n)
	_ = os.Symlink(head, link) // usually fails because the link already exists
}

// unlinkWitnessStore removes the symbolic link from NODE.db to head.db if n is no longer a witness.
// Otherwise the node would use head.db as its store, and a collapse would replace that file while
// it is in use.
func unlinkWitnessStore(n *config.Node) {
	link, _ := witnessLink(n)
	if to, err := os.Readlink(link); err == nil && filepath.Base(to) == realnet.HeadFile && !n.Witness {
		_ = os.Remove(link) // checkDirs has verified that home is writable
	}
}

// rootWarning returns a warning if the process runs as root but the node's home directory belongs
// to another user, who would be unable to open the files that the node creates. Otherwise it
// returns "".
func rootWarning(n *config.Node) string {
	info, err := os.Stat(n.Home)
	if err != nil || os.Geteuid() != 0 || ownerOf(info) == 0 {
		return ""
	}
	return fmt.Sprintf("home of node %s: %s: the owner will be unable to use the files created now; start the node as the owner", n.Name, describeOwner(n.Home))
}

func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// withFileAdvice appends a suggested fix to err if it is a recognised file system error.
func withFileAdvice(err error) error {
	if advice := fileAdvice(err); advice != "" {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}

// fileCode returns the exit code for an unusable file of node n: exitTLogDir for a log file, and
// exitHomeDir otherwise.
func fileCode(n *config.Node, path string) int {
	dir, err := filepath.Abs(n.TLogDir)
	if err == nil && filepath.Dir(path) == dir && filepath.Base(path) != n.StoreFile() {
		return exitTLogDir
	}
	return exitHomeDir
}

// nodeSharingDir returns the name of another node on this machine that shares a directory with n,
// or "" if there is none.
func nodeSharingDir(cfg *config.Config, n *config.Node) string {
	own := []string{n.Home, n.TLogDir, n.TLXDir, n.StoreDir()}
	for i := range cfg.Nodes {
		o := &cfg.Nodes[i]
		if o.Name != n.Name && adminclient.IsLocal(o) && slices.ContainsFunc([]string{o.Home, o.TLogDir, o.TLXDir, o.StoreDir()},
			func(dir string) bool { return slices.Contains(own, dir) }) {
			return o.Name
		}
	}
	return ""
}

// localNodeName returns the name of the first node whose IP address belongs to this machine, or ""
// if there is none.
func localNodeName(cfg *config.Config) string {
	for i := range cfg.Nodes {
		if adminclient.IsLocal(&cfg.Nodes[i]) {
			return cfg.Nodes[i].Name
		}
	}
	return ""
}

// startError adds an exit code and advice to an error returned while starting a node.
func startError(cfg *config.Config, n *config.Node, err error) error {
	switch {
	case errors.Is(err, disk.ErrLocked) && nodeSharingDir(cfg, n) != "":
		return exitErrorf(exitConfig, "%w; node %s uses the same directory: give each node its own", err, nodeSharingDir(cfg, n))
	case errors.Is(err, disk.ErrLocked):
		return exitErrorf(exitConfig, "Could not get the required lock at %s, this node must already be running in another process: %w; stop that process first", n.TLogDir, err)
	case errors.Is(err, realnet.ErrCertificate) && errors.Is(err, os.ErrNotExist):
		return exitErrorf(exitConfig, "%w; copy the file from the machine on which arakoon tls created it", err)
	case errors.Is(err, realnet.ErrCertificate):
		return &exitError{exitConfig, withFileAdvice(err)}
	case errors.Is(err, replica.ErrConfiguration):
		return &exitError{exitConfig, err}
	case errors.Is(err, syscall.EADDRINUSE):
		return exitErrorf(exitConfig, "%w; the node is already running, or another process is using the port", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL) && localNodeName(cfg) != "":
		return exitErrorf(exitConfig, "%w; this machine has the ip of node %s: start that node, or correct the ip", err, localNodeName(cfg))
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return exitErrorf(exitConfig, "%w; set the ip of node %s to an address of this machine", err, n.Name)
	case errors.As(err, new(*net.OpError)) && errors.Is(err, syscall.EACCES):
		return exitErrorf(exitConfig, "%w; ports below 1024 require privileges: choose a higher port", err)
	case errors.Is(err, tlog.ErrDamaged):
		return &exitError{exitLogCorrupt, err}
	case errors.Is(err, tree.ErrDamaged):
		return &exitError{exitStoreCorrupt, err}
	case errors.As(err, new(*core.NewerError)), errors.Is(err, tlog.ErrNewer), errors.Is(err, tree.ErrNewer),
		errors.Is(err, core.ErrOldCluster):
		return &exitError{exitNewerVersion, err}
	case errors.Is(err, tlog.ErrMissing), errors.Is(err, tlog.ErrForeign), errors.Is(err, recovery.ErrRestoreInterrupted),
		errors.Is(err, kvstore.ErrForeign), errors.Is(err, tree.ErrForeign):
		return &exitError{exitLogMissing, err}
	}
	var file *os.PathError
	if errors.As(err, &file) && !errors.Is(err, disk.ErrIO) {
		return &exitError{fileCode(n, file.Path), withFileAdvice(err)}
	}
	return err
}

// fatalNodeError wraps the error that stopped a running node. If the cause is a missing user
// function, it selects an exit code that prevents systemd from restarting the node, because every
// restart would fail in the same way.
func fatalNodeError(node string, err error) error {
	err = fmt.Errorf("node %s going down: %w", node, err)
	if errors.As(err, new(*core.MissingFunctionError)) {
		return &exitError{exitNewerVersion, err}
	}
	return err
}
