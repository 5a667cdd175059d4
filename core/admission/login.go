package admission

import "time"

// failedLoginInterval is the shortest time between the starts of two password checks that fail.
const failedLoginInterval = 100 * time.Millisecond

// EndLogin records the outcome of a password check that has run under a granted claim for Logins.
// took is the duration of the check. EndLogin returns how long the host must keep the claim before
// it releases it, even if the client has left.
//
// A node therefore rejects at most ten passwords per second, and spends at most half of one processor
// on them. The whole time delays the client's next turn, so the logins of other clients overtake
// those of a client that is guessing.
func (c *Controller) EndLogin(claim *Claim, took time.Duration, succeeded bool) (pause time.Duration) {
	if !succeeded {
		pause = max(took, failedLoginInterval-took)
	}
	c.pools[logins].waiting.Charge(claim.path(), (took + pause).Microseconds())
	return pause
}
