package native

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// arakoonVersion is the version of Arakoon whose protocol this is. PING and
// VERSION tell it, because clients look at it.
var arakoonVersion = [3]int32{1, 9, 25}

// handleCommand answers the commands that neither read nor change the state. The
// connection is idle.
func (s *session) handleCommand(r *wire.Request) bool {
	v := s.service
	ok := wire.AppendOK(s.replies)
	switch r.Op {
	case wire.OpPing:
		if r.Cluster != v.cfg.ClusterID {
			return s.fail(command.CodeUnknownFailure, command.UnknownFailureText)
		}
		s.replies = wire.AppendString(ok, fmt.Sprintf("Arakoon %d.%d.%d", arakoonVersion[0], arakoonVersion[1], arakoonVersion[2]))
	case wire.OpWhoMaster:
		s.replies = wire.AppendOption(ok, v.whoMaster())
	case wire.OpExpectProgressPossible:
		s.replies = wire.AppendBool(ok, v.progressPossible())
	case wire.OpStatistics:
		s.replies = wire.AppendString(ok, wire.AppendField(nil, v.statistics()))
	case wire.OpVersion:
		s.replies = wire.AppendVersion(s.replies, arakoonVersion, buildInfo())
	case wire.OpCurrentState:
		s.replies = wire.AppendString(ok, v.currentState())
	case wire.OpGetTxID:
		s.replies = wire.AppendStamp(s.replies, int64(v.backend.Reads().Applied()))
	case wire.OpFlushStore, wire.OpCollapseTLogs, wire.OpCopyDBToHead, wire.OpGetDB, wire.OpBackup, wire.OpOptDB, wire.OpDefragDB:
		return s.serveOrder(r, s.maintain)
	case wire.OpDropMaster:
		return s.serveOrder(r, s.dropMaster)
	case wire.OpWatch:
		return s.serveWatch(r)
	case wire.OpGetNurseryCfg, wire.OpGetRouting, wire.OpGetInterval:
		return s.noNursery(r.Op)
	case wire.OpUserHook:
		return s.userHook(r)
	default:
		panic("realnet: nobody serves " + r.Op.String())
	}
	return true
}

func (v *Server) whoMaster() command.Option {
	st := v.backend.Status()
	if v.serving() || v.cfg.ReadOnly || AwaitsReelection(&st) {
		return command.Some([]byte(v.cfg.Name))
	}
	if m := st.Master; m != "" {
		return command.Some([]byte(m))
	}
	return command.None
}

func (v *Server) progressPossible() bool {
	st := v.backend.Status()
	return AwaitsReelection(&st) || st.Applied > 0 && v.backend.Clock() < st.Protocol.ProgressUntil
}

// currentState names the node's state with the words that Arakoon's own tests and tools look for.
// There a slave is steady unless it catches up or campaigns, also while it waits for a master.
func (v *Server) currentState() string {
	st := v.backend.Status()
	switch {
	case v.serving():
		return "Stable_master"
	case st.Role == core.RoleMaster:
		return "Master_consensus"
	case st.Role == core.RoleCandidate:
		return "Wait_for_promises"
	case st.Role == core.RoleBlank:
		return "Start_transition"
	case st.Rebuilding || st.Install.Running || st.Applied+2*core.DefaultAlpha < st.HeardCommit:
		return "Slave_discovered_other_master"
	case st.Role == core.RoleAsking && st.Master == "":
		return "Election_suggest"
	default:
		return "Slave_steady_state"
	}
}

// noNursery answers a question about the nursery as a master does that is part of none.
func (s *session) noNursery(op wire.Op) bool {
	if name, ok := s.service.checkMaster(); !ok && !s.service.cfg.ReadOnly {
		return s.fail(command.CodeNotMaster, name)
	}
	if op != wire.OpGetInterval {
		return s.fail(command.CodeNotFound, command.NotFoundText)
	}
	s.replies = wire.AppendOK(s.replies)
	for range 4 { // neither the public interval nor the private one has a bound
		s.replies = wire.AppendOption(s.replies, command.None)
	}
	return true
}

// buildInfo is the text of VERSION, in the OCaml server's format.
var buildInfo = sync.OnceValue(func() string {
	revision, at := "unknown", "unknown"
	if b, ok := debug.ReadBuildInfo(); ok {
		for _, set := range b.Settings {
			switch set.Key {
			case "vcs.revision":
				revision = set.Value
			case "vcs.time":
				at = set.Value
			}
		}
	}
	return fmt.Sprintf("revision: %s\ncompiled: %s\nmachine: %s\n", command.Quote("arakoon-go "+revision),
		command.Quote(at), command.Quote(runtime.Version()+" "+runtime.GOOS+" "+runtime.GOARCH))
})

// userHook serves USER_HOOK. The only hook returns the members.
func (s *session) userHook(r *wire.Request) bool {
	switch r.Consistency.Strictness {
	case wire.Consistent:
		if name, ok := s.service.checkMaster(); !ok && !s.service.cfg.ReadOnly {
			return s.fail(command.CodeNotMaster, name)
		}
	case wire.AtLeast:
		if r.Consistency.Stamp > int64(s.service.backend.Reads().Applied()) {
			return s.fail(command.CodeInconsistentRead, wire.MsgNotFresh)
		}
	default:
	}
	if r.Name != wire.HookMembers {
		return s.fail(command.CodeUserHookNotFound, r.Name)
	}
	text, err := json.Marshal(s.service.cfg.Members())
	if err != nil {
		return s.failWith(err)
	}
	s.replies = wire.AppendString(wire.AppendOK(s.replies), text)
	return true
}

// dropMaster lets a master hand over, or step down if nobody takes over; on another
// node it does nothing.
func (s *session) dropMaster(*wire.Request) bool {
	v := s.service
	if v.cfg.Singleton() {
		return s.fail(command.CodeNotSupported, wire.MsgSingleton)
	}
	return s.order(v.backend.DropMaster)
}
