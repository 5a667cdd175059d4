//go:build e2e && linux

package soak

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	objectKey = workloadPrefix + "object"
	// objectBytes is the size of a typical pod.
	objectBytes = 15_000
	// objectInterval is the pause between two updates of the object.
	objectInterval = 500 * time.Millisecond
	// progressInterval is the time after which the API server of Kubernetes repeats a progress request.
	progressInterval = 100 * time.Millisecond
)

var errEarlyProgress = errors.New("a progress notification overtook an event")

// readThroughWatch updates an object, and reads it from another node as Kubernetes 1.38 reads from its watch cache:
// it fetches the current revision, and requests progress until a watch of the object has reached that revision.
func readThroughWatch(ctx context.Context, s *session) error {
	value := make([]byte, objectBytes)
	_, _ = rand.Read(value) // Read never fails.
	var written int64
	err := s.call(ctx, func(ctx context.Context) error {
		response, err := s.Put(ctx, &pb.PutRequest{Key: []byte(objectKey), Value: value})
		written = response.GetHeader().GetRevision()
		return err
	})
	if err != nil {
		return err
	}
	s.disconnect()

	var violation error
	err = s.call(ctx, func(ctx context.Context) error {
		current, err := s.Range(ctx, &pb.RangeRequest{Key: []byte(objectKey), CountOnly: true})
		if err != nil {
			return err
		}
		events, err := watchUntil(ctx, pb.NewWatchClient(s.conn), written, current.Header.Revision)
		if err == nil {
			violation = checkObject(events, written, value)
		}
		return err
	})
	return errors.Join(err, violation)
}

// watchUntil watches the object from a first revision. It returns the events that arrive before a progress
// notification reaches the last revision.
func watchUntil(ctx context.Context, client pb.WatchClient, first, last int64) (events []*mvccpb.Event, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := client.Watch(ctx)
	if err != nil {
		return nil, err
	}
	go func() {
		create := &pb.WatchCreateRequest{Key: []byte(objectKey), StartRevision: first}
		progress := &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}
		// Recv reports why a stream has failed.
		err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
		for err == nil {
			err = errors.Join(stream.Send(&pb.WatchRequest{RequestUnion: progress}), harness.Sleep(ctx, progressInterval))
		}
	}()
	for {
		response, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		events = append(events, response.Events...)
		if response.Canceled || !response.Created && len(response.Events) == 0 && response.Header.Revision >= last {
			return events, nil
		}
	}
}

// checkObject checks that the first event is the update that wrote value at the given revision.
func checkObject(events []*mvccpb.Event, revision int64, value []byte) error {
	if len(events) == 0 || events[0].Kv.ModRevision != revision {
		return fmt.Errorf("%w: the watch of %s lacks revision %d", errEarlyProgress, objectKey, revision)
	}
	if string(events[0].Kv.Value) != string(value) {
		return fmt.Errorf("%w: %s has another value at revision %d than was written", errIncompleteWatch, objectKey, revision)
	}
	return nil
}

func TestControlMissingUpdateOfTheObjectIsDetected(t *testing.T) {
	events := []*mvccpb.Event{{Kv: &mvccpb.KeyValue{ModRevision: 8, Value: []byte("new")}}}
	require.NoError(t, checkObject(events, 8, []byte("new")))
	require.ErrorIs(t, checkObject(nil, 8, []byte("new")), errEarlyProgress)
	require.ErrorIs(t, checkObject(events, 7, []byte("new")), errEarlyProgress)
	require.ErrorIs(t, checkObject(events, 8, []byte("other")), errIncompleteWatch)
}
