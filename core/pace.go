package core

import "time"

// pace adapts the number of instances that a master keeps in flight. While the window is full,
// incoming updates accumulate into the next batch. With fast peers, a small window therefore gives
// the best batching. With slow peers, a larger window prevents an update from waiting a full round
// trip before it is proposed.
type pace struct {
	toSync   time.Duration // moving average of the time from proposal to local fsync
	toChoose time.Duration // moving average of the time from proposal to commit
}

func (p *pace) synced(d time.Duration) { p.toSync = smooth(p.toSync, d) }
func (p *pace) chosen(d time.Duration) { p.toChoose = smooth(p.toChoose, d) }

// smooth adds the sample d to an exponential moving average, with a weight of 1/8.
func smooth(mean, d time.Duration) time.Duration {
	if mean == 0 {
		return d
	}
	return mean + (d-mean)/8
}

// window returns the number of instances to keep in flight. This is one more than the ratio of
// commit latency to local fsync latency, clamped to [MinWindow, MaxWindow]. FreeSlots additionally
// caps it at alpha.
func (p *pace) window() int {
	if p.toSync <= 0 {
		return MinWindow
	}
	return max(MinWindow, min(1+int(p.toChoose/p.toSync), MaxWindow))
}
