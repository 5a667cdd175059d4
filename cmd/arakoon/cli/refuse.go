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
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Exit codes with which a node refuses to start, as Arakoon's.
const (
	refuseTLogDir    = 43 // tlog directory missing or not writable
	refuseHomeDir    = 44 // home directory missing or not writable
	refuseStore      = 45 // the store is damaged
	refuseTLXDir     = 46 // directory of compressed segments missing or not writable
	refuseHeadDir    = 47 // directory of head.db missing or not writable
	refuseDamaged    = 49 // the log is damaged
	refuseMissing    = 50 // a file of the log is missing, or the log isn't this node's
	refuseNewer      = 51 // the cluster or the files are of a newer version, or the log calls a function that this build lacks
	refuseConfigured = 66 // configuration, lock, ports
)

// refusal is a node that can't start. Its text names cause and next step.
type refusal struct {
	code int
	err  error
}

func (r *refusal) Error() string { return r.err.Error() }
func (r *refusal) Unwrap() error { return r.err }

func refusef(code int, format string, args ...any) error {
	return &refusal{code, fmt.Errorf(format, args...)}
}

// nodeToRun returns the named node, or for "" the one of this machine, unless it can't start here.
func nodeToRun(cfg *config.Config, name string) (n *config.Node, err error) {
	if name == "" {
		if n, err = configfile.OwnNode(cfg); err != nil {
			return nil, &refusal{refuseConfigured, err}
		}
	} else if n = cfg.Node(name); n == nil {
		return nil, refusef(refuseConfigured, "problem: %s is not known in config %s, which has %s", name, cfg.File, strings.Join(cfg.Names(), ", "))
	}
	if err := cfg.CheckCertificate(n); err != nil {
		return nil, problem(err)
	}
	if err := ocamlimport.CheckFinished(n.Home); err != nil {
		return nil, &refusal{refuseMissing, err}
	}
	return n, checkDirs(n)
}

// problem marks an error of the configuration as Arakoon does; its exit code stays.
func problem(err error) error { return fmt.Errorf("problem: %w", err) }

// checkDirs refuses directories that are missing or can't be written.
func checkDirs(n *config.Node) error {
	for _, d := range []struct {
		key, path string
		code      int
	}{
		{"home", n.Home, refuseHomeDir},
		{"tlog_dir", n.TLogDir, refuseTLogDir},
		{"tlx_dir", n.TLXDir, refuseTLXDir},
		{"head_dir", n.HeadDir, refuseHeadDir},
	} {
		if err := probe(d.path); err != nil {
			return &refusal{d.code, withFileAdvice(fmt.Errorf("%s of node %s: %w", d.key, n.Name, err))}
		}
	}
	return nil
}

