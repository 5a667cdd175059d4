package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
)

// ConnectionOrder implements the connection-order check: the updates of one connection must be
// executed in the order in which they were sent. Linearizability does not imply this, because
// pipelined requests are concurrent.
type ConnectionOrder struct {
	sent map[uint64]requestPosition // keyed by the digest of the encoded update
	// Batched is true if some log entry contained consecutive updates from the same connection.
	Batched bool
}

// requestPosition identifies the connection of an update and its position on that connection.
type requestPosition struct {
	connection, nth uint32
	// duplicate is true if the same bytes were sent more than once, which makes the position
	// ambiguous.
	duplicate bool
}

// NewConnectionOrder returns a ConnectionOrder with no recorded updates.
func NewConnectionOrder() ConnectionOrder { return ConnectionOrder{sent: map[uint64]requestPosition{}} }

// ResponseOrder checks the responses on one connection. A read must observe the updates that
// precede it on the connection, and none of those that follow it.
type ResponseOrder struct {
	updated core.Instance // instance of the latest update
	viewed  core.Instance // applied index that the latest read observed
}

// Next checks the next response on the connection. If read is true, the response is to a read of
// the state after instance i. Otherwise it is to an update executed at instance i.
func (p *ResponseOrder) Next(read bool, i core.Instance) *Violation {
	switch {
	case read && i < p.updated:
		return Violated("connection-order", "a read observed the state after instance %d, but an earlier update on the same connection was executed at instance %d", i, p.updated)
	case !read && i <= p.viewed:
		return Violated("connection-order", "an update was executed at instance %d, but an earlier read on the same connection already observed the state after instance %d", i, p.viewed)
	case read:
		p.viewed = i
	default:
		p.updated = i
	}
	return nil
}

// Taken records that the encoded update is the nth request on a connection.
func (o *ConnectionOrder) Taken(encoded []byte, connection, nth uint32) {
	d := DigestOf(encoded)
	_, duplicate := o.sent[d]
	o.sent[d] = requestPosition{connection, nth, duplicate}
}

// TakenElsewhere records an update that was not sent on a pipelined connection. An identical update
// on a connection cannot be told apart from it.
func (o *ConnectionOrder) TakenElsewhere(encoded []byte) {
	o.sent[DigestOf(encoded)] = requestPosition{duplicate: true}
}

// Check verifies that the chosen log preserves the order of the updates of each connection.
func (o *ConnectionOrder) Check(chosen model.ChosenLog) *Violation {
	if len(o.sent) == 0 {
		return nil
	}
	last := map[uint32]uint32{} // position of the last executed request of each connection
	var fence model.Fence
	for i := core.Instance(1); i <= chosen.Last; i++ {
		updates, err := fence.Executed(chosen.Value(i))
		if err != nil {
			return nil // the exactly-once check reports this error
		}
		before := requestPosition{}
		for _, u := range updates {
			t, ok := o.sent[DigestOf(u)]
			if !ok || t.duplicate {
				continue
			}
			if t.nth < last[t.connection] {
				return Violated("connection-order", "instance %d executes request %d of a connection after the later request %d: %s", i, t.nth, last[t.connection], DescribeUpdate(u))
			}
			o.Batched = o.Batched || t.connection == before.connection
			last[t.connection] = t.nth
			before = t
		}
	}
	return nil
}

// DescribeUpdate returns a readable description of an encoded update.
func DescribeUpdate(encoded []byte) string {
	u, err := command.Decode(encoded)
	if err != nil {
		return err.Error()
	}
	return command.Describe(u)
}
