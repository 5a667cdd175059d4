package admin

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
)

// APIVersion is the version of the admin port's JSON format, and is included in its JSON responses.
// It is incremented when an existing field changes.
const APIVersion = 1

// StatusPage is the JSON response of /statusz. Durations and sizes have their unit in the JSON
// field name. Other numbers are counts or instance numbers (log indexes).
type StatusPage struct {
	APIVersion int    `json:"api_version"`
	Name       string `json:"name"`
	ClusterID  string `json:"cluster_id"`
	Role       string `json:"role"`
	// Serving is true if this node is the master and is serving requests. This requires that it
	// holds a lease, has applied its first log entry as master, and has no unresolved digest
	// mismatch with other replicas.
	Serving     bool   `json:"serving"`
	Master      string `json:"master,omitempty"` // empty if no master is known
	Ballot      string `json:"ballot"`
	Promised    string `json:"promised"`
	Commit      uint64 `json:"commit"`
	Applied     uint64 `json:"applied"`
	Last        uint64 `json:"last"` // last accepted instance
	InFlight    int    `json:"in_flight"`
	Queued      int    `json:"queued"`
	LeaseLeftMS int64  `json:"lease_left_ms"`
	Waiting     string `json:"waiting,omitempty"` // why the node cannot participate fully, if applicable
	Voter       bool   `json:"voter"`
	// Undecided is the instance that log damage keeps the cluster from deciding, or 0 if there is
	// none. Waiting then names the nodes that may hold it.
	Undecided uint64 `json:"undecided_instance,omitempty"`
	// LeasePeriodMS and DiskTimeoutMS are this node's settings, with defaults applied. The cluster
	// uses the lease period of its current master.
	LeasePeriodMS int64 `json:"lease_period_ms"`
	DiskTimeoutMS int64 `json:"disk_timeout_ms"`
	// ConfirmsReads is true if this node, as master, has a quorum confirm linearizable reads. It is false with
	// the option lease_reads.
	ConfirmsReads bool `json:"confirms_reads"`
	// Vote is the string "votes" if this node can vote, and otherwise the reason why it cannot.
	Vote        string `json:"vote"`
	VotesLeft   int    `json:"votes_left"`   // number of voters that are reachable and able to vote
	VotesNeeded int    `json:"votes_needed"` // size of a majority
	// Votes is a warning that names the voters that are currently unable to vote.
	// It is empty if there are no such voters.
	Votes       string `json:"votes"`
	Incarnation string `json:"incarnation"`
	Cluster     string `json:"cluster_incarnation"`
	// Ancestors lists the clusters from which this one was recovered, oldest first.
	Ancestors []string `json:"ancestors"`
	// Fenced is true if this node's cluster was replaced by a recovered one, or has two histories.
	// ReplacedBy names the recovered cluster, if the node has learned of it since it started.
	Fenced     bool     `json:"fenced"`
	ReplacedBy string   `json:"replaced_by,omitempty"`
	Connected  []string `json:"connected"` // names of the connected peers
	// PeerTrouble lists anomalies observed in the traffic from peers, such as two processes that
	// use the same node name. Each element is one sentence.
	PeerTrouble []string `json:"peer_trouble"`
	Lag         uint64   `json:"lag"` // number of chosen instances not yet applied on this node
	// LagMS is the time by which the state of this node trails that of the master.
	LagMS    int64 `json:"lag_ms"`
	ReadOnly bool  `json:"read_only"`
	// Version is the cluster's protocol version. It has been in effect since instance Since, which
	// is 0 if the cluster was bootstrapped with that version. MaxVersion is the highest version
	// that this node supports. The cluster upgrades once every node supports a higher version.
	Version     byte     `json:"cluster_version"`
	Since       uint64   `json:"cluster_version_since"`
	MaxVersion  byte     `json:"speaks"`
	QuorumRule  string   `json:"quorum_rule"` // "majority" or "locality", fixed at bootstrap
	Datacentres []string `json:"datacentres"` // datacentres that have voters
	// Waived lists the datacentres that an operator has exempted from acknowledging updates.
	Waived    []string `json:"waived"`
	Witness   bool     `json:"witness"`
	UpSeconds int64    `json:"up_seconds"`
	// LongestSync is the duration in seconds of the slowest log fsync in the last one to two
	// minutes.
	LongestSync float64   `json:"log_fsync_max_seconds"`
	Jobs        []JobPage `json:"jobs"` // background work in progress
	Scrub       ScrubPage `json:"scrub"`
	// Repair describes the damage that the node is repairing. It is empty if there is none.
	Repair string `json:"repair,omitempty"`
	// Backup describes continuous backup. It is nil if the node has no backup destination.
	Backup *clusterinfo.BackupStatus `json:"backup,omitempty"`
	// Hanging lists the jobs that are taking too long, usually because they are blocked on a disk.
	Hanging []HangPage `json:"hanging"`
	// ConflictingPeers lists the peers whose branch this fenced node has found to conflict with its own.
	ConflictingPeers []string `json:"conflicting_peers"`
	// Incidents lists the events that are reported until an operator acknowledges them, oldest first.
	Incidents []IncidentPage `json:"incidents"`
	// Loads lists the bulk loads that are running or were interrupted, oldest first.
	Loads []clusterinfo.Load `json:"loads"`

	Log       LogPage      `json:"log"`
	Store     StorePage    `json:"store"`
	Disk      DiskPage     `json:"disk"`
	Snapshots SnapshotPage `json:"snapshots"`
	// ReplayedFrom and ReplayedThrough are the first and last log entries that were replayed at
	// startup, on top of the checkpoint.
	ReplayedFrom    uint64 `json:"replayed_from"`
	ReplayedThrough uint64 `json:"replayed_through"`
	// These fields describe the consistency checks between replicas. ChainsCompared counts
	// comparisons of the digest of the applied log entries, and DigestsCompared counts comparisons
	// of the digest of the store's contents. Divergence describes a mismatch, or is empty if there
	// has never been one. Diverged counts how often this node was found to have diverged.
	ChainsCompared  uint64 `json:"chains_compared"`
	DigestsCompared uint64 `json:"digests_compared"`
	Divergence      string `json:"divergence,omitempty"`
	Diverged        uint64 `json:"diverged"`
	MembersPage

	// The following fields describe the state machine after applying Instance. They must be
	// identical on any two nodes that report the same Instance. KeyCount and ContentDigest cover only
	// the native key space.
	Instance      uint64 `json:"at"`
	KeyCount      uint64 `json:"key_count"`
	ContentDigest string `json:"content_digest"`
	Chain         string `json:"chain"`
	// Data covers both key spaces. It is nil in a brief status, and if the store cannot be read.
	Data *DataPage `json:"data,omitempty"`

	ClientsPage

	Counters map[string]uint64 `json:"counters"` // totals since the process started
	Refused  map[string]uint64 `json:"refused"`  // number of rejected inputs, by reason
	Peers    map[string]uint64 `json:"peer_transport"`
}