// probe writes and syncs a byte in dir, as Arakoon does at its start. A full disk doesn't prevent
// the start: the log has reserved space, and deletes free more.
func probe(dir string) error {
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

// witnessLink returns where scripts look for a node's store, and the file that it is on a witness.
func witnessLink(n *config.Node) (link, head string) {
	head, _ = filepath.Abs(filepath.Join(n.HeadDir, realnet.HeadFile)) // serverConfig has refused what has none
	return filepath.Join(n.Home, n.Name+".db"), head
}

// linkWitnessStore lets scripts find NODE.db on a witness too. The node doesn't need the link.
func linkWitnessStore(n *config.Node) {
	link, head := witnessLink(n)
	_ = os.Symlink(head, link) // mostly it is there already
}

// unlinkWitnessStore removes that link from a node that is no witness any more: a collapse would
// replace the store under it.
func unlinkWitnessStore(n *config.Node) {
	link, _ := witnessLink(n)
	if to, err := os.Readlink(link); err == nil && filepath.Base(to) == realnet.HeadFile && !n.Witness {
		_ = os.Remove(link) // checkDirs has seen that home can be written
	}
}

// rootWarning warns if root runs a node in another user's home, since that user could not open the
// new files later; "" otherwise.
func rootWarning(n *config.Node) string {
	info, err := os.Stat(n.Home)
	if err != nil || os.Geteuid() != 0 || ownerOf(info) == 0 {
		return ""
	}
	return fmt.Sprintf("home of node %s: %s: it won't be able to use the files that are made now; start the node as their owner", n.Name, describeOwner(n.Home))
}

func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// withFileAdvice adds what to do about a file, if err is about one.
func withFileAdvice(err error) error {
	if advice := fileAdvice(err); advice != "" {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}

// fileCode is the exit code for a file of the node that can't be used.
func fileCode(n *config.Node, path string) int {
	dir, err := filepath.Abs(n.TLogDir)
	if err == nil && filepath.Dir(path) == dir && filepath.Base(path) != n.StoreFile() {
		return refuseTLogDir
	}
	return refuseHomeDir
}

// nodeSharingDir names another node on this machine that has one of n's directories; "" if there is
// none.
func nodeSharingDir(cfg *config.Config, n *config.Node) string {
	own := []string{n.Home, n.TLogDir, n.TLXDir, n.StoreDir()}
	for i := range cfg.Nodes {
		o := &cfg.Nodes[i]
		if o.Name != n.Name && adminclient.IsHere(o) && slices.ContainsFunc([]string{o.Home, o.TLogDir, o.TLXDir, o.StoreDir()},
			func(dir string) bool { return slices.Contains(own, dir) }) {
			return o.Name
		}
	}
	return ""
}

// localNodeName names the node that belongs here, by its ip; "" if none does.
func localNodeName(cfg *config.Config) string {
	for i := range cfg.Nodes {
		if adminclient.IsHere(&cfg.Nodes[i]) {
			return cfg.Nodes[i].Name
		}
	}
	return ""
}

// startError adds exit code and advice to the error of a server that did not start.
func startError(cfg *config.Config, n *config.Node, err error) error {
	switch {
	case errors.Is(err, disk.ErrLocked) && nodeSharingDir(cfg, n) != "":
		return refusef(refuseConfigured, "%w; node %s has the same directory: give each its own", err, nodeSharingDir(cfg, n))
	case errors.Is(err, disk.ErrLocked):
		return refusef(refuseConfigured, "Could not get the required lock at %s, this node must already be running in another process: %w; stop that one first", n.TLogDir, err)
	case errors.Is(err, realnet.ErrCertificate) && errors.Is(err, os.ErrNotExist):
		return refusef(refuseConfigured, "%w; copy it here from where arakoon tls has made it", err)
	case errors.Is(err, realnet.ErrCertificate):
		return &refusal{refuseConfigured, withFileAdvice(err)}
	case errors.Is(err, replica.ErrConfiguration):
		return &refusal{refuseConfigured, err}
	case errors.Is(err, syscall.EADDRINUSE):
		return refusef(refuseConfigured, "%w; the node runs already, or another process has the port", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL) && localNodeName(cfg) != "":
		return refusef(refuseConfigured, "%w; by its ip this machine is that of node %s: start that one, or correct the ip", err, localNodeName(cfg))
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return refusef(refuseConfigured, "%w; give node %s an ip of this machine", err, n.Name)
	case errors.As(err, new(*net.OpError)) && errors.Is(err, syscall.EACCES):
		return refusef(refuseConfigured, "%w; ports below 1024 need a privilege: choose a higher one", err)
	case errors.Is(err, tlog.ErrDamaged):
		return &refusal{refuseDamaged, err}
	case errors.Is(err, tree.ErrDamaged):
		return &refusal{refuseStore, err}
	case errors.As(err, new(*core.NewerError)), errors.Is(err, tlog.ErrNewer), errors.Is(err, tree.ErrNewer):
		return &refusal{refuseNewer, err}
	case errors.Is(err, tlog.ErrMissing), errors.Is(err, tlog.ErrForeign),
		errors.Is(err, kvstore.ErrForeign), errors.Is(err, tree.ErrForeign):
		return &refusal{refuseMissing, err}
	}
	var file *os.PathError
	if errors.As(err, &file) && !errors.Is(err, disk.ErrIO) {
		return &refusal{fileCode(n, file.Path), withFileAdvice(err)}
	}
	return err
}

// endError is why a node has ended by itself. One that lacks a user function would end again at each
// start, so it gets a code after which systemd doesn't restart it.
func endError(node string, err error) error {
	err = fmt.Errorf("node %s going down: %w", node, err)
	if errors.As(err, new(*core.MissingFunctionError)) {
		return &refusal{refuseNewer, err}
	}
	return err
}
