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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
)

// Single returns the file in a state directory. If there is none it first writes that of one node, which
// speaks TLS and keeps everything in that directory. Without a port the node gets a free one. If it has a
// name the caller means an existing cluster, so nothing is written.
func Single(dir string, node Node) (path string, err error) {
	if dir, err = filepath.Abs(dir); err != nil {
		return "", err
	}
	path = filepath.Join(dir, inDirectory)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return path, nil // reading it tells what is wrong
	}
	if node.Name != "" {
		return "", fmt.Errorf("there is no %s and no %s, so there is no node %s. Next: give --config FILE, or leave --node out for a new single node", System, path, node.Name)
	}
	if err := checkUnused(dir); err != nil {
		return "", err
	}
	home := filepath.Join(dir, "data")
	if err := os.MkdirAll(home, 0o700); err != nil {
		return "", err
	}
	if node.Port == 0 {
		node.Port = freePort(node.Host)
	}
	return path, Write(path, Cluster{ID: "arakoon", Home: home, Nodes: []Node{node}, PlainAdmin: net.ParseIP(node.Host).IsLoopback()})
}

// checkUnused refuses a directory that holds anything but hidden files and lost+found, and an empty data
// directory. It may be the home of a cluster's node whose file is missing, and that node's clients must not
// find an empty cluster in its place.
func checkUnused(dir string) error {
	entries, _ := os.ReadDir(dir) // if it can't be read, writing tells why
	for _, e := range entries {
		if inside, err := os.ReadDir(filepath.Join(dir, e.Name())); e.Name() == "data" && err == nil && len(inside) == 0 {
			continue
		}
		if !strings.HasPrefix(e.Name(), ".") && e.Name() != "lost+found" {
			next := fmt.Sprintf("bring back the file of its node (%s, or --config FILE), or choose an empty --dir", System)
			if e.Name() == filepath.Base(tlssetup.DefaultDir(inDirectory)) && len(entries) <= 2 {
				next = "if a first start was interrupted, remove that; else " + next
			}
			return fmt.Errorf("%s holds %s, and no %s. Next: %s", dir, e.Name(), inDirectory, next)
		}
	}
	return nil
}

// freePort returns the first client port from DefaultPort on that is free, with the two that go with it.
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
	return DefaultPort // the start says which process has it
}
