package steps

import (
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file holds the steps that make clocks stop, drift or jump.

// The directions in which a step can change a clock.
const (
	slower, faster = -1, 1
	back, ahead    = -1, 1
)

// These errors of a clock's rate are in parts per million.
const (
	ppmPerPercent = 10_000
)

// errNeedsDrift prevents a false alarm. Without the option, the checks would blame the cluster for overlapping leases.
var errNeedsDrift = errors.New("such a clock exceeds the drift that leases allow. Set the option drift=true")

// suspend stops a process together with its monotonic clock, as the suspension of a virtual machine does.
func suspend(t *task, n *cluster.Node) error {
	switch {
	case !t.stage.Opts.Drift:
		return errNeedsDrift
	case n.ClockStopped:
		return fmt.Errorf("%s is suspended already", n.Name())
	default:
		return t.stopProcess(n, config.FaultSuspend, n.Suspend)
	}
}

// changeRate returns an action that makes monotonic clocks run slower or faster.
func changeRate(direction int64) func(*task, operands) error {
	return func(t *task, o operands) error {
		if o.ppm > config.SafeClockError && !t.stage.Opts.Drift {
			return errNeedsDrift
		}
		for _, n := range t.each(o.nodes) {
			if n.RateHeld {
				return fmt.Errorf("another step has changed the rate of the clock of %s. Heal that fault first", n.Name())
			}
		}
		for _, n := range t.each(o.nodes) {
			t.stage.Counts[config.FaultClockRate]++
			n.RateHeld = true
			n.SetRate(direction * int64(o.ppm))
			t.lasting(n.Self(), func() {
				n.RateHeld = false
				n.SetRate(0)
			})
		}
		return nil
	}
}

// setWallClock returns an action that gives the wall clock of one node an error in the given direction.
func setWallClock(direction time.Duration) func(*task, operands) error {
	return func(t *task, o operands) error {
		n, err := t.only(o.nodes)
		wrong := t.stage.WallClocks.Wrong
		switch {
		case err != nil:
			return err
		case !t.stage.Opts.WallClocks:
			return errors.New("the nodes have no wall clocks. Set the option wall-clocks=true")
		case wrong != nil && wrong != n:
			return fmt.Errorf("only one node of a run can have a wrong wall clock, and that node is %s", wrong.Name())
		case t.wallClockSet:
			return fmt.Errorf("another step has set the wall clock of %s. Heal that fault first", n.Name())
		}
		t.wallClockSet = true
		n.JumpClock(direction * o.time)
		t.lasting(n.Self(), func() {
			t.wallClockSet = false
			n.JumpClock(0)
		})
		return nil
	}
}
