package members

import (
	"context"
	"fmt"
	"slices"
	"strings"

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
	return survey.BeforeRecovery(ctx, o, targetsOf(nodes...))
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
