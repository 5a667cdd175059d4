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
	"sync"

	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Ports are chosen from this range, which lies below the kernel's ephemeral port range. Otherwise
// an outgoing connection could take the port of a stopped node and prevent it from restarting.
const (
	lowPort  = 12_000
	highPort = 30_000
)

// Setting is an option in the configuration file.
type Setting struct{ Key, Value string }

// TinySettings returns settings that make normally rare maintenance events frequent: small log
// segments, a checkpoint every second, and minimal log retention.
func TinySettings() []Setting {
	return []Setting{
		{"tlog_max_entries", "200"},
		{"tlog_max_size", strconv.Itoa(1 << 20)},
		{"checkpoint_period", "1s"},
		{"log_retention", strconv.Itoa(1 << 20)},
		{"log_retention_entries", "100"},
	}
}

// section formats the settings that belong in the given kind of section. Unknown keys are placed in
// [global], where the server warns about them.
func section(settings []Setting, place config.SectionKind) string {
	var b strings.Builder
	for _, s := range settings {
		if sectionKindOf(s.Key) == place {
			fmt.Fprintf(&b, "%s = %s\n", s.Key, s.Value)
		}
	}
	return b.String()
}

func sectionKindOf(key string) config.SectionKind {
	for _, place := range []config.SectionKind{config.SectionGlobal, config.SectionNode} {
		if slices.ContainsFunc(config.Options, func(o config.Option) bool { return o.Section == place && o.Key == key }) {
			return place
		}
	}
	return config.SectionGlobal
}

// create writes the configuration file of a new cluster and, with TLS, its certificates. If the TLS
// setup fails, it removes the file, because the next Open would otherwise run the cluster in
// plaintext.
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

// writeConfig chooses ports and writes the configuration file of a new cluster.
func writeConfig(opts Options, path string) error {
	if strings.ContainsAny(opts.Dir, " \t") {
		return fmt.Errorf("invalid directory %q: a path in an INI file cannot contain spaces. Next: choose another directory", opts.Dir)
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
		strings.Join(names, ", "), clusterID(opts.Dir), opts.Lease.Milliseconds(), section(opts.Settings, config.SectionGlobal), sections.String())
	return os.WriteFile(path, []byte(text), 0o644)
}

// nodeSection returns the configuration section of a node, using the first three elements of ports.
func nodeSection(opts Options, name, datacentre string, ports []int) string {
	text := fmt.Sprintf("\n[%s]\nip = 127.0.0.1\nclient_port = %d\nmessaging_port = %d\nadmin_port = %d\nhome = %s\nlog_level = info\n",
		name, ports[0], ports[1], ports[2], filepath.Join(opts.Dir, name))
	if datacentre != "" {
		text += fmt.Sprintf("datacentre = %s\n", datacentre)
	}
	return text + section(opts.Settings, config.SectionNode)
}

// clusterID derives a cluster ID from the name of the cluster directory.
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

// lastTried is the port at which the previous search of FreePorts ended. The next search continues
// from there, because two clusters of one process must not get the same port while the node that
// owns it is stopped.
var lastTried = struct {
	sync.Mutex
	port int
}{port: lowPort + rand.IntN(highPort-lowPort)}

// FreePorts returns n loopback TCP ports that are currently unused. The ports are not reserved, but
// a process gets the same port again only after it has tried all others.
func FreePorts(n int) ([]int, error) {
	lastTried.Lock()
	defer lastTried.Unlock()
	var ports []int
	port := lastTried.port
	defer func() { lastTried.port = port }()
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
			continue // port is in use
		}
		if err := l.Close(); err != nil {
			return nil, err
		}
		ports = append(ports, port)
	}
	return nil, fmt.Errorf("found only %d of %d free ports between %d and %d", len(ports), n, lowPort, highPort)
}
