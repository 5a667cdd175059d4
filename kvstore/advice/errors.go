package advice

import (
	"errors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// nextSteps holds the step that Explain adds to each error.
var nextSteps = []struct {
	err  error
	next remedy.Step
}{
	{replica.ErrRejected, remedy.Do("check that all nodes have the same size limits")},
	{replica.ErrHistoryKept, Compact},
	{replica.ErrDiskFull, remedy.Do("delete keys or free up disk space. For details, run %s", Status)},
	{replica.ErrSizeLimit, ReduceData},
	{replica.ErrOldVersion, remedy.Do("upgrade all nodes, and remove %s where it is set (%s shows both)", holdOption, Status)},
	{replica.ErrNotArchived, remedy.Do("run %s to see why archiving is behind, and collapse again when it has caught up", Status)},
	{core.ErrNoDestination, SetDestination},
	{core.ErrArchiverDeposed, remedy.Do("repeat the request")},
	{core.ErrMembershipTooLarge, remedy.Do("remove a member with %s", remedy.Command("arakoon member remove NODE"))},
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
			return remedy.Wrap(err, Status)
		}
		return remedy.Wrap(err, remedy.Do("check the log and the lease period of %s", e.Successor))
	}
	for _, known := range nextSteps {
		if errors.Is(err, known.err) {
			return remedy.Wrap(err, known.next)
		}
	}
	return err
}
