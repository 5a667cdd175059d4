package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
)

// Submissions implements the exactly-once check, which requires that rejected updates have no effect. The
// number of times that an update is executed must not exceed its submissions minus its rejections.
// This also rules out duplicated and fabricated updates.
type Submissions struct {
	taken, refused map[uint64]int // submissions and rejections, keyed by the digest of the encoded update
}

// NewSubmissions returns a Submissions with no recorded updates.
func NewSubmissions() Submissions {
	return Submissions{taken: map[uint64]int{}, refused: map[uint64]int{}}
}

// Taken records that an update was submitted to a process.
func (s *Submissions) Taken(encoded []byte) {
	s.taken[DigestOf(encoded)]++
}

// Refused records that a process rejected an update and reported that it had no effect.
func (s *Submissions) Refused(encoded []byte) { s.refused[DigestOf(encoded)]++ }

// Check verifies that no update occurs in the chosen log more often than permitted.
func (s *Submissions) Check(chosen model.ChosenLog) *Violation {
	done := map[uint64]int{} // executions so far, keyed by the digest of the update
	var fence model.Fence
	for i := core.Instance(1); i <= chosen.Last; i++ {
		updates, err := fence.Executed(chosen.Value(i))
		if err != nil {
			return Violated("exactly-once", "cannot decode the value chosen at instance %d: %v", i, err)
		}
		for _, u := range updates {
			d := DigestOf(u)
			done[d]++
			if allowed := s.taken[d] - s.refused[d]; done[d] > allowed && !isProposedByMaster(u) {
				return Violated("exactly-once", "instance %d is execution number %d of an update that may be executed at most %d times: %s\n"+
					"Clients submitted the update %d times, and were told %d times that it had not been executed.",
					i, done[d], allowed, DescribeUpdate(u), s.taken[d], s.refused[d])
			}
		}
	}
	return nil
}

// isProposedByMaster reports whether an update originates from a timer on the master instead of
// from a client.
func isProposedByMaster(encoded []byte) bool {
	u, _ := command.Decode(encoded)
	envelope, _ := u.(command.MVCCUpdate)
	return envelope.Ballot != ""
}
