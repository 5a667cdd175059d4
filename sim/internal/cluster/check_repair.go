package cluster

import "fmt"

// This file implements the part of the liveness check that covers the scrub. A running node must
// find all corruption of its log and store, even in data that nothing else reads, and repair it.

// scrubs reports whether the node has a running process that scrubs its disk. Such a node must
// recover from any corruption. Only a process that starts on a corrupt disk may refuse it.
func (n *Node) scrubs() bool { return n.Up && n.Replica != nil && n.W.Opts.Scrub > 0 }

// unrepaired describes each node that is required to recover and still has a damaged file.
func (l *Liveness) unrepaired() (all []string) {
	for _, n := range l.present() {
		if s := n.Replica.Status(n.Clk.At(l.W.Now)); s.Repair.Damaged() {
			all = append(all, fmt.Sprintf("n%d is still repairing its files: %s", n.Seat, s.Repair.Note))
		} else if damage := n.durableDamage(); damage != "" {
			all = append(all, fmt.Sprintf("n%d has not found the damage on its disk: %s", n.Seat, damage))
		}
	}
	return all
}

// durableDamage describes the damage in the files of a node that scrubs a corrupted disk. It returns
// "" if they are intact.
func (n *Node) durableDamage() string {
	if !n.Corrupted || !n.scrubs() {
		return ""
	}
	return n.W.Checks.FindDamage(n)
}
