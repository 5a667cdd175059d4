package admin

import (
	"slices"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

// A card is the panel that describes one node on the status page.
type card struct {
	diagnosis.Report
	Health   *clusterinfo.Health // nil if the node did not respond
	Local    bool                // true for the node that serves the page
	Severity diagnosis.Severity
}

// cardsOf returns a card for each node, marked with the highest severity among the findings that
// concern the node.
func cardsOf(c *diagnosis.Cluster, findings []diagnosis.Finding) (cards []card) {
	for _, r := range c.Nodes {
		k := card{Report: r, Health: r.Health(), Local: r.Name == c.Local.Source}
		for _, f := range findings {
			if slices.Contains(f.Nodes, r.Name) {
				k.Severity = max(k.Severity, f.Severity)
			}
		}
		cards = append(cards, k)
	}
	return cards
}

// Role returns the node's role, which is displayed in the corner of the card.
func (k card) Role() string {
	if k.Health == nil {
		return "no response"
	}
	return k.Health.Role
}

// DiskPercent returns the percentage of the node's disk that is in use. k.Health must be non-nil
// and have a nonzero DiskSize.
func (k card) DiskPercent() uint64 {
	return 100 - min(100*k.Health.DiskFree/k.Health.DiskSize, 100)
}
