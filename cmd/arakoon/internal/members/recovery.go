package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// recoveryTimeout is longer than SurveyTimeout, because a slow node that is mistaken for a lost one
// can lead to two clusters.
const recoveryTimeout = 5 * time.Second

// ErrUndetermined is wrapped by the error for a running node whose state is unknown.
var ErrUndetermined = errors.New("its state cannot be determined")

// AskBeforeRecovery queries the configured nodes, the members that a log lists, and every further
// member that their responses list. It returns the responses of the nodes that are running.
//
// It returns an error if a node is running but its state cannot be determined, for example because it
// rejects the certificate. Such a node may belong to a majority that works.
func AskBeforeRecovery(ctx context.Context, file *config.Config, logged []core.Member) (responses []recovery.Response, err error) {
	if _, err := file.ClientDialer(); err != nil {
		return nil, err
	}
	all := *file
	all.ClusterIncarnation = "" // follow the member lists of other clusters too
	all.Nodes = slices.Clone(file.Nodes)
	for _, m := range logged {
		if a, err := address.Parse(m.Address); err == nil && len(a.IPs) > 0 {
			all.Nodes = append(all.Nodes, config.Node{Name: m.Name, IPs: a.IPs, ClientPort: a.ClientPort})
		}
	}
	var failure error
	for _, a := range surveyWithin(ctx, &all, recoveryTimeout).all {
		switch {
		case a.membership != nil:
			responses = append(responses, responseOf(a.membership))
		case errors.As(a.err, new(*certs.Error)), errors.Is(a.err, client.ErrDenied), isOCaml(a.err):
			failure = fmt.Errorf("%s is running at %s and %w: %w", a.node.Name, addressText(a.node), ErrUndetermined, a.err)
		}
	}
	slices.SortStableFunc(responses, func(a, b recovery.Response) int { return strings.Compare(a.Node, b.Node) })
	// An interrupted survey must not count as silence.
	return responses, errors.Join(failure, ctx.Err())
}

// isOCaml reports whether a membership query failed because the node runs the OCaml Arakoon.
func isOCaml(err error) bool {
	call, ok := errors.AsType[*client.Error](err)
	return ok && call.Code == command.CodeUserHookNotFound
}

func responseOf(m *clusterinfo.Membership) recovery.Response {
	r := recovery.Response{Node: m.Source, Cluster: m.Cluster, Ancestors: m.Ancestors, Serving: m.Serving, Majority: m.Needed}
	if self := m.Find(m.Source); self != nil {
		r.Witness = self.Witness
	}
	if h := m.Health; h != nil {
		r.Votes = h.Vote == core.VoteCounts.String() && !h.Damaged && !h.LostFile
		r.Applied = core.Instance(h.Applied)
	}
	return r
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
