package serve

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/ocamlimport"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// NodeToRun returns the named node, or this machine's node if name is empty. It returns an error if
// the node's certificate or directories are unusable, or if an import into them is unfinished.
func NodeToRun(cfg *config.Config, name string) (n *config.Node, err error) {
	if name == "" {
		if n, err = configfile.LocalNode(cfg); err != nil {
			return nil, term.WithExitCode(term.ExitConfig, err)
		}
	} else if n = cfg.Node(name); n == nil {
		return nil, term.ExitErrorf(term.ExitConfig, "problem: %s is not known in config %s, which has %s",
			name, cfg.File, strings.Join(cfg.Names(), ", "))
	}
	if err := cfg.CheckCertificate(n); err != nil {
		return nil, WithProblemPrefix(err)
	}
	if err := ocamlimport.CheckFinished(n.Home); err != nil {
		return nil, term.WithExitCode(term.ExitLogMissing, err)
	}
	err = CheckDirs(n)
	if errors.Is(err, os.ErrNotExist) {
		err = remedy.Wrap(err, remedy.Do("if the disk was lost and the other nodes have a master: %s", advice.AfterLostDisk(n.Name)))
	}
	return n, err
}

// WithProblemPrefix prefixes a configuration error with "problem:", as the OCaml Arakoon does. The
// exit code of err is preserved.
func WithProblemPrefix(err error) error { return fmt.Errorf("problem: %w", err) }

