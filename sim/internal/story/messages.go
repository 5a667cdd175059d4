package story

import (
	"bytes"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// Client is the sender or the receiver of a Message that is not a node.
const Client = -1

// A Message is one transmission between two nodes, or between a node and the client.
type Message struct {
	From int   `json:"from"`
	To   int   `json:"to"`
	Sent int64 `json:"sent"`
	// Arrived is the time of arrival, or -1 if the message was lost or had not arrived when the run ended.
	Arrived int64  `json:"arrived"`
	Text    string `json:"text"`
	// Topic is "write", "read" or "election" for the few messages that tell the story. It is "" for the
	// others, whose Text is the name of the message in the protocol.
	Topic string `json:"topic"`
}

type label struct{ topic, text string }

// Message implements cluster.Listener.
func (n *Narrator) Message(what string, env *core.Envelope) {
	index := len(n.Arrows)
	n.Timeline.Message(what, env)
	if len(n.Arrows) > index {
		n.labels[index] = n.labelOf(env)
	}
}

// labelOf returns the label of a message that is being sent, or no label if the story omits the message.
func (n *Narrator) labelOf(env *core.Envelope) label {
	switch m := env.Msg.(type) {
	case *core.Prepare:
		n.narrateElection()
		return label{"election", "vote for me"}
	case *core.Promise:
		return label{"election", "yes"}
	case *core.Accept:
		for k, value := range slices.Backward(m.Values) {
			if c := n.writeIn(value); c != nil {
				n.unconfirmed[env.To] = m.First + core.Instance(k)
				return label{"write", valueOf(c)}
			}
		}
	case *core.Accepted:
		if instance := n.unconfirmed[env.From]; instance > 0 && instance <= m.Through {
			delete(n.unconfirmed, env.From)
			return label{"write", "stored"}
		}
	case *core.Entries:
		if slices.ContainsFunc(m.Entries, func(e core.Entry) bool { return n.writeIn(e.Value) != nil }) {
			return label{"write", "missed writes"}
		}
	case *core.Forward:
		return n.duringCall(label{"write", "forwarded write"})
	case *core.ReadIndex:
		return n.duringCall(label{"read", "am I up to date?"})
	case *core.Confirm:
		return n.duringCall(label{"read", "am I still master?"})
	case *core.Confirmed, *core.ReadIndexReply:
		return n.duringCall(label{"read", "yes"})
	default: // the other messages are housekeeping
	}
	return label{}
}

// writeIn returns the latest call whose update is part of a value of the log, or nil if there is none.
func (n *Narrator) writeIn(value core.Value) *steps.Call {
	for _, c := range slices.Backward(n.calls()) {
		if c.Write && bytes.Contains(value, command.Encode(c.Update())) {
			return c
		}
	}
	return nil
}

// duringCall returns l if a call is in flight. Otherwise the message belongs to another workload.
func (n *Narrator) duringCall(l label) label {
	if slices.ContainsFunc(n.calls(), func(c *steps.Call) bool { return c.Ended == 0 }) {
		return l
	}
	return label{}
}

// messages returns the messages between the nodes, followed by those of the client. The story omits the
// repetitions of a message that keeps failing to reach its receiver.
func (n *Narrator) messages() []Message {
	all := []Message{}
	failing := map[Message]bool{} // only used for lookups
	for k, a := range n.Arrows {
		m := Message{From: a.From, To: a.To, Sent: a.Sent, Arrived: a.End, Text: a.Kind}
		if l := n.labels[k]; l.topic != "" {
			kind := Message{From: a.From, To: a.To, Text: l.text}
			failed := a.Fate != "received"
			if !failed || !failing[kind] {
				m.Topic = l.topic
				m.Text = l.text
			}
			failing[kind] = failed
		}
		all = append(all, m)
	}
	for _, c := range n.calls() {
		all = append(all, messagesOf(c)...)
	}
	return all
}

// messagesOf returns the requests of a call, and the responses that have reached the client.
func messagesOf(c *steps.Call) (all []Message) {
	request := label{"read", "get " + c.Key}
	if c.Write {
		request = label{"write", valueOf(c)}
	}
	for k, a := range c.Attempts {
		all = append(all, Message{Client, a.Node, a.Sent, max(a.Arrived, a.Sent), request.text, request.topic})
		if a.Returned == 0 {
			continue
		}
		response := "error"
		if c.Result == steps.Succeeded && k == len(c.Attempts)-1 {
			response = "ok"
			if !c.Write {
				response = valueOf(c)
			}
		}
		all = append(all, Message{a.Node, Client, a.Responded, a.Returned, response, request.topic})
	}
	return all
}
