package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// eachHealth makes a check of one that is about a single node's health, and returns nil if that is fine.
func eachHealth(about func(name string, h *client.Health) *Finding) check {
	return func(c *Cluster) (all []Finding) {
		for _, r := range c.Nodes {
			if r.Health() == nil {
				continue
			}
			if f := about(r.Name, r.Health()); f != nil {
				f.Nodes = []string{r.Name}
				all = append(all, *f)
			}
		}
		return all
	}
}

// when returns a finding if a condition holds, else nil.
func when(holds bool, severity Severity, what, next string) *Finding {
	if !holds {
		return nil
	}
	return &Finding{Severity: severity, What: what, Next: next}
}

func diverged(name string, h *client.Health) *Finding {
	return when(h.Diverged, Critical, "The state of "+name+" differs from that of other nodes, and it doesn't serve",
		"read its log, and keep the store that it sets aside; it rebuilds by itself if a majority agrees")
}

func lostFile(name string, h *client.Health) *Finding {
	return when(h.LostFile, Critical, "A file of "+name+" was removed or moved: what it writes is lost when it stops",
		"see that the others are well before you stop it; its log names the file")
}

const freeSpace = "free space on it, make it larger, or delete keys"

func diskLow(name string, h *client.Health) *Finding {
	return when(h.DiskLow, Critical, "The disk of "+name+" is full: it refuses updates that need space", freeSpace)
}

// diskNearlyFull warns when less than a tenth is free.
func diskNearlyFull(name string, h *client.Health) *Finding {
	return when(!h.DiskLow && h.DiskFree > 0 && h.DiskFree < h.DiskSize/10, Warning,
		fmt.Sprintf("The disk of %s is nearly full: %s of %s are free", name, Bytes(h.DiskFree), Bytes(h.DiskSize)), freeSpace)
}

func hanging(name string, h *client.Health) *Finding {
	return when(h.Hanging != "", Warning, name+" hangs: "+h.Hanging, "look at its disk, and at the load of its machine")
}

func damaged(name string, h *client.Health) *Finding {
	return when(h.Damaged && !h.VoteLost, Warning, name+" has met damage in its files", `see "Damaged store or log" in docs/operations/recovery.md`)
}

func withoutVote(name string, h *client.Health) *Finding {
	next := "wait, and touch no other node: it votes again by itself when it has caught up"
	if h.Vote == core.VoteRetired.String() {
		next = "switch it off; if the disk that replaced it is gone, arakoon member promote " + name
	}
	return when(h.VoteLost, Warning, fmt.Sprintf("%s has no vote (%s)", name, h.Vote), next)
}

// waiting passes on what a node says that it waits for, unless another check has said it.
func waiting(name string, h *client.Health) *Finding {
	what, next := splitNext(h.Waiting)
	return when(what != "" && !h.VoteLost && !h.Diverged && len(h.Awaited) == 0, Warning, name+" says: "+what, next)
}

func behind(name string, h *client.Health) *Finding {
	return when(h.Behind && !h.VoteLost, Notice, fmt.Sprintf("%s catches up, and lacks %d instances", name, h.Lag),
		"wait; arakoon node status says for how long")
}

// silentNodes reports those that gave no answer. One that is connected all the same isn't called down.
func silentNodes(c *Cluster) (all []Finding) {
	for _, r := range c.Nodes {
		if r.Answer != nil {
			continue
		}
		f := Finding{Warning, r.Name + " is down or out of reach", "start it, or look at its machine and its network", []string{r.Name}}
		if r.Connected {
			f.What = r.Name + " is connected, but doesn't answer on its client port"
			f.Next = "see whether its machine runs, its process hangs, or a firewall is between the nodes"
		} else if r.Disconnected > 0 {
			f.What = r.Name + " has been down or out of reach for " + Duration(r.Disconnected)
		}
		all = append(all, f)
	}
	return all
}

// unreachableNodes reports voters that run and have their votes, but that the master (or else the local node)
// can't count on.
func unreachableNodes(c *Cluster) (all []Finding) {
	ms := c.membership()
	for _, r := range c.Nodes {
		if m := ms.Find(r.Name); m != nil && m.Voter && !m.Votes && r.Answer != nil && !r.lacksVote() {
			all = append(all, Finding{Warning, fmt.Sprintf("%s runs, but %s has no vote of it (%s)", r.Name, ms.Source, m.Note),
				"if that stays so, look at its log and its messaging port", []string{r.Name}})
		}
	}
	return all
}

func refusedByTLS(c *Cluster) []Finding { return c.tlsWarnings(true) }

func certificates(c *Cluster) []Finding { return c.tlsWarnings(false) }

// tlsWarnings returns the nodes' warnings that are about a refusal, or the others. Nodes that say the same
// share a finding.
func (c *Cluster) tlsWarnings(refusals bool) (all []Finding) {
	var seen []string
	for _, r := range c.Nodes {
		for _, text := range r.warnings() {
			if isRefusal(text) != refusals || slices.Contains(seen, text) {
				continue
			}
			seen = append(seen, text)
			names := c.names(func(r *Report) bool { return slices.Contains(r.warnings(), text) })
			what, next := splitNext(text)
			all = append(all, Finding{Warning, list(names) + choose(names, " says: ", " say: ") + what, next, names})
		}
	}
	return all
}

func (r *Report) warnings() []string {
	if r.Answer == nil {
		return nil
	}
	return r.Answer.Protection.Warnings
}

// isRefusal reports whether a warning quotes a mistake of TLS, as certs.Error words it.
func isRefusal(warning string) bool { return strings.Contains(warning, ": TLS: ") }
