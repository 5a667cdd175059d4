package rawload

import (
	"context"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// ConnStore is a [load.Store] that uses one raw connection to the master. It does not reconnect, it
// ignores contexts, and it is not safe for concurrent use.
type ConnStore struct {
	Conn  *Conn
	frame []byte // reused for each request
}

// Set sets one key.
func (s *ConnStore) Set(_ context.Context, key string, value []byte) error {
	return s.update(command.Set{Key: key, Value: value}, wire.OpSet)
}

// SetAll applies the entries as one sequence.
func (s *ConnStore) SetAll(_ context.Context, entries []client.Entry) error {
	var sequence command.Sequence
	for _, e := range entries {
		sequence.Updates = append(sequence.Updates, command.Set(e))
	}
	return s.update(sequence, wire.OpSequence)
}

// Get reads one key.
func (s *ConnStore) Get(_ context.Context, key string) ([]byte, error) {
	reply, err := s.query(command.Get{Key: key}, wire.OpGet)
	if reply.Err != nil && reply.Err.Code == command.CodeNotFound {
		return nil, client.ErrNotFound
	}
	return reply.Bytes, err
}

// Between reads the entries from first to last inclusive.
func (s *ConnStore) Between(_ context.Context, first, last string) ([]client.Entry, error) {
	query := command.RangeEntries{First: command.Including(first), Last: command.Including(last), Max: -1}
	reply, err := s.query(query, wire.OpRangeEntries)
	entries := make([]client.Entry, len(reply.Entries))
	for i, e := range reply.Entries {
		entries[i] = client.Entry(e)
	}
	return entries, err
}

// Close closes the connection.
func (s *ConnStore) Close() error {
	s.Conn.Close()
	return nil
}

func (s *ConnStore) update(u command.Update, op wire.Op) error {
	s.frame = wire.AppendUpdate(s.frame[:0], u)
	_, err := s.Conn.call(s.frame, op)
	return err
}

func (s *ConnStore) query(q command.Query, op wire.Op) (wire.Reply, error) {
	s.frame = wire.AppendQuery(s.frame[:0], wire.Consistency{}, q)
	return s.Conn.call(s.frame, op)
}
