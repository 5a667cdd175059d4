package clusterinfo

import (
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// Health describes the state of a node, as included in its [Membership] report. It contains no file
// paths, keys or user names, because any client may request it.
type Health struct {
	Role string `json:"role"`
	// Vote is the string "votes" if the node can vote, and otherwise the reason why it cannot.
	Vote       string `json:"vote"`
	VoteLost   bool   `json:"vote_lost"` // the node is expected to vote but does not
	Applied    uint64 `json:"applied"`   // last applied instance (log index)
	Lag        uint64 `json:"lag"`       // number of instances known to be chosen but not yet applied
	Build      string `json:"build"`     // release version of the server binary
	Version    byte   `json:"cluster_version"`
	MaxVersion byte   `json:"speaks"` // highest protocol version that the node supports
	UpSeconds  int64  `json:"up_seconds"`
	// HeldVersion is the node's option max_protocol_version, or 0 if that is not set. It has no effect if it is below Version.
	HeldVersion byte `json:"max_protocol_version,omitempty"`
	// LeasePeriodMS is the lease period that the node uses as master, in milliseconds.
	LeasePeriodMS int64 `json:"lease_period_ms"`

	// DiskFree and DiskSize describe the disk that holds the log or the disk that holds the store,
	// whichever has less free space. They are 0 if unknown.
	DiskFree uint64 `json:"disk_free_bytes"`
	DiskSize uint64 `json:"disk_size_bytes"`

	DiskLow  bool   `json:"disk_low,omitempty"`  // updates that need disk space are rejected
	LostFile bool   `json:"lost_file,omitempty"` // one of the node's files was deleted or moved
	Damaged  bool   `json:"damaged,omitempty"`   // corruption was detected in the store or the log
	Diverged bool   `json:"diverged,omitempty"`  // a digest mismatch with other replicas is unresolved
	Behind   bool   `json:"behind,omitempty"`    // the node lags or is rebuilding its state
	Hanging  string `json:"hanging,omitempty"`   // description of an operation that is stuck
	Waiting  string `json:"waiting,omitempty"`   // reason why the node cannot participate fully
	// Dissenters lists the voters whose stores differ from that of this node, until a majority has decided
	// which one is correct.
	Dissenters []string `json:"dissenters,omitempty"`
	// UnverifiedCopy is true if the store came from a snapshot whose state no majority has confirmed yet.
	UnverifiedCopy bool `json:"unverified_copy,omitempty"`
	// StoppedByCall is true if the node has created a cluster, and has stopped because another one lists it as a member.
	StoppedByCall bool `json:"stopped_by_call,omitempty"`
	// SizeExceeded is true while the live data exceeds max_data_bytes, so that the node refuses updates that add data.
	SizeExceeded bool `json:"size_exceeded,omitempty"`
	// Undecided is the instance that log damage keeps the cluster from deciding, or 0 if there is
	// none. Waiting then names the nodes that may hold it.
	Undecided uint64 `json:"undecided_instance,omitempty"`
	// KeptHistory is the size in bytes of the history of the etcd key space if automatic compaction
	// is off. It is 0 if compaction is on or the history is small.
	KeptHistory uint64 `json:"kept_history_bytes,omitempty"`
	// Repair describes the damage that the running node is repairing, followed by the operator's next
	// step if there is one. RepairStuck is true if no intact copy is available for the repair, or if it keeps failing.
	Repair      string `json:"repair,omitempty"`
	RepairStuck bool   `json:"repair_stuck,omitempty"`
	// TooLarge describes a recent request or response that did not fit in the node's memory.
	TooLarge string `json:"too_large,omitempty"`
	// Clock describes a difference of several seconds between the node's clock and the time of the
	// log, followed by the operator's next step.
	Clock string `json:"clock,omitempty"`
	// Backup describes continuous backup. It is nil if the node has no backup destination.
	Backup *BackupStatus `json:"backup,omitempty"`
	// Incidents lists the kinds of the incidents that no operator has acknowledged yet, such as
	// "unmerged_history".
	Incidents []string `json:"incidents,omitempty"`
	// Loads lists the bulk loads that are running or were interrupted.
	Loads []Load `json:"loads,omitempty"`
	// Conflicts lists the peers whose history the node has found to conflict with its own.
	Conflicts []string `json:"conflicts,omitempty"`
	// History describes the log of a fenced node. It is nil for any other node.
	History *History `json:"history,omitempty"`
	// AwaitedVoters lists the voters that have not joined a converted, recovered or restored cluster. The node elects
	// no master until JoinsNeeded of them have. Both are zero if the node does not wait for voters.
	AwaitedVoters []string `json:"awaited_voters,omitempty"`
	JoinsNeeded   int      `json:"joins_needed,omitempty"`
	// Forming is true during the wait that follows, in which the cluster serves no client until enough voters have
	// a copy of the data. Only the master then sets AwaitedVoters and JoinsNeeded, which count the missing votes.
	// JoinsNeeded is 0 if the master waits only for nodes that are still copying the data.
	Forming bool `json:"forming,omitempty"`
	// NoCopy is true if the node has joined such a cluster, and has not received the data yet.
	NoCopy bool `json:"no_copy,omitempty"`
	// CopiedPercent is the part of an unfinished snapshot that the node has received.
	CopiedPercent uint64 `json:"copied_percent,omitempty"`
	// Problems describes the faults that have no field of their own, each followed by the operator's next
	// step if there is one.
	Problems []string `json:"problems,omitempty"`
	// Steps maps the texts in Waiting, Repair, Clock and Problems to their next steps.
	Steps remedy.Steps `json:"steps,omitempty"`
	// Differences lists the settings of the node's configuration file that the cluster does not use.
	Differences []string `json:"differences,omitempty"`
	// FailedChecks names the readiness checks that fail. It is empty, but not nil, if the node is ready.
	FailedChecks []string `json:"failed_checks"`
	// Awaited lists the datacentres without which the master cannot commit an update, even if none is waiting.
	Awaited []string `json:"awaited,omitempty"`
	// Waived lists the datacentres that an operator has exempted from the locality rule, so that
	// updates are committed without their acknowledgement.
	Waived []string `json:"waived,omitempty"`
}

// History describes the log of a fenced node, so that an operator can choose between two histories.
type History struct {
	// Conflict is true if the node has stopped because two histories exist, and knows of no recovery since.
	Conflict bool `json:"conflict"`
	// Yielded is true if another history continues, because this log holds no update since the two parted.
	Yielded bool `json:"yielded,omitempty"`
	// Provisional is true if the node was fenced by a recovered cluster that is not known to have any update. Ahead
	// is true if its log also holds all that the recovery has kept, and further updates.
	Provisional bool `json:"provisional,omitempty"`
	Ahead       bool `json:"ahead,omitempty"`
	// UpdatedAt is the time of the last update in the log, or zero if that is unknown.
	UpdatedAt time.Time `json:"updated_at,omitzero"`
	// Branch summarizes the node's history: its commit index, and the elections that its log records. It is in the encoding of core.EncodeBranch.
	Branch []byte `json:"branch"`
}

// Yielded reports whether the node has stopped so that another history can continue. h may be nil.
func (h *Health) Yielded() bool { return h.StoppedByConflict() && h.History.Yielded }

// StoppedByConflict reports whether the node has stopped because two histories exist. h may be nil.
func (h *Health) StoppedByConflict() bool { return h != nil && h.History != nil && h.History.Conflict }
