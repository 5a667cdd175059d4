package advice

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// Compact is the next step for an operator whose disk is filled by history that is not compacted
// automatically.
const Compact = "run etcdctl compact with the revision that etcdctl endpoint status -w json shows"

// ReduceData is the next step when the data exceeds its size limit.
const ReduceData = "find the largest prefixes with arakoon top and delete keys, or raise max_data_bytes"

// nextSteps holds the text that Explain appends to each error.
var nextSteps = []struct {
	err  error
	text string
}{
	{replica.ErrRejected, ". Next: check that all nodes have the same size limits"},
	{replica.ErrHistoryKept, ". Next: " + Compact},
	{replica.ErrSizeLimit, ". Next: " + ReduceData},
	{replica.ErrOldVersion, ": upgrade all nodes, and remove " + holdOption + " where it is set (arakoon status shows both)"},
	{replica.ErrNotArchived, ". Next: run arakoon status to see why archiving is behind, and collapse again when it " +
		"has caught up"},
	{core.ErrNoDestination, ". Next: set backup_destination in the configuration file of every node, and restart the " +
		"nodes one by one"},
	{core.ErrArchiverDeposed, ". Next: repeat the request"},
	{core.ErrMembershipTooLarge, removeMember},
}

// Explain adds the next step to the error of a replica.Response. The result matches the same targets
// of errors.Is and errors.As as err. An error without a next step, or nil, is returned unchanged.
//
// A host calls Explain once for each response, where it takes the response from the replica, so that
// no port can show an error without its advice.
func Explain(err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*replica.Refused](err); ok && e.Obstacle != nil {
		return &replica.Refused{Reason: e.Reason, Text: Obstacle(*e.Obstacle), Obstacle: e.Obstacle}
	}
	if e, ok := errors.AsType[*replica.Pending](err); ok && e.Obstacle != nil {
		return &replica.Pending{WaitsFor: Obstacle(*e.Obstacle), Obstacle: e.Obstacle}
	}
	if e, ok := errors.AsType[*replica.HandOverError](err); ok {
		if e.Master == "" {
			return fmt.Errorf("%w. Next: arakoon status", err)
		}
		return fmt.Errorf("%w. Next: check the log and the lease period of %s", err, e.Successor)
	}
	for _, next := range nextSteps {
		if errors.Is(err, next.err) {
			return fmt.Errorf("%w%s", err, next.text)
		}
	}
	return err
}