// CheckDirs returns an error if one of the node's directories is missing, is not writable, or belongs
// to etcd. A node with etcd's flags converts such a directory instead.
func CheckDirs(n *config.Node) error {
	for _, d := range []struct {
		key, path string
		code      int
	}{
		{"home", n.Home, term.ExitHomeDir},
		{"tlog_dir", n.TLogDir, term.ExitTLogDir},
		{"tlx_dir", n.TLXDir, term.ExitTLXDir},
		{"head_dir", n.HeadDir, term.ExitHeadDir},
	} {
		if err := server.RefuseEtcdDir(d.path); err != nil && !n.EtcdFlags {
			return term.WithExitCode(term.ExitConfig, err)
		}
		if parent := filepath.Dir(d.path); n.EtcdFlags && server.ExamineDataDir(parent).EtcdData == d.path {
			d.path = parent // a conversion leaves etcd's directory untouched, and creates the home in its place
		}
		if err := probeDir(d.path); err != nil {
			return term.WithExitCode(d.code, term.WithFileAdvice(fmt.Errorf("cannot write to the %s of node %s: %w",
				d.key, n.Name, err)))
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
	if errors.Is(safepath.CheckForRoot(dir), safepath.ErrUntrusted) {
		return nil // the node cannot run as root here (see CheckRoot), so a write by root would prove nothing
	}
	f, err := os.CreateTemp(dir, "touch-") // creates the file exclusively, and therefore follows no link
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
	return errors.Join(werr, f.Sync(), f.Close(), os.Remove(f.Name()))
}

// witnessLink returns the two paths of the symbolic link to a witness's store. link is NODE.db in
// the home directory, where scripts expect a store. head is the absolute path of head.db, which a
// witness uses as its store.
func witnessLink(n *config.Node) (link, head string) {
	head, _ = filepath.Abs(filepath.Join(n.HeadDir, server.HeadFile)) // ServerConfig has already resolved this path
	return filepath.Join(n.Home, n.Name+".db"), head
}

// linkWitnessStore creates NODE.db as a symbolic link to a witness's head.db. The link exists only
// for scripts that expect this file name.
func linkWitnessStore(n *config.Node) {
	link, head := witnessLink(n)
	_ = os.Symlink(head, link) // usually fails because the link already exists
}

// UnlinkWitnessStore removes the symbolic link from NODE.db to head.db if n is no longer a witness.
// Otherwise the node would use head.db as its store, and a collapse would replace that file while
// it is in use.
func UnlinkWitnessStore(n *config.Node) {
	link, _ := witnessLink(n)
	if to, err := os.Readlink(link); err == nil && filepath.Base(to) == server.HeadFile && !n.Witness {
		_ = os.Remove(link) // CheckDirs has verified that home is writable
	}
}

// CheckRootAtStart is like CheckRoot, but returns only a warning in two cases. One is a node whose log belongs to root.
// Release 0.2.0 ran such nodes, and an upgrade must not stop them. The other is a node with etcd's flags in a container.
// etcd's image runs as root, and its volumes are often writable by everyone or belong to a user of the host.
func CheckRootAtStart(n *config.Node) (warning string, err error) {
	err = CheckRoot(n)
	if errors.Is(err, safepath.ErrUntrusted) && (slices.Contains(logOwners(n), 0) || n.EtcdFlags && inContainer()) {
		return err.Error(), nil
	}
	return "", err
}

// CheckRootForRecovery is like CheckRoot for a command that replaces the files of a stopped node. It accepts a node
// with etcd's flags in a container, as CheckRootAtStart does, unless the log shows that another user runs that node.
func CheckRootForRecovery(n *config.Node) error {
	err := CheckRoot(n)
	runByUser := slices.ContainsFunc(logOwners(n), func(uid int) bool { return uid != 0 })
	if errors.Is(err, safepath.ErrUntrusted) && n.EtcdFlags && inContainer() && !runByUser {
		return nil
	}
	return err
}

func logOwners(n *config.Node) (uids []int) {
	segments, _ := filepath.Glob(filepath.Join(n.TLogDir, "*.tlog")) // an invalid pattern matches nothing
	for _, path := range segments {
		if info, err := os.Lstat(path); err == nil {
			uids = append(uids, term.OwnerOf(info))
		}
	}
	return uids
}

// inContainer reports whether the process runs under Kubernetes, Docker or Podman, or is the first of its container.
func inContainer() bool {
	_, docker := os.Stat("/.dockerenv")
	_, podman := os.Stat("/run/.containerenv")
	return docker == nil || podman == nil || os.Getenv("KUBERNETES_SERVICE_HOST") != "" || os.Getpid() == 1
}

// CheckRoot returns an error if the process runs as root and another user controls one of the node's
// directories. That user could redirect the writes with links, and could not open the files that root creates.
func CheckRoot(n *config.Node) error {
	for _, dir := range []string{n.Home, n.TLogDir, n.TLXDir, n.HeadDir} {
		if err := safepath.CheckForRoot(dir); err != nil {
			return term.WithExitCode(term.ExitHomeDir, err)
		}
	}
	return nil
}

func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// fileCode returns the exit code for an unusable file of node n: term.ExitTLogDir for a log file, and
// term.ExitHomeDir otherwise.
func fileCode(n *config.Node, path string) int {
	dir, err := filepath.Abs(n.TLogDir)
	if err == nil && filepath.Dir(path) == dir && filepath.Base(path) != n.StoreFile() {
		return term.ExitTLogDir
	}
	return term.ExitHomeDir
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
		return term.ExitErrorf(term.ExitConfig, "%w; node %s uses the same directory: give each node its own",
			err, nodeSharingDir(cfg, n))
	case errors.Is(err, disk.ErrLocked):
		return term.ExitErrorf(term.ExitConfig, "Could not get the required lock at %s, "+
			"this node must already be running in another process: %w; stop that process first", n.TLogDir, err)
	case errors.Is(err, server.ErrCertificate) && errors.Is(err, os.ErrNotExist):
		return term.WithExitCode(term.ExitConfig, remedy.Wrap(err,
			advice.Option("copy the file from the machine on which arakoon tls created it", "correct the path in the flag")))
	case errors.Is(err, server.ErrCertificate):
		return term.WithExitCode(term.ExitConfig, term.WithFileAdvice(err))
	case errors.Is(err, replica.ErrConfiguration):
		return term.WithExitCode(term.ExitConfig, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL) && len(n.Listen.Hosts()) > 0:
		return term.ExitErrorf(term.ExitConfig, "%w; replace that address with one of this machine, "+
			"in the ip and *_listen options of node %s or in etcd's --listen flags", err, n.Name)
	case errors.Is(err, syscall.EADDRINUSE):
		return term.ExitErrorf(term.ExitConfig, "%w; the node is already running, another process is using the port, "+
			"or two listening addresses of the node overlap", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL) && localNodeName(cfg) != "":
		return term.ExitErrorf(term.ExitConfig,
			"%w; this machine has the ip of node %s: start that node, or correct the ip", err, localNodeName(cfg))
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return term.ExitErrorf(term.ExitConfig, "%w; set the ip of node %s to an address of this machine", err, n.Name)
	case errors.As(err, new(*net.OpError)) && errors.Is(err, syscall.EACCES):
		return term.ExitErrorf(term.ExitConfig, "%w; ports below 1024 require privileges: choose a higher port", err)
	case errors.Is(err, tlog.ErrDamaged):
		return term.WithExitCode(term.ExitLogCorrupt, err)
	case errors.Is(err, tree.ErrDamaged):
		return term.WithExitCode(term.ExitStoreCorrupt, err)
	case errors.As(err, new(*core.NewerError)), errors.Is(err, tlog.ErrNewer), errors.Is(err, tree.ErrNewer),
		errors.Is(err, core.ErrOldCluster):
		return term.WithExitCode(term.ExitNewerVersion, err)
	case errors.Is(err, tlog.ErrMissing), errors.Is(err, tlog.ErrForeign), errors.Is(err, recovery.ErrRestoreInterrupted),
		errors.Is(err, kvstore.ErrForeign), errors.Is(err, tree.ErrForeign):
		return term.WithExitCode(term.ExitLogMissing, err)
	}
	var file *os.PathError
	if errors.As(err, &file) && !errors.Is(err, disk.ErrIO) {
		return term.WithExitCode(fileCode(n, file.Path), term.WithFileAdvice(err))
	}
	return err
}

// fatalNodeError wraps the error that stopped a running node. If the cause is a missing user
// function, it selects an exit code that prevents systemd from restarting the node, because every
// restart would fail in the same way.
func fatalNodeError(node string, err error) error {
	err = fmt.Errorf("node %s going down: %w", node, err)
	if errors.As(err, new(*core.MissingFunctionError)) {
		return term.WithExitCode(term.ExitNewerVersion, err)
	}
	return err
}
