package configfile

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/safepath"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// Single returns the path of the configuration file in the state directory dir. If the file does
// not exist, Single creates one for a single node that uses TLS and keeps all its data in dir. A
// free port is chosen if node.Port is 0. If node.Name is set, the caller is referring to an
// existing cluster, so Single returns an error instead of creating a file.
func Single(dir string, node Node) (path string, err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return "", err
	}
	path = SinglePath(dir)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return path, nil // other errors are reported when the file is read
	}
	if node.Name != "" {
		return "", fmt.Errorf("no configuration file found at %s or %s for node %s. Next: pass --config FILE or set ARAKOON_CONFIG, or omit --node to create a new single node", SystemPath, path, node.Name)
	}
	if err := checkUnused(dir); err != nil {
		return "", err
	}
	home := filepath.Join(dir, "data")
	if err := safepath.MkdirAll(home, 0o700); err != nil {
		return "", err
	}
	if node.Port == 0 {
		node.Port = freePort(node.Host)
	}
	return path, Write(path, Cluster{ID: "arakoon", Home: home, Nodes: []Node{node}, PlainAdmin: net.ParseIP(node.Host).IsLoopback()})
}

// checkUnused returns an error if dir contains anything other than hidden files, lost+found and an
// empty data directory. Such a directory may belong to a cluster node whose configuration file is
// missing. Starting a new node there would present an empty cluster to that node's clients.
func checkUnused(dir string) error {
	if err := server.RefuseEtcdDir(dir); err != nil {
		return err
	}
	entries, _ := os.ReadDir(dir) // errors are reported when the directory is written to
	for _, e := range entries {
		if inside, err := os.ReadDir(filepath.Join(dir, e.Name())); e.Name() == "data" && err == nil && len(inside) == 0 {
			continue
		}
		if !strings.HasPrefix(e.Name(), ".") && e.Name() != "lost+found" {
			next := fmt.Sprintf("restore the node's configuration file (%s, or --config FILE), or choose an empty --dir", SystemPath)
			if e.Name() == filepath.Base(tlssetup.DefaultDir(stateFileName)) && len(entries) <= 2 {
				next = "if the first start was interrupted, remove that directory. Otherwise " + next
			}
			return fmt.Errorf("directory %s is not empty (it contains %s) but has no configuration file %s. Next: %s", dir, e.Name(), stateFileName, next)
		}
	}
	return nil
}

// freePort returns the lowest usable client port, starting at DefaultPort. A port is usable if it
// and the corresponding messaging and admin ports are all free.
func freePort(host string) int {
	taken := func(port int) bool {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		return err != nil || l.Close() != nil
	}
	for port := DefaultPort; port < DefaultPort+1000; port++ {
		if !slices.ContainsFunc([]int{port, port + portStep, port + 2*portStep}, taken) {
			return port
		}
	}
	return DefaultPort // startup will fail and report which process uses the port
}
