package core

// This file simulates a future protocol version for the rolling upgrade tests. That version adds a
// message that the master sends with its heartbeats, a log record in which each node stores that
// message, and a new batch format.

// KindTally is the message kind of Tally.
const KindTally = kindEnd

// Tally is a message that reports the master's commit index.
type Tally struct{ Commit Instance }

// Kind implements Message.
func (*Tally) Kind() MessageKind { return KindTally }

// RecordTally is the kind of the log record that stores the commit index of a Tally in 8 bytes.
const RecordTally RecordKind = 60

// KindBatchNext is the value kind of a batch that has a version byte after the kind byte.
const KindBatchNext byte = 60

// onTally appends the reported commit index to the log, but only once all nodes support the new
// protocol version.
func (n *Node) onTally(m *Tally) {
	if version, _ := n.Version(); version >= Version {
		n.append(Record{Kind: RecordTally, Bytes: appendUint64(nil, uint64(m.Commit))})
	}
}
