package etcd

import (
	"cmp"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

var errMustWait = errors.New("the round must wait for memory")

// isSmall tries a round on copies of the watchers.
func isSmall(marked []*watcher, space mvcc.Reader) bool {
	left := sparedBytes
	for _, w := range marked {
		trial := w.Watcher
		batch, err := trial.Next(&smallValues{Reader: space}, w.quiet, left)
		left -= proto.Size(&pb.WatchResponse{Events: each(batch.Events, eventOf)})
		if err != nil || left <= 0 || batch.More {
			return false
		}
	}
	return true
}

// smallValues fails at the first value that is too large for a small round, so that a trial doesn't copy it.
type smallValues struct {
	mvcc.Reader
	err error
}

func (r *smallValues) admits(value []byte) bool {
	if len(value) > sparedBytes {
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
