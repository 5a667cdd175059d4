package admin

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

// Metrics of the admission controller, which covers all client ports.
var (
	mPoolCapacity = gauge("admission_capacity", "Capacity of a pool: bytes for requests and responses, and a count for the other pools.", "pool")
	mPoolHeld     = gauge("admission_held", "Amount of a pool that clients hold, in the unit of its capacity.", "pool")
	mPoolWaiting  = gauge("admission_waiting", "Number of requests that are waiting for a pool.", "pool")
	mPoolWaits    = counter("admission_waits", "Number of requests that had to wait for a pool.", "pool")
	mPoolRefusals = counter("admission_refusals", "Number of messages refused for size (large_requests, large_responses), dropped responses (update_responses), and refused streams and watchers.", "pool")
	mPoolStalls   = counter("admission_stalls", "Number of transfers that were ended because the client made too little progress.", "pool")
)

// admission emits the metrics of the admission controller.
func (c scrape) admission(pools []admission.PoolStats) {
	for _, p := range pools {
		c.value(mPoolCapacity, float64(p.Capacity), p.Name)
		c.value(mPoolHeld, float64(p.Held), p.Name)
		c.value(mPoolWaiting, float64(p.Waiting), p.Name)
		c.value(mPoolWaits, float64(p.Waits), p.Name)
		c.value(mPoolRefusals, float64(p.Refusals), p.Name)
		c.value(mPoolStalls, float64(p.Stalls), p.Name)
	}
}

// reportRefusalFor is how long the status of a node mentions a refusal for size.
const reportRefusalFor = 15 * time.Minute

// tooLarge describes the most recent refusal for size, or returns "" if there was none recently.
// Callers without a role can read the text, so it does not name the client.
func (s *Server) tooLarge() string {
	r := s.cfg.Gate.LastRefusal()
	if r.Time.IsZero() || time.Since(r.Time) >= reportRefusalFor {
		return ""
	}
	kind := "response"
	if r.Resource == admission.Requests {
		kind = "request"
	}
	limit := diagnosis.Bytes(uint64(s.cfg.Gate.MaxClaim(r.Resource)))
	return fmt.Sprintf("refused a %s above its memory limit of %s, %s ago", kind, limit, diagnosis.Duration(time.Since(r.Time)))
}
