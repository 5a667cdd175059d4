package cluster

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file disturbs a cluster that was created from existing data while it is forming, that is, while its founder
// waits for the other voters.

// These constants describe the ways in which the founder can be disturbed.
const (
	founderLeftAlone = iota
	founderLost
	founderServesAlone
)

// The founder is disturbed after at most maxFormingSteps steps, of which formingStepsPerLease take one lease period.
const (
	maxFormingSteps      = 40
	formingStepsPerLease = 8
)

// mayConvert reports whether the operator can create a cluster without ancestors. Such a cluster fences no old disk,
// takes its voters from the configuration file, and needs a backup destination of its own.
func (d *Disaster) mayConvert() bool {
	w := d.w
	return d.choose(PartReturn) == oldDisksLost && w.Truth.Log.Newest().Seats == w.Opts.Voters() && w.Opts.Archive == 0
}

// configuredVoters returns the voters of the configuration file.
func (w *World) configuredVoters() (voters []core.Member) {
	for _, n := range w.NodesIn(w.Opts.Voters()) {
		voters = append(voters, n.NewMemberChange(core.MemberOpAdd, nil).Node)
	}
	return voters
}

// disturbFounder may schedule the loss of the founder of World.Truth, or an override of its wait.
func (d *Disaster) disturbFounder(founder *Node) {
	w := d.w
	t := w.Truth
	fate := d.choose(PartFounder)
	if fate == founderLeftAlone {
		return
	}
	d.after(int64(d.choose(PartFounderAt))*int64(w.Opts.Lease)/formingStepsPerLease, func() {
		if w.Truth != t || !t.Log.Forming() || !founder.IsRunning() || founder.Truth != t {
			return
		}
		if fate == founderServesAlone {
			w.ServeAlone(founder)
			return
		}
		w.Coverage.Hit(MarkFounderLost)
		founder.keepDown("its machine is lost while the cluster is forming")
		delay := d.span(PartDelay) / 2
		d.after(delay, func() { d.recoverWithoutFounder(t) })
		w.Later(delay+d.span(PartAway), func() { w.release(founder.Self()) })
	})
}

// recoverWithoutFounder recovers again if t is still forming. It uses the node that has the most entries, which may
// have copied them from the founder or may still belong to the old cluster.
func (d *Disaster) recoverWithoutFounder(t *Truth) {
	w := d.w
	candidates := slices.DeleteFunc(w.survivors(), (*Node).knownAsRemoved)
	if w.Truth == t && t.Log.Forming() && len(candidates) > 0 {
		w.Recover(slices.MaxFunc(candidates, func(a, b *Node) int { return cmp.Compare(a.Position(), b.Position()) }), Recovery{})
	}
}
