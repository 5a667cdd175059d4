//go:build e2e

package etcd

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
)

// linearizationTimeout limits the search for a linearization. A timeout fails the check.
const linearizationTimeout = 5 * time.Minute

var (
	errMissingRevision = errors.New("no watch delivered a revision")
	errWatchesDisagree = errors.New("two watches delivered different events for one revision")
	errNotLinearizable = errors.New("the linearizability check failed")
	errWatchGuarantee  = errors.New("a watch guarantee is violated")
)

// checkHistory checks the histories of all clients against etcd's model.
func checkHistory(reports []report.ClientReport, config validate.Config) error {
	requests, err := persistedRequests(reports)
	if err != nil {
		return err
	}
	result := validate.ValidateAndReturnVisualize(zap.NewNop(), config, reports, requests, linearizationTimeout)
	switch {
	case result.Assumptions.Error() != nil:
		return result.Error()
	case result.Linearization.Error() != nil:
		return fmt.Errorf("%w: %w", errNotLinearizable, result.Error())
	case result.Watch.Error() != nil:
		return fmt.Errorf("%w: %w", errWatchGuarantee, result.Error())
	default:
		return result.Error()
	}
}

// persistedRequests returns the requests that the store has executed. The robustness tests of etcd
// read them from etcd's log. Here they are reconstructed from the watches of all keys, as one
// transaction per revision.
func persistedRequests(reports []report.ClientReport) ([]model.EtcdRequest, error) {
	delivered := map[int64][]model.PersistedEvent{}
	newest := int64(1)
	for _, r := range reports {
		for _, watch := range r.Watch {
			if watch.Request.Key != "" {
				continue
			}
			for _, response := range watch.Responses {
				for revision, events := range groupByRevision(response.Events) {
					other := delivered[revision]
					if other != nil && !reflect.DeepEqual(other, events) {
						return nil, fmt.Errorf("%w: revision %d is %+v and %+v", errWatchesDisagree, revision, other, events)
					}
					delivered[revision] = events
					newest = max(newest, revision)
				}
			}
		}
	}
	var requests []model.EtcdRequest
	for revision := int64(2); revision <= newest; revision++ {
		if delivered[revision] == nil {
			return nil, fmt.Errorf("%w: %d of %d", errMissingRevision, revision, newest)
		}
		requests = append(requests, transactionOf(delivered[revision]))
	}
	return append(requests, uncertainCompactions(reports)...), nil
}

func groupByRevision(events []model.WatchEvent) map[int64][]model.PersistedEvent {
	groups := map[int64][]model.PersistedEvent{}
	for _, e := range events {
		groups[e.Revision] = append(groups[e.Revision], e.PersistedEvent)
	}
	return groups
}

func transactionOf(events []model.PersistedEvent) model.EtcdRequest {
	txn := &model.TxnRequest{}
	for _, e := range events {
		op := model.EtcdOperation{Type: e.Type}
		if e.Type == model.DeleteOperation {
			op.Delete.Key = e.Key
		} else {
			op.Put = model.PutOptions{Key: e.Key, Value: e.Value}
		}
		txn.OperationsOnSuccess = append(txn.OperationsOnSuccess, op)
	}
	return model.EtcdRequest{Type: model.Txn, Txn: txn}
}

// uncertainCompactions returns the compactions whose outcome is unknown. Watches do not report
// compactions, and the checker assumes that a failed request had no effect unless it is among the
// persisted requests.
func uncertainCompactions(reports []report.ClientReport) []model.EtcdRequest {
	var requests []model.EtcdRequest
	for _, r := range reports {
		for _, op := range r.KeyValue {
			request := op.Input.(model.EtcdRequest)
			if request.Type == model.Compact && op.Output.(model.MaybeEtcdResponse).Error != "" {
				requests = append(requests, request)
			}
		}
	}
	slices.SortStableFunc(requests, func(a, b model.EtcdRequest) int {
		return cmp.Compare(a.Compact.Revision, b.Compact.Revision)
	})
	return requests
}

func TestHistoryCheckAcceptsCorrectHistory(t *testing.T) {
	require.NoError(t, checkHistory(correctHistory().reports(), validate.Config{}))
}

