package clustercmd

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/survey"
)

// nodeStatus holds the responses of one node.
type nodeStatus struct {
	// report always has a Health. It is nil if neither port responded, and err is then the reason.
	report *clusterinfo.Membership
	err    error
	took   time.Duration // response time of the client port, including the connection
	// page has only a Name unless fromAdminPort is true. The verdict does not depend on the page.
	page          admin.StatusPage
	fromAdminPort bool
	adminErr      error // the reason why page is missing or brief
}

// nodeStatuses queries all nodes of cfg concurrently. If brief is set, the results contain no digests.
func nodeStatuses(ctx context.Context, c *client.Client, cfg *config.Config, brief bool) []nodeStatus {
	ctx, cancel := context.WithTimeout(ctx, connect.PingTimeout)
	defer cancel()
	all := make([]nodeStatus, len(cfg.Nodes))
	var wg sync.WaitGroup
	for i := range cfg.Nodes {
		wg.Go(func() {
			all[i].queryClientPort(ctx, c, cfg, &cfg.Nodes[i])
			all[i].adminErr = all[i].queryAdminPort(ctx, cfg, &cfg.Nodes[i], brief)
		})
	}
	wg.Wait()
	return all
}

func (s *nodeStatus) queryClientPort(ctx context.Context, c *client.Client, cfg *config.Config, n *config.Node) {
	s.page.Name = n.Name
	start := time.Now()
	s.report, s.err = members.Query(ctx, cfg, n)
	s.took = time.Since(start)
	if survey.IsOCaml(s.err) || s.err == nil && s.report.Health == nil {
		s.report, s.err = ocamlReport(ctx, c, n.Name)
	}
}

// queryAdminPort adds the details that only the admin port provides, if that port responds. It requests
// the brief status first, because a node may be too slow to compute its digest.
func (s *nodeStatus) queryAdminPort(ctx context.Context, cfg *config.Config, n *config.Node, brief bool) error {
	page, err := adminclient.Status(ctx, cfg, n, true)
	if err != nil || page.Membership.Health == nil {
		return err
	}
	s.page = page
	s.fromAdminPort = true
	s.report = page.Report()
	if h := s.report.Health; s.err != nil {
		h.Problems = append(h.Problems, "only the admin port responds from here, not the client port: "+term.ErrorText(s.err))
		s.err = nil
	}
	if brief {
		return nil
	}
	if page, err = adminclient.Status(ctx, cfg, n, false); err == nil {
		s.page = page
	}
	return err
}

// roleOf maps the state names in a CURRENT_STATE response, which the Arakoon protocol defines, to
// role names.
var roleOf = map[string]string{
	"Stable_master": core.RoleMaster.String(), "Master_consensus": core.RoleMaster.String(),
	"Wait_for_promises": core.RoleCandidate.String(), "Slave_steady_state": core.RoleFollower.String(),
	"Slave_discovered_other_master": core.RoleFollower.String(),
}

// ocamlReport builds a report from the requests that the OCaml Arakoon supports.
func ocamlReport(ctx context.Context, c *client.Client, name string) (*clusterinfo.Membership, error) {
	role, roleErr := c.Admin().CurrentState(ctx, name)
	master, masterErr := c.Admin().AskMaster(ctx, name)
	if err := cmp.Or(roleErr, masterErr); err != nil {
		return nil, err
	}
	applied, _ := c.GetTxID(ctx, name) // an unknown instance is shown as 0
	health := &clusterinfo.Health{Role: roleOf[role], Applied: uint64(applied), Build: "OCaml",
		Problems: []string{"the health of the OCaml Arakoon cannot be checked"}}
	return &clusterinfo.Membership{Source: name, Master: master, Serving: master == name, Health: health}, nil
}

// diagnose passes the responses to the diagnosis. The nodes of the result have the same order.
func diagnose(all []nodeStatus) *diagnosis.Cluster {
	reports := make([]diagnosis.Report, len(all))
	for i, s := range all {
		reports[i] = diagnosis.Report{Member: clusterinfo.Member{Name: s.page.Name}, Response: s.report}
		if s.err != nil {
			reports[i].Err = s.err
			reports[i].Failure = term.ErrorText(s.err)
		}
	}
	return diagnosis.FromOutside(reports)
}

// object returns the JSON form of a node's status.
func (s *nodeStatus) object(r *diagnosis.Report) term.Object {
	h := r.Health()
	if h == nil {
		return term.Object{"name": r.Name, "member": r.Member, "error": r.Failure}
	}
	o := term.Object{"name": r.Name, "member": r.Member, "health": h, "took_seconds": s.took.Seconds(),
		"role": h.Role, "master": s.report.Master, "serving": s.report.Serving, "applied": h.Applied}
	if s.fromAdminPort {
		o["status"] = &s.page
		return o
	}
	var incidents []admin.IncidentPage
	for _, kind := range h.Incidents {
		incidents = append(incidents, admin.IncidentPage{Kind: kind, Text: replica.IncidentKind(kind).Summary()})
		o["incidents"] = incidents
	}
	if h.Backup != nil {
		o["backup"] = h.Backup
	}
	if len(h.Loads) > 0 {
		o["loads"] = h.Loads
	}
	return o
}
