package native

import (
	"encoding/json"
	"fmt"
	"runtime"
	"sync"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/buildinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// arakoonVersion is the version of the OCaml Arakoon whose protocol this server implements. PING
// and VERSION report it, because existing clients check it.
var arakoonVersion = [3]int32{1, 9, 25}

// handleCommand serves a command that is neither a read nor an update. The responses to all earlier
// updates on the connection must have been written.
func (s *session) handleCommand(r *wire.Request) bool {
	v := s.server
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
		s.replies = wire.AppendLogIndex(s.replies, int64(v.backend.Reads().Applied()))
	case wire.OpFlushStore, wire.OpCollapseTLogs, wire.OpCopyDBToHead, wire.OpOptDB, wire.OpDefragDB,
		wire.OpGetDB, wire.OpCopyStore, wire.OpCreateBackup:
		return s.serveAdmin(r, s.maintain)
	case wire.OpDropMaster:
		return s.serveAdmin(r, s.dropMaster)
	case wire.OpWatch:
		return s.serveWatch(r)
	case wire.OpGetNurseryCfg, wire.OpGetRouting, wire.OpGetInterval:
		return s.noNursery(r.Op)
	case wire.OpUserHook:
		return s.userHook(r)
	default:
		panic("realnet: no handler for command " + r.Op.String())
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

// currentState maps the node's state to the state names of the OCaml Arakoon, which its tests and
// tools match on. As in that implementation, a follower is reported as steady unless it is catching
// up or campaigning, even while it is waiting for a master.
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
	case st.Rebuilding || st.Install.Running || st.Applied+2*core.DefaultAlpha < st.HighestKnownCommit:
		return "Slave_discovered_other_master"
	case st.Role == core.RolePreCandidate && st.Master == "":
		return "Election_suggest"
	default:
		return "Slave_steady_state"
	}
}

// noNursery serves the commands that query Arakoon's nursery (sharding) configuration. It responds
// like an OCaml Arakoon node that is not part of a nursery.
func (s *session) noNursery(op wire.Op) bool {
	if name, ok := s.server.checkMaster(); !ok && !s.server.cfg.ReadOnly {
		return s.fail(command.CodeNotMaster, name)
	}
	if op != wire.OpGetInterval {
		return s.fail(command.CodeNotFound, command.NotFoundText)
	}
	s.replies = wire.AppendOK(s.replies)
	for range 4 { // the public and private intervals are both unbounded at both ends
		s.replies = wire.AppendOption(s.replies, command.None)
	}
	return true
}

// buildInfo returns the build description for the VERSION response, in the format of the OCaml
// Arakoon.
var buildInfo = sync.OnceValue(func() string {
	revision, at := buildinfo.Revision()
	return fmt.Sprintf("revision: %s\ncompiled: %s\nmachine: %s\n", command.Quote("arakoon-go "+revision),
		command.Quote(at), command.Quote(runtime.Version()+" "+runtime.GOOS+" "+runtime.GOARCH))
})

// userHook serves USER_HOOK. The only supported hook is wire.HookMembers, which returns the cluster
// membership.
func (s *session) userHook(r *wire.Request) bool {
	switch r.Consistency.Strictness {
	case wire.Consistent:
		if name, ok := s.server.checkMaster(); !ok && !s.server.cfg.ReadOnly {
			return s.fail(command.CodeNotMaster, name)
		}
	case wire.AtLeast:
		if r.Consistency.LogIndex > int64(s.server.backend.Reads().Applied()) {
			return s.fail(command.CodeInconsistentRead, wire.MsgNotFresh)
		}
	default:
	}
	if r.Name != wire.HookMembers {
		return s.fail(command.CodeUserHookNotFound, r.Name)
	}
	text, err := json.Marshal(s.server.cfg.Members())
	if err != nil {
		return s.failWith(err)
	}
	s.replies = wire.AppendString(wire.AppendOK(s.replies), text)
	return true
}

// dropMaster serves DROP_MASTER. A master transfers leadership, or steps down if no other node
// takes over. The command has no effect on other nodes.
func (s *session) dropMaster(*wire.Request) bool {
	v := s.server
	if v.cfg.Singleton() {
		return s.fail(command.CodeNotSupported, wire.MsgSingleton)
	}
	return s.runAdmin(v.backend.DropMaster)
}
