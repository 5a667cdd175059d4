package guard

import (
	"context"
	"time"

	"github.com/openvstorage/arakoon-go/core/admission"
)

// CheckPassword waits for the client's turn, and then calls check, which reports whether a password
// is correct. It returns an error only if check was not called. See admission.Controller.EndLogin
// for the rate of checks.
func (a *Account) CheckPassword(ctx context.Context, check func() bool) (correct bool, err error) {
	turn := a.NewClaim(admission.Logins)
	if err := turn.Acquire(ctx, 1); err != nil {
		return false, err
	}
	began := time.Now()
	correct = check()
	took := time.Since(began)
	a.gate.mu.Lock()
	pause := a.gate.controller.EndLogin(&turn.state, took, correct)
	a.gate.unlock()
	if pause == 0 {
		turn.Release()
	} else {
		time.AfterFunc(pause, turn.Release)
	}
	return correct, nil
}
