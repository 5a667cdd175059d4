package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// CheckEligible implements the eligible-master check: only a node that may be master can serve
// consistent reads. This excludes learners, witnesses, and nodes outside the list of forced
// masters.
func CheckEligible(serving, eligible core.SeatSet) *Violation {
	if wrong := serving &^ eligible; wrong != 0 {
		return Violated("eligible-master", "%s serves consistent reads, but is not eligible to be master (eligible: %s)",
			config.SeatNames(wrong), config.SeatNames(eligible))
	}
	return nil
}