// DataPage describes both key spaces at one instance.
type DataPage struct {
	Keys     uint64 `json:"keys"` // number of native and etcd keys
	EtcdKeys int64  `json:"etcd_keys"`
	Revision int64  `json:"revision"` // 0 if the etcd key space is disabled
	// Bytes estimates the size of the data and its history. It depends on the node's last checkpoint.
	Bytes uint64 `json:"size_bytes"`
	// Digest equals StatusPage.ContentDigest if there are no etcd keys. It is empty without a scan.
	Digest string `json:"digest"`
}

// MembersPage is the section of a StatusPage that describes the cluster membership.
type MembersPage struct {
	Membership clusterinfo.Membership `json:"membership"`
	// Differences lists the settings in which the configuration file disagrees with the
	// configuration that the cluster is using.
	Differences []string `json:"differences"`
}

// LogPage describes the transaction log.
type LogPage struct {
	Files      int    `json:"files"`
	Compressed int    `json:"compressed_files"`
	SizeBytes  int64  `json:"size_bytes"`
	First      uint64 `json:"first"`       // first instance in the log, or 0 if the log is empty
	NeededFrom uint64 `json:"needed_from"` // instances below this one may be deleted
	// Reserve is true if the reserve file exists. The node deletes that file to free space when the
	// disk is full.
	Reserve          bool     `json:"reserve"`
	MaintenanceError string   `json:"upkeep_error,omitempty"`
	Damage           []string `json:"damage"`
	DurableBatches   uint64   `json:"durable_batches"`
}

