package localcluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Ports are taken from this range, below the one from which the kernel takes the
// local ports of outgoing connections: a node that is down must not find its
// port taken when it comes back.
const (
	lowPort  = 12_000
	highPort = 30_000
)

// Setting is one option of a cluster's file.
type Setting struct{ Key, Value string }

// TinySettings make everything happen all the time that otherwise takes hours:
// small segments, a checkpoint every second, and hardly any log behind it.
func TinySettings() []Setting {
	return []Setting{
		{"tlog_max_entries", "200"},
		{"tlog_max_size", strconv.Itoa(1 << 20)},
		{"checkpoint_period", "1s"},
		{"log_retention", strconv.Itoa(1 << 20)},
		{"log_retention_entries", "100"},
	}
}

// section is the text of the settings that belong to a kind of section. A key
// that the table of options doesn't know goes to [global]: the server warns.
func section(settings []Setting, place config.Place) string {
	var b strings.Builder
	for _, s := range settings {
		if placeOf(s.Key) == place {
			fmt.Fprintf(&b, "%s = %s\n", s.Key, s.Value)
		}
	}
	return b.String()
}

func placeOf(key string) config.Place {
	for _, place := range []config.Place{config.PlaceGlobal, config.PlaceNode} {
		if slices.ContainsFunc(config.Options, func(o config.Option) bool { return o.Place == place && o.Key == key }) {
			return place
		}
	}
	return config.PlaceGlobal
}

// create writes a new cluster's file, and its certificates. It leaves no file after an error, or the next
// Open would go on with it in clear text.
func create(opts Options, path string) error {
	if err := writeConfig(opts, path); err != nil || !opts.TLS {
		return err
	}
	cfg, _, err := config.LoadClient(path)
	if err == nil {
		_, err = tlssetup.Init(cfg, tlssetup.Options{PlainAdmin: opts.PlainAdmin})
	}
	if err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// writeConfig lays out a new cluster.
func writeConfig(opts Options, path string) error {
	if strings.ContainsAny(opts.Dir, " \t") {
		return fmt.Errorf("%q: a path in an INI file can't contain a blank; choose another folder", opts.Dir)
	}
	if err := os.MkdirAll(opts.Dir, 0o755); err != nil {
		return err
	}
	ports, err := FreePorts(4 * opts.Nodes)
	if err != nil {
		return err
	}
	var names []string
	var sections strings.Builder
	for i := range opts.Nodes {
		name := fmt.Sprintf("arakoon_%d", i)
		names = append(names, name)
		datacentre := ""
		if i < len(opts.Datacentres) {
			datacentre = opts.Datacentres[i]
		}
		sections.WriteString(nodeSection(opts, name, datacentre, ports[3*i:]))
		if opts.Etcd {
			fmt.Fprintf(&sections, "etcd_port = %d\n", ports[3*opts.Nodes+i])
		}
	}
	text := fmt.Sprintf("[global]\ncluster = %s\ncluster_id = %s\nlease_period_ms = %d\n%s%s",
		strings.Join(names, ", "), clusterID(opts.Dir), opts.Lease.Milliseconds(), section(opts.Settings, config.PlaceGlobal), sections.String())
	return os.WriteFile(path, []byte(text), 0o644)
}

// nodeSection is the text for one node, which takes the first three ports.
func nodeSection(opts Options, name, datacentre string, ports []int) string {
	text := fmt.Sprintf("\n[%s]\nip = 127.0.0.1\nclient_port = %d\nmessaging_port = %d\nadmin_port = %d\nhome = %s\nlog_level = info\n",
		name, ports[0], ports[1], ports[2], filepath.Join(opts.Dir, name))
	if datacentre != "" {
		text += fmt.Sprintf("datacentre = %s\n", datacentre)
	}
	return text + section(opts.Settings, config.PlaceNode)
}

// clusterID names the cluster after its folder.
func clusterID(dir string) string {
	var b strings.Builder
	for _, r := range filepath.Base(dir) {
		if r < 128 && (r == '-' || r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z') {
			b.WriteRune(r)
		}
	}
	if b.Len() == 0 {
		return "dev"
	}
	return b.String()
}

// FreePorts finds n ports on which nobody listens.
func FreePorts(n int) ([]int, error) {
	var ports []int
	port := lowPort + rand.IntN(highPort-lowPort)
	for range highPort - lowPort {
		if len(ports) == n {
			return ports, nil
		}
		port++
		if port >= highPort {
			port = lowPort
		}
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue // taken
		}
		if err := l.Close(); err != nil {
			return nil, err
		}
		ports = append(ports, port)
	}
	return nil, fmt.Errorf("found only %d of %d free ports between %d and %d", len(ports), n, lowPort, highPort)
}
