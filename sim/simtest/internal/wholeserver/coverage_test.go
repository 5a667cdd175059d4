package wholeserver

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// This file makes sure that the workload uses every entry point of the server, that is, every call of the etcd API and
// every command of the native protocol. A request counts only if it has been served, and not if it was denied.

const (
	fixedMembers = "the simulated cluster has fixed machines, and the simulator of the replica changes its members"
	noNursery    = "it reports only that the cluster is not sharded, whatever its state"
)

// unusedEntryPoints holds the reason for each entry point that the workload does not use.
var unusedEntryPoints = map[string]string{
	pb.Cluster_MemberAdd_FullMethodName:     fixedMembers,
	pb.Cluster_MemberPromote_FullMethodName: fixedMembers,
	pb.Cluster_MemberRemove_FullMethodName:  fixedMembers,
	pb.Cluster_MemberUpdate_FullMethodName:  fixedMembers,
	pb.Auth_AuthDisable_FullMethodName:      "the checks of roles require that forbidden requests always fail",
	pb.Maintenance_Downgrade_FullMethodName: "the server refuses it, whatever its state",
	wire.OpGetInterval.String():             noNursery,
	wire.OpGetNurseryCfg.String():           noNursery,
	wire.OpGetRouting.String():              noNursery,
	wire.OpCreateBackup.String():            "full backups are not simulated here, but in the simulator of the replica",
}

// entryPoints returns the commands that the native port supports, and the methods of all gRPC services that are
// linked into the server.
func entryPoints() (names []string) {
	for op := range wire.OpEnd {
		if op.Supported() {
			names = append(names, op.String())
		}
	}
	for file := range protoregistry.GlobalFiles.RangeFiles {
		for i := range file.Services().Len() {
			names = append(names, methodsOf(file.Services().Get(i))...)
		}
	}
	slices.Sort(names)
	return names
}

func methodsOf(service protoreflect.ServiceDescriptor) (names []string) {
	for i := range service.Methods().Len() {
		names = append(names, fmt.Sprintf("/%s/%s", service.FullName(), service.Methods().Get(i).Name()))
	}
	return names
}

// entryTally counts the served requests by their entry points, over all seeds of a test.
type entryTally struct {
	mu     sync.Mutex
	seeds  int
	counts map[string]int
}

// served counts a native command unless err is set, and returns err. The actors call it for the commands that package
// history does not record.
func (w *world) served(op wire.Op, err error) error {
	w.entries.mu.Lock()
	defer w.entries.mu.Unlock()
	if err == nil {
		w.entries.counts[op.String()]++
	}
	return err
}

// add counts the recorded requests of a seed.
func (e *entryTally) add(calls []*history.Call, exchanges []*exchange) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.seeds++
	for _, x := range exchanges {
		if len(x.received) > 0 {
			e.counts[x.method]++
		}
	}
	for _, c := range calls {
		switch {
		case c.Outcome != history.Answered:
		case c.Query != nil:
			e.counts[wire.QueryOp(c.Query).String()]++
		case c.Update != nil && !isAuthCall(c.Update):
			e.counts[wire.UpdateOp(c.Update).String()]++
		}
	}
}

// problems returns the entry points whose use disagrees with unusedEntryPoints.
func (e *entryTally) problems() (all []string) {
	for _, name := range entryPoints() {
		switch reason, unused := unusedEntryPoints[name]; {
		case unused && e.counts[name] > 0:
			all = append(all, fmt.Sprintf("%s was served, but unusedEntryPoints states that %s", name, reason))
		case !unused && e.counts[name] == 0 && e.seeds >= seedsForCoverage:
			all = append(all, fmt.Sprintf("%s was not served in %d seeds: use it, or add it to unusedEntryPoints", name, e.seeds))
		}
	}
	return all
}

func (e *entryTally) check(t *testing.T) {
	for _, name := range entryPoints() {
		t.Logf("%6d requests were served by %s", e.counts[name], name)
	}
	for _, problem := range e.problems() {
		t.Errorf("coverage: %s", problem)
	}
}

func TestAnEntryPointIsEitherUsedOrListedAsUnused(t *testing.T) {
	require.Subset(t, entryPoints(), slices.Collect(maps.Keys(unusedEntryPoints)))
	tally := &entryTally{seeds: seedsForCoverage, counts: map[string]int{}}
	for _, name := range entryPoints() {
		if unusedEntryPoints[name] == "" {
			tally.counts[name] = 1
		}
	}
	require.Empty(t, tally.problems())

	tally.counts[pb.Auth_AuthDisable_FullMethodName] = 1
	tally.counts[pb.KV_Put_FullMethodName] = 0
	tally.counts[wire.OpSet.String()] = 0
	require.Len(t, tally.problems(), 3)
}
