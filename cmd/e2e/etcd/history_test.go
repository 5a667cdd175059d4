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
	return append(withRevocations(requests, reports), uncertainCompactions(reports)...), nil
}

// withRevocations replaces each transaction that may have been the revocation of a lease with such a
// revocation. Watches report both as deletions.
//
// The checker assumes that a persisted deletion of a key is the work of the only client that has deleted
// this key. It derives deadlines for failed requests from that assumption, and would reject a correct
// history in which a revocation has deleted the key too.
func withRevocations(transactions []model.EtcdRequest, reports []report.ClientReport) []model.EtcdRequest {
	leasedPuts, failedDeletes := leasedPutsAndFailedDeletes(reports)
	var grants, uncertain []model.EtcdRequest
	leased := map[string]*model.PutOptions{} // the latest put of each key, if that put had a lease
	for i, request := range transactions {
		operations := request.Txn.OperationsOnSuccess
		var deleted []string
		var puts []*model.PutOptions
		for k, op := range operations {
			if put := leased[op.Delete.Key]; op.Type == model.DeleteOperation && put != nil {
				deleted = append(deleted, put.Key)
				puts = append(puts, put)
			}
			delete(leased, cmp.Or(op.Delete.Key, op.Put.Key))
			if leasedPuts[op.Put] {
				leased[op.Put.Key] = &operations[k].Put
			}
		}
		if len(deleted) != len(operations) || !slices.IsSorted(deleted) {
			continue
		}
		// An invented lease holds exactly the deleted keys.
		id := int64(i + 1)
		for _, put := range puts {
			put.LeaseID = id
		}
		grant := &model.LeaseGrantRequest{LeaseID: id}
		grants = append(grants, model.EtcdRequest{Type: model.LeaseGrant, LeaseGrant: grant})
		revoke := &model.LeaseRevokeRequest{LeaseID: id}
		transactions[i] = model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: revoke}

		// A failed deletion may have been the cause instead, so the checker must not discard it. It is listed
		// last, where it gets no deadline, and in the branch that the replay does not execute.
		if slices.ContainsFunc(deleted, func(key string) bool { return failedDeletes[key] }) {
			txn := &model.TxnRequest{}
			for _, op := range operations {
				if failedDeletes[op.Delete.Key] {
					txn.OperationsOnFailure = append(txn.OperationsOnFailure, op)
				}
			}
			uncertain = append(uncertain, model.EtcdRequest{Type: model.Txn, Txn: txn})
		}
	}
	return slices.Concat(grants, transactions, uncertain)
}

// leasedPutsAndFailedDeletes returns the puts that had a lease, without their lease IDs, and the keys of the
// deletions whose outcome is unknown.
func leasedPutsAndFailedDeletes(reports []report.ClientReport) (map[model.PutOptions]bool, map[string]bool) {
	puts := map[model.PutOptions]bool{}
	deletes := map[string]bool{}
	for _, r := range reports {
		for _, call := range r.KeyValue {
			request := call.Input.(model.EtcdRequest)
			if request.Type != model.Txn {
				continue
			}
			for _, op := range request.Txn.AllOperations() {
				if op.Type == model.PutOperation && op.Put.LeaseID != 0 {
					puts[model.PutOptions{Key: op.Put.Key, Value: op.Put.Value}] = true
				}
				if op.Type == model.DeleteOperation && call.Output.(model.MaybeEtcdResponse).Error != "" {
					deletes[op.Delete.Key] = true
				}
			}
		}
	}
	return puts, deletes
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

// Key a has a lease, and is deleted at revision 3. A client's deletion of that key fails.
func TestHistoryCheckDistinguishesRevocationFromDeletion(t *testing.T) {
	const lease = 7
	grant := porcupine.Operation{
		Input:  model.EtcdRequest{Type: model.LeaseGrant, LeaseGrant: &model.LeaseGrantRequest{LeaseID: lease}},
		Output: responseOf(model.EtcdResponse{Revision: 1, LeaseGrant: &model.LeaseGrantResponse{}}),
	}
	revoke := porcupine.Operation{
		Input:  model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: &model.LeaseRevokeRequest{LeaseID: lease}},
		Output: responseOf(model.EtcdResponse{Revision: 3, LeaseRevoke: &model.LeaseRevokeResponse{}}),
	}
	putA := putOperation(2, "a", "1")
	putA.Input.(model.EtcdRequest).Txn.OperationsOnSuccess[0].Put.LeaseID = lease
	putB := putOperation(4, "b", "2")
	deletion := model.PersistedEvent{Revision: 3, Event: model.Event{Type: model.DeleteOperation, Key: "a"}}
	failedDelete := porcupine.Operation{
		Input:  transactionOf([]model.PersistedEvent{deletion}),
		Output: model.MaybeEtcdResponse{Error: "timeout"},
	}
	events := []model.PersistedEvent{putEvent(2, "a", "1"), deletion, putEvent(4, "b", "2")}
	events[0].IsCreate = true
	events[2].IsCreate = true

	cases := []struct {
		name  string
		calls []porcupine.Operation
		want  error
	}{
		{"revocation", []porcupine.Operation{revoke, putB, readOfA(4), failedDelete}, nil},
		{"deletion", []porcupine.Operation{failedDelete, putB, readOfA(4)}, nil},
		{"neither", []porcupine.Operation{putB, readOfA(4), failedDelete}, errNotLinearizable},
		{"stale read", []porcupine.Operation{revoke, putB, readOfA(2, versionOfA(1))}, errNotLinearizable},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			reports := []report.ClientReport{
				{ClientID: 1, KeyValue: inSequence(append([]porcupine.Operation{readOfA(1), grant, putA}, c.calls...))},
				{ClientID: 2, Watch: []model.WatchOperation{watchOperation("", events)}},
			}
			require.ErrorIs(t, checkHistory(reports, validate.Config{}), c.want)
		})
	}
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
	return []report.ClientReport{
		{ClientID: 1, KeyValue: inSequence(operations)},
		{ClientID: 2, Watch: []model.WatchOperation{watchOperation("", h.watchAll), watchOperation("a", h.watchA)}},
	}
}

// inSequence makes client 1 call the operations one after the other.
func inSequence(operations []porcupine.Operation) []porcupine.Operation {
	for i := range operations {
		operations[i].ClientId = 1
		operations[i].Call = int64(10*i + 1)
		operations[i].Return = int64(10*i + 2)
	}
	return operations
}

func responseOf(response model.EtcdResponse) model.MaybeEtcdResponse {
	return model.MaybeEtcdResponse{EtcdResponse: response}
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
