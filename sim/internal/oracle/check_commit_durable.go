package oracle

// CheckCommitDurable verifies that all entries up to the durable commit index are also durable, in
// the log or in a snapshot or checkpoint. Otherwise a power loss could leave a node with a commit
// index but without the committed values. This part of the exact-recovery check runs after syncs,
// so it does not depend on a power loss at the right moment.
func (l *Ledger) CheckCommitDurable(g *ChosenLog) *Violation {
	for i := max(l.commitChecked, l.InStore) + 1; i <= min(l.Hard.Commit, g.Prefix); i++ {
		if !l.HeldChosen(i, g) {
			return Violated("exact-recovery", "n%d logged that instance %d is chosen, but does not have the chosen value\n"+
				"On its disk: %s\nChosen: %s", l.seat, i, l.describeDurable(i), g.nameChosen(i))
		}
		if g.setting(i).Instance == i && l.setting < i {
			return Violated("exact-recovery", "n%d logged that instance %d is chosen, but did not log the resulting setting\n"+
				"Its latest durable setting is that of instance %d.", l.seat, i, l.setting)
		}
	}
	l.commitChecked = max(l.commitChecked, l.Hard.Commit)
	return nil
}
