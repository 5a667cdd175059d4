package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
)

// Submissions is the other half of answer-in-time: a refusal is true. An update is executed as
// often as it was handed to a process that did not refuse it, at most; so neither
// after a refusal, nor twice, nor when nobody asked for it.
type Submissions struct {
	allowed map[uint64]int // executions, by the digest of the encoded update; never ranged over
}

// NewSubmissions begins with a run.
func NewSubmissions() Submissions { return Submissions{allowed: map[uint64]int{}} }

// Taken notes that a process has taken an update in.
func (s *Submissions) Taken(encoded []byte) {
	s.allowed[DigestOf(encoded)]++
}

// Refused notes that it has answered that nothing happened.
func (s *Submissions) Refused(encoded []byte) { s.allowed[DigestOf(encoded)]-- }

// Judge goes through everything that was chosen.
func (s *Submissions) Check(chosen model.Chosen) *Violation {
	done := map[uint64]int{} // never ranged over
	for i := core.Instance(1); i <= chosen.Last; i++ {
		updates, err := chosen.Value(i).Updates()
		if err != nil {
			return Violated("answer-in-time", "the value chosen at instance %d: %v", i, err)
		}
		for _, u := range updates {
			d := DigestOf(u)
			done[d]++
			if done[d] > s.allowed[d] && !isProposedByMaster(u) {
				return Violated("answer-in-time", "instance %d executes an update for the %d. time, which may be executed %d times: %s", i, done[d], s.allowed[d], DescribeUpdate(u))
			}
		}
	}
	return nil
}

// isProposedByMaster reports whether an update is one that a master proposes by its own clock.
func isProposedByMaster(encoded []byte) bool {
	u, _ := command.Decode(encoded)
	envelope, _ := u.(command.MVCCUpdate)
	return envelope.Ballot != ""
}