func TestControlHistoryCheckDetectsAnomalies(t *testing.T) {
	cases := []struct {
		name    string
		corrupt func(*sampleHistory)
		want    error
	}{
		{"stale read", func(h *sampleHistory) { h.lastRead = versionOfA(1) }, errNotLinearizable},
		{"missing event", func(h *sampleHistory) { h.watchA = h.watchA[1:] }, errWatchGuarantee},
		{"reordered events", func(h *sampleHistory) { slices.Reverse(h.watchA) }, errWatchGuarantee},
		{"revision missing from all watches", func(h *sampleHistory) {
			h.watchAll = slices.Delete(h.watchAll, 1, 2)
			h.watchA = nil
		}, errMissingRevision},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			history := correctHistory()
			c.corrupt(&history)
			require.ErrorIs(t, checkHistory(history.reports(), validate.Config{}), c.want)
		})
	}
}

// sampleHistory is a history in which one client puts a=1, a=2 and b=3, and then reads a. Another
// client has one watch of all keys and one of key a.
type sampleHistory struct {
	lastRead model.KeyValue
	watchAll []model.PersistedEvent
	watchA   []model.PersistedEvent
}

func correctHistory() sampleHistory {
	createA := putEvent(2, "a", "1")
	createA.IsCreate = true
	updateA := putEvent(3, "a", "2")
	createB := putEvent(4, "b", "3")
	createB.IsCreate = true
	return sampleHistory{
		lastRead: versionOfA(2),
		watchAll: []model.PersistedEvent{createA, updateA, createB},
		watchA:   []model.PersistedEvent{createA, updateA},
	}
}

func (h sampleHistory) reports() []report.ClientReport {
	operations := []porcupine.Operation{
		readOfA(1),
		putOperation(2, "a", "1"),
		putOperation(3, "a", "2"),
		putOperation(4, "b", "3"),
		readOfA(4, h.lastRead),
	}
	for i := range operations {
		operations[i].ClientId = 1
		operations[i].Call = int64(10*i + 1)
		operations[i].Return = int64(10*i + 2)
	}
	return []report.ClientReport{
		{ClientID: 1, KeyValue: operations},
		{ClientID: 2, Watch: []model.WatchOperation{watchOperation("", h.watchAll), watchOperation("a", h.watchA)}},
	}
}

// versionOfA returns key a as it is after its first or second put.
func versionOfA(version int64) model.KeyValue {
	value := model.ToValueOrHash(fmt.Sprint(version))
	return model.KeyValue{Key: "a", ValueRevision: model.ValueRevision{Value: value, ModRevision: version + 1, Version: version}}
}

func putEvent(revision int64, key, value string) model.PersistedEvent {
	event := model.Event{Type: model.PutOperation, Key: key, Value: model.ToValueOrHash(value)}
	return model.PersistedEvent{Revision: revision, Event: event}
}

func watchOperation(key string, events []model.PersistedEvent) model.WatchOperation {
	watch := model.WatchOperation{Request: model.WatchRequest{Key: key, WithPrefix: key == "", Revision: 2}}
	for _, e := range events {
		response := model.WatchResponse{Revision: e.Revision, Events: []model.WatchEvent{{PersistedEvent: e}}}
		watch.Responses = append(watch.Responses, response)
	}
	return watch
}

func putOperation(revision int64, key, value string) porcupine.Operation {
	response := &model.TxnResponse{Results: []model.EtcdOperationResult{{}}}
	return porcupine.Operation{
		Input:  transactionOf([]model.PersistedEvent{putEvent(revision, key, value)}),
		Output: model.MaybeEtcdResponse{EtcdResponse: model.EtcdResponse{Revision: revision, Txn: response}},
	}
}

func readOfA(revision int64, found ...model.KeyValue) porcupine.Operation {
	request := &model.RangeRequest{RangeOptions: model.RangeOptions{Start: "a"}}
	response := &model.RangeResponse{KVs: append([]model.KeyValue{}, found...), Count: int64(len(found))}
	return porcupine.Operation{
		Input:  model.EtcdRequest{Type: model.Range, Range: request},
		Output: model.MaybeEtcdResponse{EtcdResponse: model.EtcdResponse{Revision: revision, Range: response}},
	}
}
