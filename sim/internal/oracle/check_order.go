package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
)

// Check connection-order: the updates of one connection are executed in the order in which they
// were sent, whatever becomes of each. linearizable has no word on that, since they overlap.
type ConnectionOrder struct {
	sent    map[uint64]requestPosition // by the digest of the encoded update; never ranged over
	Batched bool                       // an instance has several of one connection
}

// requestPosition is where an update stands among all that were sent.
type requestPosition struct {
	connection, nth uint32
	duplicate       bool // the same bytes were sent again: nobody can tell which one was executed
}

// NewConnectionOrder begins with a run.
func NewConnectionOrder() ConnectionOrder { return ConnectionOrder{sent: map[uint64]requestPosition{}} }

// Shown is how far the answers of one connection have come: its reads see exactly the
// updates before them.
type ResponseOrder struct {
	updated core.Instance // of the newest update
	viewed  core.Instance // what the newest read saw
}

// Next judges the next answer that leaves: of an update executed in instance i, or of a
// read that saw the state after it.
func (p *ResponseOrder) Next(read bool, i core.Instance) *Violation {
	switch {
	case read && i < p.updated:
		return Violated("connection-order", "a read saw the state after instance %d; an update before it on the same connection was executed in instance %d, and it should see that", i, p.updated)
	case !read && i <= p.viewed:
		return Violated("connection-order", "an update was executed in instance %d; a read before it on the same connection saw the state after instance %d, which should come first", i, p.viewed)
	case read:
		p.viewed = i
	default:
		p.updated = i
	}
	return nil
}

// Taken notes the n-th request of a connection.
func (o *ConnectionOrder) Taken(encoded []byte, connection, nth uint32) {
	d := DigestOf(encoded)
	_, duplicate := o.sent[d]
	o.sent[d] = requestPosition{connection, nth, duplicate}
}

// Judge goes through everything that was chosen.
func (o *ConnectionOrder) Check(chosen model.Chosen) *Violation {
	if len(o.sent) == 0 {
		return nil
	}
	last := map[uint32]uint32{} // by connection; never ranged over
	for i := core.Instance(1); i <= chosen.Last; i++ {
		updates, err := chosen.Value(i).Updates()
		if err != nil {
			return nil // answer-in-time says so
		}
		before := requestPosition{}
		for _, u := range updates {
			t, ok := o.sent[DigestOf(u)]
			if !ok || t.duplicate {
				continue
			}
			if t.nth < last[t.connection] {
				return Violated("connection-order", "instance %d executes request %d of a connection after its request %d: %s", i, t.nth, last[t.connection], DescribeUpdate(u))
			}
			o.Batched = o.Batched || t.connection == before.connection
			last[t.connection] = t.nth
			before = t
		}
	}
	return nil
}

// Show prints an encoded update.
func DescribeUpdate(encoded []byte) string {
	u, err := command.Decode(encoded)
	if err != nil {
		return err.Error()
	}
	return command.Describe(u)
}
