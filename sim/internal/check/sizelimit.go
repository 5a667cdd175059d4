package check

import (
	"errors"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the check size-limit. A node measures its data in the background, so its alarm may be outdated
// until the data stops changing. Its refusals must match that alarm at all times. The check exactly-once verifies that
// a refused update is never executed, and same-state that the limit does not affect how updates are applied.

const (
	// longestMeasurementPause is the longest time for which a node may postpone a measurement.
	longestMeasurementPause = time.Minute
	// The size that a node reports may be too low by its limit divided by sizeToleranceDivisor.
	sizeToleranceDivisor = 16
)

// sizeState is the state of the coverage marks for the size limit of one process.
type sizeState struct {
	status replica.SizeStatus // after the latest flush
	steps  int                // consecutive jobs of the running measurement that have finished
}

// checkValidation checks whether the node was right to accept or refuse u for its size. err is the result of
// Replica.Validate.
func (n *node) checkValidation(u command.Update, err error) {
	refused := errors.Is(err, replica.ErrSizeLimit)
	if !refused && (err != nil || n.W.Opts.SizeLimit == 0) {
		return
	}
	if n.W.Opts.SizeLimitOf(n.Seat) == 0 || !n.Status().Size.Exceeded {
		n.W.Report(checkSizeRefusal(n.Seat, u, refused, false, oracle.AddsData))
		return
	}
	view, at, ok := n.Replica.Reads().Local()
	if !ok {
		return // the node has withdrawn its state in this iteration
	}
	view.Release()
	if at > n.Truth.Log.Prefix {
		return // commit-is-chosen reports this
	}
	effect := n.Truth.LiveData.EffectOf(at, u)
	n.W.Coverage.HitIf(!refused && effect == oracle.Overwrites, cluster.MarkSizeOverwrite)
	v := checkSizeRefusal(n.Seat, u, refused, true, effect)
	v = n.W.Unless(v, exception.FailedRead, refused && effect == oracle.Overwrites && n.LacksData())
	n.W.ReportUnless(v, exception.DivergedState, n.Diverged)
}

// checkSizeRefusal checks that a node refuses exactly the updates that add data, and only while it reports that its
// limit is exceeded.
func checkSizeRefusal(seat core.Seat, u command.Update, refused, exceeded bool, effect oracle.Effect) *oracle.Violation {
	switch {
	case refused && !exceeded:
		return oracle.Violated("size-limit", "n%d refused an update for its size, although no limit is exceeded: %s",
			seat, command.Describe(u))
	case refused && effect != oracle.AddsData:
		return oracle.Violated("size-limit", "n%d refused an update that adds no data: %s", seat, command.Describe(u))
	case !refused && exceeded && effect == oracle.AddsData:
		return oracle.Violated("size-limit", "n%d accepted an update that adds data, although its limit is exceeded: %s",
			seat, command.Describe(u))
	default:
		return nil
	}
}

// awaitsSizes reports whether a node of a recovered cluster has yet to measure its current data. It fails the run if
// that takes too long. Once all measurements are current, it checks how the nodes treat an update that creates a key.
func (l *liveness) awaitsSizes() bool {
	w := l.W
	limited := slices.DeleteFunc(l.required(), func(n *node) bool {
		servesNoClients := w.Opts.Witnesses.Has(n.Seat) || n.stoppedByDispute()
		return w.Opts.SizeLimitOf(n.Seat) == 0 || servesNoClients
	})
	var outdated *oracle.Violation
	for _, n := range limited {
		v := checkSizeStatus(n.Seat, n.Status().Size, w.Opts.SizeLimitOf(n.Seat), n.Truth.LiveData.Size(n.Machine.Applied()))
		outdated = oracle.Earlier(outdated, w.Unless(v, exception.FailedRead, n.LacksData()))
	}
	if outdated == nil {
		for _, n := range limited {
			n.checkNewKeys()
		}
		return false
	}
	if l.sizesDue == 0 {
		l.sizesDue = w.Now + int64(longestMeasurementPause) + recoveryTime(w)
		l.Deadline = max(l.Deadline, l.sizesDue) // a measurement is the first to read some pages, and may find damage
	}
	if w.Now > l.sizesDue {
		w.Report(outdated)
	}
	return w.Now <= l.sizesDue
}

// checkSizeStatus compares the status of an idle node with the size of its data.
func checkSizeStatus(seat core.Seat, s replica.SizeStatus, limit, size int64) *oracle.Violation {
	accurate := s.Bytes >= size-limit/sizeToleranceDivisor
	if size > limit {
		accurate = s.Bytes == size
	}
	if s.Limit != limit || s.Exceeded != (size > limit) || !accurate {
		return oracle.Violated("size-limit", "n%d has %d bytes of data and a limit of %d bytes, but still reports %+v "+
			"more than %s after the cluster has recovered", seat, size, limit, s, longestMeasurementPause)
	}
	return nil
}

// checkNewKeys lets the node validate an update that creates a key, in each key space. Neither is submitted.
func (n *node) checkNewKeys() {
	const key = "never written"
	for _, u := range []command.Update{command.Set{Key: key}, oracle.WrapMVCC(mvcc.Put{Key: key})} {
		refused := errors.Is(n.Replica.Validate(command.Encode(u)), replica.ErrSizeLimit)
		n.W.Report(checkSizeRefusal(n.Seat, u, refused, n.Status().Size.Exceeded, oracle.AddsData))
	}
}

// noteSize updates the coverage marks for the size limit after a flush.
func (n *node) noteSize(inputs []cluster.Input, out *replica.Output) {
	w := n.W
	if w.Opts.SizeLimitOf(n.Seat) == 0 {
		return
	}
	before := n.size.status
	after := n.Replica.Size()
	n.size.status = after
	w.Coverage.HitIf(before.Exceeded && !after.Exceeded && after.Bytes > 0, cluster.MarkSizeCleared)
	w.Coverage.HitIf(n.responses.installedAt == w.Now && before.Bytes > 0 && after.Bytes == 0, cluster.MarkSizeDiscarded)

	// The jobs of a measurement can be recognized only if the scrub, whose jobs are of the same kind, is disabled.
	measures := func(j *replica.Job) bool { return j.Kind == replica.JobScrub && w.Opts.Scrub == 0 }
	if !slices.ContainsFunc(inputs, func(in cluster.Input) bool { return in.Job != nil && measures(in.Job.Job) }) {
		return
	}
	n.size.steps++
	w.Coverage.HitIf(n.size.steps > 2, cluster.MarkSizeSteps) // each key space takes at least one step
	if !slices.ContainsFunc(out.Jobs, measures) {
		n.size.steps = 0
	}
}
