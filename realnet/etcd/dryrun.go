package etcd

import (
	"cmp"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

var errMustWait = errors.New("the watch stream must wait for response memory")

// isSmall reports whether the pending events of the given watchers fit within one connection's
// memory allowance. It performs a dry run on copies of the watchers, so their cursors do not move.
func isSmall(marked []*watcher, space mvcc.Reader) bool {
	left := allowanceBytes
	for _, w := range marked {
		dryRun := w.Watcher
		batch, err := dryRun.Next(&smallValues{Reader: space}, w.quiet, left)
		left -= proto.Size(&pb.WatchResponse{Events: each(batch.Events, eventOf)})
		if err != nil || left <= 0 || batch.More {
			return false
		}
	}
	return true
}

// smallValues is an mvcc.Reader that fails at the first value larger than allowanceBytes, so that a
// dry run never copies a large value.
type smallValues struct {
	mvcc.Reader
	err error
}

func (r *smallValues) admits(value []byte) bool {
	if len(value) > allowanceBytes {
		r.err = errMustWait
	}
	return r.err == nil
}

// Get implements mvcc.Reader.
func (r *smallValues) Get(key string) ([]byte, bool) {
	value, found := r.Reader.Get(key)
	return value, found && r.admits(value)
}

// Ascend implements mvcc.Reader.
func (r *smallValues) Ascend(from, to string, visit func(key string, value []byte) bool) {
	r.Reader.Ascend(from, to, func(key string, value []byte) bool { return r.admits(value) && visit(key, value) })
}

// Err implements mvcc.Reader.
func (r *smallValues) Err() error { return cmp.Or(r.err, r.Reader.Err()) }
