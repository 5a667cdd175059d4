package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// CheckEligible is check eligible-master: of the nodes that would serve reads, none may be one that
// must not lead: a learner, a witness, or one that is not among the forced masters.
func CheckEligible(serving, eligible core.SeatSet) *Violation {
	if wrong := serving &^ eligible; wrong != 0 {
		return Violated("eligible-master", "%s serves consistent reads, and its configuration says that it must not be master", config.SeatNames(wrong))
	}
	return nil
}
