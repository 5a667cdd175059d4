package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

// paragraph is the format of the lines that follow a table.
const paragraph = "\n%s\n"

// printLines prints the lines, if there are any, as the only argument of format. In plain output it
// writes to standard error, so that standard output contains only the rows.
func printLines(a *term.App, format string, lines []string) error {
	w := a.Stdout
	if a.Flags.Output != term.OutputTable {
		w = a.Stderr
	}
	if len(lines) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, format, strings.Join(lines, "\n"))
	return err
}

// verdictLines returns the lines above the table.
func verdictLines(v diagnosis.Verdict) []string {
	first := v.Findings[0].Format("\n")
	if v.Findings[0].Severity != diagnosis.Healthy {
		first = fmt.Sprintf("The cluster is %s. %s", v.State, first)
	}
	return []string{first, "Fault tolerance: " + v.Tolerance}
}

func findingLines(findings []diagnosis.Finding) (lines []string) {
	for _, f := range findings {
		lines = append(lines, f.Severity.String()+": "+f.Format("\n  "))
	}
	return lines
}

// nodeLines explains the gaps in the table, and gives the details of missing votes and of incidents.
func nodeLines(c *diagnosis.Cluster, all []nodeStatus) (lines []string) {
	withoutData := map[string][]string{} // the nodes for each reason
	for i, r := range c.Nodes {
		// The note comes from another node, which does not know that this one is fenced. A finding reports that.
		fenced := r.Response != nil && r.Response.Fenced
		if note := cmp.Or(r.Failure, r.Note); note != "" && !fenced && (!r.Votes || r.Leaving || r.Response == nil) {
			lines = append(lines, r.Name+": "+note)
		}
		lines = append(lines, incidentLines(&all[i].page)...)
		// A node that starts without a master shows no data during its grace period, even on its admin port.
		if c.Votes(&r) && !r.Witness && all[i].page.Data == nil && (!all[i].fromAdminPort || r.Response.Master != "") {
			why := all[i].whyWithoutData()
			withoutData[why] = append(withoutData[why], r.Name)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(withoutData)) {
		lines = append(lines, strings.Join(withoutData[why], ", ")+": KEYS, SIZE and DIGEST "+why)
	}
	return lines
}

// whyWithoutData completes a sentence about the columns that a node has left empty.
func (s *nodeStatus) whyWithoutData() string {
	switch err := s.adminErr; {
	case errors.Is(err, adminclient.ErrNoAdminPort):
		return "need the admin port, and admin_port is not set"
	case errors.Is(err, adminclient.ErrLoopbackOnly):
		return "need the admin port, which accepts only local connections unless admin_ip is set"
	case err != nil:
		return "are missing, because the request to the admin port failed: " + term.ErrorText(err)
	case s.page.Store.ContentDigest == "": // the node hides every digest from such a caller
		return "need the read role on all keys"
	default:
		return "are missing, because the node cannot read its store at the moment"
	}
}

func incidentLines(p *admin.StatusPage) (lines []string) {
	for _, incident := range p.Incidents {
		if incident.Text != p.Waiting { // a finding quotes that text
			lines = append(lines, fmt.Sprintf("incident on %s: %s", p.Name, incident.Text))
		}
	}
	return lines
}

// clusterLines describes the etcd key space, the backups and the settings of the cluster.
func clusterLines(c *diagnosis.Cluster, cfg *config.Config, all []nodeStatus) (lines []string) {
	responses := 0
	for _, s := range all {
		if s.report == c.Local && s.page.Etcd != nil && s.page.Applied > 0 {
			lines = append(lines, strings.Replace(s.page.Etcd.String(), "this node", s.page.Name, 1))
		}
		if s.report != nil {
			responses++
		}
	}
	for _, fact := range c.Backup() {
		lines = append(lines, fact.Label+": "+fact.Text)
	}
	lines = append(lines, ownCertificateLines(all, cfg)...)
	texts, nodes := c.Collect(settings)
	for _, text := range texts {
		if len(nodes[text]) < responses {
			text = strings.Join(nodes[text], ", ") + ": " + text
		}
		lines = append(lines, text)
	}
	lines = append(lines, readRuleLines(all)...)
	if slices.ContainsFunc(all, func(s nodeStatus) bool { return s.fromAdminPort }) {
		lines = append(lines, "status page: run arakoon status --web")
	}
	return lines
}

// settings returns the lines about one node that are normally the same for all nodes.
func settings(m *clusterinfo.Membership) (lines []string) {
	if c := m.Protection.Certificate; c != nil {
		lines = append(lines, fmt.Sprintf("certificates: %d days left", c.DaysLeft))
	}
	lines = slices.Concat(lines, m.Protection.Open, m.Protection.Plaintext)
	if h := m.Health; h.LeasePeriodMS > 0 { // the OCaml Arakoon reports neither value
		lines = append(lines, versionLine(h), fmt.Sprint("lease period: ", time.Duration(h.LeasePeriodMS)*time.Millisecond))
	}
	if len(m.Ancestors) > 0 {
		lines = append(lines, fmt.Sprintf("cluster %s was recovered from %s", m.Cluster, strings.Join(m.Ancestors, ", ")))
	}
	return lines
}

// versionLine names the node's release and the cluster's protocol version, followed by the highest
// version that the node supports if the two differ.
func versionLine(h *clusterinfo.Health) string {
	line := fmt.Sprintf("version: %s, protocol %d", h.Build, h.Version)
	if h.MaxVersion != h.Version {
		line += fmt.Sprintf(" (supports %d)", h.MaxVersion)
	}
	return line
}

// ownCertificateLines reports the caller's certificate if it expires before that of any node.
func ownCertificateLines(all []nodeStatus, cfg *config.Config) []string {
	files, err := certs.Open(certs.Paths{CA: cfg.TLS.CA, Cert: cfg.TLS.Cert, Key: cfg.TLS.Key}, "")
	if cfg.TLS.Cert == "" || err != nil { // the caller has not used a certificate
		return nil
	}
	expires := files.Current().Expires()
	outlasts := func(s nodeStatus) bool {
		node := cmp.Or(s.report, &clusterinfo.Membership{}).Protection.Certificate
		return node != nil && node.Expires.Sub(expires) > time.Hour // certificates of one batch may differ slightly
	}
	if !slices.ContainsFunc(all, outlasts) {
		return nil
	}
	return []string{fmt.Sprintf("your own certificate expires first: %d days left. Next: replace %s with a renewed one",
		certs.DaysLeft(expires), cfg.TLS.Cert)}
}

// readRuleLines describes how the master makes reads linearizable. It returns no lines if the master's admin
// port has not responded.
func readRuleLines(all []nodeStatus) []string {
	k := slices.IndexFunc(all, func(s nodeStatus) bool { return s.fromAdminPort && s.page.Serving })
	switch {
	case k < 0:
		return nil
	case all[k].page.ConfirmsReads:
		return append([]string{"reads: confirmed by a quorum"}, leaseReaderLines(all)...)
	default:
		return []string{"reads: under the master's lease (lease_reads is set)"}
	}
}

// leaseReaderLines names the nodes whose election would switch the cluster to lease reads.
func leaseReaderLines(all []nodeStatus) []string {
	var names []string
	for _, s := range all {
		if s.fromAdminPort && s.page.Voter && !s.page.Witness && !s.page.ConfirmsReads {
			names = append(names, s.page.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("as master, %s would serve reads without a quorum. Next: unless an upgrade is in "+
		"progress, give lease_reads the same value on all nodes, and restart those that you change",
		strings.Join(names, ", "))}
}
