package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// The functions in this file only edit the configuration file. Running nodes do not reload it, and
// the set of voters is changed separately with "arakoon member".

// SetGlobal adds an option to the [global] section of the configuration file.
func SetGlobal(c *localcluster.Cluster, s localcluster.Setting) error {
	return c.Edit(func(text string) string {
		return strings.Replace(text, "[global]\n", fmt.Sprintf("[global]\n%s = %s\n", s.Key, s.Value), 1)
	})
}

var clusterLine = regexp.MustCompile(`(?m)^cluster = .*$`)

// DropNode removes a stopped node from the configuration file. The node's directory is kept.
func DropNode(c *localcluster.Cluster, name string) error {
	if c.PID(name) != 0 {
		return fmt.Errorf("node %s is still running", name)
	}
	rest := slices.DeleteFunc(c.Names(), func(n string) bool { return n == name })
	section := regexp.MustCompile(`\n\[` + regexp.QuoteMeta(name) + `\]\n(.+\n)*`)
	return c.Edit(func(text string) string {
		text = section.ReplaceAllLiteralString(text, "")
		return clusterLine.ReplaceAllLiteralString(text, "cluster = "+strings.Join(rest, ", "))
	})
}

// WriteTwin writes a copy of the configuration file to dir, in which the named node has different
// ports and an empty home directory. Opening dir then simulates a second machine that uses the same
// node name.
func WriteTwin(c *localcluster.Cluster, name, dir string) error {
	text, err := config.OpenText(c.ConfigPath())
	if err != nil {
		return err
	}
	keys := []string{"client_port", "messaging_port", "admin_port"}
	if c.Config().Node(name).EtcdPort != 0 {
		keys = append(keys, "etcd_port")
	}
	ports, err := localcluster.FreePorts(len(keys))
	if err != nil {
		return err
	}
	for i, key := range keys {
		text.Set(name, key, strconv.Itoa(ports[i]))
	}
	home, err := filepath.Abs(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	text.Set(name, "home", home)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, localcluster.ConfigName), []byte(text.String()), 0o644)
}
