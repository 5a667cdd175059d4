package cli

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the coverage targets for the kinds of messages and updates. Some run of a sweep, which may be a
// focused run, must send each kind of message and commit each kind of update.

// updateKinds lists the types of updates and of MVCC requests. A test compares it with their packages.
var updateKinds = []string{
	"command.AddFirstUser", "command.AddUser", "command.Assert", "command.AssertExists", "command.AssertRange",
	"command.AuthCall", "command.Confirm", "command.Delete", "command.DeletePrefix", "command.EnableFeature",
	"command.GrantRole", "command.MVCCUpdate", "command.Nop", "command.RecordLoad", "command.RemoveUser",
	"command.Replace", "command.RevokeLeases", "command.RevokeRole", "command.Sequence", "command.Set",
	"command.SetCertificates", "command.SetPassword", "command.SetToken", "command.TestAndSet", "command.UpdateAs",
	"command.UserFunction",
	"mvcc.Compact", "mvcc.DeleteRange", "mvcc.Events", "mvcc.Expire", "mvcc.GetLease", "mvcc.Grant", "mvcc.ListLeases",
	"mvcc.Purge", "mvcc.Put", "mvcc.Range", "mvcc.Renewed", "mvcc.Revoke", "mvcc.Tick", "mvcc.Trim", "mvcc.Txn",
}

// unsentKinds holds the reason for each kind that no run sends. A sweep that sends one of them misses a target too.
var unsentKinds = map[string]string{
	"mvcc.Events":     "it is a query, which never enters the log",
	"mvcc.GetLease":   "it is a query, which never enters the log",
	"mvcc.ListLeases": "it is a query, which never enters the log",
}

// rareKinds holds the reason for each kind that is possible, but too rare to require.
var rareKinds = map[string]string{
	"mvcc.Purge": "the master proposes it only if the etcd key space stays idle while a disk is nearly full",
	"mvcc.Trim":  "the master proposes it only after a compaction at the revision of a large deletion, and a pause",
}

// allKinds returns the names of all kinds of messages and updates.
func allKinds() (kinds []string) {
	for kind, name := range oracle.MessageNames {
		if name != "" {
			kinds = append(kinds, messageKind(kind))
		}
	}
	return append(kinds, updateKinds...)
}

func messageKind(kind int) string { return "core." + oracle.MessageNames[kind] }

// A kindSet holds the kinds of messages and updates that occur in one run.
type kindSet map[string]bool

// kindsOf returns the kinds that the nodes of a finished run have sent or committed. Forged messages do not count.
func kindsOf(w *cluster.World) []string {
	kinds := kindSet{}
	for kind, sent := range w.SentKinds {
		if sent {
			kinds[messageKind(kind)] = true
		}
	}
	for _, t := range w.Truths {
		for i := core.Instance(1); i <= t.Log.Prefix; i++ {
			for _, encoded := range t.Log.Executed(i) {
				if u, err := command.Decode(encoded); err == nil {
					kinds.add(u)
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(kinds))
}

// add adds an update or an MVCC request, and all that it contains.
func (s kindSet) add(update any) {
	s[reflect.TypeOf(update).String()] = true
	switch u := update.(type) {
	case command.UpdateAs:
		s.add(u.Update)
	case command.Authenticated:
		s.add(u.UserChange)
	case command.Sequence:
		for _, step := range u.Updates {
			s.add(step)
		}
	case command.MVCCUpdate:
		if request, err := mvcc.Decode(u.Request); err == nil {
			s.add(request)
		}
	case mvcc.Txn:
		for _, operation := range slices.Concat(u.Then, u.Else) {
			s.add(operation)
		}
	}
}

// checkKinds requires a run with each kind, except for the rareKinds, and for the unsentKinds, which must have none.
func (s *sweepResults) checkKinds() {
	const meaning = "let a workload send it, or add it to unsentKinds in sim/cli/kinds.go"
	for _, kind := range allKinds() {
		switch reason, unsent := unsentKinds[kind]; {
		case rareKinds[kind] != "":
		case !unsent:
			s.Targets = append(s.Targets, target{"runs with " + kind, meaning, s.Kinds[kind], 1})
		case s.Kinds[kind] > 0:
			s.Misses = append(s.Misses, fmt.Sprintf("runs with %s: %d, want 0 (unsentKinds in sim/cli/kinds.go states that %s)",
				kind, s.Kinds[kind], reason))
		}
	}
}
