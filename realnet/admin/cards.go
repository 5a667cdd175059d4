package admin

import (
	"slices"

	"github.com/openvstorage/arakoon-go/realnet/admin/internal/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// card is what the status page shows of one node.
type card struct {
	diagnosis.Report
	Health   *client.Health // nil: it hasn't answered, or its build doesn't tell
	Local    bool           // it is the node that serves the page
	Severity diagnosis.Severity
}

// cardsOf gives each node the severity of the worst finding about it.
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

// Role is the word in the card's corner.
func (k card) Role() string {
	switch {
	case k.Answer == nil:
		return "no answer"
	case k.Health != nil:
		return k.Health.Role
	case k.Answer.Serving:
		return "master"
	case k.Voter:
		return "follower"
	}
	return "learner"
}

// DiskPercent is how much of the node's disk is in use. The size must be known.
func (k card) DiskPercent() uint64 {
	return 100 - min(100*k.Health.DiskFree/k.Health.DiskSize, 100)
}
