package oracle

// Rests is the part of check exact-recovery about commit indexes: what a durable one says is chosen is
// durable with it, in the log or under a snapshot or checkpoint. Else a power loss at the
// wrong moment leaves a node that knows that something is chosen, and not what. A look at an
// image needs that moment; this needs the sync only.
func (l *Ledger) CheckCommitDurable(g *Ghost) *Violation {
	for i := max(l.commitChecked, l.InStore) + 1; i <= min(l.Hard.Commit, g.Prefix); i++ {
		if !l.HeldChosen(i, g) {
			return Violated("exact-recovery", "n%d logged that instance %d is chosen, and holds no value for it", l.seat, i)
		}
		if g.setting(i).Instance == i && l.setting < i {
			return Violated("exact-recovery", "n%d logged that instance %d is chosen, and not the setting that follows from it", l.seat, i)
		}
	}
	l.commitChecked = max(l.commitChecked, l.Hard.Commit)
	return nil
}
