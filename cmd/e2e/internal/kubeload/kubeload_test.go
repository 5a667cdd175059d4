package kubeload

import (
	"bytes"
	"compress/flate"
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

func TestValuesAreHalfCompressible(t *testing.T) {
	var compressed bytes.Buffer
	w, err := flate.NewWriter(&compressed, flate.DefaultCompression)
	require.NoError(t, err)
	const size = 600_000
	d := New("/pods/", 0)
	for i := range KeysFor(size) {
		_, err := w.Write(d.value(i, 1))
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	require.InDelta(t, 0.53, float64(compressed.Len())/size, 0.05)
}

// fixedPage is a server that responds to every range with the same page.
type fixedPage struct {
	pb.KVClient
	page *pb.RangeResponse
}

func (f fixedPage) Range(context.Context, *pb.RangeRequest, ...grpc.CallOption) (*pb.RangeResponse, error) {
	return f.page, nil
}

func TestListRejectsWrongPages(t *testing.T) {
	const keys = PageKeys + 10
	d := New("/pods/", keys)
	for ; d.created < keys; d.created++ {
		d.counts[namespaceOf(d.created)]++
		d.observe(d.created, newState(7, 2))
	}
	// read returns the error of a first page that change has modified.
	read := func(change func(*pb.RangeResponse)) error {
		page := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 8}, Count: keys, More: true}
		for i := range keys {
			page.Kvs = append(page.Kvs, &mvccpb.KeyValue{Key: d.key(i), Value: d.value(i, 2), ModRevision: 7, Version: 2})
		}
		slices.SortFunc(page.Kvs, func(a, b *mvccpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
		change(page)
		page.Kvs = page.Kvs[:PageKeys]
		return d.newList(0, Namespaces).next(t.Context(), fixedPage{page: page})
	}
	require.NoError(t, read(func(*pb.RangeResponse) {}))
	for message, change := range map[string]func(*pb.RangeResponse){
		"count 509":               func(p *pb.RangeResponse) { p.Count-- },
		"more=false":              func(p *pb.RangeResponse) { p.More = false },
		"started at revision 6":   func(p *pb.RangeResponse) { p.Header.Revision = 6 },
		"skipped 1 keys":          func(p *pb.RangeResponse) { p.Kvs = slices.Delete(p.Kvs, 3, 4) },
		"out of order":            func(p *pb.RangeResponse) { p.Kvs[4] = p.Kvs[3] },
		"unexpected key":          func(p *pb.RangeResponse) { p.Kvs[3].Key = d.key(keys) },
		"later revision 9":        func(p *pb.RangeResponse) { p.Kvs[3].ModRevision = 9 },
		"version 2 at revision 6": func(p *pb.RangeResponse) { p.Kvs[3].ModRevision = 6 },
		"was not written":         func(p *pb.RangeResponse) { p.Kvs[3].Value = p.Kvs[4].Value },
	} {
		err := read(change)
		require.ErrorIs(t, err, load.ErrWrong, message)
		require.ErrorContains(t, err, message)
	}
}

func TestDeletionSparesATenthOfTheKeys(t *testing.T) {
	d := New("/pods/", 0)
	d.created = 100_000
	d.MarkForDeletion()
	require.InDelta(t, 10_000, d.Keys(), 300)
	require.InDelta(t, 1000, d.countBetween(0, Namespaces/10), 100)
}

func TestCacheRejectsEventsAfterTheirProgressNotification(t *testing.T) {
	d := New("/pods/", 1)
	d.created = 1
	c := &Cache{data: d, revision: 7, states: []state{newState(7, 1)}}
	update := func(revision, version int64) *pb.WatchResponse {
		kv := &mvccpb.KeyValue{Key: d.key(0), Value: d.value(0, version), ModRevision: revision, Version: version}
		return &pb.WatchResponse{Events: []*mvccpb.Event{{Kv: kv}}}
	}
	require.NoError(t, c.apply(update(8, 2)))
	require.ErrorContains(t, c.apply(update(9, 4)), "not the next one")
	require.NoError(t, c.apply(&pb.WatchResponse{Header: &pb.ResponseHeader{Revision: 10}}))
	require.ErrorContains(t, c.apply(update(10, 3)), "after it had reached revision 10")
}
