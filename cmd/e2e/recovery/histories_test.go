//go:build e2e && linux

package recovery

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// filesSetAside returns the paths of the files that were renamed and kept in a node's home directory.
func (c *cluster) filesSetAside(node string) []string {
	paths, err := filepath.Glob(filepath.Join(c.home(node), "*.aside-*"))
	require.NoError(c.t, err)
	return paths
}

// requireFilesInPlace checks that only "arakoon cluster recover" has set aside files of the nodes.
func (c *cluster) requireFilesInPlace(nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		for _, path := range c.filesSetAside(node) {
			require.Contains(c.t, filepath.Base(path), ".aside-recovered-", "%s has set its files aside without a command", node)
		}
	}
}

// waitStopped waits until the nodes are fenced and have no master. They must keep their files in place.
func (c *cluster) waitStopped(nodes ...string) {
	c.t.Helper()
	c.WaitFor(fmt.Sprint(nodes, " to stop"), func(ctx context.Context) error {
		c.requireFilesInPlace(nodes...)
		for _, node := range nodes {
			page, err := c.Brief(ctx, node)
			if err != nil {
				return err
			}
			if !page.Fenced || page.Master != "" {
				return fmt.Errorf("%s is still working, and its master is %q", node, page.Master)
			}
		}
		return nil
	})
}

// history is one of the conflicting histories in the output of "arakoon status".
type history struct {
	nodes []string
	// survivor is the node on which the operator must run the command to keep this history.
	survivor string
	command  []string
}

var (
	historyAdvice = regexp.MustCompile(`The history of (.*?) ends at instance \d+.*?arakoon (cluster recover (\S+) --yes)`)
	nodeName      = regexp.MustCompile(`arakoon_\d`)
)

// waitForHistories waits until "arakoon status" lists exactly one history for each group of nodes. It returns
// them in the order of the groups.
func (c *cluster) waitForHistories(groups ...[]string) (histories []history) {
	c.t.Helper()
	c.WaitFor(fmt.Sprint("status to list the histories of ", groups), func(context.Context) error {
		out, _ := c.Run("--timeout", "2s", "status")
		histories = make([]history, len(groups))
		matches := historyAdvice.FindAllStringSubmatch(strings.Join(strings.Fields(out), " "), -1)
		if len(matches) != len(groups) {
			return errors.New(out)
		}
		for _, match := range matches {
			h := history{nodes: nodeName.FindAllString(match[1], -1), command: strings.Fields(match[2]), survivor: match[3]}
			i := slices.IndexFunc(groups, func(group []string) bool { return slices.Equal(group, h.nodes) })
			if i < 0 {
				return errors.New(out)
			}
			histories[i] = h
		}
		return nil
	})
	return histories
}

// keepHistory runs the command that keeps h, and starts the survivor again. It checks that the running nodes in
// others keep their files after they have learned of the recovery, whichever history they hold, and then empties them.
func (c *cluster) keepHistory(h history, others ...string) {
	c.t.Helper()
	require.Contains(c.t, h.nodes, h.survivor)
	c.StopNodes(h.survivor)
	c.MustRun(h.command...)
	c.StartNodes(h.survivor)
	for _, node := range others {
		c.WaitForStatus(node, "to report that it keeps its files", func(p admin.StatusPage) bool { return len(p.Incidents) > 0 })
		c.WaitForStatus(h.survivor, "to report the files of "+node, func(p admin.StatusPage) bool {
			return slices.ContainsFunc(p.Incidents, func(i admin.IncidentPage) bool { return strings.Contains(i.Text, node) })
		})
	}
	c.waitStopped(others...)
	c.startEmpty(others...)
}
