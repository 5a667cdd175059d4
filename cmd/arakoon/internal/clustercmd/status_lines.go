package clustercmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// securityLines returns the lines about TLS and users that the status command prints. Identical
// lines from several nodes are merged. A line is prefixed with node names unless every responding
// node reported it.
func securityLines(all []members.Protection) (lines []string) {
	var sentences []string
	nodes := map[string][]string{}
	for _, p := range all {
		reported := slices.Concat(p.Open, p.ClearText)
		if c := p.Certificate; c != nil {
			reported = append([]string{fmt.Sprintf("certificates: %d days left", c.DaysLeft)}, reported...)
		}
		for _, w := range p.Warnings {
			reported = append(reported, "warning: "+w)
		}
		for _, s := range reported {
			nodes[s] = append(nodes[s], p.Node)
			if len(nodes[s]) == 1 {
				sentences = append(sentences, s)
			}
		}
	}
	for _, s := range sentences {
		if len(nodes[s]) < len(all) {
			s = strings.Join(nodes[s], ", ") + ": " + s
		}
		lines = append(lines, s)
	}
	return lines
}

// masterBackup returns the status of continuous backup as the master reports it. The result is nil
// if no node has a destination, and is not active if no master has one.
func masterBackup(all []nodeStatus) *clusterinfo.BackupStatus {
	var found *clusterinfo.BackupStatus
	for i := range all {
		switch p := &all[i].page; {
		case p.Backup == nil:
		case p.Backup.Active && p.Serving:
			return p.Backup
		default:
			found = &clusterinfo.BackupStatus{}
		}
	}
	return found
}

// backupLines describes the archive and each node's problem with the destination. It returns no lines
// if no node has a destination.
func backupLines(all []nodeStatus) []string {
	master := masterBackup(all)
	if master == nil {
		return nil
	}
	lines := admin.BackupLines(master)
	var problems []string
	nodes := map[string][]string{}
	for i := range all {
		problem := backupProblem(&all[i])
		if problem != "" && nodes[problem] == nil {
			problems = append(problems, problem)
		}
		nodes[problem] = append(nodes[problem], all[i].page.Name)
	}
	for _, problem := range problems {
		lines = append(lines, fmt.Sprintf("backup problem on %s: %s", strings.Join(nodes[problem], ", "), problem))
	}
	return lines
}

// backupProblem returns the problem of one node in a cluster that has a backup destination, or "".
func backupProblem(s *nodeStatus) string {
	p := &s.page
	switch {
	case p.Backup != nil:
		return p.Backup.Problem
	case s.err != nil || p.Membership.Health == nil || p.Witness || p.Membership.Health.Role == core.RoleLearner.String():
		return ""
	default:
		return "no backup_destination is set, so no backups are taken during its time as master. Next: use the same backup_destination on every node"
	}
}
