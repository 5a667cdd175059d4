package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/survey"
)

// AskBeforeRecovery calls survey.BeforeRecovery for the configured nodes and the members that a log lists.
func AskBeforeRecovery(ctx context.Context, file *config.Config, logged []core.Member) ([]recovery.Response, error) {
	o, err := surveyOptions(file)
	if err != nil {
		return nil, err
	}
	nodes := slices.Clone(file.Nodes)
	for _, m := range logged {
		if a, err := address.Parse(m.Address); err == nil && len(a.IPs) > 0 {
			nodes = append(nodes, config.Node{Name: m.Name, IPs: a.IPs, ClientPort: a.ClientPort})
		}
	}
	responses, err := survey.BeforeRecovery(ctx, o, targetsOf(nodes...))
	if err == nil && file.Nodes[0].EtcdFlags {
		err = checkPeerPorts(ctx, file.Nodes[1:], responses)
	}
	return responses, err
}

// checkPeerPorts returns an error if a member that has not responded is listening at its peer URL. etcd's flags do not
// state the client URLs of other members, and those URLs may be private to their machines. The silence of a client
// port therefore does not show that a member is down.
func checkPeerPorts(ctx context.Context, nodes []config.Node, responses []recovery.Response) error {
	failures := make([]error, len(nodes))
	var probes sync.WaitGroup
	for i, n := range nodes {
		if slices.ContainsFunc(responses, func(r recovery.Response) bool { return r.Node == n.Name }) {
			continue
		}
		probes.Go(func() {
			addresses := address.Join(n.IPs, n.MessagingPort)
			if slices.ContainsFunc(addresses, isListening) {
				failures[i] = fmt.Errorf("%s is running at %s and %w: it does not respond as a member of this cluster at %s",
					n.Name, strings.Join(addresses, ", "), survey.ErrUndetermined, strings.Join(clientAddresses(&n), ", "))
			}
		})
	}
	probes.Wait()
	return cmp.Or(ctx.Err(), cmp.Or(failures...))
}

// isListening reports whether a server accepts a connection and keeps it open. A proxy without a backend closes it.
func isListening(address string) bool {
	conn, err := net.DialTimeout("tcp", address, SurveyTimeout)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()                   // nothing was written
	_ = conn.SetReadDeadline(time.Now().Add(time.Second)) // fails only on a closed connection
	_, err = conn.Read(make([]byte, 1))
	return err == nil || errors.Is(err, os.ErrDeadlineExceeded)
}

// CheckCloneAddresses returns an error if the configuration file gives any node an address that the
// log records for a member, under whichever name. Clients and nodes that use such a file could reach
// both the clone and the original.
func CheckCloneAddresses(file *config.Config, logged []core.Member) error {
	shared := SharingAddresses(file, logged)
	if len(shared) == 0 {
		return nil
	}
	return fmt.Errorf("%w as a clone: %s gives %s an address that the log records for the original cluster, so one file would lead to two clusters. %s",
		recovery.ErrRefused, file.File, strings.Join(shared, ", "), recovery.CloneAdvice)
}

// SharingAddresses returns the names of the configured nodes that have the address of one of the members.
func SharingAddresses(file *config.Config, logged []core.Member) (shared []string) {
	for i := range file.Nodes {
		n := &file.Nodes[i]
		if slices.ContainsFunc(logged, func(m core.Member) bool { return sharesAddress(n, m) }) {
			shared = append(shared, n.Name)
		}
	}
	return shared
}

func sharesAddress(n *config.Node, m core.Member) bool {
	a, err := address.Parse(m.Address)
	samePort := func(port int) bool { return port != 0 && (port == a.ClientPort || port == a.MessagingPort) }
	sameIP := func(ip string) bool { return slices.Contains(a.IPs, ip) }
	return err == nil && slices.ContainsFunc(n.IPs, sameIP) && (samePort(n.ClientPort) || samePort(n.MessagingPort))
}
