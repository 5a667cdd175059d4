package client

import (
	"context"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// RecordLoad records the progress of a bulk load, which "arakoon status" shows until the load is
// recorded as finished.
func (a Admin) RecordLoad(ctx context.Context, r command.RecordLoad) error {
	_, err := a.client.update(ctx, r, "")
	return err
}

// UpdateMVCC executes a transaction of puts and deletions in the etcd key space. Package kvstore/mvcc
// encodes the request and the result, which holds the revision and the number of deleted keys. The
// method serves the arakoon command. Applications should use an etcd client.
func (a Admin) UpdateMVCC(ctx context.Context, request []byte) ([]byte, error) {
	reply, err := a.client.update(ctx, command.MVCCUpdate{Request: request}, "")
	return reply.Option.Bytes, err
}

// QueryMVCC is like [Admin.UpdateMVCC] for a read-only request, and returns its full result.
func (a Admin) QueryMVCC(ctx context.Context, request []byte, opts ...ReadOption) ([]byte, error) {
	reply, err := a.client.query(ctx, command.MVCCQuery{Request: request}, "", opts)
	return reply.Bytes, err
}