// StorePage describes the store file and its cache.
type StorePage struct {
	Checkpoint      uint64 `json:"checkpoint"`       // instance of the latest checkpoint on disk
	OlderCheckpoint uint64 `json:"older_checkpoint"` // instance of the previous checkpoint
	Writing         uint64 `json:"writing"`          // instance of the checkpoint being written, or 0
	// Keys and ContentDigest are the key count and the digest of the contents of the latest
	// checkpoint.
	Keys          uint64 `json:"keys"`
	ContentDigest string `json:"content_digest"`

	FileBytes     int64  `json:"file_bytes"`
	FreeBytes     uint64 `json:"free_bytes"` // unused space within the store file
	Height        int    `json:"height"`
	CacheBytes    int64  `json:"cache_bytes"`
	CacheHits     uint64 `json:"cache_hits"`
	CacheMisses   uint64 `json:"cache_misses"`
	MemoryEntries int    `json:"memory_entries"` // changes not yet written to a checkpoint
	MemoryBytes   uint64 `json:"memory_bytes"`
	Checkpoints   int    `json:"checkpoints"`   // checkpoints written since the process started
	PagesWritten  int    `json:"pages_written"` // pages written by checkpoints
	FailedReads   uint64 `json:"failed_reads"`  // reads that encountered a corrupt page
	Waits         bool   `json:"waits"`         // true if applying updates is blocked on a checkpoint
	// Maintenance is true if background work is pending to free pages or shrink the store file.
	Maintenance bool `json:"upkeep"`
	// Functions lists the user functions in this binary.
	Functions []string `json:"functions"`
}

// ScrubPage describes the background verification of the log and the store. The counts are totals
// since the process started.
type ScrubPage struct {
	PeriodSeconds float64 `json:"period_seconds"` // 0 if the scrub is disabled
	DoneBytes     int64   `json:"done_bytes"`     // verified in the current pass
	TotalBytes    int64   `json:"total_bytes"`    // approximate size of a pass
	Passes        uint64  `json:"passes"`
	// Findings counts the damaged or lost files, whichever read found them, and Repairs counts those
	// that were repaired.
	Findings uint64 `json:"findings"`
	Repairs  uint64 `json:"repairs"`
}

// DiskPage describes the free disk space.
type DiskPage struct {
	// FreeBytes is the free space on the disk of the log or the store, whichever is lower. It is 0
	// if unknown.
	FreeBytes uint64 `json:"free_bytes"`
	Low       bool   `json:"low"`  // true if updates that need space are being refused
	Full      bool   `json:"full"` // true if a write failed because the disk is full
	// LostFile names a data file that was removed while the node was running and explains the
	// consequences. It is empty if no file was lost.
	LostFile string `json:"lost"`
}

// SnapshotPage describes the snapshots that this node has received and sent.
type SnapshotPage struct {
	Installed  uint64 `json:"installed"` // snapshots installed since the process started
	Installing string `json:"installing,omitempty"`
	Error      string `json:"error,omitempty"` // error of the last attempt to install a snapshot
	Serving    int    `json:"serving"`         // number of snapshots currently being sent to peers
	ChunksSent uint64 `json:"chunks_sent"`
	// Problem gives the cause and the next step while attempts to fetch a snapshot keep failing.
	Problem string `json:"problem,omitempty"`
}

// JobPage describes the progress of a background job.
type JobPage struct {
	Job     string  `json:"job"`
	Done    uint64  `json:"done"`
	Total   uint64  `json:"total"` // 0 if unknown
	Percent float64 `json:"percent"`
	Rate    float64 `json:"per_second"`
	ETA     float64 `json:"eta_seconds"` // 0 if unknown
}

// HangPage describes a job that has been running for longer than expected.
type HangPage struct {
	Job     string  `json:"job"`
	Seconds float64 `json:"seconds"`
}

// String returns a human-readable description of the job and its duration.
func (h HangPage) String() string {
	return fmt.Sprintf("%s for %.1f s", jobDescriptions[h.Job], h.Seconds)
}

// jobDescriptions maps each job name to the phrase that describes it in HangPage.String.
var jobDescriptions = map[string]string{
	replica.JobSync.String():        "a sync of the log has been running",
	replica.JobApply.String():       "an apply job has been running",
	replica.JobRead.String():        "a read of the log has been running",
	replica.JobCheckpoint.String():  "a write to the store has been running",
	replica.JobMaintenance.String(): "log maintenance has been running",
	replica.JobExport.String():      "a snapshot export has been running",
	replica.JobImport.String():      "a snapshot import has been running",
	replica.JobScrub.String():       "a read of the scrub has been running",
}

// ClientsPage is the section of a StatusPage that describes connections, watchers and etcd clients.
type ClientsPage struct {
	Connections map[string]guard.PortStats `json:"connections"` // keyed by "client", "messaging" or "admin"
	Admission   []admission.PoolStats      `json:"admission"`   // resources that all client ports share
	Watch       watchers.Stats             `json:"watch"`
	// Etcd is nil if the etcd key space is disabled and the node has no etcd port.
	Etcd *EtcdPage `json:"etcd,omitempty"`
}
