package localcluster

import (
	"net"
	"regexp"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

// ServeEtcd edits the configuration file of a stopped cluster, so that every node serves etcd clients.
// The first node gets the port first, unless that is 0. Other nodes keep their port if it is free.
func (c *Cluster) ServeEtcd(first int) error {
	cfg := c.Config()
	text, err := config.OpenText(cfg.File)
	if err != nil {
		return err
	}
	spare, err := FreePorts(len(cfg.Nodes))
	if err != nil {
		return err
	}
	text.Set("global", "enable_etcd", "true")
	for i, n := range cfg.Nodes {
		port := n.EtcdPort
		switch {
		case n.Witness:
			continue
		case i == 0 && first != 0:
			port = first
		case port == 0, port == first, !PortIsFree(port):
			port = spare[i]
		}
		text.Set(n.Name, "etcd_port", strconv.Itoa(port))
	}
	return c.Edit(func(string) string { return text.String() })
}

// CloseEtcdPorts removes the etcd options from the configuration file. The etcd keys are kept.
func (c *Cluster) CloseEtcdPorts() error {
	options := regexp.MustCompile(`(?m)^(etcd_port|enable_etcd) *=.*\n`)
	return c.Edit(func(text string) string { return options.ReplaceAllLiteralString(text, "") })
}

// PortIsFree reports whether a node can listen on the port of 127.0.0.1, and would then receive all
// connections to that port of localhost, which may resolve to ::1 first.
func PortIsFree(port int) bool {
	if other, err := net.DialTimeout("tcp", net.JoinHostPort("::1", strconv.Itoa(port)), time.Second); err == nil {
		_ = other.Close() // no data was sent
		return false
	}
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	return err == nil && l.Close() == nil
}
