package core

// What the next version of the test build adds: a message that a master sends with its
// heartbeats, a record that each node keeps of it, and batches with another layout.

// KindTally is the kind of Tally.
const KindTally = kindEnd

// Tally tells how much is chosen.
type Tally struct{ Commit Instance }

// Kind implements Message.
func (*Tally) Kind() MessageKind { return KindTally }

// RecordTally keeps a Tally: 8 bytes.
const RecordTally RecordKind = 60

// KindBatchNext is a batch with its version behind the kind.
const KindBatchNext byte = 60

// onTally writes down what a master told, once every node can read that.
func (n *Node) onTally(m *Tally) {
	if version, _ := n.Version(); version >= Version {
		n.append(Record{Kind: RecordTally, Bytes: appendUint64(nil, uint64(m.Commit))})
	}
}
